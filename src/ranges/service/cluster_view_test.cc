#include "ranges/service/cluster_view.h"

#include "group/conditions/condition_monitor.h"
#include "group/conditions/leader_policy.h"
#include "ranges/service/node_for_test.h"
#include "ranges/service/readiness.h"
#include "ranges/transactions/cluster_for_test.h"

namespace quorate::ranges::service_test::cluster_view_test {
namespace {

RangeHeartbeat led_in(std::uint64_t term, std::uint64_t range = 1, ByteView pending = "") {
  return {.range = RangeId(range), .term = Term(term), .pending = nodes_of(pending)};
}
std::vector<Step> one_step() { return {{.range = RangeId(1)}}; }

/// Node 1. It hears from the other nodes only what the test sends.
struct Viewer final : ServiceNode {
  explicit Viewer(const Disk& disk = {}) : ServiceNode(disk) {}

  Viewer& receive(std::uint64_t from, const NodeHeartbeat& heartbeat) {
    cluster.on_node_heartbeat(NodeId(from), heartbeat);
    return *this;
  }
  Viewer& hear(std::uint64_t from, const RangeHeartbeat& range) {
    return receive(from, {.sequence = ++sequences[from], .is_serving = true, .ranges = {range}});
  }
  Viewer& hear_from(ByteView nodes) {
    for (const NodeId from : nodes_of(nodes)) {
      hear(from.value(), led_in(0));
    }
    return *this;
  }
  Viewer& follow(std::uint64_t leader, std::uint64_t term) {
    local(1).leader = NodeId(leader);
    local(1).term = Term(term);
    return *this;
  }
  /// Range 1 absorbs range 2.
  Viewer& merge() {
    list({kLeft, kRight, make_range(1, "-", 3)});
    return *this;
  }
  /// The messages to node 2 within `time`. "1@5" stands for range 1 in term 5.
  std::string sent_within(Duration time) {
    process.loop.pass(time);
    std::string text;
    for (const auto& [to, bytes] : std::exchange(table_replica.sent, {})) {
      if (to == NodeId(2) && is_key_space_message(bytes.view())) {
        const Message message = decode_key_space_message(bytes).value();
        add_item(text, message.index() == 0 ? text_of(std::get<NodeHeartbeat>(message)) : "resync request");
      }
    }
    return text;
  }
  static std::string text_of(const NodeHeartbeat& heartbeat) {
    std::string text = heartbeat.is_resync ? "all" : "changes";
    for (const RangeHeartbeat& one : heartbeat.ranges) {
      text.append(" ").append(std::to_string(one.range.value())).append("@").append(std::to_string(one.term.value()));
    }
    if (heartbeat.steps) {
      text += heartbeat.steps->empty() ? " idle" : " steps";
    }
    return text + (heartbeat.has_uninitialized_replicas ? " uninitialized" : "");
  }
  void on_message(NodeId, Message) override { ADD_FAILURE() << "a message to itself"; }

