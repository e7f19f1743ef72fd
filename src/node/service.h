#pragma once
// A service, as its node sees it. The service brings state machines, and runs them in groups of the node. The
// node gives all its services one log, one link to each peer, one record store and one loop.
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

/// Only a service that keeps the members may have this group.
inline constexpr GroupId kFirstGroup{1};

class Service {
 public:
  virtual ~Service() = default;

  /// Lower-case letters and hyphens; for operators.
  [[nodiscard]] virtual std::string name() const = 0;
  /// True if its first group decides about the cluster's members (GroupSpec::members). It must be the first service.
  [[nodiscard]] virtual bool owns_membership() const { return false; }
  /// Starts its first groups with Node::start_group(). Blocking: that recovers them.
  [[nodiscard]] virtual Status open() = 0;
  /// Called when the cluster knows that this member runs. The service calls `ready` once, when it serves requests.
  virtual void start(const std::function<void()>& ready) { ready(); }

  /// Why this service cannot do without that member now; for none: without several at once. The removal is refused.
  [[nodiscard]] virtual std::optional<std::string> needs(NodeId /*member*/) const { return std::nullopt; }

  /// The part of its report that only the service knows. The node adds the name, and the state of its groups.
  [[nodiscard]] virtual health::ServiceReport health() const = 0;
  /// True while requests that have begun are not answered.
  [[nodiscard]] virtual bool has_pending_requests() const = 0;
  /// Answers the remaining requests with `stopped`.
  virtual void shut_down() = 0;
  /// Destroys the parts that use the service's replicas. The replicas are destroyed next, and then the service.
  virtual void close() {}
};

}  // namespace quorate::node
