#include "testing/sim/node_mix.h"

#include <algorithm>
#include <set>

#include <gtest/gtest.h>

namespace quorate::sim {
namespace {

// Once the last node is upgraded, the command that raises the cluster version may be in flight, so downgrades must
// stop.
TEST(NodeMixTest, NoNodeGoesBackAfterTheLastHasTheNewVersion) {
  int went_back = 0;
  int finished = 0;
  for (std::uint64_t seed = 1; seed <= 200; ++seed) {
    const NodeSettings settings{.node_count = 3, .mix = {.versions = true}};
    NodeMix mix(settings, Random(seed));
    Random starts(seed);
    std::vector<Version> versions(4, kNewestVersion - 1);
    std::set<std::uint32_t> started;
    for (int i = 0; i < 40; ++i) {
      const auto node = static_cast<std::uint32_t>(i < 3 ? i + 1 : starts.between(1, 3));
      started.insert(node);
      const bool all_were_new = std::count(versions.begin() + 1, versions.end(), kNewestVersion) == 3;
      const Version before = std::exchange(versions[node], mix.begin(node).version);
      went_back += before == kNewestVersion && versions[node] < before ? 1 : 0;
      EXPECT_FALSE(all_were_new && versions[node] < before) << seed;
    }
    finished += std::count(versions.begin() + 1, versions.end(), kNewestVersion) == 3 ? 1 : 0;
  }
  EXPECT_GT(went_back, 100);
  EXPECT_GT(finished, 150);
}

TEST(NodeMixTest, WithoutAMixAllNodesAreAlike) {
  const NodeSettings settings;
  NodeMix mix(settings, Random(1));
  EXPECT_EQ(mix.begin(1).version, kNewestVersion);
  EXPECT_EQ(mix.begin(2).core.window_messages, settings.core.window_messages);
}

}  // namespace
}  // namespace quorate::sim
