// Random schedules with a few replicas, for each protocol with a log (simulator/scenarios/random_schedule.h).

#include <memory>

#include "consensus/multipaxos/invariants_for_test.h"
#include "consensus/protocols/each_protocol_for_test.h"
#include "consensus/protocols/random_runs_for_test.h"
#include "simulator/scenarios/random_schedule.h"

namespace quorate::protocols {
namespace {

/// Additional rules for this protocol.
std::unique_ptr<scenarios::InvariantChecker> checker_of(const consensus::Protocol& protocol) {
  return protocol.name() == "multipaxos" ? std::make_unique<multipaxos::Invariants>() : nullptr;
}

class RandomSchedules : public ::testing::TestWithParam<const consensus::Protocol*> {};
INSTANTIATE_TEST_SUITE_P(All, RandomSchedules, each_ordered(), name_of_case);

/// Runs `count` schedules. They must commit at least `min_committed` entries on average.
void play(const consensus::Protocol& protocol, scenarios::Quorums quorums, std::uint64_t count,
          std::size_t min_committed, bool may_quiesce = false) {
  std::size_t committed = 0;
  std::set<std::string_view> trace_points;
  const RandomRuns runs = choose_runs(count);
  for (std::uint64_t seed = runs.first; seed < runs.first + runs.count; ++seed) {
    SCOPED_TRACE(RandomRuns::command(seed));
    scenarios::RandomSchedule schedule(protocol, seed, runs.are_printed(), quorums, may_quiesce);
    const std::unique_ptr<scenarios::InvariantChecker> checker = checker_of(protocol);
    schedule.cluster().checker = checker.get();
    schedule.run(1800);
    std::string unhealed = schedule.heal();
    if (may_quiesce && unhealed.empty()) {
      unhealed = schedule.run_until_quiesced();
    }
    if (runs.are_printed()) {
      print_events(schedule.cluster());
    }
    ASSERT_TRUE(schedule.cluster().violations().empty()) << schedule.cluster().violations().front();
    ASSERT_TRUE(unhealed.empty()) << unhealed;
    committed += schedule.cluster().committed().size();
    trace_points.insert(schedule.cluster().trace_points().begin(), schedule.cluster().trace_points().end());
  }
  // Schedules that commit nothing prove nothing.
  if (runs.count >= 100) {
    EXPECT_GT(committed / runs.count, min_committed);
    EXPECT_GT(trace_points.size(), 35U);
  }
}

TEST_P(RandomSchedules, BreakNoInvariantAndHeal) { play(*GetParam(), scenarios::Quorums::majorities, 120, 8); }

TEST_P(RandomSchedules, BreakNoInvariantWithQuiescenceAndUninitializedReplicas) {
  if (!GetParam()->cores.ids_identify_prefix) {
    GTEST_SKIP() << "it does not quiesce";
  }
  play(*GetParam(), scenarios::Quorums::majorities, 120, 5, true);
}

TEST_P(RandomSchedules, BreakNoInvariantWithQuorumsOfAnySize) {
  if (!GetParam()->supports_quorum_sizes()) {
    GTEST_SKIP() << "its quorums are majorities";
  }
  play(*GetParam(), scenarios::Quorums::any_that_fit, 120, 5);
}

}  // namespace
}  // namespace quorate::protocols
