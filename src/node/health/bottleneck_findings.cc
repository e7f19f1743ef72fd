#include "node/health/bottleneck_findings.h"

#include <string>

#include "base/text.h"

namespace quorate::health {
namespace {

constexpr double kMaxBottleneckMbit = 1000;

Finding bottleneck_finding(const NodeReport& node, const PeerReport& peer, double mbit) {
  return {.kind = "link_saturated",
          .headline = "the link from " + node.name + " to " + peer.name + " was saturated for " +
                      std::to_string(peer.saturated_percent) + "% of the last minute, at about " + decimal_text(mbit) +
                      " Mbit/s",
          .impact = "entries and snapshots wait for it: " + peer.name + " lags, and writes that need it are slow",
          .advice = "no action is needed while " + peer.name +
                    " catches up. Otherwise write less, or add bandwidth. If the link should be faster, check it for "
                    "packet loss and a wrong MTU, and check the CPU of " +
                    peer.name,
          .member = peer.node};
}

}  // namespace

void evaluate_bottlenecks(const ClusterSummary& summary, std::vector<Finding>& findings) {
  for (const NodeReport& node : summary.reports()) {
    for (const PeerReport& peer : node.peers) {
      if (!peer.is_linked || peer.saturated_percent < kBottleneckPercent) {
        continue;
      }
      const NodeReport* const receiver = summary.report_of(peer.node);
      const double mbit = static_cast<double>(peer.saturated_bytes_per_second) * 8 / 1e6;
      const bool is_cpu_bound =
          node.has_busy_loop || (receiver != nullptr && receiver->has_busy_loop) || mbit > kMaxBottleneckMbit;
      if (!is_cpu_bound) {
        findings.push_back(bottleneck_finding(node, peer, mbit));
      }
    }
  }
}

}  // namespace quorate::health
