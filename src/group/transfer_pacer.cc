#include "group/transfer_pacer.h"

#include <algorithm>

namespace quorate::group {
namespace {

/// A member needs full speed to catch up with this many writes.
constexpr double kMaxPacedWrittenBytesPerSecond = 16U << 20;
constexpr double kSentBytesPerWrittenByte = 4;
/// A larger slice makes up for at most this much delay.
constexpr Duration kMaxLateness = std::chrono::milliseconds(500);
/// Transfers may make up for this much lost time. It covers an iteration of a busy loop. Otherwise the larger slice
/// that makes up for a delay would cause a pause of the same length, and halve the rate.
constexpr Duration kPacingSlack = std::chrono::milliseconds(10);

Duration time_to_send(std::size_t bytes, double bytes_per_second) {
  return Duration(static_cast<Duration::rep>(static_cast<double>(bytes) / bytes_per_second * 1e9));
}

}  // namespace

double TransferPacer::share_of(env::BackgroundWork work) {
  const env::Headroom& headroom = meter_.headroom();
  const bool is_outrun = meter_.written_bytes_per_second() > kMaxPacedWrittenBytesPerSecond;
  return env::share_of(work, headroom, is_outrun ? 1 : 0);
}

bool TransferPacer::is_pacing() { return share_of(env::BackgroundWork::transfer) != env::kFullSpeed; }

std::size_t TransferPacer::slice_bytes(Instant resume_at) const {
  const std::chrono::duration<double> late = std::clamp(clock_.now() - resume_at, Duration(), kMaxLateness);
  return limits_.slice_bytes + static_cast<std::size_t>(late.count() * bytes_per_second_);
}

Instant TransferPacer::on_slice_sent(std::size_t bytes, bool has_redundancy) {
  const Instant now = clock_.now();
  const double share = share_of(has_redundancy ? env::BackgroundWork::transfer : env::BackgroundWork::repair);
  if (share == env::kFullSpeed) {
    return now;
  }
  // The CPU time of a byte is only an estimate. If it is too low, less CPU stays idle, and that lowers the share.
  bytes_per_second_ = limits_.min_bytes_per_second * share / env::kMinShare +
                      kSentBytesPerWrittenByte * meter_.written_bytes_per_second();
  const Instant began = std::max(next_slice_at_, now - kPacingSlack);
  next_slice_at_ = std::min(began + time_to_send(bytes, bytes_per_second_), now + kMaxPause);
  return next_slice_at_;
}

void TransferPacer::on_chunk_sent(std::size_t bytes) {
  if (has_snapshot_rate()) {
    next_chunk_at_ =
        std::max(next_chunk_at_, clock_.now()) + time_to_send(bytes, static_cast<double>(snapshot_bytes_per_second_));
  }
}

}  // namespace quorate::group
