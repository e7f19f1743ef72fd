#include "testing/runs/ensemble/ensemble.h"

#include <algorithm>

#include <gtest/gtest.h>

#include "consensus/protocols/each_protocol_for_test.h"
#include "testing/runs/ensemble/ensemble_run.h"
#include "testing/runs/ensemble/operator.h"

namespace quorate::sim {
namespace {

class FiveServers : public testing::TestWithParam<const consensus::Protocol*> {};
INSTANTIATE_TEST_SUITE_P(All, FiveServers, protocols::each_ordered(), protocols::name_of_case);

// The faults of a random run heal, so no run has a server that is down permanently.
TEST_P(FiveServers, ADiskGetsANewIdIfADeadServerMayKnowTheOfferedOne) {
  const RunSettings settings = ensemble_settings(1, GetParam()->cores);
  RunResult result;
  Ensemble ensemble(settings, Random(1), result);
  Operator(ensemble, Random(2)).bootstrap(5);
  const Duration enough = 100 * ensemble.election_timeout();
  ensemble.run_for(5 * ensemble.election_timeout());
  const std::vector<SimHost*> hosts = ensemble.hosts(&SimHost::is_member);
  hosts.front()->crash();

  SimHost& joiner = *hosts.back();
  const auto replace_disk = [&] {
    joiner.crash();
    joiner.install(joiner.name());
    joiner.start();
  };
  replace_disk();
  ASSERT_TRUE(ensemble.run_until(enough, [&] { return !joiner.member().is_none(); })) << ensemble.describe();
  const NodeId offered = joiner.member();

  replace_disk();
  ASSERT_TRUE(ensemble.run_until(enough, [&] { return joiner.is_member() && joiner.tree().stats().is_serving; }))
      << result.violation << ensemble.describe();
  EXPECT_NE(joiner.member(), offered);
}

TEST_P(FiveServers, AnEmptyServerDoesNotTakeTheIdOfAnAdditionThatIsNotCommitted) {
  const RunSettings settings = ensemble_settings(1, GetParam()->cores);
  RunResult result;
  Ensemble ensemble(settings, Random(1), result);
  Operator(ensemble, Random(2)).bootstrap(3);
  const Duration enough = 100 * ensemble.election_timeout();
  ensemble.run_for(10 * ensemble.election_timeout());
  const std::vector<SimHost*> initial_members = ensemble.hosts(&SimHost::is_member);
  SimHost& joiner = ensemble.unused_host();
  joiner.install("server.4");
  joiner.start();
  ensemble.run_for(2 * ensemble.election_timeout());  // it learns which ids are old
  ensemble.servers.push_back({joiner.name(), joiner.urls()});

  const auto has_appended = [](const SimHost* host) { return host->store().status().is_changing_members; };
  ASSERT_TRUE(ensemble.run_until(enough, [&] { return std::ranges::any_of(initial_members, has_appended); }));
  std::vector<SimHost*> followers = initial_members;
  std::erase_if(followers, has_appended);
  std::ranges::for_each(followers, &SimHost::crash);
  ensemble.run_for(20 * ensemble.election_timeout());
  EXPECT_TRUE(joiner.member().is_none()) << ensemble.describe();

  std::ranges::for_each(followers, &SimHost::start);
  EXPECT_TRUE(ensemble.run_until(enough, [&] { return joiner.is_member() && joiner.tree().stats().is_serving; }))
      << result.violation << ensemble.describe();
}

}  // namespace
}  // namespace quorate::sim
