#pragma once
// The effects that a core returns, in order. executor.h defines how they are processed.

#include <cstdint>
#include <optional>
#include <string>
#include <variant>
#include <vector>

#include "base/bytes.h"
#include "base/ids.h"
#include "base/time.h"
#include "base/trace.h"
#include "consensus/contract/entry.h"
#include "consensus/contract/input.h"

namespace quorate::consensus {

// ---- durable operations -------------------------------------------------------------------------------

/// Replaces the core's hard state: its votes, promises and terms.
struct SetState {
  Buffer blob;
};
/// Writes the entry at its index and replaces only that index. Gaps are allowed.
struct Put {
  Entry entry;
};
/// Removes this index and every later one.
struct TruncateFrom {
  LogIndex index;
};
/// The log no longer needs anything up to and including `id`: a snapshot or the storage engine covers it.
struct DiscardBelow {
  EntryId id;
  Membership membership;  ///< the membership in effect at `id`
};
/// Empties the log and starts it after a snapshot, in a new generation of the group's records. Everything in the
/// snapshot is committed. The state machine switches to that generation; the switch is final when this write is
/// durable.
struct ResetTo {
  EntryId snapshot;
  Membership membership;
  Generation generation;
  /// Keeps the entries after the snapshot. For protocols that accept each index independently: the snapshot does not
  /// replace them.
  bool keeps_later = false;
};
/// Replaces one of the core's named blobs. They are durable like the hard state, but each is written separately.
struct SetCell {
  Buffer key;
  Buffer blob;
};

using PersistOp = std::variant<SetState, Put, TruncateFrom, DiscardBelow, ResetTo, SetCell>;

/// One atomic durable write. `write_seq` increases by one with each Persist of one incarnation of a replica. A crash
/// leaves a prefix of a group's Persists, which contains every write that Persisted has confirmed.
struct Persist {
  WriteSeq write_seq;
  std::vector<PersistOp> ops;
};

// ---- messages -----------------------------------------------------------------------------------------

/// Entries that the runtime adds to a message. If index `last` no longer has the term `last_term` when the message is
/// sent, the runtime drops it and reports SendDropped.
struct Attach {
  LogIndex first;
  LogIndex last;
  Term last_term;
};

/// Sends `message` once the write `after` is durable, or immediately if `after` is none.
struct Send {
  NodeId to;
  Buffer message;
  std::optional<Attach> attach;
  WriteSeq after;
};

// ---- outcomes -----------------------------------------------------------------------------------------

/// Every index up to `up_to` is committed, without gaps. It never decreases.
struct Commit {
  LogIndex up_to;
};
/// The proposal is in the log at `id`. It succeeds only if that index commits with that term.
struct Appended {
  RequestId request_id;
  EntryId id;
};
/// The reason why a core rejects a membership change.
enum class ReconfigureRefusal : std::uint8_t {
  none,
  not_leader,              ///< the node is not the leader, or is transferring leadership
  invalid_target,          ///< no voter, a node in both lists, unsorted lists, or a forbidden change of weights
  no_own_entry_committed,  ///< the leader has committed no entry of its own term yet (M-01)
  change_in_progress,      ///< the last change is not committed, or the group is in the joint state (M-03)
  learner_behind,          ///< a learner that would become a voter has not caught up (M-12)
  voters_in_repair,        ///< the new voters that have not lost promises are not a majority
  fixed,                   ///< the protocol does not support membership changes
  quorums_do_not_fit,      ///< CoreConfig::quorum_sizes do not fit that number of voters
};
/// The proposal or read has ended without a result. With the outcome `never` it had no effect, and can be retried
/// elsewhere. With `unknown` it may still take effect.
struct Dropped {
  enum class Outcome : std::uint8_t { never, unknown };
  RequestId request_id;
  Outcome outcome = Outcome::never;
  ReconfigureRefusal refusal = ReconfigureRefusal::none;  ///< only for a Reconfigure
};
/// The read may be served from any state that includes `index`.
struct ServeRead {
  RequestId request_id;
  LogIndex index;
};

// ---- snapshots, membership, timers, roles ---------------------------------------------------------------

/// Sends node `to` a snapshot that reaches at least index `min_index`. The runtime responds with exactly one
/// SnapshotSent.
struct SendSnapshot {
  NodeId to;
  LogIndex min_index;
};
/// Fetches the snapshot `id` that `from` offers. SnapshotReceived follows when it is complete; nothing follows if it
/// fails.
struct InstallSnapshot {
  NodeId from;
  EntryId id;
};
/// `membership` is in effect from entry `id` on. If not `committed`, it can still be rolled back.
struct ConfigurationChanged {
  Membership membership;
  EntryId id;
  bool committed = false;
  std::vector<MemberUrls> member_urls;  ///< the URLs from the entry; set only when the entry is appended
};
/// Starts or restarts the timer of this kind. The runtime draws the delay uniformly from [min, max].
struct SetTimer {
  TimerKind kind = TimerKind::election;
  Duration min{};
  Duration max{};
};
struct CancelTimer {
  TimerKind kind = TimerKind::election;
};

enum class Role : std::uint8_t { follower, pre_candidate, candidate, leader, learner };
[[nodiscard]] std::string_view name_of(Role role);

/// The role or the leader has changed. `reason` is a human-readable string literal.
struct RoleChanged {
  Role from = Role::follower;
  Role to = Role::follower;
  Term term;
  NodeId leader;  ///< none if unknown
  std::string_view reason;
};

struct Trace {
  TraceEvent event;
};

using Effect = std::variant<Persist, Send, Commit, Appended, Dropped, ServeRead, SendSnapshot, InstallSnapshot,
                            ConfigurationChanged, SetTimer, CancelTimer, RoleChanged, Trace>;

}  // namespace quorate::consensus
