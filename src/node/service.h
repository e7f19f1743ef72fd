#pragma once
// A service, as its node sees it. The service provides state machines, and runs them in groups of the node. The node
// gives all its services one log, one link to each peer, one record store and one loop.
//
// The node calls open(), start(), shut_down() and close() in this order. After an error it calls only close().
// Owned by the node, on its loop.

#include <functional>
#include <optional>
#include <string>

#include "base/ids.h"
#include "base/result.h"
#include "node/health/report.h"

namespace quorate::node {

/// Only a service that owns the membership may have this group.
inline constexpr GroupId kFirstGroup{1};

class Service {
 public:
  virtual ~Service() = default;

  /// Lower-case letters and hyphens; for operators.
  [[nodiscard]] virtual std::string name() const = 0;
  /// True if its first group is the membership group (GroupSpec::members). It must be the first service.
  [[nodiscard]] virtual bool owns_membership() const { return false; }
  /// Starts its initial groups with Node::start_group(). Blocks while they recover.
  [[nodiscard]] virtual Status open() = 0;
  /// Called when the cluster knows that this member runs. The service calls `ready` once, when it serves requests.
  virtual void start(const std::function<void()>& ready) { ready(); }

  /// The reason why this service still needs `member`, if any; its removal is then refused. A `member` of none stands
  /// for removing several members at once.
  [[nodiscard]] virtual std::optional<std::string> needs(NodeId /*member*/) const { return std::nullopt; }

  /// The part of its report that only the service knows. The node adds the name, and the state of its groups.
  [[nodiscard]] virtual health::ServiceReport health() const = 0;
  /// True while any request is in progress.
  [[nodiscard]] virtual bool has_pending_requests() const = 0;
  /// Completes the remaining requests with `stopped`.
  virtual void shut_down() = 0;
  /// Destroys the parts that use the service's replicas. The replicas are destroyed next, and then the service.
  virtual void close() {}
};

}  // namespace quorate::node
