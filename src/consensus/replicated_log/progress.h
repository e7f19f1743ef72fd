#pragma once
// The replication progress and flow control of one follower, as seen by the leader. The leader probes until it finds
// where the logs agree. Then it sends a window of appends without waiting for responses.
//
//                accepted                                    rejected before the log's start
//     probe ------------------> replicate          probe ------------------------------------------> snapshot
//           <------------------                          <------------------------------------------
//       rejected, stalled, link up                  delivered or not; accepted after the log's start
//
// Invariants: 1. match < next (I-15).
//             2. match never decreases until the follower restarts or loses its log.
//             3. at most window_messages appends and window_entries entries are in flight, but one append is always
//                allowed.
// A value inside a leader's state.

#include <cstddef>
#include <cstdint>

#include "base/fifo.h"
#include "base/hash.h"
#include "base/ids.h"

namespace quorate::consensus {

struct Window {
  std::size_t messages = 0;
  std::size_t entries = 0;
};

class Progress {
 public:
  enum class Mode : std::uint8_t {
    probe,      ///< one append at a time, to find the index where the logs agree
    replicate,  ///< appends are sent without waiting for responses; `next` runs ahead
    snapshot,   ///< the follower needs discarded entries: no appends until the snapshot transfer has ended
  };

  Progress(NodeId node, LogIndex next) : node_(node), next_(next) {}

  [[nodiscard]] NodeId node() const { return node_; }
  [[nodiscard]] Mode mode() const { return mode_; }
  /// Everything up to here is durable at the follower and equals the leader's log.
  [[nodiscard]] LogIndex match() const { return match_; }
  /// The next index to send.
  [[nodiscard]] LogIndex next() const { return next_; }
  [[nodiscard]] bool is_in_repair() const { return has_loss || !counts; }
  [[nodiscard]] bool has_in_flight() const { return !in_flight_.empty(); }
  [[nodiscard]] bool has_waiting_client() const { return awaited > commit_sent; }

  /// True if an append may be sent now.
  [[nodiscard]] bool may_send(const Window& window) const;
  /// How many entries the next append may carry: 1 or more.
  [[nodiscard]] std::uint64_t room(const Window& window) const;

  /// An append up to `last` was sent. Without entries `last` is next - 1.
  void on_sent(LogIndex last);
  /// Records that the follower has everything up to `match`. False if that was already known.
  bool on_accepted(LogIndex match);
  /// True if a rejection of `rejected` is new information; false if it is stale.
  [[nodiscard]] bool is_current(LogIndex rejected) const;
  /// True if the `hint` of a rejection shows that the follower has lost entries that it had acknowledged.
  [[nodiscard]] bool has_lost_log(LogIndex hint) const { return mode_ != Mode::snapshot && hint < match_; }
  /// Starts again at `next`, with one append at a time.
  void probe_from(LogIndex next);
  /// A snapshot is being sent.
  void await_snapshot();
  /// The entries from `first` on were not sent, and must be sent again. If the message was only shortened, that may
  /// happen at once. If nothing of it was sent (queue full, link down), the leader waits for any response from the
  /// follower.
  void on_send_dropped(LogIndex first);
  /// The link was re-established, so appends in flight may be lost.
  void on_reconnected() { probe_from(first_unconfirmed()); }
  /// The follower lost its volatile state: it must confirm its log again.
  void on_restarted();
  /// The follower has responded, so an outstanding probe may be repeated.
  void resume() { paused_ = false; }

  /// Called with every regular heartbeat, to detect appends in flight that have stalled.
  void on_heartbeat_tick();
  /// Returns true, once, after two heartbeats in which the appends in flight made no progress.
  [[nodiscard]] bool take_stalled();

  bool counts = true;                    ///< false: the follower has lost promises and counts for no majority
  bool has_loss = false;                 ///< the follower's last response reported a Loss
  LogIndex quiesced_at;                  ///< the index in the last Quiesce; none: the follower has been woken since
  std::uint64_t acknowledged_round = 0;  ///< the last heartbeat round that the follower acknowledged
  LogIndex commit_sent;                  ///< the last commit index that was sent to the follower
  LogIndex awaited;                      ///< the last index for which a client of the follower waits
  bool has_readers = false;              ///< its clients read or watch (leadership/local_readers.h)
  bool is_spare = false;                 ///< the last commit was made without the follower
  bool has_deferred = false;  ///< the entries from next() on wait for a batch (leadership/deferred_appends.h)

  void hash_into(Hasher& hasher) const;

 private:
  /// The index after the last confirmed one. If a probed follower has confirmed nothing yet, the index being probed.
  [[nodiscard]] LogIndex first_unconfirmed() const {
    return mode_ == Mode::probe && match_.is_none() ? next_ : match_.next();
  }
  [[nodiscard]] std::uint64_t entries_in_flight() const { return next_.value() - 1 - match_.value(); }

  NodeId node_;
  Mode mode_ = Mode::probe;
  LogIndex match_;
  LogIndex next_;
  struct Range {
    LogIndex first;
    LogIndex last;
  };
  Fifo<Range> in_flight_;  ///< one range per append in mode replicate, ascending
  bool paused_ = false;    ///< a probe was sent, or a send dropped: wait for a response
  bool stalled_ = false;
  LogIndex match_at_tick_;
  bool in_flight_at_tick_ = false;
};

}  // namespace quorate::consensus
