#pragma once
// The content of /metrics: the node's counters, serialized by prometheus-cpp. Metrics use etcd's names where the
// meaning is the same. This code runs only on a scrape, never for client requests.

#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/histogram.h"

namespace quorate::server {

/// Times are measured in nanoseconds, and metrics are in seconds.
inline constexpr double kNsPerSecond = 1e9;
inline constexpr double kNsPerMillisecond = 1e6;

/// Collects time series and writes them in the Prometheus text format.
class Metrics {
 public:
  using Labels = std::vector<std::pair<std::string, std::string>>;

  Metrics();
  ~Metrics();
  Metrics(const Metrics&) = delete;
  Metrics& operator=(const Metrics&) = delete;

  void gauge(std::string_view name, std::string_view help, double value, Labels labels = {});
  void counter(std::string_view name, std::string_view help, double value, Labels labels = {});
  /// Adds a histogram. Its values are divided by `unit`; for example, kNsPerSecond converts nanoseconds to seconds.
  void histogram(std::string_view name, std::string_view help, const Histogram& values, double unit,
                 Labels labels = {});
  /// `quantiles`: pairs of quantile and value.
  void summary(std::string_view name, std::string_view help, std::uint64_t count, double sum,
               std::vector<std::pair<double, double>> quantiles);
  /// Adds a histogram for which only the count and sum are known. It has a single bucket, +Inf.
  void summary_of(std::string_view name, std::string_view help, std::uint64_t count, double sum, Labels labels = {});

  /// Adds the standard process_* metrics (memory, CPU, file descriptors, start time), and the os_* and go_* metrics
  /// that apply to Quorate.
  void add_process();

  [[nodiscard]] std::string text() const;

 private:
  struct Families;
  std::unique_ptr<Families> families_;
};

}  // namespace quorate::server
