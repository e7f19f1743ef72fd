// Shows the difference between replication and consensus on one schedule: async_copy loses an acknowledged write, which
// the checks find. The consensus protocols lose nothing.

#include "tests/model/async_copy/async_copy.h"

#include <algorithm>
#include <cstdlib>
#include <fstream>

#include "consensus/protocols/each_protocol_for_test.h"
#include "etcd/sim/workload.h"
#include "simulator/scenarios/transcript.h"

namespace quorate::async_copy {
namespace {

constexpr const char* kScenario = "testdata/lost_write.txt";
constexpr std::uint64_t kSeed = 1;
constexpr std::uint64_t kSeedOfShortLog = 17;  // a node starts again after the beginning of its log was discarded

std::string scenario() {
  std::ifstream file(kScenario, std::ios::binary);
  return {std::istreambuf_iterator<char>(file), {}};
}

TEST(AsyncCopy, LosesAnAcknowledgedWrite) {
  const std::string expected = scenario();
  const scenarios::Replay happened = scenarios::replay(protocol(), expected);
  if (std::getenv("QUORATE_REWRITE") != nullptr) {
    std::ofstream(kScenario, std::ios::binary) << happened.text;
  } else {
    EXPECT_EQ(happened.text, expected) << "QUORATE_REWRITE=1 writes the file again";
  }
  ASSERT_FALSE(happened.problems.empty());
  EXPECT_NE(happened.problems.front().find("z<-5 and as"), std::string::npos) << happened.problems.front();
}

TEST(AsyncCopy, IsFoundOutBySimulatedFaults) {
  for (const std::uint64_t seed : {kSeed, kSeedOfShortLog}) {
    EXPECT_NE(sim::run(sim::etcd_settings(seed, protocol().cores)).violation, "") << "seed " << seed;
  }
}

TEST(AsyncCopy, CannotBeServed) { EXPECT_EQ(protocols::find(protocol().name()), nullptr); }

class Consensus : public ::testing::TestWithParam<const consensus::Protocol*> {};
INSTANTIATE_TEST_SUITE_P(All, Consensus, protocols::each_ordered(), protocols::name_of_case);

TEST_P(Consensus, LosesNothingOnTheSameSchedule) {
  const scenarios::Replay happened = scenarios::replay(*GetParam(), scenario());
  EXPECT_TRUE(happened.problems.empty()) << happened.problems.front();
  EXPECT_NE(happened.text.find("n2 appended z<-7"), std::string::npos) << "it goes on without n1:\n" << happened.text;
  EXPECT_EQ(sim::run(sim::etcd_settings(kSeed, GetParam()->cores)).violation, "");
}

}  // namespace
}  // namespace quorate::async_copy
