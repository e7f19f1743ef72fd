#include "ranges/sim/run/summary.h"

#include <cstdint>
#include <string_view>

#include "base/text.h"

namespace quorate::ranges::simulated {
namespace {

struct Counted {
  std::string_view trace_point;
  std::string_view name;
  std::uint64_t from_runs;  ///< a search with at least this many runs must reach the trace point
};
struct SummaryLine {
  std::string title;
  std::vector<Counted> counts;
};

std::vector<SummaryLine> lines_of(const sim::RunSettings& settings) {
  SummaryLine ranges{"ranges",
                     {{"sim.split", "splits", 10},
                      {"ranges.split_by_size", "by size", 10},
                      {"ranges.split_by_load", "by load", 1000},
                      {"sim.merge", "merges", 10},
                      {"sim.merge_given_up", "merges given up", 1000},
                      {"sim.move", "moves", 10},
                      {"sim.stale_route", "stale routes", 10},
                      {"ranges.replica_returned", "returns of replicas", 100},
                      {"sim.split_replayed", "splits replayed", 100},
                      {"sim.backup", "backups", 10},
                      {"sim.node_added", "nodes added", 100},
                      {"sim.node_removed", "nodes removed", 100},
                      {"sim.node_lost", "nodes lost", 100}}};
  if (!settings.has("transactions")) {
    ranges.counts.push_back(
        {"sim.range_recovered", "ranges recovered", settings.products.size() == 1 ? 1000 : UINT64_MAX});
    return {ranges};
  }
  return {ranges,
          {"transactions",
           {{"sim.two_phase_commit", "two-phase commits", 10},
            {"sim.one_phase_commit", "one-phase commits", 10},
            {"sim.one_phase_fallback", "fallbacks to two phases", 100},
            {"sim.async_commit", "async commits", 10},
            {"transactions.replica_read", "replica reads", 10},
            {"transactions.stale_read", "stale reads", 10},
            {"sim.pessimistic_commit", "pessimistic commits", 10},
            {"sim.commit_repeated", "commits repeated", 1000},
            {"sim.commit_pushed", "commits pushed by readers", 100},
            {"sim.write_conflict", "write conflicts", 10},
            {"sim.deadlock", "deadlocks", 100},
            {"sim.lock_committed", "locks committed by others", 10},
            {"sim.lock_rolled_back", "locks rolled back by others", 10},
            {"sim.late_request", "late requests", 10},
            {"sim.safe_point", "safe points", 10},
            {"sim.below_safe_point", "refusals below them", 10},
            {"sim.service_safe_point_in_force", "holds at the fence", 100},
            {"sim.record_removed", "old records removed", 10},
            {"sim.interval_destroyed", "intervals destroyed", 100},
            {"sim.assertion_failed", "failed assertions", 100},
            {"sim.beside_raw_keys", "runs with a raw key space", 1000}}},
          {"crashes of clients",
           {{"sim.crash_at_lock", "at a pessimistic lock", 100},
            {"sim.crash_at_prewrite", "at the prewrite", 100},
            {"sim.crash_at_commit", "at the primary's commit", 100},
            {"sim.crash_at_secondaries", "at the other commits", 100},
            {"sim.crash_at_rollback", "at a rollback", 100},
            {"sim.crash_at_resolve", "at another's lock", 100},
            {"sim.crash_at_backup", "in a backup", 1000},
            {"sim.client_stalled", "stalls", 10}}}};
}

}  // namespace

std::string summary_of(const sim::SearchStats& search, const sim::RunSettings& settings) {
  const auto count = [&](const Counted& counted) {
    return std::to_string(search.count_of(counted.trace_point)) + " " + std::string(counted.name);
  };
  return join(lines_of(settings), "\n",
              [&](const SummaryLine& line) { return line.title + ": " + join(line.counts, ", ", count); });
}

std::vector<std::string> untested(const sim::SearchStats& search, const sim::RunSettings& settings) {
  std::vector<std::string> missing;
  for (const SummaryLine& line : lines_of(settings)) {
    for (const Counted& counted : line.counts) {
      if (search.runs() >= counted.from_runs && search.count_of(counted.trace_point) == 0) {
        missing.push_back("the trace point " + std::string(counted.trace_point) + " was never reached");
      }
    }
  }
  return missing;
}

}  // namespace quorate::ranges::simulated
