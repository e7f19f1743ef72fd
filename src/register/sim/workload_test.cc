// Runs of protocols without a log are clean and deterministic, and have no coverage gaps.

#include "register/sim/workload.h"

#include <gtest/gtest.h>

#include "consensus/protocols/each_protocol_for_test.h"
#include "simulator/runs/search_stats.h"

namespace quorate::sim {
namespace {

class CellRuns : public testing::TestWithParam<const consensus::Protocol*> {};
INSTANTIATE_TEST_SUITE_P(All, CellRuns, protocols::each_of_cells(), protocols::name_of_case);

TEST_P(CellRuns, AreCleanAndTheSameAgain) {
  SearchStats search;
  for (std::uint64_t seed = 1; seed <= 100; ++seed) {
    const RunResult result = run(draw_settings(seed, GetParam()->cores, {register_product()}));
    EXPECT_EQ(result.violation, "") << "quorate sim run --protocol " << GetParam()->name() << " --seed " << seed;
    search.add(result);
  }
  EXPECT_TRUE(search.coverage_gaps(500, false).empty()) << search.coverage_gaps(500, false).front();
  const RunSettings settings = draw_settings(7, GetParam()->cores, {register_product()});
  EXPECT_EQ(run(settings).trace_hash, run(settings).trace_hash);
}

}  // namespace
}  // namespace quorate::sim
