#include "zookeeper/sim/workload.h"

#include <gtest/gtest.h>

#include "consensus/protocols/each_protocol_for_test.h"
#include "simulator/runs/search_stats.h"

namespace quorate::sim {
namespace {

class ZnodeRuns : public testing::TestWithParam<const consensus::Protocol*> {};
INSTANTIATE_TEST_SUITE_P(All, ZnodeRuns, protocols::each_ordered(), protocols::name_of_case);

TEST_P(ZnodeRuns, GiveClientsWhatZooKeeperPromises) {
  constexpr std::uint64_t kRuns = 40;  // only a few runs have reads in read-only mode
  SearchStats search;
  std::uint64_t events = 0;
  std::uint64_t with_batches = 0;
  for (std::uint64_t seed = 1; seed <= kRuns; ++seed) {
    const RunResult result = run(draw_settings(seed, GetParam()->cores, {zookeeper_product()}));
    search.add(result);
    events += result.watch_events;
    EXPECT_EQ(result.violation, "") << "seed " << seed;
    with_batches += result.trace_points.contains("service.writes_batched") ? 1 : 0;
  }
  EXPECT_GT(with_batches, kRuns / 4);
  EXPECT_GT(search.count_of("sim.znode_write"), kRuns * 100);
  EXPECT_GT(events, kRuns * 5);
  EXPECT_GT(search.count_of("sim.znode_read_only"), kRuns / 4);
  EXPECT_GT(search.count_of("sim.znode_lock"), kRuns);
  EXPECT_GT(search.count_of("sim.znode_session_lost"), kRuns / 10);
  EXPECT_GT(search.count_of("sim.znode_model_response"), kRuns);
  EXPECT_GT(search.count_of("sim.znode_stalled_session"), 0U);
}

}  // namespace
}  // namespace quorate::sim
