#include "testing/sim/node_mix.h"

#include <algorithm>

namespace quorate::sim {
namespace {

/// Draws the version that the nodes are upgraded from. A build that includes the test-only kNextVersion always uses the
/// version before that one; a normal build draws any earlier version. `random` is passed by value, so that the rest of
/// the run is the same in both builds.
Version draw_old_version(Random random) {
  return kNewestVersion == kNextVersion
             ? kNewestVersion - 1
             : static_cast<Version>(random.split("old version").between(0, kNewestVersion - 1));
}

}  // namespace

NodeMix::NodeMix(const NodeSettings& settings, Random random)
    : settings_(settings),
      random_(random),
      old_version_(draw_old_version(random)),
      versions_(settings.node_count + 1, old_version_) {
  if (settings_.mix.versions && random_.chance(1, 2)) {
    last_node_ = static_cast<std::uint32_t>(random_.between(1, settings_.node_count));
  }
}

NodeSettings NodeMix::begin(std::uint32_t node) {
  NodeSettings settings = settings_;
  if (settings_.mix.versions) {
    settings.version = draw_version(node);
  }
  settings.core.version = settings.version;
  settings.service.version = settings.version;
  if (settings_.mix.flags) {
    mix_flags(settings);
  }
  return settings;
}

Version NodeMix::draw_version(std::uint32_t node) {
  bool is_old = last_node_ != 0 && random_.chance(1, 3);
  if (node == last_node_) {
    const auto upgraded = static_cast<std::uint32_t>(std::ranges::count(versions_, kNewestVersion));
    is_old = is_old || upgraded + 1 < settings_.node_count;
    last_node_ = is_old ? last_node_ : 0;
  }
  versions_[node] = is_old ? old_version_ : kNewestVersion;
  return versions_[node];
}

/// Randomizes the settings that an operator can set per node. Each product randomizes its own.
void NodeMix::mix_flags(NodeSettings& settings) {
  if (random_.chance(1, 3)) {
    settings.core.window_messages = random_.between(1, 16);
    settings.core.max_entries_per_message = random_.between(1, 64);
  }
}

}  // namespace quorate::sim
