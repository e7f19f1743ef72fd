#pragma once
// The interface of a protocol core: a deterministic state machine that turns inputs into effects.
//
// Invariants: 1. a core has no I/O, clock, thread, lock, log, callback or randomness: equal inputs give equal effects.
//             2. effects are taken after every step and processed in order, by the rules of executor.h.
//             3. a core never reads payload bytes; it keeps a payload only until the runtime has taken its Persist.
// A CoreFactory builds a core from CoreConfig and PersistedState. Only src/consensus/protocols knows all protocols by
// name; other folders use them through protocol.h. A core runs on the loop of its group's runtime.

#include <algorithm>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/hash.h"
#include "base/time.h"
#include "base/version.h"
#include "consensus/contract/effect.h"
#include "consensus/contract/input.h"
#include "consensus/quorum/phase_sizes.h"

namespace quorate::consensus {

/// The configuration of a core; all protocols use this struct. The default times are etcd's: heartbeat 100 ms, election
/// 1000 ms.
struct CoreConfig {
  NodeId self;
  GroupId group{};  ///< set by the host; it identifies the replica for observers, and no protocol uses it
  /// This incarnation of the node. A core may put it into requests, to recognise responses meant for an earlier
  /// incarnation (L-03).
  Incarnation incarnation;
  Version version = kNewestVersion;  ///< this node's version; upgrade tests also run older ones
  Membership initial_membership;     ///< used only if nothing was persisted
  Duration heartbeat_interval = std::chrono::milliseconds(100);
  /// A follower campaigns after a random time in [election_timeout, 2 x election_timeout] without a leader's message.
  Duration election_timeout = std::chrono::milliseconds(1000);
  bool pre_vote = true;
  bool check_quorum = true;
  /// Only for protocols with CoreFactory::supports_quorum_sizes. The sizes must be valid for the number of voters.
  quorum::PhaseSizes quorum_sizes;
  std::size_t window_messages = 64;   ///< maximum number of appends in flight per follower
  std::size_t window_entries = 8192;  ///< maximum number of entries in flight per follower
  std::size_t max_entries_per_message = 1024;
  /// The longest time for which the leader delays a separate commit notification to a follower that has no waiting
  /// client. 0: no delay. Duration::max(): the commit index is only ever piggybacked on other messages.
  Duration commit_notice_delay{};
  /// If true, then under steady load the leader batches the entries for followers that were not part of the last commit
  /// quorum, delaying them by at most `commit_notice_delay`. No effect with `may_quiesce`.
  bool defers_appends = false;
  /// If true, the leader sends commit notifications and appends without the usual delay in two cases: to a follower
  /// whose clients read locally (LocalReaders), and while the group is nearly idle. No effect with `may_quiesce`.
  bool notifies_readers = false;
  /// If true, an idle group stops its timers and heartbeats, and relies on PeerDown to detect failures. A request at
  /// any replica wakes the group. All members must use the same setting. Only protocols with ids_identify_prefix
  /// quiesce.
  bool may_quiesce = false;
  /// If true, the replica campaigns as soon as enough voters are connected, unless it has seen an election already. Set
  /// this on one member of a new group. Ignored unless CoreFactory::ids_identify_prefix is set.
  bool campaigns_at_once = false;
  /// If true, even a change of a single voter goes through joint consensus. This ensures that a majority of the old
  /// voters has every entry that precedes the change. Ignored unless CoreFactory::ids_identify_prefix is set.
  bool always_joint = false;
  /// The payload of this replica's no-op entries. It is random, so that two leaders differ even if a rollback of disks
  /// lets them use the same term.
  Buffer noop_payload{};
};

/// Describes data that a replica has lost through disk damage, beyond what a crash may lose. This record survives
/// restarts until CoreStatus::loss is none.
struct Loss {
  enum class Kind : std::uint8_t {
    none,
    tail,      ///< the log used to end at `end`, but its last entries were lost; all other state is intact
    promises,  ///< the replica no longer knows what it promised and acknowledged; its log used to reach at least `end`
  };
  Kind kind = Kind::none;
  EntryId end;

