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
/// Discards the log up to and including entry `id`, because a snapshot or the storage engine covers those entries.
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
  /// If true, the log entries after the snapshot are kept. Needed by protocols that accept each index independently,
  /// because the snapshot does not supersede those entries.
  bool keeps_later = false;
};
/// Writes one of the core's named blobs (cells). Cells are durable like the hard state, but each is written separately.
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

/// A range of log entries that the runtime attaches to a message. If the entry at `last` no longer has the term
/// `last_term` when the message is sent, the runtime drops the message and reports SendDropped.
struct Attach {
  LogIndex first;
  LogIndex last;
  Term last_term;
};

/// Sends `message` once the write `after` is durable, or immediately if `after` is none.
///
/// Urgent messages overtake the others, which may wait for seconds on a slow link. Each kind normally keeps its order.
/// Safety never depends on that. A core uses it to detect loss: it sends a small *probe* after its data, and resends
/// only what the response shows to be missing.
struct Send {
  NodeId to;
  Buffer message;
  std::optional<Attach> attach;
  WriteSeq after;
  bool is_urgent = false;  ///< only for small messages without entries
};

// ---- outcomes -----------------------------------------------------------------------------------------

/// Every index up to `up_to` is committed, without gaps. `up_to` never decreases.
struct Commit {
  LogIndex up_to;
};
/// The proposal was appended to the log as entry `id`. It succeeds only if that index commits with the same term.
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
  voters_in_repair,        ///< without those still repairing disk damage, the new voters cannot form a quorum
  fixed,                   ///< the protocol does not support membership changes
  quorums_do_not_fit,      ///< CoreConfig::quorum_sizes is invalid for the new number of voters
};
/// The proposal or read has ended without a result. With the outcome `never` it had no effect, and can be retried
/// elsewhere. With `unknown` it may still take effect.
struct Dropped {
  enum class Outcome : std::uint8_t { never, unknown };
  RequestId request_id;
  Outcome outcome = Outcome::never;
  ReconfigureRefusal refusal = ReconfigureRefusal::none;  ///< set only if the dropped request was a Reconfigure
};
/// The read may be served once the state machine has applied the log up to `index`.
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
/// Fetches the snapshot `id` that node `from` offers. The core gets SnapshotReceived when the transfer is complete, and
/// no input if the transfer fails.
struct InstallSnapshot {
  NodeId from;
  EntryId id;
};
/// Reports that `membership` is in effect from entry `id` on. If not `committed`, it can still be rolled back.
struct ConfigurationChanged {
  Membership membership;
  EntryId id;
  bool committed = false;
  std::vector<MemberUrls> member_urls;  ///< the URLs in the configuration entry; set only when the entry is appended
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
  bool is_suspicion = false;  ///< the follower gave up on its leader because of PeerSuspected, before the timeout
  bool is_transfer = false;   ///< the replica campaigns because the leader wants it to
};

struct Trace {
  TraceEvent event;
};

using Effect = std::variant<Persist, Send, Commit, Appended, Dropped, ServeRead, SendSnapshot, InstallSnapshot,
                            ConfigurationChanged, SetTimer, CancelTimer, RoleChanged, Trace>;

}  // namespace quorate::consensus
