#include "simulator/runs/search_stats.h"

#include <algorithm>
#include <utility>

#include "base/text.h"

namespace quorate::sim {
namespace {

constexpr std::uint64_t kRunsForCoverage = 2000;

}  // namespace

void SearchStats::add(const RunResult& result) {
  ++runs_;
  acknowledged_ += result.acknowledged;
  unknown_ += result.unknown;
  watch_events_ += result.watch_events;
  leader_changes_ += result.leader_changes;
  crashes_ += result.crashes;
  power_losses_ += result.power_losses;
  events_ += result.events;
  time_ += result.time;
  longest_time_ = std::max(longest_time_, result.time);
  possible_faults_ |= result.possible_faults;
  restored_ += result.was_restored ? 1 : 0;
  for (std::size_t i = 0; i < kFaultCount; ++i) {
    faults_[i] += result.faults[i];
  }
  for (const auto& [name, count] : result.trace_points) {
    trace_points_[std::string(name)] += count;
  }
}

std::uint64_t SearchStats::count_of(std::string_view trace_point) const {
  const auto found = trace_points_.find(trace_point);
  return found == trace_points_.end() ? 0 : found->second;
}

double SearchStats::per_run(std::uint64_t total) const {
  return runs_ == 0 ? 0 : static_cast<double>(total) / static_cast<double>(runs_);
}

std::string SearchStats::summary() const {
  return "per run: " + decimal_text(per_run(acknowledged_)) + " acknowledged, " + decimal_text(per_run(unknown_)) +
         " unknown, " + decimal_text(per_run(watch_events_)) + " watch events, " +
         decimal_text(per_run(leader_changes_)) + " leader changes, " + decimal_text(per_run(crashes_)) + " crashes, " +
         decimal_text(per_run(power_losses_)) + " power losses, " + decimal_text(per_run(events_)) +
         " events; simulated time: " + rounded_time(time_) + ", the longest run " + rounded_time(longest_time_);
}

std::string SearchStats::report() const {
  std::string text = "restored clusters: " + std::to_string(restored_) + "\nfaults:";
  for (std::size_t i = 0; i < kFaultCount; ++i) {
    text += " " + std::string(fault_name(static_cast<Fault>(i))) + "=" + std::to_string(faults_[i]);
  }
  text += "\ntrace points:";
  for (const auto& [name, count] : trace_points_) {
    text += " " + name + "=" + std::to_string(count);
  }
  return text + "\n";
}

std::vector<std::string> SearchStats::coverage_gaps(std::uint64_t min_acknowledged, bool keeps_log,
                                                    std::span<const std::string_view> trace_points) const {
  std::vector<std::string> missing;
  const auto require = [&](std::uint64_t total, double min, std::string_view what) {
    if (per_run(total) < min) {
      missing.push_back(decimal_text(per_run(total)) + " " + std::string(what) + " per run, at least " +
                        decimal_text(min) + " are needed");
    }
  };
  require(acknowledged_, static_cast<double>(min_acknowledged), "acknowledged operations");
  require(leader_changes_, keeps_log ? 2 : 0, "leader changes");
  require(crashes_, 2, "crashes");
  require(power_losses_, 1, "power losses");
  if (runs_ < kRunsForCoverage) {
    return missing;
  }
  for (std::size_t i = 0; i < kFaultCount; ++i) {
    if (faults_[i] == 0 && possible_faults_[i]) {
      missing.push_back("the fault " + std::string(fault_name(static_cast<Fault>(i))) + " never happened");
    }
  }
  if (possible_faults_[std::to_underlying(Fault::take_backup)] && restored_ == 0) {
    missing.push_back("no cluster was ever restored from a backup");
  }
  const auto require_trace_point = [&](std::string_view point) {
    if (!trace_points_.contains(point)) {
      missing.push_back("the trace point " + std::string(point) + " was never reached");
    }
  };
  std::ranges::for_each(trace_points, require_trace_point);
  if (possible_faults_[std::to_underlying(Fault::cloned_disk)]) {
    require_trace_point("sim.clone_started");
  }
  if (possible_faults_[std::to_underlying(Fault::lost_directory)]) {
    require_trace_point("peer.refused_other_data_dir");
  }
  if (possible_faults_[std::to_underlying(Fault::old_copy)]) {
    require_trace_point("group.rollback_repaired");
  }
  return missing;
}

}  // namespace quorate::sim
