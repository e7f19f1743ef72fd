#pragma once
// The settings of simulated nodes. Plain value types.

#include <cstdint>
#include <optional>
#include <string_view>
#include <vector>

#include "base/time.h"
#include "base/version.h"
#include "consensus/contract/core.h"
#include "group/host/host.h"
#include "service/replicated_service.h"
#include "simulator/world/random.h"
#include "wal/log.h"

namespace quorate::sim {

/// Settings that may differ between the nodes of a run, and between the incarnations of a node (node_mix.h).
struct MixSettings {
  bool versions = false;  ///< nodes emulate different Quorate versions, and publish them as a real server does
  bool flags = false;     ///< mix per-node flags, which must not change the effect of any command
  friend bool operator==(const MixSettings&, const MixSettings&) = default;
};

/// The settings of the nodes of a run. They are the same on all nodes, except where `mix` lets them differ.
struct NodeSettings {
  std::uint32_t node_count = 3;
  /// If true, only the first five nodes are voters, or the first three if there are fewer than five. The others, and
  /// nodes that are added later, are learners until a service promotes them.
  bool has_learners = false;
  bool writes_in_order = false;              ///< see DiskBehaviour::writes_in_order
  std::vector<quorum::VoterWeight> weights;  ///< the voter weights of all nodes; empty: majority quorums
  Version version = kNewestVersion;
  MixSettings mix;
  consensus::CoreFactory factory;
  consensus::CoreConfig core;  ///< timing and windows; self and membership are filled in
  service::ServiceConfig service;
  wal::LogOptions log;
  Duration engine_write_interval = std::chrono::milliseconds(10);
  Duration engine_flush_interval = std::chrono::milliseconds(200);
  std::uint64_t log_tail_entries = 50'000;
  std::uint64_t log_catch_up_entries = 1'000'000;
  Duration log_retention{};
  std::size_t max_uncommitted_bytes = 64U << 20;
  std::uint64_t apply_slice_work = 2048;  ///< see HostConfig::apply_slice_work
  group::SnapshotLimits snapshots;
  std::uint64_t snapshot_bytes_per_second = 0;
  Duration scrub_interval{};  ///< time between checksum scans of the stored data; 0: never
  /// Seeds the options that are randomized per node. If unset, as in a scripted scenario, they are all disabled.
  std::optional<std::uint64_t> options_seed;
};

/// The random stream for one option, or none if `options_seed` is unset. `node` is 0 for a cluster-wide option.
[[nodiscard]] inline std::optional<Random> random_of_option(const NodeSettings& settings, std::string_view name,
                                                            std::uint64_t node = 0) {
  if (!settings.options_seed) {
    return std::nullopt;
  }
  return Random(*settings.options_seed ^ (node << 48)).split(name);
}

/// Randomizes an option that a server enables by default: true for three of four nodes.
[[nodiscard]] inline bool has_option(const NodeSettings& settings, std::string_view name, std::uint64_t node) {
  std::optional<Random> random = random_of_option(settings, name, node);
  return random && random->chance(3, 4);
}

/// The core configuration of the given node.
[[nodiscard]] inline consensus::CoreConfig core_config_of(const NodeSettings& settings, std::uint64_t node) {
  consensus::CoreConfig config = settings.core;
  config.defers_appends |= has_option(settings, "deferred appends", node);
  config.notifies_readers |= has_option(settings, "local readers", node);
  return config;
}

/// The group::Host configuration of the given node, without its identity and its peers.
[[nodiscard]] inline group::HostConfig host_config_of(const NodeSettings& settings, std::uint64_t node) {
  group::HostConfig config;
  config.mesh.consensus = settings.factory.protocol;
  config.mesh.heartbeat_interval = settings.core.heartbeat_interval;
  config.mesh.silence_limit = settings.core.election_timeout;
  config.mesh.suspects_early = has_option(settings, "adaptive time-out", node);
  if (std::optional<Random> random = random_of_option(settings, "gossip"); random && random->chance(15, 16)) {
    config.mesh.gossips = true;
    config.mesh.uses_detours = !random->chance(1, 10) || has_option(settings, "detours", node);
    config.leader_priority = static_cast<std::uint32_t>(
        random->chance(1, 6) ? random_of_option(settings, "priority", node)->between(0, 2) : 1);
  }
  config.mesh.checks_history = settings.options_seed.has_value();
  config.log = settings.log;
  config.engine_write_interval = settings.engine_write_interval;
  config.engine_flush_interval = settings.engine_flush_interval;
  config.log_tail_entries = settings.log_tail_entries;
  config.log_catch_up_entries = settings.log_catch_up_entries;
  config.log_retention = settings.log_retention;
  config.max_uncommitted_bytes = settings.max_uncommitted_bytes;
  config.apply_slice_work = settings.apply_slice_work;
  config.snapshots = settings.snapshots;
  config.snapshot_bytes_per_second = settings.snapshot_bytes_per_second;
  config.scrub_interval = settings.scrub_interval;
  return config;
}

}  // namespace quorate::sim
