// Draws the settings of a run from its seed: the sizes and timeouts of the nodes, the operator, and the faults.

#include <algorithm>
#include <utility>

#include "consensus/quorum/sole_quorum.h"
#include "simulator/runs/run.h"

namespace quorate::sim {
namespace {

// In election timeouts.
constexpr int kTimeForMemberChanges = 25;
constexpr int kTimeForServerList = 50;

/// Draws random voter weights such that no single node forms a quorum.
std::vector<quorum::VoterWeight> draw_weights(std::uint32_t nodes, Random& random) {
  std::vector<NodeId> voters;
  for (std::uint32_t node = 1; node <= nodes; ++node) {
    voters.emplace_back(node);
  }
  std::vector<quorum::VoterWeight> weights;
  do {
    weights.clear();
    for (const NodeId voter : voters) {
      weights.push_back({random.between(1, 3), voter, static_cast<std::uint32_t>(random.between(1, 3))});
    }
    std::ranges::sort(weights);
  } while (!quorum::find_sole_quorum(voters, weights).is_none());
  return weights;
}

NodeSettings draw_nodes(const consensus::CoreFactory& factory, Random random) {
  const auto milliseconds = [&random](std::uint64_t min, std::uint64_t max) {
    return std::chrono::milliseconds(static_cast<std::int64_t>(random.between(min, max)));
  };
  NodeSettings nodes;
  nodes.factory = factory;
  nodes.node_count = random.chance(1, 10) ? 5 : 3;
  nodes.core.heartbeat_interval = milliseconds(15, 30);
  nodes.core.election_timeout = 5 * nodes.core.heartbeat_interval;
  nodes.core.window_messages = random.between(1, 16);
  nodes.core.max_entries_per_message = random.between(1, 64);
  nodes.core.commit_notice_delay = milliseconds(0, 3);
  nodes.service.request_timeout = std::chrono::milliseconds(600);
  nodes.service.election_timeout = nodes.core.election_timeout;
  nodes.service.max_lag = 3 * nodes.core.election_timeout;  // the ratio of the server's defaults
  nodes.service.expiry_check_interval = std::chrono::milliseconds(100);
  nodes.service.steady_link_after = nodes.core.heartbeat_interval;
  nodes.log.segment_bytes = std::uint64_t{1} << random.between(14, 17);
  nodes.log.cache_bytes = random.chance(1, 3) ? 2048 : 1U << 20;
  nodes.engine_write_interval = milliseconds(1, 20);
  nodes.engine_flush_interval = milliseconds(20, 400);
  // Logs are truncated early and snapshots have small chunks. So most runs have snapshots, and faults happen at every
  // stage of them.
  nodes.log_tail_entries = random.between(0, 60);
  nodes.snapshots.chunk_bytes = random.between(100, 4000);
  if (nodes.snapshots.chunk_bytes < 500) {  // a run has too little data to be paced with the default limits
    nodes.snapshots.pacing = {.slice_bytes = 200, .min_bytes_per_second = 100'000, .usual_lag_bytes = 500};
  }
  nodes.snapshots.window_chunks = static_cast<std::uint32_t>(random.between(1, 6));
  nodes.snapshots.repeat_after = milliseconds(10, 60);
  nodes.snapshots.stall_timeout = milliseconds(100, 400);
  nodes.snapshot_bytes_per_second = random.chance(1, 2) ? 0 : random.between(100'000, 4'000'000);
  nodes.scrub_interval = random.chance(1, 2) ? Duration{} : milliseconds(50, 500);
  if (factory.supports_quorum_sizes && nodes.node_count == 5 && random.chance(1, 2)) {
    nodes.core.quorum_sizes = {.phase_1 = 4, .phase_2 = 2};
  }
  if (factory.supports_weights && nodes.node_count == 5 && random.chance(1, 2)) {
    nodes.weights = draw_weights(nodes.node_count, random);
  }
  if (random.chance(1, 2)) {  // keep the log for lagging members; otherwise they soon need a snapshot
    nodes.log_retention = milliseconds(1, 1000);
  } else {
    nodes.log_catch_up_entries = random.between(0, 100);
  }
  if (random.chance(1, 3)) {  // writes are throttled for lagging followers
    nodes.max_uncommitted_bytes = random.between(300, 5000);
  }
  nodes.mix = {.versions = true, .flags = factory.keeps_log()};
  if (random.chance(1, 4)) {  // commands are applied in many slices, which differ between the nodes
    nodes.apply_slice_work = random.between(1, 20);
  }
  if (random.chance(1, 2)) {  // a snapshot's state does not fit beside the current one
    nodes.snapshots.max_data_memory_bytes = random.between(1, 10'000);
  }
  return nodes;
}

/// Turns off what cannot be combined with a changing set of servers.
void adapt_to_operator(RunSettings& settings) {
  NodeSettings& nodes = settings.nodes;
  settings.groups = 1;  // additional groups would not follow the membership
  nodes.mix.versions = false;
  nodes.weights.clear();
  nodes.core.quorum_sizes = {};
  // A replica that may have lost the end of its log needs responses from all voters, so none may be lost for good.
  nodes.writes_in_order = true;
  settings.faults.exclude(needs_fixed_servers);
  settings.faults.keeps_majority = false;
  settings.faults.interval = std::max(settings.faults.interval, 2 * nodes.core.election_timeout);
  if (settings.operator_kind == OperatorKind::server_list || settings.operator_kind == OperatorKind::stateful_set) {
    nodes.node_count = std::min(nodes.node_count, 5U);
    settings.lane_group = GroupId();
    settings.safety_phase = kTimeForServerList * nodes.core.election_timeout;
  } else if (!nodes.has_learners) {
    settings.safety_phase = std::max(settings.safety_phase, kTimeForMemberChanges * nodes.core.election_timeout);
  }
}

}  // namespace

RunSettings draw_settings(std::uint64_t seed, consensus::CoreFactory factory, std::vector<Product> products,
                          std::optional<OperatorKind> operator_kind) {
  Random random = Random(seed).split("settings");
  RunSettings settings{
      .seed = seed, .products = std::move(products), .nodes = draw_nodes(factory, random.split("nodes"))};
  settings.nodes.options_seed = seed;
  FaultOptions& faults = settings.faults;
  faults.keeps_majority = !random.chance(1, 5);
  faults.interval = settings.nodes.core.election_timeout * static_cast<int>(random.between(8, 18)) / 10;
  faults.interval *= faults.keeps_majority ? 1 : 2;
  faults.percent_after_critical_step = random.between(0, 15);
  faults.exclude(Fault::take_backup);
  if (random.chance(1, 4)) {  // damage is often unsafe and then skipped, so some runs try all kinds
    faults.require(damages);
  }
  if (!factory.commits_by_quorum) {
    faults.exclude(Fault::old_copy);
    faults.exclude(Fault::slow_network);
  }
  if (!factory.keeps_log()) {
    faults.exclude(needs_log);
  } else if (factory.commits_by_quorum && random.chance(1, 8)) {
    settings.operator_kind = OperatorKind::member_api;
  }
  if (settings.products.size() > 1) {
    settings.groups = settings.watchers = 1;
    settings.clients = 2;
  }
  for (const Product& product : settings.products) {
    product.adapt(settings, Random(seed).split(product.name));
  }
  settings.skips_time = factory.commits_by_quorum && random.chance(1, 4);
  settings.operator_kind = operator_kind.value_or(settings.operator_kind);
  if (settings.operator_kind != OperatorKind::none) {
    adapt_to_operator(settings);
  }
  return settings;
}

RunSettings slow_network_settings(RunSettings settings, Random random) {
  NodeSettings nodes;
  nodes.node_count = random.chance(1, 8) ? 5 : 3;
  nodes.factory = settings.nodes.factory;
  nodes.options_seed = random.next();
  nodes.core.commit_notice_delay = std::chrono::milliseconds(2);
  nodes.log.segment_bytes = 256U << 10;
  nodes.snapshots.chunk_bytes >>= random.between(0, 3);
  if (random.chance(1, 3)) {  // a member catches up from the log
    nodes.log_retention = std::chrono::hours(1);
  } else {
    nodes.log_tail_entries = 5;
  }
  if (settings.nodes.has_learners) {  // no replica moves
    nodes.node_count = 3;
  }
  settings.nodes = std::move(nodes);
  settings.operator_kind = OperatorKind::none;
  settings.groups = 1;
  settings.clients = settings.watchers = 0;
  settings.has_slow_network = true;
  return settings;
}

}  // namespace quorate::sim
