#pragma once
// The parts of a node use this interface: a NodeView, and the node's options, services and state. So the parts do
// not depend on the class that owns them. Implemented by Node; used on the loop.

#include <memory>
#include <vector>

#include "cluster/membership/member_sync.h"
#include "node/context/node_view.h"
#include "node/context/service.h"
#include "node/health/election_log.h"
#include "node/history/node_history.h"
#include "node/interface/node_options.h"
#include "node/serving/serving_monitor.h"

namespace quorate::node {

class ConsistencyCheck;

class NodeAccess : public NodeView {
 public:
  [[nodiscard]] virtual const NodeOptions& options() const = 0;
  [[nodiscard]] const cluster::ClusterIdentity& identity() const { return options().identity; }

  [[nodiscard]] virtual const std::vector<std::unique_ptr<Service>>& services() const = 0;
  /// The ids of the service's groups, in ascending order.
  [[nodiscard]] virtual std::vector<GroupId> groups_of(const Service& service) const = 0;
  /// The elections of the service's first group.
  [[nodiscard]] virtual health::ElectionLog& elections_of(const Service& service) = 0;

  [[nodiscard]] virtual const cluster::MemberSync& member_sync() const = 0;
  /// Whether each group serves its clients now.
  [[nodiscard]] virtual const ServingMonitor& serving() const = 0;
  [[nodiscard]] virtual history::NodeHistory& history() = 0;
  /// Null until the membership group is started, and if the protocol has no log.
  [[nodiscard]] virtual ConsistencyCheck* consistency() const = 0;

  /// True once member sync and every service have reported that they are ready, until the node stops.
  [[nodiscard]] virtual bool is_ready() const = 0;
  [[nodiscard]] virtual bool is_stopping() const = 0;
  /// After Node::open(): fails with ErrorCode::foreign if the node is quarantined. Once started, it only reports its
  /// health.
  [[nodiscard]] virtual Status check_quarantine() const = 0;
  /// Reports a fatal error that a service or a part has detected.
  virtual void stop_with(const Error& reason) = 0;
};

}  // namespace quorate::node