  std::map<std::uint64_t, std::uint64_t> sequences;
};

TEST(ClusterView, SendsChangesSoonAndEverythingAfterALoss) {
  const Table<Viewer> table{.disk = {.replicas = {kLeft}, .uninitialized = 2},
                            .prepare =
                                [](Viewer& n) {
                                  n.cluster.publish(led_in(5));
                                  n.cluster.publish(one_step());
                                  EXPECT_EQ(n.receive(2, {.sequence = 5, .is_resync = true}).sent_within(100ms),
                                            "all 1@5 steps");
                                },
                            .observe = [](Viewer& n) { return n.sent_within(100ms); }};
  table.check({
      {"an idle node", "changes", [](Viewer& n) { n.run(1s); }},
      {"the same range", "", [](Viewer& n) { n.cluster.publish(led_in(5)); }},
      {"another range", "changes 2@1", [](Viewer& n) { n.cluster.publish(led_in(1, 2)); }},
      {"a lost leadership", "changes 1@0", [](Viewer& n) { n.cluster.publish(led_in(0)); }},
      {"a range that it never led", "", [](Viewer& n) { n.cluster.publish(led_in(0, 2)); }},
      {"the same steps", "", [](Viewer& n) { n.cluster.publish(one_step()); }},
      {"other steps", "changes steps", [](Viewer& n) { n.cluster.publish(std::vector<Step>(2, one_step().front())); }},
      {"no steps", "changes idle, changes idle",
       [](Viewer& n) {
         n.cluster.publish(std::vector<Step>());
         n.run(1s);
       }},
      {"an initialized replica", "", [](Viewer& n) { n.cluster.note(n.local(1)); }},
      {"an uninitialized replica", "changes uninitialized", [](Viewer& n) { n.cluster.note(n.local(2)); }},
      {"a resync by a former leader", "all",
       [](Viewer& n) {
         n.set_table_leader(false);
         n.cluster.publish(led_in(0));
         n.cluster.on_resync_request(NodeId(2));
       }},
      {"the link was down", "all 1@5 steps",
       [](Viewer& n) {
         n.table_replica.unlinked = {2};
         n.run(1s);
         n.table_replica.unlinked = {};
         n.run(1s);
       }},
      {"the next heartbeat", "", [](Viewer& n) { n.receive(2, {.sequence = 6}); }},
      {"a duplicate", "", [](Viewer& n) { n.receive(2, {.sequence = 5}); }},
      {"a gap", "resync request, resync request",
       [](Viewer& n) { n.receive(2, {.sequence = 7}).receive(2, {.sequence = 1}); }},
      {"a restart", "all 1@5 steps", [](Viewer& n) { n.receive(2, {Incarnation(9), 1, /*is_resync=*/true}); }},
      {"a diverged leader", "resync request", [](Viewer& n) { n.hear(3, led_in(6)).cluster.on_diverged(NodeId(3)); }},
      {"a diverged follower", "", [](Viewer& n) { n.cluster.on_diverged(NodeId(3)); }},
      {"a missed restart", "resync request, all 1@5 steps", [](Viewer& n) { n.receive(2, {Incarnation(9), 6}); }},
  });
}

TEST(ClusterView, KnowsTheConnectedLeaderOfTheLatestTerm) {
  const Table<Viewer> table{
      .disk = {.replicas = {kWhole}},
      .prepare = [](Viewer& n) { n.hear(2, led_in(5)); },
      .observe = [](Viewer& n) { return std::to_string(n.cluster.leader_of(RangeId(1)).value()); }};
  table.check({
      {"a later term", "3", [](Viewer& n) { n.hear(3, led_in(6)); }},
      {"an earlier term", "2", [](Viewer& n) { n.hear(3, led_in(4)); }},
      {"an earlier term, after a rollback", "3", [](Viewer& n) { n.hear(2, led_in(0)).hear(3, led_in(4)); }},
      {"an earlier term, after a fork", "3",
       [](Viewer& n) {
         n.cluster.on_diverged(NodeId(2));
         n.hear(3, led_in(4));
       }},
      {"the leader resigns", "0", [](Viewer& n) { n.hear(2, led_in(0)); }},
      {"another node resigns", "2", [](Viewer& n) { n.hear(3, led_in(0)); }},
      {"an empty heartbeat", "2", [](Viewer& n) { n.receive(2, {.sequence = 2}); }},
      {"an empty resync", "0", [](Viewer& n) { n.receive(2, {.sequence = 2, .is_resync = true}); }},
      {"a resync of another node", "2", [](Viewer& n) { n.receive(3, {.sequence = 1, .is_resync = true}); }},
      {"no link", "0", [](Viewer& n) { n.table_replica.unlinked = {2}; }},
      {"the local replica leads", "1", [](Viewer& n) { n.follow(1, 6); }},
      {"it follows in the same term", "2", [](Viewer& n) { n.hear(2, led_in(0)).follow(2, 5); }},
      {"it has an earlier term", "2", [](Viewer& n) { n.follow(3, 4); }},
      {"it knows no leader", "2", [](Viewer& n) { n.follow(0, 6); }},
      {"it is outdated", "2", [](Viewer& n) { n.follow(3, 6).local(1).is_outdated = true; }},
  });
}

TEST(ClusterView, RemembersAReportedCommitUntilTheRangeIsGone) {
  static const RangeHeartbeat kCommitted{.range = RangeId(2), .term = Term(1), .has_committed = true};
  const Table<Viewer> table{.observe = [](Viewer& n) { return yes_if(n.cluster.has_committed(RangeId(2))); }};
  table.check({
      {"no report", "no"},
      {"only a leader", "no", [](Viewer& n) { n.hear(2, led_in(1, 2)); }},
      {"a commit", "yes", [](Viewer& n) { n.hear(2, led_in(1, 2)).hear(2, kCommitted); }},
      {"a new descriptor", "yes", [](Viewer& n) { n.hear(2, kCommitted).cluster.on_entry_changed(RangeId(2)); }},
      {"gone", "no", [](Viewer& n) { n.hear(2, kCommitted).merge().cluster.on_entry_changed(RangeId(2)); }},
      {"gone in a snapshot", "no",
       [](Viewer& n) { n.hear(2, kCommitted).merge().cluster.on_entry_changed(RangeId()); }},
      {"a late report", "no", [](Viewer& n) { n.merge().hear(2, kCommitted); }},
  });
}

TEST(ClusterView, TakesStepsOnlyFromTheTablesLeaderAndCountsOnlyRealChanges) {
  Viewer n;
  const auto has_changed = [&n](Duration time = {}) {
    n.process.loop.pass(time);
    return std::exchange(n.context.changes, 0) != 0;
  };
  n.table_replica.own.leader = NodeId(2);
  n.range_table.events().on_role_changed(
      {consensus::Role::leader, consensus::Role::follower, Term(9), NodeId(2), "test"});
  EXPECT_TRUE(has_changed());
  EXPECT_TRUE(n.receive(3, {.sequence = 1, .steps = one_step()}).cluster.steps().empty());
  EXPECT_EQ(n.receive(2, {.sequence = 1, .steps = one_step()}).cluster.steps().size(), 1U);
  EXPECT_TRUE(has_changed());
  n.receive(2, {.sequence = 2, .steps = one_step()}).receive(2, {.sequence = 3});
  EXPECT_FALSE(has_changed(1s));
  n.receive(2, {.sequence = 4, .is_serving = true});
  EXPECT_TRUE(has_changed()) << "node 2 is up";
  EXPECT_TRUE(has_changed(4s)) << "node 2 is down";
}

TEST(ClusterView, ListsTheMembersWithTheirHealthAndUninitializedReplicas) {
  const Table<Viewer> table{
      .disk = {.uninitialized = 1}, .observe = [](Viewer& n) {
        std::string text;
        for (const NodeView& one : n.cluster.nodes()) {
          text.append(one.health == NodeView::Health::up ? "u" : "d").append(one.has_uninitialized_replicas ? "?" : "");
        }
        return text;
      }};
  table.check({
      {"a removed node", "udddd", [](Viewer& n) { n.commit(RegisterNode{{.id = NodeId(9), .name = "removed"}}); }},
      {"this node stops", "duddd", [](Viewer& n) { n.hear_from("2").cluster.set_serving(false); }},
      {"a peer awaits a copy", "ud?ddd",
       [](Viewer& n) { n.receive(2, {.sequence = 1, .has_uninitialized_replicas = true}); }},
      {"this node awaits a copy", "u?dddd", [](Viewer& n) { n.cluster.note(n.local(1)); }},
      {"that replica leaves", "udddd",
       [](Viewer& n) {
         n.cluster.note(n.local(1));
         n.local(1).replica = nullptr;
         n.cluster.note(n.local(1));
       }},
  });
}

TEST(ClusterView, ShowsTheVotersThatALeaderReportsAsPending) {
  Viewer n;
  EXPECT_TRUE(n.cluster.view_of(kWhole).pending.empty());
  EXPECT_TRUE(n.hear(2, led_in(1, 1, "3")).cluster.view_of(kWhole).is_pending(NodeId(3)));
}

TEST(ClusterView, LocatesAKeyByTheLatestDescriptor) {
  const Descriptor moved = with_members(kWhole, "234");
  const Descriptor merged = make_range(1, "-", 3);
  const struct {
    const char* description;
    std::vector<Descriptor> local, listed;
    Descriptor expected;  ///< for the key "x"
  } rows[] = {
      {"no range yet", {}, {}, {}},
      {"no replica", {}, {kWhole}, kWhole},
      {"the table is later", {kWhole}, {moved}, moved},
      {"the replica is later", {moved}, {kWhole}, moved},
      {"a local child", {kRight}, {kLeft}, kRight},
      {"an unknown child", {kLeft}, {kWhole}, {}},
      {"a child with other keys", {make_range(2, "g-p", 2)}, {kWhole}, kWhole},
      {"an older replica", {kRight}, {merged}, merged},
      {"a replica of a range that is gone", {make_range(2, "g-", 9)}, {kLeft, kRight, merged}, merged},
  };
  for (const auto& row : rows) {
    Viewer n({.replicas = row.local});
    n.list(row.listed);
    const std::optional<RangeView> found = n.cluster.locate("x");
    EXPECT_TRUE((found ? *found->descriptor : Descriptor()) == row.expected) << row.description;
  }
}

TEST(Readiness, ANodeWaitsForTheDataOfTheRangesInWhichItVotes) {
  constexpr const char* kWaits = "it is waiting for the data of 1 range";
  const Table<Viewer> table{
      .disk = {.uninitialized = 1},
      .prepare = [](Viewer& n) { n.list({kWhole}); },
      .observe = [](Viewer& n) { return Readiness(n.context, n.range_table.table(), n.cluster).missing(); }};
  table.check({
      {"uninitialized", kWaits, [](Viewer& n) { n.cluster.note(n.local(1)); }},
      {"lagging", kWaits, [](Viewer& n) { n.hear(2, led_in(1, 1, "1")); }},
      {"both", kWaits, [](Viewer& n) { n.hear(2, led_in(1, 1, "1")).cluster.note(n.local(1)); }},
      {"another voter lags", "", [](Viewer& n) { n.hear(2, led_in(1, 1, "3")); }},
      {"no leader could send the data", "", [](Viewer& n) { n.hear(2, led_in(1, 1, "1")).hear(2, led_in(0)); }},
      {"a learner", "", [](Viewer& n) { n.hear(2, led_in(1, 1, "1")).list({with_members(kWhole, "23+1")}); }},
      {"the range is not listed", "", [](Viewer& n) { n.hear(2, led_in(1, 2, "1")); }},
  });
}

TEST(Readiness, ANewNodeWaitsUntilAllRangesAreRepaired) {
  constexpr struct {
    const char* description;
    bool is_repaired;
    const char* voters = "123";
    const char* up = "23";  ///< besides node 1; the others are down
    const char* draining = "";
    const char* keys = "-";
    bool is_joint = false, are_others_dead = false;
  } kRows[] = {
      {.description = "all voters are up", .is_repaired = true},
      {.description = "a voter is down", .is_repaired = false, .up = "24"},
      {.description = "a fourth voter is down", .is_repaired = true, .voters = "1234"},
      {.description = "a fourth voter was removed", .is_repaired = false, .voters = "1239"},
      {.description = "a joint change", .is_repaired = true, .is_joint = true},
      {.description = "a joint change lacks a voter", .is_repaired = false, .voters = "1234", .is_joint = true},
      {.description = "a child is not listed", .is_repaired = false, .keys = "-g"},
      {.description = "the other nodes are draining", .is_repaired = true, .voters = "12", .draining = "345"},
      {.description = "the other nodes are dead", .is_repaired = true, .up = "2", .are_others_dead = true},
  };
  for (const auto& row : kRows) {
    SCOPED_TRACE(row.description);
    Viewer n;
    n.process.loop.stand_still(row.are_others_dead ? 1h : 0h);
    n.hear_from(row.up);
    for (const NodeId draining : nodes_of(row.draining)) {
      n.commit(SetDraining{draining, true});
    }
    RangeTable table;
    RangeEntry& entry = table.ranges[""] = {make_range(1, row.keys, 1, row.voters)};
    entry.descriptor.is_joint = row.is_joint;
    table.by_id[RangeId(1)] = &entry;
    const Readiness readiness(n.context, table, n.cluster);
    EXPECT_FALSE(readiness.has_just_joined());
    table.nodes[NodeId(1)].is_new = true;
    EXPECT_EQ(readiness.has_just_joined(), row.is_repaired);
    EXPECT_EQ(readiness.missing().empty(), row.is_repaired);
  }
}

/// Three running nodes that gossip about their conditions. Node 1 looks at node 3.
class ViewOfANode : public test::ClusterTest {
 protected:
  static constexpr std::int64_t kGiB = 1 << 30;

