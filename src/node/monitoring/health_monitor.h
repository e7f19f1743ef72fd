#pragma once
// Builds the node's health report (health/README.md). Once a second it logs the conditions that began or ended, and
// records them in the node's history, along with measurements.
//
// Owned by the node, on the loop, while it runs.

#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <vector>

#include "env/timer.h"
#include "node/context/node_context.h"
#include "node/context/service.h"
#include "node/health/backup_status.h"
#include "node/health/finding_log.h"
#include "node/health/load_meter.h"
#include "node/health/trends.h"
#include "node/interface/node_access.h"
#include "node/interface/node_events.h"
#include "node/serving/readiness.h"

namespace quorate::node {

class HealthMonitor {
 public:
  HealthMonitor(NodeAccess& node, NodeEvents& owner);

  /// Marks the service as started. Until this call, the service fails its readiness check.
  void on_ready(const Service& service) { ready_.insert(&service); }
  /// Builds the node's current report. Services that currently have no group are omitted.
  [[nodiscard]] health::NodeReport report();
  /// One line for each logged condition that still holds, except those that the member list or the alarm list shows.
  [[nodiscard]] std::vector<std::string> warnings() const;

  /// For what backup commands report. Null if this node does not run the service.
  [[nodiscard]] health::BackupStatus* find_backup(const std::string& service);
  [[nodiscard]] health::BackupStatus backup_of(const std::string& service) const {
    return backups_.contains(service) ? backups_.at(service) : health::BackupStatus();
  }

 private:
  void add_backup(health::ServiceReport& report) const;
  void on_tick(std::uint64_t);
  [[nodiscard]] health::ServiceReport describe(const Service& service, const std::vector<GroupId>& groups) const;
  [[nodiscard]] ReadinessFacts readiness_facts(const health::NodeReport& report) const;
  void add_peers(health::NodeReport& report) const;
  void announce(const health::ConditionEvent& event);

  NodeAccess& node_;
  NodeEvents& owner_;
  const NodeContext& context_;
  health::Trends trends_;
  health::LoadMeter load_;
  health::FindingLog conditions_;
  std::set<const Service*> ready_;
  std::map<std::string, health::BackupStatus> backups_;  ///< by service
  /// False until the node is ready or knows a leader. Until then no health conditions are logged, because the startup
  /// code already logs "waiting for a majority".
  bool has_begun_ = false;
  env::Timer timer_{context_.loop, Callback<>::to<&HealthMonitor::on_tick>(this)};
};

}  // namespace quorate::node
