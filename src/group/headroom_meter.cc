#include "group/headroom_meter.h"

#include <algorithm>
#include <utility>

namespace quorate::group {
namespace {

constexpr Duration kLoadPeriod = std::chrono::milliseconds(500);
constexpr std::uint64_t kRequestsPerClockReading = 32;
/// The cluster's own requests, such as those of moves, stay below this rate.
constexpr double kMinClientRequestsPerSecond = 50;

double seconds_of(Duration time) { return std::chrono::duration<double>(time).count(); }

double follow_idle(double before, double measured) {
  return std::max(0.0, std::min(measured, (before + measured) / 2));
}

}  // namespace

void HeadroomMeter::note_request(std::size_t written_bytes) {
  written_bytes_ += written_bytes;
  if (++requests_ % kRequestsPerClockReading == 0) {
    measure();
  }
}

void HeadroomMeter::tick(Situation situation) {
  situation_ = situation;
  measure();
}

const env::Headroom& HeadroomMeter::headroom() {
  measure();
  return headroom_;
}

void HeadroomMeter::measure() {
  const Instant now = clock_.now();
  if (now - period_began_ < kLoadPeriod) {
    return;
  }
  const Duration period = now - std::exchange(period_began_, now);
  const double seconds = seconds_of(period);
  const double request_rate = static_cast<double>(std::exchange(requests_, 0)) / seconds;
  written_bytes_per_second_ = static_cast<double>(std::exchange(written_bytes_, 0)) / seconds;
  const bool was_idle = period > 3 * kLoadPeriod;  // steady requests would have ended the period sooner
  headroom_.has_clients = !was_idle && request_rate >= kMinClientRequestsPerSecond;
  headroom_.lacks_space = situation_.lacks_space;
  headroom_.has_time_slot = env::has_time_slot(situation_.rank, situation_.members, clock_.wall());
  measure_cpu(seconds);
  records_.set_headroom(headroom_);
}

void HeadroomMeter::measure_cpu(double seconds) {
  const std::optional<env::CpuTimes> before =
      std::exchange(cpu_times_, headroom_.has_clients ? loop_.cpu_times() : std::nullopt);
  if (cpu_times_) {
    headroom_.cores = cpu_times_->cores;
  }
  if (!before || !cpu_times_) {
    headroom_.idle_cores = headroom_.idle_loop = 0;
    return;
  }
  const double idle_in_machine = seconds_of(cpu_times_->idle - before->idle) / seconds;
  const double left_of_limit = cpu_times_->cores - seconds_of(cpu_times_->process - before->process) / seconds;
  headroom_.idle_cores = follow_idle(headroom_.idle_cores, std::min(idle_in_machine, left_of_limit));
  headroom_.idle_loop = follow_idle(headroom_.idle_loop, 1 - seconds_of(cpu_times_->loop - before->loop) / seconds);
}

}  // namespace quorate::group
