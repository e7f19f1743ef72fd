#pragma once
// Chooses the version and the flags for each incarnation of a node, so that the nodes of a run differ.
//
// An operator upgrades the nodes one by one, and may downgrade them again. Downgrades stop when the last node has the
// new version, because the cluster version may then rise (docs/internals/design/membership.md#the-cluster-version).
// Until then, that node either runs the old version, or runs the new one and holds the cluster version.
// Owned by the cluster.

#include <cstdint>
#include <utility>
#include <vector>

#include "simulator/sim/node_settings.h"
#include "simulator/world/random.h"

namespace quorate::sim {

class NodeMix {
 public:
  NodeMix(const NodeSettings& settings, Random random);

  /// The settings of an incarnation of `node` that begins now.
  [[nodiscard]] NodeSettings begin(std::uint32_t node);
  /// True if the last incarnation of `node` has the new binary, and does not hold the cluster version.
  [[nodiscard]] bool is_upgraded(std::uint32_t node) const { return is_upgraded_[node]; }
  /// Makes all later starts use the newest version. Returns true if a node still runs or holds an older one.
  bool finish_upgrade() { return std::exchange(last_node_, 0) != 0; }

 private:
  [[nodiscard]] Version draw_version(std::uint32_t node);
  void mix_flags(NodeSettings& settings);

  const NodeSettings& settings_;
  Random random_;
  Random holds_;
  std::vector<bool> is_upgraded_;  ///< by node
  std::uint32_t last_node_ = 0;    ///< the node that is upgraded last; 0 once the upgrade is complete
};

}  // namespace quorate::sim
