#include "etcd/sim/unauthorized_clients.h"

#include <gtest/gtest.h>

#include "consensus/protocols/each_protocol_for_test.h"
#include "etcd/sim/workload.h"
#include "simulator/runs/search_stats.h"

namespace quorate::sim {
namespace {

class IntruderRuns : public testing::TestWithParam<const consensus::Protocol*> {};
INSTANTIATE_TEST_SUITE_P(All, IntruderRuns, protocols::each_ordered(), protocols::name_of_case);

TEST_P(IntruderRuns, NeitherChangeNorLearnAnything) {
  SearchStats search;
  const auto is_enough = [&search] {
    return search.count_of("sim.intruder_locked_out") > 2 && search.count_of("sim.intruder_refused") > 200;
  };
  for (std::uint64_t seed = 1; seed <= 200 && !is_enough(); ++seed) {  // a few runs have unauthorized clients
    RunSettings settings = etcd_settings(seed, GetParam()->cores);
    settings.groups = settings.clients = settings.watchers = 1;
    const RunResult result = run(settings);
    ASSERT_EQ(result.violation, "") << "seed " << seed;
    search.add(result);
  }
  EXPECT_TRUE(is_enough());
}

}  // namespace
}  // namespace quorate::sim
