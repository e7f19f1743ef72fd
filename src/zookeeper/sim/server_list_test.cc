// Servers that join through the list of a zoo.cfg or a members file, in situations that random runs do not reach.

#include <algorithm>

#include <gtest/gtest.h>

#include "consensus/protocols/each_protocol_for_test.h"
#include "etcd/sim/workload.h"
#include "simulator/runs/server_list_operator.h"
#include "simulator/runs/stateful_set_operator.h"
#include "zookeeper/sim/tree_service.h"
#include "zookeeper/sim/workload.h"

namespace quorate::sim {
namespace {

class ListedServers : public testing::TestWithParam<const consensus::Protocol*> {
 protected:
  ~ListedServers() override { cluster->remove_servers(); }

  void make_cluster(std::uint32_t servers) {
    settings.nodes.node_count = servers;
    cluster.emplace(settings.nodes, Random(1), result);
    for (const Product& product : settings.products) {
      cluster->observers.push_back(workloads.emplace_back(product.make_workload(*cluster, settings, Random(3))).get());
    }
  }
  void bootstrap(std::uint32_t servers) {
    make_cluster(servers);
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
  std::optional<StatefulSetOperator> set_operator;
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

// A random run never loses a majority of the volumes, because it could not go on.
TEST_P(ListedServers, PodsThatLoseAMajorityOfTheVolumesWaitAndCreateNoCluster) {
  make_cluster(3);
  set_operator.emplace(*cluster, workloads, Random(2)).install();
  const std::vector<ListedDaemon*> pods = cluster->servers<ListedDaemon>();
  const auto expect_waiting = [&](std::size_t empty_pods) {
    wait(30);
    EXPECT_TRUE(std::ranges::none_of(std::span(pods).first(empty_pods), &Server::is_member)) << cluster->describe();
  };
  const NodeId survivor = pods[2]->id();

  cluster->end(*pods[2], false);
  set_operator->delete_volume(*pods[0]);
  set_operator->delete_volume(*pods[1]);
  const std::string request =
      cluster::bootstrap_request({pods[0]->list_entry(), pods[1]->list_entry(), pods[2]->list_entry()});
  for (int i = 0; i < 20; ++i, wait(1)) {  // as after `helm install` over a volume that attaches late
    EXPECT_EQ(pods[i % 2]->respond_to_job(request), group::JoinStatus::no_data);
  }
  expect_waiting(2);

  cluster->start(*pods[2]);
  expect_waiting(2);
  EXPECT_EQ(pods[2]->id(), survivor);

  set_operator->delete_volume(*pods[2]);
  expect_waiting(3);
  EXPECT_EQ(result.violation, "");
}

// In a random run, a member that was removed by mistake just joins again.
TEST_P(ListedServers, ALeaderRemovesAMemberOnlyWhenNoServerListsIt) {
  make_cluster(3);
  set_operator.emplace(*cluster, workloads, Random(2)).install();
  wait(10);
  const Server& leader = *cluster->leader_of(node::kFirstGroup);
  const auto followers = cluster->servers<ListedDaemon>([&](const Server& pod) { return &pod != &leader; });
  const auto voters = [&] { return leader.host().status(node::kFirstGroup).membership.voters.size(); };

  followers[0]->keep_list_until(cluster->now() + 30 * cluster->election_timeout());
  std::erase_if(set_operator->file.servers, [&](const auto& one) { return one.name == followers[1]->listed_name(); });
  wait(29);
  EXPECT_EQ(voters(), 3U);
  EXPECT_TRUE(await([&] { return voters() == 2; })) << cluster->describe();
}

}  // namespace
}  // namespace quorate::sim
