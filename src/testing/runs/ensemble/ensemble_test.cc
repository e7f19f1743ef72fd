#include "testing/runs/ensemble/ensemble.h"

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

}  // namespace
}  // namespace quorate::sim
