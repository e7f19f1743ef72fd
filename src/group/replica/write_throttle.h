#pragma once
// Slows new writes down while a follower catches up. Otherwise clients that write at full speed could keep it behind
// forever, and the log that it needs would exceed its limits.
//
// A follower's lag is the number of bytes in the log after its last acknowledged entry. Writes do not wait while the
// lag is at most `near_bytes`, which is more than is normally in flight. Above it, new writes get half the rate at
// which the follower accepts entries, so its lag falls. If the follower receives a snapshot, new writes wait once the
// log after the snapshot reaches `snapshot_bytes`.
//
// Invariants:
// 1. A write waits here for at most `longest_wait`.
// 2. A follower that accepts nothing for `stall_timeout` delays no writes until it makes progress again.
// Owned by the replica's runtime, on the node's loop; reads no clock. Used only by a leader.

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <span>

#include "base/fifo.h"
#include "base/ids.h"
#include "base/time.h"

namespace quorate::group {

struct WriteThrottleLimits {
  std::uint64_t near_bytes = 96U << 20;
  std::uint64_t snapshot_bytes = 1ULL << 30;
  Duration stall_timeout = std::chrono::milliseconds(500);
  Duration longest_wait = std::chrono::seconds(1);
};

class WriteThrottle {
 public:
  /// A connected follower, and the last entry that it has, or will have after its snapshot.
  struct Follower {
    NodeId node;
    LogIndex last;
    bool gets_snapshot = false;
  };

  explicit WriteThrottle(const WriteThrottleLimits& limits) : limits_(limits) {}

  /// An entry with a payload of `bytes` was appended.
  void on_appended(LogIndex index, std::size_t bytes);
  /// Called when the log is discarded up to `index`. The discarded entries are not needed to compute the lag.
  void on_discarded(LogIndex index);

  /// The approximate bytes that were appended after `index`, since the replica started.
  [[nodiscard]] std::uint64_t bytes_after(LogIndex index) const { return total_ - total_at(index); }
  /// False if no follower can be far behind, so there is no need to call must_wait().
  [[nodiscard]] bool may_have_to_wait() const { return total_ - lowest_ > limits_.near_bytes; }
  /// True if new writes must wait now. Call it again after each batch, and at short intervals while writes are waiting.
  [[nodiscard]] bool must_wait(Instant now, std::span<const Follower> followers);
  /// Called when no write is waiting.
  void on_none_waiting() { waits_since_.reset(); }

 private:
  /// The cumulative bytes appended up to an index.
  struct Mark {
    LogIndex index;
    std::uint64_t total = 0;
  };
  struct Known {
    /// The follower's position in the log, as the total bytes appended up to its last entry.
    std::uint64_t taken = 0;
    std::uint64_t goal = 0;        ///< new writes wait while the follower's lag exceeds this many bytes
    std::optional<Instant> moved;  ///< when `taken` last increased
  };

  [[nodiscard]] std::uint64_t total_at(LogIndex index) const;
  [[nodiscard]] bool must_wait_for(Instant now, const Follower& follower, std::uint64_t taken);

  const WriteThrottleLimits& limits_;
  /// Bytes appended since the replica started; earlier entries do not count toward a follower's lag.
  std::uint64_t total_ = 0;
  std::uint64_t base_ = 0;    ///< the bytes of total_ that precede the first element of marks_
  std::uint64_t lowest_ = 0;  ///< the slowest connected follower's position (Known::taken) at the last check
  Fifo<Mark> marks_;          ///< samples of (log index, total_), ascending; one per fixed number of bytes
  std::map<NodeId, Known> followers_;
  std::optional<Instant> waits_since_;
};

}  // namespace quorate::group
