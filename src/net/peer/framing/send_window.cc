#include "net/peer/framing/send_window.h"

#include <algorithm>

namespace quorate::peer {
namespace {

constexpr int kSilenceLimitsBetweenDrains = 10;
/// Acknowledgements that follow each other within this part of the horizon share one record.
constexpr int kRecordsPerHorizon = 32;
/// Limits what a peer's timestamps can do to the arithmetic.
constexpr Duration kMaxInboundChange = std::chrono::hours(24);

}  // namespace

void SendWindow::restart(Instant now) {
  *this = SendWindow(config_);
  confirmed_at_ = now;
  loaded_at_ = Instant::min();
}

Duration SendWindow::round_trip() const { return std::max(idle_outbound_ + inbound_, Duration()); }

Duration SendWindow::allowed_queue() const {
  return config_.heartbeat_interval + std::min(round_trip() / 2, config_.heartbeat_interval);
}

Duration SendWindow::horizon() const { return std::min(round_trip() + allowed_queue(), config_.silence_limit); }

/// Delays that stay long mean either this link's own queue, or a path that has become longer. To tell them apart,
/// the link lets its queue drain and measures again, like ProbeRTT in BBR.
Instant SendWindow::drains_at() const { return confirmed_at_ + kSilenceLimitsBetweenDrains * config_.silence_limit; }

/// On a long path each doubling takes long. So the window begins with what a slow link carries in a round trip.
std::uint64_t SendWindow::head_start() const {
  constexpr std::uint64_t kBytesPerMillisecond = 250;  // 2 Mbit/s
  constexpr std::uint64_t kMaxBytes = 64U << 10;
  const auto milliseconds = static_cast<std::uint64_t>(round_trip() / std::chrono::milliseconds(1));
  return std::min(kBytesPerMillisecond * milliseconds, kMaxBytes);
}

void SendWindow::on_acknowledged(Instant now, std::uint64_t bytes, bool is_peer_saturated) {
  expire(now);
  // If both directions are full, acknowledgements come in bursts, and a whole window's fit into the horizon however
  // long the queue is. So they count less if it is too long.
  const Duration too_long = 3 * allowed_queue() / 2;
  if (is_peer_saturated && queue_ > too_long) {
    bytes = bytes * static_cast<std::uint64_t>(100 * too_long / queue_) / 100;
  }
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

void SendWindow::on_round_trip(Instant now, Instant sent_at, Duration time, std::uint64_t responded_at) {
  const std::uint64_t difference = static_cast<std::uint64_t>(now.time_since_epoch().count()) - responded_at;
  clock_offset_ = clock_offset_.value_or(difference);
  inbound_ = std::clamp(Duration(static_cast<Duration::rep>(difference - *clock_offset_)), -kMaxInboundChange,
                        kMaxInboundChange);
  const Duration outbound = time - inbound_;
  const bool was_drained = sent_at >= drains_at() + horizon();
  if (was_idle_since(sent_at) || was_drained || outbound < idle_outbound_) {
    idle_outbound_ = outbound;
  }
  queue_ = outbound - idle_outbound_;
  if (queue_ <= config_.heartbeat_interval / 2) {
    confirmed_at_ = now;
  }
}

std::size_t SendWindow::at(Instant now) {
  expire(now);
  const std::uint64_t bytes = now >= drains_at() ? kIdleBytes : std::max(kInitialBytes + recent_bytes_, head_start());
  return static_cast<std::size_t>(std::min<std::uint64_t>(bytes, std::max<std::size_t>(config_.max_bytes, 1)));
}

void SendWindow::expire(Instant now) {
  while (!recent_.empty() && now - recent_.front().at >= horizon()) {
    recent_bytes_ -= recent_.front().bytes;
    recent_.pop_front();
  }
}

}  // namespace quorate::peer
