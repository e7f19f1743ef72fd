#pragma once
// Paces the transfers with which other members catch up: snapshots, and entries far before the end of the log. While
// the node serves clients, they are sent in small slices with pauses (docs/internals/decisions/paced-transfers.md).
//
// Invariants:
// 1. All paced transfers of a node share one rate, which is several times that of the node's writes.
// 2. No pause is longer than kMaxPause, so no transfer starves or times out.
// 3. A configured rate replaces the pacing of snapshots. It is strict, and applies under any load.
// Owned by the host, on the node's loop.

#include <cstddef>
#include <cstdint>

#include "base/ids.h"
#include "base/time.h"
#include "env/clock.h"
#include "group/snapshot_limits.h"

namespace quorate::group {

/// The replica, as its transfers see it.
class TransferOwner {
 public:
  virtual ~TransferOwner() = default;
  /// True if a member that needs the entries from `first` on is catching up, rather than following new writes.
  [[nodiscard]] virtual bool is_catch_up(LogIndex first) const = 0;
  /// True if the transfer to `node` must not be paced. The log keeps the entries from `first` on for it.
  [[nodiscard]] virtual bool is_urgent(NodeId node, LogIndex first) const = 0;
  /// True if the other voters cannot commit without `node`.
  [[nodiscard]] virtual bool is_needed_for_quorum(NodeId /*node*/) const { return true; }
};

class TransferPacer {
 public:
  static constexpr Duration kMaxPause = std::chrono::milliseconds(20);

  /// `snapshot_bytes_per_second`: the configured rate of snapshots; 0 if there is none.
  TransferPacer(const env::Clock& clock, PacingLimits limits, std::uint64_t snapshot_bytes_per_second)
      : clock_(clock),
        limits_(limits),
        snapshot_bytes_per_second_(snapshot_bytes_per_second),
        period_began_(clock.now()) {}

  /// Counts a read, or a command that adds `written_bytes` to the log.
  void note_request(std::size_t written_bytes = 0);

  /// True if the recent load calls for pacing. An idle node has no latency to protect, and under heavy writes a member
  /// needs full speed to catch up.
  [[nodiscard]] bool is_pacing();
  /// The size of the next slice of a transfer whose pause ended at `resume_at`. A transfer that is late, for example
  /// because of a long round trip, gets a larger slice.
  [[nodiscard]] std::size_t slice_bytes(Instant resume_at) const;
  /// Counts a slice of a paced transfer as sent. Returns the end of that transfer's pause, which may be in the past.
  [[nodiscard]] Instant on_slice_sent(std::size_t bytes);

  [[nodiscard]] bool has_snapshot_rate() const { return snapshot_bytes_per_second_ != 0; }
  /// The time at which the configured rate allows the next chunk of any snapshot.
  [[nodiscard]] Instant next_chunk_at() const { return next_chunk_at_; }
  /// Counts a chunk against the configured rate.
  void on_chunk_sent(std::size_t bytes);

 private:
  void measure_load();

  const env::Clock& clock_;
  const PacingLimits limits_;
  const std::uint64_t snapshot_bytes_per_second_;
  Instant next_chunk_at_{};

  Instant period_began_;
  std::uint64_t requests_ = 0;       ///< in this period
  std::uint64_t written_bytes_ = 0;  ///< in this period
  bool is_pacing_ = false;
  double bytes_per_second_ = limits_.min_bytes_per_second;
  Instant next_slice_at_{};
};

}  // namespace quorate::group