  friend bool operator==(const Loss&, const Loss&) = default;
};

/// The number of heartbeat intervals in one election timeout, rounded up; at least 1.
[[nodiscard]] constexpr std::uint64_t heartbeats_per_election_timeout(const CoreConfig& config) {
  const Duration::rep heartbeat = std::max<Duration::rep>(config.heartbeat_interval.count(), 1);
  const Duration::rep ticks = (config.election_timeout.count() + heartbeat - 1) / heartbeat;
  return static_cast<std::uint64_t>(std::max<Duration::rep>(ticks, 1));
}

/// The recovered state from which the core restarts. Payloads are loaded only for configuration entries.
struct PersistedState {
  Buffer state;           ///< the last hard state written with SetState; empty if there is none
  EntryId discarded;      ///< the log starts after this entry
  Membership membership;  ///< the membership in effect at `discarded`; empty: use CoreConfig::initial_membership
  struct Slot {
    EntryId id;
    EntryKind kind = EntryKind::command;
    Buffer payload;  ///< set only for configuration entries
  };
  std::vector<Slot> log;  ///< ascending indexes after `discarded`; gaps only in protocols that allow them
  LogIndex applied;       ///< the last index that the state machine has applied, which is therefore committed
  std::vector<std::pair<Buffer, Buffer>> cells;
  /// True if the last frame of the log is damaged although it was written completely, so the replica may have lost data
  /// that it had acknowledged. Until other members have confirmed its log, its vote and log do not count fully.
  bool uncertain_tail = false;
  /// Set if durable parts of the log are damaged. The replica may then lack entries that it has acknowledged.
  Loss loss;
};

/// The state that metrics, status requests and the runtime see.
struct CoreStatus {
  Role role = Role::follower;
  Term term;      ///< current term, epoch or ballot
  NodeId leader;  ///< none if unknown
  LogIndex last;  ///< last index in the log
  LogIndex commit;
  Membership membership;
  /// The log contains an uncommitted membership change.
  bool is_changing_members = false;
  /// Minimum match index: every member is known to have the log durably up to here. No member will ask for these
  /// entries.
  LogIndex min_match;
  /// True until PersistedState::uncertain_tail is resolved: committed entries may be missing at the log's end.
  bool uncertain_tail = false;
  /// Copied from PersistedState::loss, and cleared when the other members have repaired this replica.
  Loss loss;
  /// The replica has stopped its heartbeats or its election timer (CoreConfig::may_quiesce).
  bool is_quiesced = false;

  /// True if `member` is a voter, and this replica knows of no membership change that is in progress.
  [[nodiscard]] bool has_committed_vote(NodeId member) const {
    return membership.is_voter(member) && !membership.is_joint() && !is_changing_members;
  }
};

/// The replication progress of another member, as seen by the leader.
struct MemberProgress {
  NodeId node;
  LogIndex match;    ///< the member has all entries up to this index, and has synced the last of them
  LogIndex settled;  ///< the member will not request entries up to this index again, unless its disk is damaged
  /// True if, as far as the leader knows, the member lost data (see Loss) and has not been repaired yet.
  bool is_in_repair = false;
};

/// Consecutive slots whose values were first proposed in one term, and were last accepted in one term.
struct AcceptedRun {
  LogIndex first;
  LogIndex last;
  Term term;      ///< as in the ids of the entries
  Term accepted;  ///< higher than `term` if a later leader has proposed the values again

