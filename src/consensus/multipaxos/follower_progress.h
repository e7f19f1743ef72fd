#pragma once
// The replication progress and flow control of one other member, as seen by the leader. The leader sends every slot of
// its ballot that the member has not accepted, in any order, within a window.
//
// Invariants: 1. accepted slots are remembered until the follower restarts.
//             2. at most window_messages messages and window_entries slots are in flight, but one message is always
//                allowed.
//             3. a slot in flight is sent again only when its message is known to be lost: the runtime has dropped it,
//                or the follower has responded to a later probe.
// Slots are independent: a lost message delays no other slot. The leader does not send slots that were decided before
// its ballot; the follower asks for them. A value inside a leader's state.

#include <cstddef>
#include <cstdint>

#include "base/fifo.h"
#include "base/hash.h"
#include "base/ids.h"
#include "consensus/leadership/stall_detector.h"
#include "consensus/multipaxos/term_runs.h"

namespace quorate::multipaxos {

struct Window {
  std::size_t messages = 0;
  std::size_t entries = 0;
};

class Follower {
 public:
  /// Maximum distance between the follower's decided index and a slot that the leader sends or the follower accepts.
  /// This limits the gaps in a log.
  static constexpr std::uint64_t kMaxAhead = 1ULL << 16;

  Follower(NodeId node, LogIndex next) : node_(node), first_(next), next_(next) {}

  [[nodiscard]] NodeId node() const { return node_; }
  /// The slot after the last one that was sent.
  [[nodiscard]] LogIndex next() const { return next_; }
  /// Up to here every slot is durable at the follower, or the follower knows that it is decided.
  [[nodiscard]] LogIndex match() const { return accepted_.end_from(decided_.next()); }
  /// Like match(), but at most the highest slot that the follower has synced; lower slots may be unsynced. A follower
  /// whose disk hangs still learns what is decided, so match() alone would show it as up to date.
  [[nodiscard]] LogIndex durable_match() const;
  [[nodiscard]] bool has(LogIndex slot) const { return slot <= decided_ || accepted_.at(slot).has_value(); }
  /// Returns the end of the run of slots that the follower has from `slot` on. If it lacks `slot`, returns `slot` - 1.
  [[nodiscard]] LogIndex end_from(LogIndex slot) const {
    return accepted_.end_from(slot <= decided_ ? decided_.next() : slot);
  }
  [[nodiscard]] bool has_in_flight() const { return !in_flight_.empty(); }
  [[nodiscard]] bool has_waiting_client() const { return awaited > decided_sent; }
  [[nodiscard]] bool has_reported() const { return has_reported_; }
  /// True if heartbeats reach the follower, but Accepts do not.
  [[nodiscard]] bool is_blocked() const { return stall_.is_blocked() && has_in_flight(); }
  /// Returns the last slot from `slot` on that the follower must learn. Later slots reach it in Accepts.
  [[nodiscard]] LogIndex last_to_learn(LogIndex slot) const {
    return slot < first_ ? first_.previous() : end_from(slot);
  }

  /// Returns the next slot to send: not below `lowest`, not in flight, and not one that the follower is known to have.
  [[nodiscard]] LogIndex next_to_send(LogIndex lowest);
  /// Returns `last`, or less if a slot between `first` and `last` is in flight or accepted.
  [[nodiscard]] LogIndex last_to_send(LogIndex first, LogIndex last) const;
  /// True if a message that begins with `slot` may be sent now.
  [[nodiscard]] bool may_send(LogIndex slot, const Window& window) const;
  /// The maximum number of slots that the next message may carry; at least 1.
  [[nodiscard]] std::uint64_t room(const Window& window) const;

  void on_sent(LogIndex first, LogIndex last);
  /// Records that the follower has accepted these slots. Returns false if that was already known for all of them.
  bool on_accepted(LogIndex first, LogIndex last);
  void on_decided(LogIndex decided);
  /// Stops waiting for the acceptance of slots that the follower knows to be decided, which frees their place in the
  /// window. Returns false if there were none.
  bool release_decided();
  /// Records that the slots from `first` to `last` were not sent. If the message was only shortened, they may be resent
  /// at once. If the whole message was dropped (queue full, link down), the leader first waits for any response from
  /// the follower.
  void on_send_dropped(LogIndex first, LogIndex last);
  /// The follower lost its volatile state: it must again acknowledge the slots that are not known to be decided.
  void on_restarted(LogIndex chosen);
  /// Called on any response from the follower: sending may continue.
  void resume() { paused_ = false; }

  /// The link was re-established while messages were in flight.
  void on_interrupted() { stall_.on_interrupted(); }

  /// Called with every regular heartbeat.
  void on_heartbeat_tick() { stall_.on_tick(has_in_flight()); }
  /// True if the messages in flight have had no response for a while, so that a probe is due.
  [[nodiscard]] bool take_stalled() { return stall_.take_probe() && has_in_flight(); }
  /// The heartbeat round of the unanswered probe; 0 if there is none.
  [[nodiscard]] std::uint64_t probe_round() const { return probe_round_; }
  /// Records that a probe follows the messages in flight. No other heartbeat may use `round`.
  void begin_probe(std::uint64_t round);
  /// The follower has responded to the probe. Returns true if earlier messages are lost. Their slots may then be
  /// resent.
  [[nodiscard]] bool end_probe();

  std::uint64_t acknowledged_round = 0;  ///< the last heartbeat round that the follower acknowledged
  LogIndex durable_decided;              ///< the decided index that the follower has recorded durably
  LogIndex decided_sent;                 ///< the last decided index that was sent to the follower
  LogIndex awaited;                      ///< the last index proposed on behalf of a client of this follower
  bool has_readers = false;              ///< its clients read or watch locally (leadership/local_readers.h)
  bool is_in_repair = false;             ///< by its last heartbeat response
  bool is_spare = false;                 ///< the last commit was reached without this follower's acceptance
  bool has_deferred = false;  ///< the entries from next() on are held back for a batch (leadership/deferred_appends.h)

  void hash_into(Hasher& hasher) const;

 private:
  struct Range {
    LogIndex first;
    LogIndex last;
    bool is_probed = false;  ///< it was sent before the unanswered probe
  };

  NodeId node_;
  LogIndex first_;  ///< the leader sends Accepts for all slots from here on
  LogIndex next_;
  LogIndex decided_;        ///< the last decided index that the follower reported
  TermRuns accepted_;       ///< the slots after decided_ that the follower has accepted
  LogIndex last_accepted_;  ///< only for durable_match(); not hashed, because the protocol does not depend on it
  Fifo<Range> in_flight_;
  std::uint64_t entries_in_flight_ = 0;
  bool has_reported_ = false;
  bool paused_ = false;  ///< true after a dropped send, until the follower responds
  std::uint64_t probe_round_ = 0;
  consensus::StallDetector stall_;
};

}  // namespace quorate::multipaxos
