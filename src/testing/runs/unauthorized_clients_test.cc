#include "etcd/sim/unauthorized_clients.h"

#include <gtest/gtest.h>

#include "consensus/protocols/each_protocol_for_test.h"
#include "testing/runs/run_base.h"

namespace quorate::sim {
namespace {

/// A run with only unauthorized clients, in a cluster with every kind of fault.
class UnauthorizedClientsRun final : public RunBase {
 public:
  explicit UnauthorizedClientsRun(const RunSettings& settings) : RunBase(settings) {}

  std::string find_violation() {
    start_nodes();
    schedule_replica_checks();
    unauthorized_clients.start(settings_.safety_phase);
    faults_.start(Instant(settings_.safety_phase));
    run_until(Instant(settings_.safety_phase));
    heal();
    run_until(cluster_.now() + settings_.safety_phase / 4);
    return result_.violation;
  }

  UnauthorizedClients unauthorized_clients{
      {.queue = cluster_.queue(),
       .node_count = cluster_.node_count(),
       .service_of =
           [this](std::uint32_t node) {
             return cluster_.node(node).is_alive() ? &cluster_.node(node).service(GroupId(1)) : nullptr;
           },
       .fail = [this](std::string violation) { fail_run(std::move(violation)); }},
      random_.split("intruders")};

 private:
  void notify_clients_of_end(std::uint32_t node) override { unauthorized_clients.on_process_ended(node); }
};

class IntruderRuns : public testing::TestWithParam<const consensus::Protocol*> {};
INSTANTIATE_TEST_SUITE_P(All, IntruderRuns, protocols::each_ordered(), protocols::name_of_case);

TEST_P(IntruderRuns, NeitherChangeNorLearnAnything) {
  constexpr std::uint64_t kRuns = 20;
  std::uint64_t lock_outs = 0;
  std::uint64_t secrets = 0;
  std::uint64_t refusals = 0;
  for (std::uint64_t seed = 1; seed <= kRuns; ++seed) {
    RunSettings settings = default_settings(seed, GetParam()->cores);
    settings.nodes.group_count = 1;
    UnauthorizedClientsRun run(settings);
    ASSERT_EQ(run.find_violation(), "") << "seed " << seed;
    lock_outs += run.unauthorized_clients.locked_out();
    secrets += run.unauthorized_clients.secrets();
    refusals += run.unauthorized_clients.refusals();
  }
  EXPECT_GT(lock_outs, kRuns / 2) << "authentication needs a cluster that is upgraded";
  EXPECT_GT(secrets, kRuns * 5);
  EXPECT_GT(refusals, kRuns * 50);
}

}  // namespace
}  // namespace quorate::sim
