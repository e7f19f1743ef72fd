// ZooKeeper's metrics for Prometheus. tests/compat/test_zookeeper_monitoring.py compares the names with a real
// ZooKeeper.

#include "zookeeper/hosting/metrics.h"

#include <chrono>
#include <cmath>
#include <string>

#include <gtest/gtest.h>

namespace quorate::zookeeper {
namespace {

using std::chrono::milliseconds;
using std::chrono::minutes;

TEST(ZookeeperMetricsTest, NumbersHaveTheFormOfZooKeepersProvider) {
  Histogram times(kFineLatencyBounds);
  times.add(milliseconds(1), 95);
  times.add(milliseconds(100), 5);
  server::Metrics metrics;
  ZookeeperMetrics().add(
      metrics,
      {{"server_state", "leader"},
       {"znode_count", std::int64_t{5}},
       {"avg_latency", 0.25},
       {.name = "looking_count", .value = std::int64_t{3}, .is_counter = true},
       {.name = "quota_count_usage_per_namespace", .value = std::int64_t{7}, .key = "app"},
       {"readlatency", ServerMetric::Summary{.values = times, .unit = server::kNsPerMillisecond, .has_tail = true}},
       {"fsynctime", ServerMetric::Summary{.values = Histogram(kLatencyBounds), .unit = server::kNsPerMillisecond}}},
      Instant());
  const std::string text = metrics.text();
  for (const char* line :
       {"# TYPE znode_count gauge\nznode_count 5\n", "\navg_latency 0.25\n",
        "# TYPE looking_count counter\nlooking_count 3\n", "\nquota_count_usage_per_namespace{key=\"app\"} 7\n",
        "# TYPE readlatency summary\nreadlatency_count 100\nreadlatency_sum 595\nreadlatency{quantile=\"0.5\"} ",
        "\nreadlatency{quantile=\"0.99\"} ",
        "\nfsynctime_count 0\nfsynctime_sum 0\nfsynctime{quantile=\"0.5\"} Nan\n"}) {
    EXPECT_TRUE(text.contains(line)) << line << text;
  }
  EXPECT_FALSE(text.contains("server_state") || text.contains("fsynctime{quantile=\"0.9\"}")) << text;
}

TEST(RecentValuesTest, QuantilesForgetWhatIsLongAgo) {
  Histogram times(kFineLatencyBounds);
  server::WindowedQuantiles recent;
  Instant now;
  recent.read(times, now);
  EXPECT_TRUE(std::isnan(recent.quantile(0.5)));
  const auto add_and_read = [&](milliseconds value) {
    times.add(value);
    recent.read(times, now += minutes(6));
    return recent.quantile(0.99) / server::kNsPerMillisecond;
  };
  EXPECT_GE(add_and_read(milliseconds(100)), 64);
  EXPECT_LE(add_and_read(milliseconds(1)), 1);
  EXPECT_LE(add_and_read(milliseconds(1)), 1);
  times = Histogram(kFineLatencyBounds);  // as after `srst`
  EXPECT_GE(add_and_read(milliseconds(100)), 64);
}

}  // namespace
}  // namespace quorate::zookeeper
