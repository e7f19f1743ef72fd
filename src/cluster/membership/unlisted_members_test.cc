#include "cluster/membership/unlisted_members.h"

#include <gtest/gtest.h>

#include "cluster/membership/members_for_test.h"

namespace quorate::cluster::unlisted_members_test {
namespace {

using group::JoinStatus;

/// Member 3, "c", is no longer listed. No other server responds until the test starts it.
struct Shrinking : ThreeMembers {
  Shrinking() {
    restart();
    list.pop_back();
    confirm();
  }

  /// As `quorate member wait-removed` does.
  void confirm() { (void)unlisted->respond_to_job(removal_query(list)); }
  void run(int election_timeouts) {
    confirm();
    ThreeMembers::run(election_timeouts);
  }

  void restart() {
    unlisted.emplace(context, [this] { return list; }, sync, network);
  }
  void serve_list_with_c(const std::string& host) { serve(host).listed_urls = url_of("c"); }
  std::vector<NodeId> removed() const {
    std::vector<NodeId> nodes;
    for (const service::MemberChange& change : members.changes) {
      EXPECT_EQ(change.kind, service::MemberChange::Kind::remove);
      nodes.push_back(change.node);
    }
    return nodes;
  }

  std::optional<UnlistedMembers> unlisted;
};

TEST(unlisted_members, the_leader_removes_a_member_if_all_listed_servers_vote_and_none_lists_it) {
  const struct {
    const char* description;
    bool is_removed;
    void (*arrange)(Shrinking& node);
  } rows[] = {
      {"the others agree", true, [](Shrinking& node) { node.serve("b"); }},
      {"the queries time out", true, [](Shrinking& node) { node.network.black_hole = true; }},
      {"it is listed, at another address", false, [](Shrinking& node) { node.list.push_back({"c", "http://x:1"}); }},
      {"it is listed, and has no name yet", false,
       [](Shrinking& node) {
         node.list.push_back({"c", "http://c:1"});
         node.members.names.erase(NodeId(3));
       }},
      {"not the leader", false, [](Shrinking& node) { node.step_down(); }},
      {"a listed server has not joined", false, [](Shrinking& node) { node.list.push_back({"d", "http://d:1"}); }},
      {"a listed server has no vote yet", false,
       [](Shrinking& node) { node.members.own.membership.voters = node_ids({1, 3}); }},
      {"another server lists it", false, [](Shrinking& node) { node.serve_list_with_c("b"); }},
      {"it lists itself", false, [](Shrinking& node) { node.serve_list_with_c("c"); }},
      {"a disconnected server at a new address lists it", false,
       [](Shrinking& node) {
         node.members.down = {NodeId(2)};
         node.list[1].urls = "http://x:1";
         node.serve_list_with_c("x");
       }},
      {"an unlisted address without a link may be of another cluster", true,
       [](Shrinking& node) {
         node.members.down = {NodeId(3)};
         node.serve_list_with_c("c");
       }},
      {"it is listed again during the query", false,
       [](Shrinking& node) {
         node.loop.advance_to(node.loop.now());
         node.list.push_back({"c", "http://c:1"});
       }},
      {"a disconnected member goes first", true,
       [](Shrinking& node) {
         node.list.pop_back();
         node.members.down = {NodeId(3)};
       }},
  };
  for (const auto& row : rows) {
    Shrinking node;
    row.arrange(node);
    node.run(5);
    EXPECT_EQ(node.removed(), row.is_removed ? node_ids({3}) : node_ids({})) << row.description;
    node.unlisted.reset();
    EXPECT_TRUE(node.members.pending.empty());
  }
}

TEST(unlisted_members, a_list_that_no_job_confirms_must_settle) {
  Shrinking node;
  const ListedServer c{"c", "http://c:1"};
  node.list.push_back(c);
  for (int rewrite = 0; rewrite < 3; ++rewrite) {
    node.ThreeMembers::run(2);
    const std::string whole = removal_query(node.list);
    node.list.pop_back();
    node.ThreeMembers::run(25);
    EXPECT_EQ(node.unlisted->respond_to_job(whole), JoinStatus::awaited);
    EXPECT_FALSE(node.unlisted->contains(NodeId(3))) << "so ranges do not drain it either";
    node.list.push_back(c);
  }
  node.list.pop_back();
  node.restart();
  node.serve("b");
  node.serve("c");
  node.ThreeMembers::run(25);
  EXPECT_TRUE(node.removed().empty());
  node.ThreeMembers::run(10);
  EXPECT_EQ(node.removed(), node_ids({3}));
}

TEST(unlisted_members, a_member_that_may_be_new_is_not_removed) {
  for (const std::string responds : {"b", "c"}) {
    Shrinking node;
    node.restart();
    node.members.down = {NodeId(responds == "b" ? 3 : 2)};
    node.run(5);
    EXPECT_TRUE(node.removed().empty()) << "b may have added c, and this node's list may be stale";
    EXPECT_EQ(node.notices.size(), 1U);
    node.serve(responds);
    node.run(5);
    EXPECT_EQ(node.removed(), node_ids({3})) << responds;
  }
}

TEST(unlisted_members, a_member_without_a_name_is_found_by_its_address) {
  Shrinking node;
  node.members.names.clear();
  node.run(1);
  EXPECT_FALSE(node.unlisted->contains(NodeId(2)));
  EXPECT_TRUE(node.unlisted->contains(NodeId(3)));
}

TEST(unlisted_members, the_only_remaining_server_asks_nobody) {
  Shrinking node;
  node.list.pop_back();
  node.members.down = {NodeId(2), NodeId(3)};
  node.run(1);
  EXPECT_EQ(node.removed(), node_ids({2}));
  EXPECT_TRUE(node.network.connects.empty());
}

TEST(unlisted_members, a_refused_removal_is_retried_and_reported_once) {
  using enum service::Outcome;
  Shrinking node;
  for (const service::Outcome outcome : {member_is_needed, member_is_needed, ok}) {
    node.run(1);
    node.members.respond(outcome);
  }
  EXPECT_EQ(node.notices, (std::vector{node::Severity::warning, node::Severity::info}));
}

TEST(unlisted_members, a_job_waits_until_every_group_has_committed_the_removal) {
  const struct {
    const char* description;
    JoinStatus status;
    void (*arrange)(Shrinking& node);
  } rows[] = {
      {"done", JoinStatus::member, [](Shrinking&) {}},
      {"an empty server", JoinStatus::no_data, [](Shrinking& node) { node.members.own.last = {}; }},
      {"a stale list", JoinStatus::awaited, [](Shrinking& node) { node.list.push_back({"c", "http://c:1"}); }},
      {"still a member", JoinStatus::awaited,
       [](Shrinking& node) { node.members.addresses.push_back({NodeId(3), "http://c:1"}); }},
      {"uncommitted", JoinStatus::awaited, [](Shrinking& node) { node.members.own.is_changing_members = true; }},
      {"still in a group", JoinStatus::awaited,
       [](Shrinking& node) { node.follower.own.membership.voters.emplace_back(3); }},
      {"uncommitted in a group", JoinStatus::awaited,
       [](Shrinking& node) { node.follower.own.is_changing_members = true; }},
  };
  for (const auto& row : rows) {
    Shrinking node;
    const std::string question = removal_query(node.list);
    node.members.addresses.pop_back();
    node.members.own.membership.voters = node.add_follower().membership.voters = node_ids({1, 2});
    row.arrange(node);
    EXPECT_EQ(node.unlisted->respond_to_job(question), row.status) << row.description;
  }
}

}  // namespace
}  // namespace quorate::cluster::unlisted_members_test
