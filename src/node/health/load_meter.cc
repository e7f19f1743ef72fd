#include "node/health/load_meter.h"

#include <algorithm>

namespace quorate::health {

void LoadMeter::observe(Instant now, Duration lateness, std::span<const peer::LinkStatus> links) {
  Sample& sample = samples_.emplace_back(Sample{.at = now, .is_late = lateness >= kBusyLateness});
  for (const peer::LinkStatus& link : links) {
    sample.links[link.node] = {link.saturated, link.acknowledged_bytes};
  }
  while (now - samples_.front().at > kWindow) {
    samples_.pop_front();
  }
}

void LoadMeter::complete(NodeReport& report) const {
  report.has_busy_loop = 2 * std::ranges::count(samples_, true, &Sample::is_late) > std::ssize(samples_);
  for (PeerReport& peer : report.peers) {
    complete_link(peer);
  }
}

/// The rate is taken only from intervals with much saturation. In the others, most bytes have not waited.
void LoadMeter::complete_link(PeerReport& peer) const {
  Duration saturated{};
  Counters at_limit;
  for (std::size_t i = 1; i < samples_.size(); ++i) {
    const auto before = samples_[i - 1].links.find(peer.node);
    const auto after = samples_[i].links.find(peer.node);
    if (before == samples_[i - 1].links.end() || after == samples_[i].links.end()) {
      continue;
    }
    const Duration waited = std::max(after->second.saturated - before->second.saturated, Duration());
    saturated += waited;
    if (waited > (samples_[i].at - samples_[i - 1].at) / 3) {
      at_limit.saturated += waited;
      at_limit.acknowledged_bytes += after->second.acknowledged_bytes - before->second.acknowledged_bytes;
    }
  }
  peer.saturated_percent = static_cast<std::uint64_t>(100 * std::min(saturated, kWindow) / kWindow);
  if (const auto milliseconds = at_limit.saturated / std::chrono::milliseconds(1); milliseconds > 0) {
    peer.saturated_bytes_per_second = at_limit.acknowledged_bytes * 1000 / static_cast<std::uint64_t>(milliseconds);
  }
}

}  // namespace quorate::health
