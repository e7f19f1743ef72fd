#pragma once
// The replication progress and flow control of one follower, as seen by the leader. The leader probes until it finds
// where the logs agree. Then it sends a window of appends without waiting for responses.
//
//                accepted                                    rejected before the log's start
//     probe ------------------> replicate          probe ------------------------------------------> snapshot
//           <------------------                          <------------------------------------------
//       rejected, restarted, link up                delivered or not; accepted after the log's start
//
// Invariants: 1. match < next (I-15).
//             2. match never decreases until the follower restarts or loses its log.
//             3. at most window_messages appends and window_entries entries are in flight, but one append is always
//                allowed. Appends that the follower has buffered count as one append without entries.
//             4. entries in flight are sent again only if a response shows that they are lost. To ask, the leader sends
//                an empty append after them.
// A value inside a leader's state.

#include <algorithm>
#include <cstddef>
#include <cstdint>

#include "base/fifo.h"
#include "base/hash.h"
#include "base/ids.h"
#include "consensus/leadership/stall_detector.h"

namespace quorate::consensus {

struct Window {
  std::size_t messages = 0;
  std::size_t entries = 0;
};

class Progress {
 public:
  enum class Mode : std::uint8_t {
    probe,      ///< one append with entries, to find the index where the logs agree; it is repeated without them
    replicate,  ///< appends are sent without waiting for responses; `next` runs ahead
    snapshot,   ///< the follower needs discarded entries: no appends until the snapshot transfer has ended
  };

  Progress(NodeId node, LogIndex next) : node_(node), next_(next) {}

  [[nodiscard]] NodeId node() const { return node_; }
  [[nodiscard]] Mode mode() const { return mode_; }
  /// The match index: the follower has durably stored the leader's entries up to this index.
  [[nodiscard]] LogIndex match() const { return match_; }
  /// The next index to send.
  [[nodiscard]] LogIndex next() const { return next_; }
  [[nodiscard]] bool is_in_repair() const { return has_loss || !counts; }
  [[nodiscard]] bool has_in_flight() const { return !in_flight_.empty(); }
  [[nodiscard]] bool has_waiting_client() const { return awaited > commit_sent; }

  /// True if an append with entries may be sent now.
  [[nodiscard]] bool may_send(const Window& window) const;
  /// How many entries the next append may carry: 1 or more.
  [[nodiscard]] std::uint64_t room(const Window& window) const;

  /// Records that an append ending at `last` was sent. For an empty append, `last` is next() - 1.
  void on_sent(LogIndex last);
  /// Records that the follower has all entries up to `match`. Returns false if that was already known.
  bool on_accepted(LogIndex match);
  /// Records that the follower holds all entries up to `last`, perhaps only in memory, and has room for more. They then
  /// take only one message's place in the window. Returns false if that changes nothing.
  bool on_buffered(LogIndex last);
  /// True if a rejection of `rejected` is new information; false if it is stale.
  [[nodiscard]] bool is_current(LogIndex rejected) const;
  /// True if the `hint` of a rejection shows that the follower has lost entries that it had acknowledged.
  [[nodiscard]] bool has_lost_log(LogIndex hint) const { return mode_ != Mode::snapshot && hint < match_; }
  /// Switches to probe mode, restarting at index `next` with one append in flight at a time.
  void probe_from(LogIndex next);
  /// Switches to snapshot mode: no appends are sent while the snapshot is in transit.
  void await_snapshot();
  /// Records that the entries from `first` on were not sent and must be resent. If the message was only shortened, they
  /// may be resent at once. If the whole message was dropped (queue full, link down), the leader first waits for any
  /// response from the follower.
  void on_send_dropped(LogIndex first);
  /// The link was re-established. Appends in flight may be lost, or may still arrive. If there are none, the follower
  /// must confirm its log again. `leader_last` is the end of the leader's log.
  void on_reconnected(LogIndex leader_last);
  /// Resets the match index, because the follower has lost its volatile state and must confirm its log again.
  void on_restarted();
  /// The follower has responded, so the entries of a dropped send may be sent.
  void resume() { paused_ = paused_ && mode_ == Mode::probe; }

  /// Called with every regular heartbeat.
  void on_heartbeat_tick() { stall_.on_tick(has_in_flight()); }
  /// True if the appends in flight have made no progress for a while, so that a probe is due.
  [[nodiscard]] bool take_stalled() { return stall_.take_probe() && has_in_flight(); }
  /// True if heartbeats reach the follower, but entries do not.
  [[nodiscard]] bool is_blocked() const { return stall_.is_blocked(); }

  bool counts = true;                    ///< counts toward quorums; false if it lost its votes and acks to disk damage
  bool has_loss = false;                 ///< the follower's last response reported data lost to disk damage
  LogIndex quiesced_at;                  ///< the index in the last Quiesce sent; none if the follower woke since
  std::uint64_t acknowledged_round = 0;  ///< the last heartbeat round that the follower acknowledged
  LogIndex commit_sent;                  ///< the last commit index that was sent to the follower
  LogIndex awaited;                      ///< the last index proposed on behalf of a client of this follower
  bool has_readers = false;              ///< the follower serves local reads or watches (leadership/local_readers.h)
  bool is_spare = false;                 ///< the last commit did not need this follower's acknowledgement
  bool has_deferred = false;  ///< the entries from next() on are held back for a batch (leadership/deferred_appends.h)

  void hash_into(Hasher& hasher) const;

 private:
  /// The index after the last confirmed one. If a probed follower has confirmed nothing yet, the index being probed.
  [[nodiscard]] LogIndex first_unconfirmed() const {
    if (match_.is_none() && has_in_flight()) {
      return in_flight_.front().first;
    }
    return mode_ == Mode::probe && match_.is_none() ? next_ : match_.next();
  }
  [[nodiscard]] std::uint64_t entries_in_flight() const {
    return next_.value() - 1 - std::max(match_, buffered_).value();
  }

  NodeId node_;
  Mode mode_ = Mode::probe;
  LogIndex match_;
  LogIndex next_;
  LogIndex buffered_;  ///< see on_buffered(); less than `next_`
  struct Range {
    LogIndex first;
    LogIndex last;
  };
  Fifo<Range> in_flight_;  ///< the index range of each unacknowledged append in replicate mode, ascending
  bool paused_ = false;    ///< true after a probe or a dropped send, until the follower responds
  /// In probe mode: the entries from `next_` on are in flight.
  bool probe_has_entries_ = false;
  StallDetector stall_;
};

}  // namespace quorate::consensus