  friend bool operator==(const AcceptedRun&, const AcceptedRun&) = default;
};

class Core {
 public:
  virtual ~Core() = default;
  /// Handles one input. `now` is only for leases. A stale or malformed message is ignored and traced.
  virtual void step(Instant now, const Input& input) = 0;
  /// Appends the effects since the last call, in order, to `out`.
  virtual void take_effects(std::vector<Effect>& out) = 0;
  [[nodiscard]] virtual CoreStatus status() const = 0;
  /// On the leader, returns the progress of every other member, sorted by node. Returns an empty list on other nodes,
  /// and in protocols that do not track progress.
  [[nodiscard]] virtual std::vector<MemberProgress> progress() const { return {}; }
  /// Returns the uncommitted slots in ascending order, including those after a gap. Returns an empty list in protocols
  /// with CoreFactory::ids_identify_prefix.
  [[nodiscard]] virtual std::vector<AcceptedRun> uncommitted_slots() const { return {}; }
  /// For the model checker: a copy of the core, and a hash of its state. The hash omits times and pointers, and uses
  /// relative write sequence numbers.
  [[nodiscard]] virtual std::unique_ptr<Core> clone() const = 0;
  virtual void hash_into(Hasher& hasher) const = 0;
};

/// The obligation that a node takes on by sending a message.
struct ImpliedPromise {
  enum class Kind : std::uint8_t {
    promised,  ///< the sender will reject all proposals with a term below `term`
    accepted,  ///< the sender has durably accepted what the proposer of `term` sent
    proposed,  ///< protocols without a log: the sender asks others to accept `value` in `term`
  };
  Kind kind = Kind::promised;
  Term term;
  ByteView cell{};   ///< the cell that the promise is about (points into the message); empty: all cells
  ByteView value{};  ///< set only if `kind` is `proposed`
  /// The incarnation of the proposer of `term`. Set only in protocols where a restarted node may reuse a term.
  Incarnation incarnation{};
};

/// The vote, or the request for a vote, that a message carries. For protocols that elect a leader by comparing logs.
struct Vote {
  enum class Kind : std::uint8_t {
    requested,    ///< the sender is a candidate in `term`, its log ends at `last`, and it votes for itself
    given,        ///< the sender votes for the receiver in `term`
    conditional,  ///< a vote that counts only if all voters grant theirs, because the sender may have lost its log tail
  };
  Kind kind = Kind::requested;
  Term term;
  EntryId last;  ///< set only if `kind` is `requested`
};

class CellCore;

/// Creates the cores of one protocol. A new core already has effects to take: initial timers and catch-up requests.
struct CoreFactory {
  std::string_view protocol;  ///< the name, stored in the data directory; lower-case letters, digits and underscores
  std::function<std::unique_ptr<Core>(const CoreConfig& config, PersistedState state)> make;
  /// Set instead of `make` by protocols that have neither a log nor a leader (cells.h).
  std::function<std::unique_ptr<CellCore>(const CoreConfig& config, PersistedState state)> make_cells;
  [[nodiscard]] bool keeps_log() const { return make_cells == nullptr; }
  /// The protocol decides in two phases, whose quorums may differ from a majority (CoreConfig::quorum_sizes).
  bool supports_quorum_sizes = false;
  /// The voters may have weights (Membership::weights).
  bool supports_weights = false;
  /// True if node ids break ties, as in ballots. The model checker then cannot treat nodes as interchangeable.
  bool node_ids_break_ties = false;
  /// True if the protocol has these properties: two logs that share an entry id are equal up to that entry; a leader
  /// commits by counting replicas only for entries of its own term; and all logs converge to the leader's. Enables the
  /// invariant checkers for them.
  bool ids_identify_prefix = false;
  /// True if a replica uses the latest membership in its log, committed or not. Only in such a protocol can an
  /// uncommitted entry make a replica the only member.
  bool uses_members_before_commit = false;
  /// True if an entry is durable on a quorum when the leader commits it. False for protocols that acknowledge earlier;
  /// those are not consensus protocols.
  bool commits_by_quorum = true;
  /// Returns the hard state (SetState) of a replica that has just received `snapshot`. The members of a restored
  /// cluster start with this state.
  Buffer (*state_after_snapshot)(EntryId snapshot) = nullptr;
  /// Returns the promise that a message implies, if any. Invariant checkers use it to verify that promises are kept.
  std::optional<ImpliedPromise> (*promise_in)(ByteView message) = nullptr;
  /// Returns the vote or vote request in a message, if any. Invariant checkers use it to verify elections.
  std::optional<Vote> (*vote_of)(ByteView message) = nullptr;
};

}  // namespace quorate::consensus
