#pragma once
// A member's load counters, for the web UI. Counters are cumulative; the UI computes rates from two reports.
//
// Plain data, collected only on request. Format: docs/internals/formats/operator_calls.md.

#include <cstdint>
#include <map>
#include <span>
#include <string>
#include <string_view>

#include "base/histogram.h"

namespace quorate::server {

/// The operator call that returns load_as_json().
inline constexpr std::string_view kLoadCall = "node/load";

struct ServiceLoad {
  using Counters = std::map<std::string, std::uint64_t>;

  std::string name;
  std::string protocol;
  std::uint64_t requests = 0;
  std::uint64_t errors = 0;
  /// Per-member values, such as "connections"; the web UI sums them.
  Counters own{};
  /// Cluster-wide values, such as "sessions"; every member reports them.
  Counters shared{};
  std::map<std::int64_t, std::uint64_t> latencies{};  ///< request counts by latency upper bound, in microseconds
  std::int64_t latency_sum_us = 0;

  /// Adds a histogram of request latencies, which are in nanoseconds.
  void add_latencies(const Histogram& times);
};

/// The resources that this process uses.
struct ProcessUsage {
  Duration uptime{};
  Duration cpu{};
  std::uint64_t resident_bytes = 0;
  std::uint64_t virtual_bytes = 0;

  [[nodiscard]] static ProcessUsage read();
};

[[nodiscard]] std::string load_as_json(const ProcessUsage& process, std::span<const ServiceLoad> services);

}  // namespace quorate::server
