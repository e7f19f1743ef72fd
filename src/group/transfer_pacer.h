#pragma once
// Paces the transfers with which other members catch up: snapshots, and entries far before the end of the log. It turns
// their share of the CPU (env/pacing.h) into a rate, at which they are sent in small slices.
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
#include "group/headroom_meter.h"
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
  /// True if the other voters can commit without `node`, and without any one of themselves.
  [[nodiscard]] virtual bool has_redundancy_without(NodeId /*node*/) const { return true; }
};

class TransferPacer {
 public:
  static constexpr Duration kMaxPause = std::chrono::milliseconds(20);

  /// `snapshot_bytes_per_second`: the configured rate of snapshots; 0 if there is none.
  TransferPacer(const env::Clock& clock, HeadroomMeter& meter, PacingLimits limits,
                std::uint64_t snapshot_bytes_per_second)
      : clock_(clock), meter_(meter), limits_(limits), snapshot_bytes_per_second_(snapshot_bytes_per_second) {}

  /// False if transfers run at full speed.
  [[nodiscard]] bool is_pacing();
  /// The size of the next slice of a transfer whose pause ended at `resume_at`. A transfer that is late, for example
  /// because of a long round trip, gets a larger slice.
  [[nodiscard]] std::size_t slice_bytes(Instant resume_at) const;
  /// Counts a slice of a paced transfer as sent. Returns the end of that transfer's pause, which may be in the past.
  /// For `has_redundancy`, see TransferOwner::has_redundancy_without().
  [[nodiscard]] Instant on_slice_sent(std::size_t bytes, bool has_redundancy);

  [[nodiscard]] bool has_snapshot_rate() const { return snapshot_bytes_per_second_ != 0; }
  /// The time at which the configured rate allows the next chunk of any snapshot.
  [[nodiscard]] Instant next_chunk_at() const { return next_chunk_at_; }
  /// Counts a chunk against the configured rate.
  void on_chunk_sent(std::size_t bytes);

 private:
  [[nodiscard]] double share_of(env::BackgroundWork work);

  const env::Clock& clock_;
  HeadroomMeter& meter_;
  const PacingLimits limits_;
  const std::uint64_t snapshot_bytes_per_second_;
  Instant next_chunk_at_{};

  double bytes_per_second_ = limits_.min_bytes_per_second;  ///< of the last slice
  Instant next_slice_at_{};
};

}  // namespace quorate::group
