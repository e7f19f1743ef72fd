#pragma once
// Snapshots and payload repair never repeat data on a timer, because it may only be waiting for a slow link. They send
// a probe instead: a small message that follows the data in the link's ordered queue. Data that has not arrived before
// the probe is lost, and only that is sent again.

#include <algorithm>

#include "base/version.h"
#include "group/host_context.h"

namespace quorate::group {

inline constexpr Version kFirstVersionWithProbes = 6;

/// True if this node and `other` both run a version that has probes. The result may change when `other` restarts.
[[nodiscard]] inline bool uses_probes_with(const HostContext& node, NodeId other) {
  return node.mesh != nullptr && std::ranges::any_of(node.mesh->links(), [&](const peer::LinkStatus& link) {
           return link.node == other && std::min(link.version, node.version) >= kFirstVersionWithProbes;
         });
}

}  // namespace quorate::group
