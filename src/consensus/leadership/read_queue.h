#pragma once
// Two queues for linearizable reads with heartbeat rounds (Ongaro's thesis, 6.4). In the leader's queue, a read waits
// until a quorum confirms a round that began after the read arrived. The queue of every other replica holds the reads
// that it forwarded to the leader.
//
// Invariants: 1. a read's index is taken when its round begins, never before the read arrived.
//             2. reads that arrive during a round share the next one.
//             3. the leader's response to a forwarded read also serves all reads that the same incarnation forwarded
//                earlier.
// Both queues are members of a core, and emit no effects.

#include <cstdint>
#include <optional>
#include <vector>

#include "base/fifo.h"
#include "base/hash.h"
#include "base/ids.h"

namespace quorate::consensus {

/// Maximum number of waiting reads per replica. Each queued read represents all client reads of one loop iteration, so
/// reaching the limit means overload.
inline constexpr std::size_t kMaxWaitingReads = 4096;

/// The leader's queue of pending reads: its own, and the reads that other replicas have forwarded.
class ReadQueue {
 public:
  struct Read {
    NodeId from;
    RequestId request_id;      ///< set only for the leader's own reads
    Incarnation incarnation;   ///< set only for forwarded reads
    std::uint64_t number = 0;  ///< set only for forwarded reads
    std::uint64_t round = 0;   ///< the heartbeat round that the read waits for; 0: not begun yet
    LogIndex index;            ///< the read must see the log up to this index; set when the round begins
  };

  [[nodiscard]] bool is_full() const { return reads_.size() >= kMaxWaitingReads; }
  [[nodiscard]] bool is_empty() const { return reads_.empty(); }
  [[nodiscard]] std::size_t size() const { return reads_.size(); }
  /// The heartbeat round that the oldest read waits for; 0 if there is no read, or its round has not begun.
  [[nodiscard]] std::uint64_t round() const { return reads_.empty() ? 0 : reads_.front().round; }
  void add(Read read) { reads_.push_back(read); }
  /// Assigns the waiting reads to the heartbeat round `round`, which starts now, with the read index `index`.
  void begin(std::uint64_t round, LogIndex index);
  /// Removes and returns the oldest read, if its round is at most `confirmed`.
  [[nodiscard]] std::optional<Read> take_confirmed(std::uint64_t confirmed);
  [[nodiscard]] std::vector<Read> take_all();
  void hash_into(Hasher& hasher) const;

 private:
  Fifo<Read> reads_;  ///< reads whose round has begun come first
};

/// The reads that a non-leader has forwarded to the leader. They are numbered consecutively within an incarnation.
class ForwardedReads {
 public:
  [[nodiscard]] bool is_full() const { return reads_.size() >= kMaxWaitingReads; }
  [[nodiscard]] bool is_empty() const { return reads_.empty(); }
  /// Adds a read, and returns the sequence number to put in the request to the leader.
  [[nodiscard]] std::uint64_t add(RequestId request_id);
  [[nodiscard]] std::uint64_t last_number() const { return last_number_; }
  /// Removes and returns the reads with sequence numbers up to `number`. The leader's response to request `number`
  /// serves them all.
  [[nodiscard]] std::vector<RequestId> take_up_to(std::uint64_t number);
  [[nodiscard]] std::vector<RequestId> take_all() { return take_up_to(last_number_); }
  /// Must be called at regular intervals. Returns true if the oldest read was already waiting at the previous call,
  /// which suggests that the request or its response was lost. A single new request with last_number() covers all
  /// waiting reads.
  [[nodiscard]] bool must_resend();
  void hash_into(Hasher& hasher) const;

 private:
  struct Read {
    RequestId request_id;
    std::uint64_t number = 0;
  };
  Fifo<Read> reads_;
  std::uint64_t last_number_ = 0;
  std::uint64_t old_up_to_ = 0;
};

}  // namespace quorate::consensus
