#pragma once
// The interface of a protocol core: a deterministic state machine that turns inputs into effects.
//
// Invariants: 1. a core has no I/O, clock, thread, lock, log, callback or randomness: equal inputs give equal effects.
//             2. effects are taken after every step and processed in order, by the rules of executor.h.
//             3. a core never reads payload bytes; it keeps a payload only until its Persist was taken.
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
  std::size_t window_messages = 64;   ///< appends in flight per follower
  std::size_t window_entries = 8192;  ///< entries in flight per follower
  std::size_t max_entries_per_message = 1024;
  /// Longest delay before a commit index is sent in a separate message, if no client of that follower waits. 0: no
  /// delay. Duration::max(): it is sent only with other messages.
  Duration commit_notice_delay{};
  /// Under a steady load, followers that the last commit did not need get their entries in batches, at most
  /// `commit_notice_delay` later. No effect with `may_quiesce`.
  bool defers_appends = false;
  /// Neither delay applies to a follower with LocalReaders, or while the group is nearly idle. No effect with
  /// `may_quiesce`.
  bool notifies_readers = false;
  /// An idle group stops its timers and heartbeats, and relies on PeerDown. A request at any replica wakes it. All
  /// members must have the same value. Only protocols with ids_identify_prefix quiesce.
  bool may_quiesce = false;
  /// The replica starts an election as soon as enough voters are connected, unless it has seen an election already. For
  /// one member of a new group. Only protocols with ids_identify_prefix do this.
  bool campaigns_at_once = false;
  /// Even a change of one voter goes through the joint state. This ensures that a majority of the old voters has every
  /// entry before the change. Only protocols with ids_identify_prefix do this.
  bool always_joint = false;
};

/// Describes data that a replica has lost through disk damage, beyond what a crash may lose. This record survives
/// restarts until CoreStatus::loss is none.
struct Loss {
  enum class Kind : std::uint8_t {
    none,
    tail,      ///< the log once ended at `end` and now ends before it; all other state is intact
    promises,  ///< the replica does not know what it promised and acknowledged; the log once reached `end` or further
  };
  Kind kind = Kind::none;
  EntryId end;

  friend bool operator==(const Loss&, const Loss&) = default;
};

/// Heartbeats in one election timeout: at least 1.
[[nodiscard]] constexpr std::uint64_t heartbeats_per_election_timeout(const CoreConfig& config) {
  const Duration::rep heartbeat = std::max<Duration::rep>(config.heartbeat_interval.count(), 1);
  const Duration::rep ticks = (config.election_timeout.count() + heartbeat - 1) / heartbeat;
  return static_cast<std::uint64_t>(std::max<Duration::rep>(ticks, 1));
}

/// The recovered state of a replica, from which the core continues. Only configurations have their payloads.
struct PersistedState {
  Buffer state;           ///< last SetState, empty if none
  EntryId discarded;      ///< the log starts after this entry
  Membership membership;  ///< in effect at `discarded`; empty: use CoreConfig::initial_membership
  struct Slot {
    EntryId id;
    EntryKind kind = EntryKind::command;
    Buffer payload;  ///< only for kind configuration
  };
  std::vector<Slot> log;  ///< ascending indexes after `discarded`; gaps only in protocols that allow them
  LogIndex applied;       ///< the state machine has applied up to here, so this is committed
  std::vector<std::pair<Buffer, Buffer>> cells;
  /// The last frame of the log was complete but damaged, so it may have been acknowledged. The replica's vote and log
  /// do not count fully until other members have confirmed the log.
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
};

/// The replication progress of another member, as seen by the leader.
struct MemberProgress {
  NodeId node;
  LogIndex match;    ///< the member has everything up to here durably, or knows that it is decided
  LogIndex settled;  ///< the member will request no entries up to here, unless its disk is damaged
  /// The member has a Loss, as far as the leader knows.
  bool is_in_repair = false;
};

class Core {
 public:
  virtual ~Core() = default;
  /// Handles one input. `now` is only for leases. A stale or malformed message is ignored and traced.
  virtual void step(Instant now, const Input& input) = 0;
  /// Appends the effects since the last call, in order, to `out`.
  virtual void take_effects(std::vector<Effect>& out) = 0;
  [[nodiscard]] virtual CoreStatus status() const = 0;
  /// On the leader: every other member, sorted by node. Empty on other nodes, and in protocols that do not track it.
  [[nodiscard]] virtual std::vector<MemberProgress> progress() const { return {}; }
  /// For the model checker: a copy of the core, and a hash of its state. The hash omits times and pointers, and uses
  /// relative write sequence numbers.
  [[nodiscard]] virtual std::unique_ptr<Core> clone() const = 0;
  virtual void hash_into(Hasher& hasher) const = 0;
};

/// The promise that a message implies for its sender.
struct ImpliedPromise {
  enum class Kind : std::uint8_t {
    promised,  ///< the sender accepts nothing more from proposers below `term`
    accepted,  ///< the sender has durably accepted what the proposer of `term` sent
    proposed,  ///< protocols without a log: the sender asks others to accept `value` in `term`
  };
  Kind kind = Kind::promised;
  Term term;
  ByteView cell{};   ///< the cell that the promise is about (points into the message); empty: all cells
  ByteView value{};  ///< set only if `kind` is `proposed`
  /// The incarnation that uses `term`, if two incarnations of a node may use the same term; else none.
  Incarnation incarnation{};
};

/// The vote, or the request for a vote, that a message carries. For protocols that elect a leader by comparing logs.
struct Vote {
  enum class Kind : std::uint8_t {
    requested,    ///< the sender is a candidate in `term`, its log ends at `last`, and it votes for itself
    given,        ///< the sender votes in `term` for the receiver
    conditional,  ///< a vote that counts only if all voters grant theirs: the sender's log end is uncertain
  };
  Kind kind = Kind::requested;
  Term term;
  EntryId last;  ///< set only if `kind` is `requested`
};

class CellCore;

/// Makes the cores of one protocol. Like a step, make() emits effects: timers and catch-up requests.
struct CoreFactory {
  std::string_view protocol;  ///< lower-case letters, digits and underscores: written into the data directory
  std::function<std::unique_ptr<Core>(const CoreConfig& config, PersistedState state)> make;
  /// Instead of `make`, for protocols without a log and without a leader (cells.h).
  std::function<std::unique_ptr<CellCore>(const CoreConfig& config, PersistedState state)> make_cells;
  [[nodiscard]] bool keeps_log() const { return make_cells == nullptr; }
  /// The protocol decides in two phases, whose quorums may differ from a majority (CoreConfig::quorum_sizes).
  bool supports_quorum_sizes = false;
  /// The voters may have weights (Membership::weights).
  bool supports_weights = false;
  /// Node ids break ties (in ballots), so a run is not symmetric under renaming of nodes. For the model checker.
  bool node_ids_break_ties = false;
  /// An entry's id identifies the whole log before it, and a leader counts replicas only for entries of its own term.
  /// All other logs converge to the leader's. Enables the invariant checkers for these properties.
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
