// Translation of `reconfig` requests into membership changes.

#include "zookeeper/service/reconfig_request.h"

#include <gtest/gtest.h>

namespace quorate::zookeeper {
namespace {

using Kind = service::MemberChange::Kind;

const Ensemble kPresent = Ensemble::parse(
    "server.1=a:2888:3888:participant;a:2181\nserver.2=b:2888:3888:participant;b:2181\n"
    "server.3=c:2888:3888:observer;c:2181\nversion=100000000");
const std::vector<PresentMember> kMembers = {
    {NodeId(11), "http://a:2888"}, {NodeId(12), "http://b:2888"}, {NodeId(13), "http://c:2888", false}};
const std::vector<PresentMember> kThreeVoters = {
    {NodeId(11), "http://a:2888"}, {NodeId(12), "http://b:2888"}, {NodeId(13), "http://c:2888"}};

std::vector<service::MemberChange> changes(const ReconfigRequest& request,
                                           const std::vector<PresentMember>& members = kMembers) {
  return changes_to(wanted_servers(request, kPresent, 2).value(), request, kPresent, members, true).value();
}

tree::ErrorCode refusal(const ReconfigRequest& request, const std::vector<PresentMember>& members = kMembers,
                        bool is_leader = true) {
  const auto planned = changes_to(wanted_servers(request, kPresent, 2).value(), request, kPresent, members, is_leader);
  return planned ? tree::ErrorCode::ok : planned.error();
}

TEST(reconfig_request, adds_first_and_removes_then) {
  const std::vector<service::MemberChange> wanted = {{.kind = Kind::add_learner, .urls = "http://[::1]:1"},
                                                     {.kind = Kind::add, .urls = "http://d:2888"},
                                                     {.kind = Kind::remove, .node = NodeId(12)}};
  EXPECT_EQ(changes({.joining = "server.5=d:2888:3888;2181, server.4=[::1]:1:2:observer;[::1]:3", .leaving = "2"}),
            wanted);
  EXPECT_EQ(changes({.all = "server.1=a:2888:3888:participant;2181\nserver.3=c:2888:3888:observer;2181\n"
                            "server.5=d:2888:3888;2181,server.4=[::1]:1:2:observer;[::1]:3\nversion=100000000"}),
            wanted);
}

TEST(reconfig_request, an_observer_may_become_a_voter) {
  EXPECT_EQ(changes({.joining = "server.3=c:2888:3888:participant;2181"}),
            (std::vector<service::MemberChange>{{.kind = Kind::promote, .node = NodeId(13)}}));
  EXPECT_EQ(refusal({.joining = "server.4=d:1:2;3,server.1=a:2888:3888:observer;2181"}), tree::ErrorCode::bad_arguments)
      << "but not the other way";
}

TEST(reconfig_request, a_new_participant_that_catches_up_needs_no_second_request) {
  std::vector<PresentMember> members = kMembers;
  members[2].will_vote = true;
  EXPECT_EQ(changes({.joining = "server.3=c:2888:3888:participant;2181"}, members),
            std::vector<service::MemberChange>());
}

TEST(reconfig_request, a_server_with_a_new_address_stays_the_same_member) {
  EXPECT_EQ(changes({.joining = "server.2=e:2888:3888;2181"}, kThreeVoters),
            (std::vector<service::MemberChange>{{.kind = Kind::update, .node = NodeId(12), .urls = "http://e:2888"}}));
  EXPECT_EQ(changes({.joining = "server.3=e:2888:3888;2181"}),
            (std::vector<service::MemberChange>{{.kind = Kind::update, .node = NodeId(13), .urls = "http://e:2888"},
                                                {.kind = Kind::promote, .node = NodeId(13)}}));
}

TEST(reconfig_request, most_voters_must_run_and_keep_their_address) {
  const ReconfigRequest one = {.joining = "server.2=e:2888:3888;2181"};
  EXPECT_EQ(refusal(one, kThreeVoters), tree::ErrorCode::ok);
  EXPECT_EQ(refusal({.joining = "server.1=d:2888:3888;2181,server.2=e:2888:3888;2181"}, kThreeVoters),
            tree::ErrorCode::new_config_no_quorum);
  std::vector<PresentMember> members = kThreeVoters;
  members[2].is_running = false;
  EXPECT_EQ(refusal(one, members), tree::ErrorCode::new_config_no_quorum);
}

TEST(reconfig_request, a_new_server_may_take_the_number_of_another_one) {
  const service::MemberChange add = {.kind = Kind::add, .urls = "http://e:2888"};
  const service::MemberChange remove = {.kind = Kind::remove, .node = NodeId(12)};
  EXPECT_EQ(changes({.joining = "server.2=e:2888:3888;2181", .leaving = "2"}), (std::vector{add, remove}));
  std::vector<PresentMember> members = kThreeVoters;
  members[1].is_running = false;
  EXPECT_EQ(changes({.joining = "server.2=e:2888:3888;2181"}, members), (std::vector{remove, add}))
      << "three servers cannot add a fourth one while one of them is lost";
  EXPECT_EQ(refusal({.joining = "server.2=e:2888:3888;2181"}, members, false), tree::ErrorCode::new_config_no_quorum)
      << "only the leader knows that it is lost";
  EXPECT_EQ(refusal({.joining = "server.2=e:2888:3888;2181", .leaving = "2"}, members, false), tree::ErrorCode::ok)
      << "the client says so";
}

TEST(reconfig_request, a_server_that_leaves_and_joins_at_once_is_replaced) {
  EXPECT_EQ(changes({.joining = "server.2=b:2888:3888;2181", .leaving = "2"}, kThreeVoters),
            (std::vector<service::MemberChange>{{.kind = Kind::remove, .node = NodeId(12)},
                                                {.kind = Kind::add, .urls = "http://b:2888"}}));
}

TEST(reconfig_request, a_server_keeps_its_port_for_clients) {
  EXPECT_EQ(refusal({.joining = "server.2=b:2888:3888;2182"}), tree::ErrorCode::bad_arguments);
  EXPECT_EQ(changes({.joining = "server.2=b:2888:3888;1.2.3.4:2181"}), std::vector<service::MemberChange>());
}

TEST(reconfig_request, keeps_what_the_client_wrote) {
  const std::string line = "server.100=0.0.0.0:4000:5000:observer;0.0.0.0:6000";
  EXPECT_TRUE(Ensemble{*wanted_servers({.joining = line}, kPresent, 2)}.text().contains(line + "\n"));
}

TEST(reconfig_request, refuses_malformed_servers) {
  for (const char* joining : {"some thing", "server.4", "server.4=d:1:2", "server.4=d:1;2", "server.x=d:1:2;3",
                              "server.4=:1:2;3", "server.4=d:1:99999;3", "server.4=d:1:2;x", "server.4=a:2888:1;2"}) {
    EXPECT_FALSE(wanted_servers({.joining = joining}, kPresent, 2)) << joining;
  }
  EXPECT_FALSE(wanted_servers({.leaving = "x"}, kPresent, 2));
  EXPECT_FALSE(wanted_servers({.leaving = "1"}, kPresent, 2)) << "two must vote";
  EXPECT_TRUE(wanted_servers({.leaving = "1"}, kPresent, 1));
}

}  // namespace
}  // namespace quorate::zookeeper
