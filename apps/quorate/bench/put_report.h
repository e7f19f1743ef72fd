#pragma once
// Formats the output of `quorate bench put`: latencies, and a breakdown by stage from the nodes' counters.

#include <array>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "base/time.h"

namespace quorate {

/// The times that a node's /metrics reports for the stages of a put.
struct StageStats {
  struct Sum {
    double count = 0;
    double seconds = 0;
  };
  bool is_leader = false;
  Sum receive, sync, replication, apply;

  [[nodiscard]] static StageStats parse(std::string_view metrics);
};

[[nodiscard]] std::string latency_line(std::vector<Duration> took);

/// Formats the microseconds that a put spends in each stage. `leader` is the index of the node that received the puts.
[[nodiscard]] std::string stage_table(const std::vector<StageStats>& before, const std::vector<StageStats>& after,
                                      std::size_t leader, const std::vector<Duration>& took);

}  // namespace quorate
