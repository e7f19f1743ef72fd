#include "testing/runs/znode_run.h"

#include <gtest/gtest.h>

#include "consensus/protocols/each_protocol_for_test.h"

namespace quorate::sim {
namespace {

class ZnodeRuns : public testing::TestWithParam<const consensus::Protocol*> {};
INSTANTIATE_TEST_SUITE_P(All, ZnodeRuns, protocols::each_ordered(), protocols::name_of_case);

TEST_P(ZnodeRuns, GiveClientsWhatZooKeeperPromises) {
  constexpr std::uint64_t kRuns = 20;
  ZnodeRunStats sum;
  std::uint64_t with_batches = 0;
  for (std::uint64_t seed = 1; seed <= kRuns; ++seed) {
    const RunResult result = run_znodes(znode_settings(seed, GetParam()->cores), sum);
    EXPECT_EQ(result.violation, "") << "seed " << seed;
    with_batches += result.trace_points.contains("service.writes_batched") ? 1 : 0;
  }
  EXPECT_GT(with_batches, kRuns / 4);
  EXPECT_LT(with_batches, kRuns) << "in some runs a node has the old version until the end";
  EXPECT_GT(sum.writes, kRuns * 100);
  EXPECT_GT(sum.events, kRuns * 5);
  EXPECT_GT(sum.read_only, kRuns / 4);
  EXPECT_GT(sum.locks, kRuns);
  EXPECT_GT(sum.sessions_lost, kRuns / 10);
}

}  // namespace
}  // namespace quorate::sim
