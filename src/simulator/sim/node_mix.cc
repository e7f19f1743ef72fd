#include "simulator/sim/node_mix.h"

#include <algorithm>

namespace quorate::sim {
namespace {

/// The version that the nodes are upgraded from. If only one version is supported, versions differ only in the build
/// with injected bugs, which has a made-up next one.
constexpr Version kOldVersion = std::max(kOldestVersion, kNewestVersion - 1);

}  // namespace

NodeMix::NodeMix(const NodeSettings& settings, Random random)
    : settings_(settings),
      random_(random),
      holds_(random.split("holds")),
      is_upgraded_(settings.node_count + 1, false) {
  if (settings_.mix.versions && random_.chance(1, 2)) {
    last_node_ = static_cast<std::uint32_t>(random_.between(1, settings_.node_count));
  }
}

NodeSettings NodeMix::begin(std::uint32_t node) {
  NodeSettings settings = settings_;
  if (settings_.mix.versions) {
    settings.version = draw_version(node);
    if (node == last_node_ && holds_.chance(1, 2)) {
      settings.service.max_cluster_version = std::exchange(settings.version, kNewestVersion);
    }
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
    const auto upgraded = static_cast<std::uint32_t>(std::ranges::count(is_upgraded_, true));
    is_old = is_old || upgraded + 1 < settings_.node_count;
    last_node_ = is_old ? last_node_ : 0;
  }
  is_upgraded_[node] = !is_old;
  return is_old ? kOldVersion : kNewestVersion;
}

/// Randomizes the settings that an operator can set per node. Each product randomizes its own.
void NodeMix::mix_flags(NodeSettings& settings) {
  if (random_.chance(1, 3)) {
    settings.core.window_messages = random_.between(1, 16);
    settings.core.max_entries_per_message = random_.between(1, 64);
  }
}

}  // namespace quorate::sim
