#include "testing/sim/cluster.h"

#include <algorithm>

namespace quorate::sim {

Cluster::Cluster(const NodeSettings& settings, Random random, TraceSink& traces, ReplicaObserver& observer)
    : group_count_(settings.group_count),
      quorum_sizes_(settings.core.quorum_sizes),
      all_voters_(sim::all_voters(settings)),
      network_(queue_, random.split("network")),
      mix_(settings, Random(random).split("mix")),
      paused_until_(settings.node_count + 1),
      wakes_at_(settings.node_count + 1) {
  for (std::uint32_t i = 1; i <= settings.node_count; ++i) {
    nodes_.push_back(
        std::make_unique<Node>(i, settings, mix_, queue_, network_, random.split("node"), traces, observer));
  }
}

bool Cluster::step(Instant until) {
  if (queue_.empty() || queue_.next_at() > until) {
    queue_.advance_to(until);
    return false;
  }
  const Event event = queue_.pop();
  if (event.owner.node != 0) {
    const Node& owner = node(event.owner.node);
    if (event.owner.incarnation != kAnyIncarnation && !owner.is_current_incarnation(event.owner.incarnation)) {
      return true;
    }
    const Instant pause = paused_until_[event.owner.node];
    if (pause > queue_.now()) {
      queue_.schedule(pause, event.owner, event.action);
      return true;
    }
  }
  hasher_.add(static_cast<std::uint64_t>(event.at.time_since_epoch().count()));
  hasher_.add(event.owner.node);
  event.action();
  return true;
}

Result<etcd::backup::ImportStats> Cluster::restore_all(std::string_view file) {
  Result<etcd::backup::ImportStats> stats;
  for (const std::unique_ptr<Node>& node : nodes_) {
    stats = node->restore(file);
    if (!stats) {
      return stats;
    }
  }
  return stats;
}

Status Cluster::start_all() {
  for (const std::unique_ptr<Node>& node : nodes_) {
    if (!node->is_alive()) {
      QUORATE_TRY(node->start());
    }
  }
  return {};
}

void Cluster::pause(std::uint32_t node, Instant until) {
  paused_until_[node] = until;
  wakes_at_[node] = std::max(wakes_at_[node], until);
}

void Cluster::unpause_all() { std::fill(paused_until_.begin(), paused_until_.end(), Instant{}); }

std::uint32_t Cluster::alive_count() const {
  return static_cast<std::uint32_t>(
      std::count_if(nodes_.begin(), nodes_.end(), [](const auto& node) { return node->is_alive(); }));
}

std::uint32_t Cluster::leader_of(GroupId group) {
  for (std::uint32_t index = 1; index <= node_count(); ++index) {
    if (node(index).is_alive() && node(index).host().status(group).role == consensus::Role::leader) {
      return index;
    }
  }
  return 0;
}

}  // namespace quorate::sim
