#pragma once
// Drives the serving states of a node's groups (service/serving/serving_state.h). It exchanges their progress with the
// peers by gossip, supplies what the node knows about its disk and its history, and logs the changes.
//
// Invariant: the gossip has a bounded size, and an idle node sends no additional message for it.
// Pure. Owned by the node, on its loop. It outlives the services.

#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "env/timer.h"
#include "group/conditions/node_condition.h"
#include "node/context/node_view.h"
#include "service/serving/served_group.h"

namespace quorate::node {

class ServingMonitor {
 public:
  /// `max_lag`: see service::ServiceConfig::effective_max_lag().
  ServingMonitor(const NodeView& node, env::Loop& loop, Duration max_lag);

  /// For service::ServiceConfig::served_groups.
  [[nodiscard]] service::ServedGroups& groups() { return groups_; }
  /// Call it once the host has started.
  void start() { on_tick(0); }
  /// See group::HostEvents::report_progress().
  [[nodiscard]] group::ProgressReport report_progress();

  /// Null if the group has no running service with a request engine, as a range has not.
  [[nodiscard]] const service::ServingState* find(GroupId group) const;
  /// Why the whole node is not ready because `group` lags. Empty if it is not so.
  [[nodiscard]] std::string unready_reason(GroupId group) const;
  /// The same for any group.
  [[nodiscard]] std::string unready_reason() const;

 private:
  struct Reports {
    group::ReplicaProgress own{};
    group::ReplicaProgress gossiped{};  ///< the value of `own` that the peers were last told
    std::map<NodeId, group::ReplicaProgress> peers{};
  };

  void on_tick(std::uint64_t);
  void collect_peer_reports();
  void update(GroupId group, service::ServedGroup& served, bool is_quarantined);
  [[nodiscard]] group::ReplicaProgress own_progress(GroupId group, service::ServedGroup& served) const;
  [[nodiscard]] service::Obstacle obstacle_of(GroupId group, const consensus::CoreStatus& status) const;
  void log_change(GroupId group, const service::ServingState& state) const;
  [[nodiscard]] bool does_every_peer_lag() const;
  [[nodiscard]] bool is_running(GroupId group) const;

  const NodeView& node_;
  const Duration interval_;
  service::ServedGroups groups_;
  std::map<GroupId, Reports> reports_;
  std::vector<NodeId> saturated_peers_;  ///< see LinkStatus::is_peer_saturated; as of this tick
  GroupId last_repeated_;                ///< where report_progress() continues its round through the unchanged groups
  env::Timer timer_;
};

}  // namespace quorate::node
