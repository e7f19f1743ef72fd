#pragma once
// ZooKeeper's metrics for Prometheus, with the names, types and labels of ZooKeeper's PrometheusMetricsProvider, so
// that its dashboards and alerts keep working.
//
// Owned by ZookeeperService, on the loop.

#include <map>
#include <string_view>
#include <vector>

#include "server/metrics/metrics.h"
#include "server/metrics/windowed_quantiles.h"
#include "zookeeper/api/mntr_metrics.h"

namespace quorate::zookeeper {

class ZookeeperMetrics {
 public:
  void add(server::Metrics& metrics, const std::vector<ServerMetric>& values, Instant now);

 private:
  std::map<std::string_view, server::WindowedQuantiles> recent_;  ///< the recent values of each summary
};

}  // namespace quorate::zookeeper
