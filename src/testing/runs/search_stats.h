#pragma once
// Aggregates the statistics of a search over many seeds, and reports its coverage gaps.

#include <cstdint>
#include <map>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "testing/runs/run.h"

namespace quorate::sim {

class SearchStats {
 public:
  void add(const RunResult& result);

  /// Returns one line with the averages per run.
  [[nodiscard]] std::string summary() const;
  /// Returns several lines that say how often each fault and each trace point occurred.
  [[nodiscard]] std::string report() const;
  /// The coverage requirements that the search has missed; empty if there are none.
  /// - An average run needs 500 operations, 2 leader changes, 3 crashes and 1 power loss.
  /// - From 2,000 runs on, every fault and every one of `trace_points` must have occurred.
  /// - A protocol without a log needs no leader changes and no membership changes.
  /// - Only runs with etcd's clients need a restore from a backup, and a member that leaves a group.
  /// - Runs with both services have fewer kinds of faults, and need only averages: 200 operations, 3 crashes,
  ///   1 power loss, 4 steps of the operator and 1 unauthorized client that was locked out.
  /// - For runs of ranges and of the library this checks only the averages; their own folders check the rest.
  [[nodiscard]] std::vector<std::string> coverage_gaps(std::span<const std::string_view> trace_points, bool keeps_log,
                                                       Services services = Services::etcd) const;

  [[nodiscard]] std::uint64_t runs() const { return runs_; }
  [[nodiscard]] std::uint64_t count_of(std::string_view trace_point) const;
  [[nodiscard]] std::uint64_t count_of(Fault fault) const { return faults_[static_cast<std::size_t>(fault)]; }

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
  FaultCounts faults_{};
  std::map<std::string, std::uint64_t, std::less<>> trace_points_;
};

}  // namespace quorate::sim
