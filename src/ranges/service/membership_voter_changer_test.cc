#include "ranges/service/membership_voter_changer.h"

#include "node/scripted_node_for_test.h"
#include "ranges/placement/cluster_for_test.h"

namespace quorate::ranges::voter_changer_test {
namespace {

using Changes = std::vector<service::MemberChange>;
using Kind = service::MemberChange::Kind;

/// The only voter of its cluster.
struct Leader : node::ScriptedNode {
  Leader() {
    members.own.role = consensus::Role::leader;
    members.own.membership.voters = {NodeId(1)};
    members.names[NodeId(1)];
  }
};

void as_it_is(Leader&) {}
void set_quorum_sizes(Leader& n) { n.options.identity.quorum_sizes = {1, 1}; }

TEST(MembershipVoterChanger, ActsOnlyWhileNothingElseDecidesWhoVotes) {
  const struct {
    const char* description;
    const char* nodes;
    Changes expected;
    void (*arrange)(Leader&) = as_it_is;
  } rows[] = {
      {"a third node", "uuu", {{.kind = Kind::promote, .node = NodeId(2)}}},
      {"enough voters", "uu", {}},
      {"a follower", "uuu", {}, [](Leader& n) { n.members.own.role = consensus::Role::follower; }},
      {"another change", "uuu", {}, [](Leader& n) { n.members.own.is_changing_members = true; }},
      {"a member serves no ranges", "uuu", {}, [](Leader& n) { n.members.names[NodeId(4)]; }},
      {"a file lists the roles",
       "uuu",
       {},
       [](Leader& n) { n.options.auto_join.emplace().read_list = [] { return cluster::ServerList(); }; }},
      {"quorum sizes fix the number of voters", "uuu", {}, set_quorum_sizes},
      {"but allow a swap", "Uu", {{.kind = Kind::demote, .node = NodeId(1), .successor = NodeId(2)}}, set_quorum_sizes},
  };
  for (const auto& row : rows) {
    Leader leader;
    row.arrange(leader);
    leader.open();
    MembershipVoterChanger(leader.server()).tick(ModelCluster(row.nodes).nodes);
    EXPECT_TRUE(leader.members.changes == row.expected) << row.description;
    EXPECT_TRUE(leader.members.pending.empty()) << "the destructor abandons the change";
  }
}

TEST(MembershipVoterChanger, ALearnerAwaitsAChangeWhileItsVoteMayBeNeeded) {
  const struct {
    const char* description;
    const char* nodes;
    std::vector<std::uint64_t> voters;
    bool awaits;
    void (*arrange)(Leader&) = as_it_is;
  } rows[] = {
      {"a voter is missing", "uuu", {2, 3}, true},
      {"three others vote", "uuuu", {2, 3, 4}, false},
      {"two nodes need one voter", "uu", {2}, false},
      {"a voter is down, and may be dead for the leader", "uuud", {2, 3, 4}, true},
      {"a learner is down", "uuuud", {2, 3, 4}, false},
      {"this node votes", "uud", {1, 2, 3}, false},
      {"the leader waits for another new node", "uuu", {2, 3}, true, [](Leader& n) { n.members.names[NodeId(4)]; }},
      {"quorum sizes fix the number of voters", "uuu", {2}, false, set_quorum_sizes},
      {"a file lists the roles",
       "uuu",
       {2, 3},
       false,
       [](Leader& n) { n.options.auto_join.emplace().read_list = [] { return cluster::ServerList(); }; }},
  };
  for (const auto& row : rows) {
    Leader node;
    row.arrange(node);
    node.open();
    node.members.own.membership.voters = std::vector<NodeId>(row.voters.begin(), row.voters.end());
    EXPECT_EQ(awaits_vote_change(node.server(), ModelCluster(row.nodes).nodes), row.awaits) << row.description;
  }
}

TEST(MembershipVoterChanger, RequestsOneChangeAtATimeUntilTheNodeStops) {
  const ModelCluster cluster("uuu");
  Leader leader;
  leader.open();
  leader.notices = 0;
  MembershipVoterChanger changer(leader.server());
  for (const service::Outcome outcome : {service::Outcome::learner_not_ready, service::Outcome::ok}) {
    changer.tick(cluster.nodes);
    changer.tick(cluster.nodes);
    leader.members.respond(outcome);
  }
  leader.server().begin_graceful_stop();
  changer.tick(cluster.nodes);
  EXPECT_EQ(leader.members.changes.size(), 2U);
  EXPECT_EQ(leader.notices, 1);
}

}  // namespace
}  // namespace quorate::ranges::voter_changer_test
