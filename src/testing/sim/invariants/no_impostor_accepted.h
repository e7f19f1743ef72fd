#pragma once
// I-24 Peers accept a process with a node's id only if it runs on that node's own data directory (F-D11,
// F-D12, F-P6). No node has a connection to an impostor. For every protocol.

#include <algorithm>
#include <vector>

#include "testing/sim/cluster.h"
#include "testing/world/invariants/invariant.h"

namespace quorate::sim {

class NoImpostorAccepted : public Invariant {
 public:
  explicit NoImpostorAccepted(Cluster& cluster) : cluster_(cluster) {}
  [[nodiscard]] std::string_view id() const override { return "I-24"; }

  [[nodiscard]] std::string on_status(std::uint32_t node, GroupId group, const consensus::CoreStatus& /*status*/,
                                      LogIndex /*applied*/) override {
    for (std::uint32_t other = 1; group == GroupId(1) && other <= cluster_.node_count(); ++other) {
      if (!cluster_.node(other).has_impostor()) {
        continue;
      }
      const peer::ProcessInstance& incarnation = cluster_.node(other).last_instance();
      const std::vector<peer::LinkStatus> links = cluster_.node(node).host().links();
      if (std::ranges::any_of(links,
                              [&incarnation](const auto& link) { return link.up && link.instance == incarnation; })) {
        return "node " + std::to_string(node) + " accepts an impostor of node " + std::to_string(other) +
               ", which has lost the data of that node";
      }
    }
    return {};
  }

 private:
  Cluster& cluster_;
};

}  // namespace quorate::sim
