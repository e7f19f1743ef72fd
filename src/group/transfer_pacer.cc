#include "group/transfer_pacer.h"

#include <algorithm>
#include <utility>

namespace quorate::group {
namespace {

constexpr Duration kLoadPeriod = std::chrono::milliseconds(500);
constexpr std::uint64_t kRequestsPerClockReading = 32;
/// The cluster's own requests, such as those of moves, stay below this rate.
constexpr double kMinPacedRequestsPerSecond = 50;
constexpr double kMaxPacedWrittenBytesPerSecond = 16U << 20;
constexpr double kSentBytesPerWrittenByte = 4;
/// Transfers may make up for this much lost time. It covers an iteration of a busy loop. Otherwise the larger slice
/// that makes up for a delay would cause a pause of the same length, and halve the rate.
constexpr Duration kPacingSlack = std::chrono::milliseconds(10);

Duration time_to_send(std::size_t bytes, double bytes_per_second) {
  return Duration(static_cast<Duration::rep>(static_cast<double>(bytes) / bytes_per_second * 1e9));
}

}  // namespace

void TransferPacer::note_request(std::size_t written_bytes) {
  written_bytes_ += written_bytes;
  if (++requests_ % kRequestsPerClockReading == 0) {
    measure_load();
  }
}

void TransferPacer::measure_load() {
  const Instant now = clock_.now();
  if (now - period_began_ < kLoadPeriod) {
    return;
  }
  const std::chrono::duration<double> period = now - std::exchange(period_began_, now);
  const double request_rate = static_cast<double>(std::exchange(requests_, 0)) / period.count();
  const double write_rate = static_cast<double>(std::exchange(written_bytes_, 0)) / period.count();
  const bool was_idle = period > 3 * kLoadPeriod;  // steady requests would have ended the period sooner
  is_pacing_ = !was_idle && request_rate >= kMinPacedRequestsPerSecond && write_rate <= kMaxPacedWrittenBytesPerSecond;
  bytes_per_second_ = limits_.min_bytes_per_second + kSentBytesPerWrittenByte * write_rate;
}

bool TransferPacer::is_pacing() {
  measure_load();
  return is_pacing_;
}

std::size_t TransferPacer::slice_bytes(Instant resume_at) const {
  const std::chrono::duration<double> late = std::clamp(clock_.now() - resume_at, Duration(), kLoadPeriod);
  return limits_.slice_bytes + static_cast<std::size_t>(late.count() * bytes_per_second_);
}

Instant TransferPacer::on_slice_sent(std::size_t bytes) {
  const Instant now = clock_.now();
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
