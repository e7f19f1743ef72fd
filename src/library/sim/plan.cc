#include "library/sim/plan.h"

#include <algorithm>
#include <array>
#include <chrono>
#include <utility>

namespace quorate::library::simulated {
namespace {

/// A timer is tested best if the idle periods are about as long as it is, so the runs have very different scales. These
/// take turns, so that any 14 consecutive seeds have all of them.
Duration max_idle_time_of(std::uint64_t seed) {
  using namespace std::chrono_literals;
  static constexpr std::array<Duration, 7> kScales = {1min, 48h, 2h, 30 * 24h, 10s, 15min, 12h};
  return seed % 2 == 0 ? Duration() : kScales[seed / 2 % kScales.size()];
}

}  // namespace

Plan draw_plan(std::uint64_t seed, std::optional<v1::Protocol> protocol, std::uint32_t groups) {
  sim::Random random = sim::Random(seed).split("plan");
  const std::uint64_t kind = groups > 1 ? random.between(3, 8) : random.between(0, 9);
  Plan::Kind plan_kind = Plan::Kind::damaged_disks;
  if (kind < 4) {
    plan_kind = Plan::Kind::fixed_members;
  } else if (kind < 8) {
    plan_kind = Plan::Kind::changing_members;
  }
  Plan plan{.kind = plan_kind,
            .protocol = protocol.value_or(static_cast<v1::Protocol>(seed % 3)),
            .groups = groups,
            .election_timeout = std::chrono::milliseconds(10 * random.between(8, 15))};
  const bool may_be_alone = plan.kind == Plan::Kind::changing_members;
  if (random.chance(1, 8)) {
    plan.initial_members = 5;
  } else if (may_be_alone && random.chance(1, 5)) {
    plan.initial_members = 1;
  } else {
    plan.initial_members = 3;
  }
  plan.has_short_sessions = random.chance(1, 5);
  plan.max_idle_time = max_idle_time_of(seed);
  plan.session_timeout = plan.has_short_sessions ? 3 * plan.election_timeout
                                                 : std::max<Duration>(std::chrono::hours(1), plan.max_idle_time);
  plan.opens_late = random.chance(1, 3);
  plan.interrupts_jobs = random.chance(1, 2);
  plan.has_exceptions = random.chance(1, 4);
  plan.ends_with_restore = random.chance(1, 4);
  plan.begins_late = plan.kind == Plan::Kind::changing_members && random.chance(1, 5);
  plan.quiesces = random.chance(1, 2);
  plan.bootstraps_with_majority = random.chance(2, 3);
  plan.moves_addresses = plan.kind != Plan::Kind::damaged_disks && random.chance(1, 4);
  plan.moves_group = plan.kind == Plan::Kind::changing_members && (groups > 1 || random.chance(1, 2));
  plan.ends_with_recovery = plan.kind != Plan::Kind::damaged_disks && random.chance(1, groups > 1 ? 3 : 6);
  plan.ends_with_deletion = random.chance(1, 6);
  plan.holds_version = random.chance(1, 4);
  plan.has_bad_copies = random.chance(1, 2);
  plan.has_small_disks = random.chance(1, 3);
  return plan;
}

MemberConfig draw_config(const Plan& plan, const v1::Options& options, cluster::ClusterIdentity identity,
                         sim::Random random) {
  const auto tenths = [&](std::uint64_t min, std::uint64_t max) {
    return plan.election_timeout * static_cast<int>(random.between(min, max)) / 10;
  };
  const auto bytes = [&](std::uint64_t min_bits, std::uint64_t max_bits) {
    return std::size_t{1} << random.between(min_bits, max_bits);
  };
  MemberConfig config = member_config(options, std::move(identity), {});

  GroupConfig& group = config.group;
  group.files.syncs_real_files = false;
  if (plan.has_slow_network) {
    group.save_after_bytes = bytes(16, 22);
    config.node.host.log.segment_bytes = 256U << 10;
    config.node.host.log_tail_entries = 5;
    config.node.host.log_retention = {};
    return config;
  }
  group.files.block_bytes = bytes(plan.min_block_bits, 14);
  group.session_timeout = plan.session_timeout;
  group.max_entry_bytes = bytes(5, 14);
  group.max_waiting_bytes = bytes(11, 24);
  group.max_queued_bytes = bytes(6, 16);
  group.save_after_bytes = bytes(7, 12);
  group.commit_interval = tenths(1, 30);
  group.applies_on_loop = random.chance(1, 4);
  group.first_quiescing_group = plan.quiesces ? 1 : 2;

  node::NodeOptions& node = config.node;
  node.comparison = {.interval = 4 * plan.election_timeout, .pause = {}};
  // Rare heartbeats mean fewer events to simulate.
  node.core.heartbeat_interval = node.host.mesh.heartbeat_interval = plan.election_timeout / 5;
  node.core.window_messages = random.between(1, 16);
  node.core.max_entries_per_message = random.between(1, 64);
  node.service.steady_link_after = node.core.heartbeat_interval;
  node.host.log.segment_bytes = bytes(14, 17);
  node.host.log.cache_bytes = random.chance(1, 3) ? 2048 : 1U << 20;
  node.host.log_tail_entries = random.between(0, 20);
  if (random.chance(1, 3)) {
    node.host.log_retention = tenths(1, 50);
  } else {
    node.host.log_retention = {};
    node.host.log_catch_up_entries = random.between(0, 100);
  }
  if (random.chance(1, 2)) {
    node.host.leader_priority = static_cast<std::uint32_t>(random.between(0, 2));
  }
  node.host.apply_slice_work = bytes(0, 11);
  node.host.snapshots.chunk_bytes = bytes(plan.min_block_bits, 15);
  node.host.snapshots.window_chunks = static_cast<std::uint32_t>(random.between(1, 6));
  node.host.snapshots.repeat_after = tenths(1, 5);
  node.host.snapshots.stall_timeout = tenths(10, 40);
  return config;
}

}  // namespace quorate::library::simulated
