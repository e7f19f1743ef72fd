#pragma once
// Aggregates the statistics of a search over many seeds, and reports its coverage gaps.

#include <cstdint>
#include <map>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "simulator/world/run_result.h"

namespace quorate::sim {

class SearchStats {
 public:
  void add(const RunResult& result);

  /// Returns one line with the averages per run, and the simulated time.
  [[nodiscard]] std::string summary() const;
  /// Returns several lines that say how often each fault and each trace point occurred.
  [[nodiscard]] std::string report() const;
  /// The coverage requirements that the search has missed; empty if there are none.
  /// - An average run needs `min_acknowledged` operations, 2 crashes, 1 power loss and, with a log, 2 leader changes.
  /// - From 2,000 runs on, every fault that these runs can have must have occurred, and every one of `trace_points`.
  [[nodiscard]] std::vector<std::string> coverage_gaps(std::uint64_t min_acknowledged, bool keeps_log,
                                                       std::span<const std::string_view> trace_points = {}) const;

  [[nodiscard]] std::uint64_t runs() const { return runs_; }
  [[nodiscard]] std::uint64_t count_of(std::string_view trace_point) const;

 private:
  [[nodiscard]] double per_run(std::uint64_t total) const;

  std::uint64_t runs_ = 0;
  std::uint64_t acknowledged_ = 0;
  std::uint64_t unknown_ = 0;
  std::uint64_t watch_events_ = 0;
  std::uint64_t leader_changes_ = 0;
  std::uint64_t crashes_ = 0;
  std::uint64_t power_losses_ = 0;
  std::uint64_t restored_ = 0;
  std::uint64_t events_ = 0;
  std::chrono::duration<double> time_{};
  Duration longest_time_{};
  FaultCounts faults_{};
  FaultSet possible_faults_;
  std::map<std::string, std::uint64_t, std::less<>> trace_points_;
};

}  // namespace quorate::sim
