#include "simulator/sim/node_mix.h"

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
    const auto are_all_new = [&mix] { return mix.is_upgraded(1) && mix.is_upgraded(2) && mix.is_upgraded(3); };
    for (int i = 0; i < 40; ++i) {
      const auto node = static_cast<std::uint32_t>(i < 3 ? i + 1 : starts.between(1, 3));
      const bool all_were_new = are_all_new();
      const bool was_new = mix.is_upgraded(node);
      const Version version = mix.begin(node).version;
      EXPECT_GE(version, mix.is_upgraded(node) ? kNewestVersion : kOldestVersion);
      went_back += was_new && !mix.is_upgraded(node) ? 1 : 0;
      EXPECT_TRUE(!all_were_new || are_all_new()) << seed;
    }
    finished += are_all_new() ? 1 : 0;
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

TEST(NodeMixTest, ANodeGoesBackAfterItHasHeldTheVersion) {
  int went_back = 0;
  for (std::uint64_t seed = 1; seed <= 500; ++seed) {
    const NodeSettings settings{.node_count = 1, .mix = {.versions = true}};
    NodeMix mix(settings, Random(seed));
    const NodeSettings first = mix.begin(1);
    if (first.service.max_cluster_version != 0) {
      EXPECT_EQ(first.version, kNewestVersion);
      const NodeSettings second = mix.begin(1);
      if (!mix.is_upgraded(1) && second.service.max_cluster_version == 0) {
        EXPECT_EQ(second.version, first.service.max_cluster_version);
        ++went_back;
      }
    }
  }
  EXPECT_GT(went_back, 0);
}

}  // namespace
}  // namespace quorate::sim
