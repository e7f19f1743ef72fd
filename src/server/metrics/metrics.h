#pragma once
// The content of /metrics: the node's counters, in the Prometheus text format. Metrics use etcd's names where the
// meaning is the same. This code runs only on a scrape, never for client requests.

#include "codec/prometheus_text.h"

namespace quorate::server {

/// Times are measured in nanoseconds, and metrics are in seconds.
inline constexpr double kNsPerSecond = 1e9;
inline constexpr double kNsPerMillisecond = 1e6;

class Metrics : public codec::PrometheusText {
 public:
  /// Adds the standard process_* metrics (memory, CPU, file descriptors, start time), and the os_* and go_* metrics
  /// that apply to Quorate.
  void add_process();
};

}  // namespace quorate::server
