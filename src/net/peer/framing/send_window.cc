#include "net/peer/framing/send_window.h"

#include <algorithm>

namespace quorate::peer {
namespace {

constexpr int kSilenceLimitsBetweenDrains = 10;
/// Acknowledgements that follow each other within this part of the horizon share one record.
constexpr int kRecordsPerHorizon = 32;

}  // namespace

void SendWindow::restart(Instant now) {
  *this = SendWindow(config_);
  confirmed_at_ = now;
  loaded_at_ = Instant::min();
}

Duration SendWindow::horizon() const {
  return std::min(3 * idle_round_trip_ / 2 + config_.heartbeat_interval, config_.silence_limit / 2);
}

/// Round trips that stay long mean either this link's own queue, or a path that has become longer. To tell them apart,
/// the link lets its queue drain and measures again, like ProbeRTT in BBR.
Instant SendWindow::drains_at() const { return confirmed_at_ + kSilenceLimitsBetweenDrains * config_.silence_limit; }

void SendWindow::on_acknowledged(Instant now, std::uint64_t bytes) {
  expire(now);
  if (recent_.empty() || now - recent_.back().at > horizon() / kRecordsPerHorizon) {
    recent_.push_back({.at = now});
  }
  recent_.back().bytes += bytes;
  recent_bytes_ += bytes;
}

void SendWindow::on_heartbeat_sent(Instant now, std::uint64_t in_flight) {
  if (in_flight > kIdleBytes) {
    loaded_at_ = now;
  }
}

void SendWindow::on_round_trip(Instant now, Instant sent_at, Duration round_trip) {
  const bool was_drained = sent_at >= drains_at() + horizon();
  if (was_idle_since(sent_at) || was_drained || round_trip < idle_round_trip_) {
    idle_round_trip_ = round_trip;
  }
  if (round_trip <= idle_round_trip_ + config_.heartbeat_interval / 2) {
    confirmed_at_ = now;
  }
}

std::size_t SendWindow::at(Instant now) {
  expire(now);
  const std::uint64_t bytes = now >= drains_at() ? kIdleBytes : kInitialBytes + recent_bytes_;
  return static_cast<std::size_t>(std::min<std::uint64_t>(bytes, std::max<std::size_t>(config_.max_bytes, 1)));
}

void SendWindow::expire(Instant now) {
  while (!recent_.empty() && now - recent_.front().at >= horizon()) {
    recent_bytes_ -= recent_.front().bytes;
    recent_.pop_front();
  }
}

}  // namespace quorate::peer
