#include "zookeeper/service/config_node_format.h"

#include <gtest/gtest.h>

namespace quorate::zookeeper {
namespace {

// As ZooKeeper 3.9 writes it, except for the election ports.
constexpr std::string_view kText =
    "server.1=10.0.0.1:2380:2381:participant;10.0.0.1:2181\n"
    "server.2=[fd00::2]:2380:2381:participant;0.0.0.0:2181\n"
    "server.5=db.example:65535:65534:observer\n"
    "version=100000000";

TEST(ensemble, reads_what_it_writes) {
  const Ensemble ensemble = Ensemble::parse(kText);
  ASSERT_EQ(ensemble.servers.size(), 3U);
  EXPECT_EQ(ensemble.servers[0], (EnsembleServer{1, "10.0.0.1:2380", true, "10.0.0.1:2181"}));
  EXPECT_EQ(ensemble.servers[2], (EnsembleServer{5, "db.example:65535", false}));
  EXPECT_EQ(ensemble.version, std::int64_t{1} << 32);
  EXPECT_EQ(ensemble.text(), kText);
}

// As QuorumHierarchical.toString() of ZooKeeper 3.9.5 writes it.
TEST(ensemble, has_groups_and_weights_as_in_zookeeper) {
  constexpr std::string_view kWeighted =
      "server.1=10.0.0.1:2888:3888:participant;10.0.0.1:2181\n"
      "server.2=10.0.0.2:2888:3888:participant;10.0.0.2:2181\n"
      "server.3=10.0.0.3:2888:3888:participant;10.0.0.3:2181\n"
      "server.4=10.0.0.4:2888:3888:participant;10.0.0.4:2181\n"
      "server.5=10.0.0.5:2888:3888:observer;10.0.0.5:2181\n"
      "group.1=1:3\n"
      "group.2=2:4\n"
      "weight.1=2\n"
      "weight.2=1\n"
      "weight.3=1\n"
      "weight.4=1\n"
      "version=100000000";
  const Ensemble ensemble = Ensemble::parse(kWeighted);
  ASSERT_EQ(ensemble.servers.size(), 5U);
  EXPECT_EQ(ensemble.servers[0].weight, 2U);
  EXPECT_EQ(ensemble.servers[3].group, 2U);
  EXPECT_EQ(ensemble.servers[4].weight, 0U);
  EXPECT_EQ(ensemble.text(), kWeighted);
}

TEST(ensemble, ignores_lines_of_others) {
  EXPECT_EQ(Ensemble::parse("server.1=a:1:2:participant\ngroup\ngroup.x=1\ngroup.1\nweight.1=x").servers.size(), 1U);
  EXPECT_TRUE(Ensemble::parse("\ntickTime=2000\nserver.x=a:1:2:participant\nserver.1=a\nserver.1").servers.empty());
}

TEST(ensemble, a_server_keeps_its_id_and_a_new_one_gets_the_lowest_free_one) {
  const EnsembleMember members[] = {{"new:1"}, {"db.example:65535"}, {"[fd00::2]:2380", false}, {"new:2"}};
  EXPECT_EQ(keep_known(Ensemble::parse(kText), members),
            (std::vector<EnsembleServer>{
                {1, "new:1"}, {2, "[fd00::2]:2380", false, "0.0.0.0:2181"}, {3, "new:2"}, {5, "db.example:65535"}}));
}

TEST(ensemble, a_member_may_have_an_id_of_its_own) {
  const EnsembleMember members[] = {{"10.0.0.1:2380", true, 5}, {"db.example:65535"}, {"[fd00::2]:2380", true, 1}};
  const std::vector<EnsembleServer> servers = keep_known(Ensemble::parse(kText), members);
  ASSERT_EQ(servers.size(), 3U);
  EXPECT_EQ(servers[0].address, "[fd00::2]:2380");
  EXPECT_EQ(servers[1], (EnsembleServer{2, "db.example:65535"})) << "its id was taken";
  EXPECT_EQ(servers[2], (EnsembleServer{5, "10.0.0.1:2380", true, "10.0.0.1:2181"}));
}

TEST(ensemble, a_server_may_have_the_number_0) {
  const EnsembleMember members[] = {{"a:1", true, 0}, {"b:1", true, 1}, {"c:1"}};
  const std::vector<EnsembleServer> servers = keep_known({}, members);
  EXPECT_EQ(servers, (std::vector<EnsembleServer>{{0, "a:1"}, {1, "b:1"}, {2, "c:1"}}));
  const EnsembleMember later[] = {{"a:1"}, {"b:1"}, {"c:1"}};
  EXPECT_EQ(keep_known({servers}, later), servers) << "also where no file names them";
}

}  // namespace
}  // namespace quorate::zookeeper
