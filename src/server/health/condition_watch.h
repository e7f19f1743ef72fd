#pragma once
// Makes the node's report about its health (node/health/README.md). Once a second it logs the conditions that began or
// ended. The node's history gets them too, with measurements.
//
// Owned by the node, on the loop, while it runs.

#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "node/health/conditions.h"
#include "node/health/trends.h"
#include "server/hosted_service.h"

namespace quorate::server {

class ConditionWatch {
 public:
  struct Subject {
    NodeContext node;
    const std::vector<std::unique_ptr<HostedService>>& services;  ///< the first one keeps the cluster's members
    /// Name and flags of the service to which a group belongs that is not hosted.
    std::function<health::ServiceReport(GroupId)> describe_absent;
  };

  explicit ConditionWatch(Subject subject);
  ~ConditionWatch();
  ConditionWatch(const ConditionWatch&) = delete;
  ConditionWatch& operator=(const ConditionWatch&) = delete;

  [[nodiscard]] health::NodeReport report();
  /// One line for each logged condition that continues, except those that the list of members and alarms shows.
  [[nodiscard]] std::vector<std::string> warnings() const;

 private:
  void look(std::uint64_t);
  [[nodiscard]] health::ServiceReport describe(const HostedService& service) const;
  void add_peers(health::NodeReport& report) const;
  void announce(const health::ConditionEvent& event);
  void measure(Duration longest_sync, LogIndex commit);

  const Subject subject_;
  const NodeContext& node_;
  health::Trends trends_;
  health::Conditions conditions_;
  bool has_begun_ = false;  ///< until the first majority, the log says "waiting for a majority" instead
  env::TimerId timer_ = 0;
};

}  // namespace quorate::server
