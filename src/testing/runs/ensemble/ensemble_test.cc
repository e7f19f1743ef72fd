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

// The faults of a random run heal, so no run has a server that is down for good.
TEST_P(FiveServers, ADiskGetsANewIdIfADeadServerMayKnowTheOfferedOne) {
  const RunSettings settings = ensemble_settings(1, GetParam()->cores);
  RunResult result;
  Ensemble ensemble(settings, Random(1), result);
  Operator(ensemble, Random(2)).found(5);
  const Duration enough = 100 * ensemble.election_timeout();
  ensemble.run_for(5 * ensemble.election_timeout());
  const std::vector<Machine*> machines = ensemble.machines(&Machine::is_member);
  machines.front()->crash();

  Machine& joiner = *machines.back();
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
  Operator(ensemble, Random(2)).found(3);
  const Duration enough = 100 * ensemble.election_timeout();
  ensemble.run_for(10 * ensemble.election_timeout());
  const std::vector<Machine*> founders = ensemble.machines(&Machine::is_member);
  Machine& joiner = ensemble.unused_machine();
  joiner.install("server.4");
  joiner.start();
  ensemble.run_for(2 * ensemble.election_timeout());  // it learns which ids are old
  ensemble.servers.push_back({joiner.name(), joiner.urls()});

  const auto has_appended = [](const Machine* machine) { return machine->store().status().is_changing_members; };
  ASSERT_TRUE(ensemble.run_until(enough, [&] { return std::ranges::any_of(founders, has_appended); }));
  std::vector<Machine*> followers = founders;
  std::erase_if(followers, has_appended);
  std::ranges::for_each(followers, &Machine::crash);
  ensemble.run_for(20 * ensemble.election_timeout());
  EXPECT_TRUE(joiner.member().is_none()) << ensemble.describe();

  std::ranges::for_each(followers, &Machine::start);
  EXPECT_TRUE(ensemble.run_until(enough, [&] { return joiner.is_member() && joiner.tree().stats().is_serving; }))
      << result.violation << ensemble.describe();
}

}  // namespace
}  // namespace quorate::sim
