// Random schedules with a few replicas, for each protocol without a log (simulator/scenarios/cell_schedule.h).

#include <memory>

#include "consensus/paxos/invariants_for_test.h"
#include "consensus/protocols/each_protocol_for_test.h"
#include "consensus/protocols/random_runs_for_test.h"
#include "simulator/scenarios/cell_schedule.h"

namespace quorate::protocols {
namespace {

class RandomCells : public ::testing::TestWithParam<const consensus::Protocol*> {};
INSTANTIATE_TEST_SUITE_P(All, RandomCells, each_of_cells(), name_of_case);

void play(const consensus::Protocol& protocol, scenarios::Quorums quorums) {
  std::size_t decided = 0;
  std::set<std::string_view> trace_points;
  const RandomRuns runs = choose_runs(300);
  for (std::uint64_t seed = runs.first; seed < runs.first + runs.count; ++seed) {
    SCOPED_TRACE(RandomRuns::command(seed));
    scenarios::CellSchedule schedule(protocol, seed, runs.are_printed(), quorums);
    paxos::Invariants checker;
    schedule.cluster().checker = &checker;
    schedule.run(1200);
    const std::string unhealed = schedule.heal();
    if (runs.are_printed()) {
      print_events(schedule.cluster());
    }
    ASSERT_TRUE(schedule.cluster().violations().empty()) << schedule.cluster().violations().front();
    ASSERT_TRUE(unhealed.empty()) << unhealed;
    decided += schedule.cluster().decided().size();
    trace_points.insert(schedule.cluster().trace_points().begin(), schedule.cluster().trace_points().end());
  }
  // Schedules that decide nothing prove nothing.
  if (runs.count >= 100) {
    EXPECT_GT(decided, 2U * runs.count);
    for (const std::string_view point : protocol.trace_points) {
      EXPECT_TRUE(trace_points.contains(point)) << "no schedule reaches " << point;
    }
  }
}

TEST_P(RandomCells, AreDecidedOnceAndHeal) { play(*GetParam(), scenarios::Quorums::majorities); }

TEST_P(RandomCells, AreDecidedOnceByQuorumsOfAnySize) { play(*GetParam(), scenarios::Quorums::any_that_fit); }

}  // namespace
}  // namespace quorate::protocols
