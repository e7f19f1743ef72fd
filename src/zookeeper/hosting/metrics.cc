#include "zookeeper/hosting/metrics.h"

#include <utility>
#include <variant>

namespace quorate::zookeeper {
namespace {

constexpr std::string_view kHelp = "Corresponds to the ZooKeeper metric of the same name.";

double number_in(const ServerMetric& metric) {
  const auto* const decimal = std::get_if<double>(&metric.value);
  return decimal == nullptr ? static_cast<double>(std::get<std::int64_t>(metric.value)) : *decimal;
}

}  // namespace

void ZookeeperMetrics::add(server::Metrics& metrics, const std::vector<ServerMetric>& values, Instant now) {
  for (const ServerMetric& one : values) {
    if (const auto* const summary = std::get_if<ServerMetric::Summary>(&one.value)) {
      server::WindowedQuantiles& recent = recent_[one.name];
      recent.read(summary->values, now);
      std::vector<std::pair<double, double>> quantiles = {{0.5, recent.quantile(0.5) / summary->unit}};
      if (summary->has_tail) {
        quantiles.emplace_back(0.9, recent.quantile(0.9) / summary->unit);
        quantiles.emplace_back(0.99, recent.quantile(0.99) / summary->unit);
      }
      metrics.summary(one.name, kHelp, summary->values.count(),
                      static_cast<double>(summary->values.sum()) / summary->unit, std::move(quantiles));
    } else if (one.is_counter) {
      metrics.counter(one.name, kHelp, number_in(one));
    } else if (!std::holds_alternative<std::string>(one.value)) {
      metrics.gauge(one.name, kHelp, number_in(one),
                    one.key.empty() ? server::Metrics::Labels() : server::Metrics::Labels{{"key", one.key}});
    }
  }
}

}  // namespace quorate::zookeeper
