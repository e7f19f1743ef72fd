#pragma once
// The metrics of a server under ZooKeeper's names. `mntr`, the admin command `monitor` and Prometheus show the same
// ones.
//
// ZooKeeper metrics that have no meaningful value here are omitted; docs/zookeeper/README.md lists them. Pure
// functions.

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <variant>
#include <vector>

#include "base/histogram.h"
#include "zookeeper/api/server_report.h"

namespace quorate::zookeeper {

struct ServerMetric {
  struct Summary {
    Histogram values;
    double unit = 1;        ///< the number of histogram units in one unit of the metric
    bool has_tail = false;  ///< Prometheus also gets the quantiles 0.9 and 0.99
    /// The minimum and maximum, if known.
    std::optional<std::pair<std::int64_t, std::int64_t>> range{};
  };
  std::string_view name;
  std::variant<std::string, std::int64_t, double, Summary> value;  ///< strings are not exported to Prometheus
  bool is_counter = false;
  std::string key{};  ///< the label `key`; empty: none
};

[[nodiscard]] std::vector<ServerMetric> metrics_of(const ServerReport& server);

/// The value as `mntr` prints it. Must not be called for a summary.
[[nodiscard]] std::string text_of(const ServerMetric& metric);
/// The lines that `mntr` prints for a summary, as pairs of name prefix and value.
[[nodiscard]] std::vector<std::pair<std::string_view, std::string>> parts_of(const ServerMetric::Summary& summary);

}  // namespace quorate::zookeeper
