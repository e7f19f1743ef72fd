#pragma once
// The interface of a service that runs on a node. A service provides state machines and runs them in the node's
// consensus groups. All services of a node share one log, one link to each peer, one record store and one loop.
//
// The node calls open(), start(), shut_down() and close() in this order. After an error it calls only close().
// Owned by the node, on its loop.

#include <functional>
#include <map>
#include <optional>
#include <string>

#include "base/ids.h"
#include "base/result.h"
#include "node/health/report.h"

namespace quorate::node {

/// This group id is reserved for the service that owns the membership.
inline constexpr GroupId kFirstGroup{1};

/// For each group: a function that returns true once its state machine has responded. It may outlive the service.
using StateMachineProbes = std::map<GroupId, std::function<bool()>>;

class Service {
 public:
  virtual ~Service() = default;

  /// The name shown to operators. It consists of lower-case letters and hyphens.
  [[nodiscard]] virtual std::string name() const = 0;
  /// The name of one of its groups, if the service has its own names for them; else empty.
  [[nodiscard]] virtual std::string name_of(GroupId /*group*/) const { return {}; }
  /// True if this service's first group is the membership group (GroupSpec::members). Such a service must be the node's
  /// first.
  [[nodiscard]] virtual bool owns_membership() const { return false; }
  /// Starts the service's initial groups with Node::start_group(). Blocks while they recover.
  [[nodiscard]] virtual Status open() = 0;
  /// Called after this member has published its start to the cluster. The service calls `ready` once, when it serves
  /// requests.
  virtual void start(const std::function<void()>& ready) { ready(); }

  /// The reason why this service still needs `member`, if any; its removal is then refused. If several members are
  /// to be removed at once, `member` is none.
  [[nodiscard]] virtual std::optional<std::string> needs(NodeId /*member*/) const { return std::nullopt; }
  /// Starts a read on each state machine that can stop while the node keeps running. Used by CanStopCheck.
  [[nodiscard]] virtual StateMachineProbes probe_state_machines() { return {}; }

  /// True if this node's replica of `group` is kept only for an operator (replicas/README.md).
  [[nodiscard]] virtual bool is_set_aside(GroupId /*group*/) const { return false; }

  /// False while the service may still start a group that has existed before. Called only after it is ready.
  [[nodiscard]] virtual bool has_all_groups() const { return true; }

  /// The service-specific part of the health report. The node adds the name, and the state of its groups.
  [[nodiscard]] virtual health::ServiceReport health() const = 0;
  /// True while any request is in progress.
  [[nodiscard]] virtual bool has_pending_requests() const = 0;
  /// Completes the remaining requests with `stopped`.
  virtual void shut_down() = 0;
  /// Destroys the parts that use the service's replicas. The replicas are destroyed next, and then the service.
  virtual void close() {}
};

}  // namespace quorate::node