  ViewOfANode() {
    has_transactions = false;
    settings.dead_after = 600ms;
    configure_node = [](node::NodeOptions& own) {
      own.host.mesh.gossips = true;
      own.host.disk_reserve_bytes = 4 * kGiB;
    };
    start(3);
  }
  NodeView view() { return member().key_space.nodes().at(2); }
  void leave_free(std::uint64_t bytes) { process(3).files.reported_space = {bytes, 100 * kGiB}; }
  void restart_with_priority(std::uint32_t priority) {
    configure_node = [priority](node::NodeOptions& own) {
      own.host.mesh.gossips = true;
      own.host.leader_priority = priority;
    };
    restart(3);
    run(kElectionTimeout);
  }
  void hang_disks(std::initializer_list<std::uint64_t> numbers) {
    for (const std::uint64_t number : numbers) {
      nodes[number - 1].disk_delay = 1h;
    }
    member().shared.range_table.propose(AllocateIds{1}, new_call<service::Response>().to());
  }
};

TEST_F(ViewOfANode, LessSpaceMeansFewerReplicasAndLeaders) {
  EXPECT_EQ(view().leader_rank, NodeView::kHealthyRank + 1);
  EXPECT_EQ(view().room_bytes, NodeView().room_bytes);
  leave_free(3 * kGiB);
  until([this] { return view().leader_rank == 1; });
  EXPECT_FALSE(view().takes_replicas);
  EXPECT_EQ(view().excess_bytes / kGiB, 2);
  leave_free(kGiB);
  until([this] { return view().leader_rank == 0; });
}

TEST_F(ViewOfANode, LittleRoomMakesTheCoordinatorPlanAgain) {
  run(4 * kElectionTimeout);
  const std::uint64_t changes = member().key_space.changes();
  leave_free(8 * kGiB);
  until([&] { return member().key_space.changes() > changes; });
}

TEST_F(ViewOfANode, AHungDiskCountsAsDeadOnceItsNodeLeadsNothing) {
  hang_disks({3});
  until([this] { return view().leader_rank == 0; });
  EXPECT_EQ(view().health, NodeView::Health::up);
  until([this] { return view().health == NodeView::Health::dead; });
  member(3).shared.range_table.send(NodeId(1), NodeHeartbeat{.is_serving = true, .ranges = {{kUnknown, Term(1)}}});
  run(1ms);
  EXPECT_EQ(view().health, NodeView::Health::up);

  nodes[2].disk_delay = {};
  run(3 * kElectionTimeout);
  EXPECT_EQ(view().leader_rank, 0U) << "the disk is not trusted again so soon";
}

TEST_F(ViewOfANode, NoNodeIsDeadIfAllDisksHang) {
  hang_disks({1, 2, 3});
  run(1200ms);
  EXPECT_EQ(view().health, NodeView::Health::up);
}

TEST_F(ViewOfANode, APreferredNodeRanksHigher) {
  restart_with_priority(7);
  EXPECT_EQ(view().leader_rank, NodeView::kHealthyRank + 7);
}

TEST_F(ViewOfANode, APreferredNodeThatHasFailedWaitsForItsRankUnlessItLeads) {
  restart_with_priority(7);
  const_cast<group::ConditionMonitor&>(process(1).server->host().conditions())
      .note_move(group::MoveReason::priority, group::kPenaltyOfAMove);
  EXPECT_EQ(view().leader_rank, 2U);
  EXPECT_EQ(member().key_space.nodes().at(1).leader_rank, NodeView::kHealthyRank + 1) << "node 2 is not preferred";
  member(3).shared.range_table.send(NodeId(1), NodeHeartbeat{.is_serving = true, .ranges = {{kUnknown, Term(1)}}});
  run(1ms);
  EXPECT_EQ(view().leader_rank, NodeView::kHealthyRank + 7);
  restart_with_priority(7);
  EXPECT_EQ(view().leader_rank, 2U);
  until([this] { return view().leader_rank == NodeView::kHealthyRank + 7; });
}

TEST_F(ViewOfANode, ANodeThatRespondsSlowlyRanksLower) {
  restart_with_priority(1);
  for (int pause = 0; pause < 100 && view().leader_rank != 2; ++pause) {
    stand_still(3);
    run(70ms);
    go_on(3);
    run(1ms);
  }
  EXPECT_EQ(view().leader_rank, 2U);
}

}  // namespace
}  // namespace quorate::ranges::service_test::cluster_view_test
