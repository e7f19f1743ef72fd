// Servers that join through the list of a zoo.cfg, in situations that random runs do not reach.

#include <algorithm>

#include <gtest/gtest.h>

#include "consensus/protocols/each_protocol_for_test.h"
#include "etcd/sim/workload.h"
#include "testing/runs/operators/server_list_operator.h"
#include "zookeeper/sim/tree_service.h"
#include "zookeeper/sim/workload.h"

namespace quorate::sim {
namespace {

class ListedServers : public testing::TestWithParam<const consensus::Protocol*> {
 protected:
  ~ListedServers() override { cluster->remove_servers(); }

  void bootstrap(std::uint32_t servers) {
    settings.nodes.node_count = servers;
    cluster.emplace(settings.nodes, Random(1), result);
    for (const Product& product : settings.products) {
      cluster->observers.push_back(workloads.emplace_back(product.make_workload(*cluster, settings, Random(3))).get());
    }
    list_operator.emplace(*cluster, workloads, Random(2)).bootstrap();
    wait(10);
  }
  void wait(int election_timeouts) { cluster->run_for(election_timeouts * cluster->election_timeout()); }
  bool await(const std::function<bool()>& done) { return cluster->run_until(100 * cluster->election_timeout(), done); }
  bool await_serving(const Server& server) {
    return await([&] { return server.is_member() && tree_of(server).stats().is_serving; });
  }

  RunSettings settings =
      draw_settings(1, GetParam()->cores, {etcd_product(), zookeeper_product()}, OperatorKind::server_list);
  RunResult result;
  std::optional<Cluster> cluster;
  std::vector<std::unique_ptr<Workload>> workloads;
  std::optional<ServerListOperator> list_operator;
};
INSTANTIATE_TEST_SUITE_P(All, ListedServers, protocols::each_ordered(), protocols::name_of_case);

// The faults of a random run heal, so no run has a server that is down permanently.
TEST_P(ListedServers, ADiskGetsANewIdIfADeadServerMayKnowTheOfferedOne) {
  bootstrap(5);
  const std::vector<ListedDaemon*> hosts = cluster->servers<ListedDaemon>();
  cluster->end(*hosts.front(), false);

  ListedDaemon& joiner = *hosts.back();
  const auto replace_disk = [&] {
    cluster->end(joiner, false);
    joiner.install(joiner.listed_name());
    cluster->start(joiner);
  };
  replace_disk();
  ASSERT_TRUE(await([&] { return !joiner.id().is_none(); })) << cluster->describe();
  const NodeId offered = joiner.id();

  replace_disk();
  ASSERT_TRUE(await_serving(joiner)) << result.violation << cluster->describe();
  EXPECT_NE(joiner.id(), offered);
}

TEST_P(ListedServers, AnEmptyServerDoesNotTakeTheIdOfAnAdditionThatIsNotCommitted) {
  bootstrap(3);
  std::vector<Server*> followers = cluster->members();
  ListedDaemon& joiner = list_operator->add_host_with_same_list();
  joiner.install("server.4");
  cluster->start(joiner);
  wait(2);  // it learns which ids are old
  list_operator->file.servers.push_back(joiner.list_entry());

  const auto has_appended = [](const Server* host) {
    return host->host().status(node::kFirstGroup).is_changing_members;
  };
  ASSERT_TRUE(await([&] { return std::ranges::any_of(followers, has_appended); }));
  std::erase_if(followers, has_appended);
  for (Server* follower : followers) {
    cluster->end(*follower, false);
  }
  wait(20);
  EXPECT_TRUE(joiner.id().is_none()) << cluster->describe();

  cluster->start_all();
  EXPECT_TRUE(await_serving(joiner)) << result.violation << cluster->describe();
}

}  // namespace
}  // namespace quorate::sim
