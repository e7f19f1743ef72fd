// The counterexamples of docs/internals/models.md#erasure, on the real code. scenario_for_test.h describes the steps.

#include <cmath>
#include <functional>
#include <optional>
#include <string>
#include <vector>

#include <gtest/gtest.h>

#include "ranges/sim/scenario_for_test.h"
#include "simulator/sim/faults/logged_payloads.h"

namespace quorate::ranges::simulated::erasure_scenarios {
namespace {

/// Has six servers, which keep their lineages. After a rollback the checks of the cluster end, and the range table
/// takes the place of the checker.
class ErasureScenario : public Scenario {
 protected:
  static sim::NodeSettings six_servers() {
    sim::NodeSettings nodes = five_servers();
    nodes.node_count = 6;
    nodes.options_seed = 1;
    return nodes;
  }
  explicit ErasureScenario(KeySpaceKind kind = KeySpaceKind::raw, sim::NodeSettings nodes = six_servers(),
                           std::size_t replicas = 3)
      : Scenario(key_space(kind, replicas), std::move(nodes)) {}

  Descriptor listed(const std::string& key) { return key_space_on(kAdmin).range_table().find(key)->descriptor; }
  void order(Step step) { EXPECT_TRUE(result_of(send(StepCommand{std::move(step)}))); }
  void move_listed(const std::string& key, const std::vector<Number>& voters) {
    order({.kind = Step::Kind::move, .range = listed(key).id, .voters = ids(voters)});
  }
  void merge_listed() {
    order({.kind = Step::Kind::merge, .range = listed("a").id, .source = listed("z").id});
    wait(30);  // until no other replica can show the fork
  }

  /// Copies the disks of `stale`, and returns the function that restores the copies and starts these servers.
  std::function<void()> copy_disks(const std::vector<Number>& stale) {
    wait(10);
    cluster.end_checks(nullptr);
    std::vector<std::function<void()>> copies;
    for (const Number number : stale) {
      copies.push_back(server(number).snapshot_disk());
    }
    return [this, stale, copies] {
      std::ranges::for_each(stale, [this](Number number) { crash(number); });
      std::ranges::for_each(copies, [](const auto& put_back) { put_back(); });
      std::ranges::for_each(stale, [this](Number number) { start(number); });
      wait(20);
    };
  }
  /// Only server 3 keeps `writes` puts to `key`. It is down, and the others go on without them.
  void fork_from_server_3(const std::string& key, int writes) {
    const std::function<void()> roll_back = copy_disks({1, 2, 4, 5, 6});
    for (int left = writes - 1; left >= 0; --left) {
      put(key, "lost" + std::to_string(left));
    }
    wait(30);
    crash(3);
    roll_back();
    lead_cluster(kAdmin);
  }

  bool is_quarantined(Number number) { return server(number).host().history().quarantine.has_value(); }
  /// The pairs of the replicas that the server has set aside, as "key=value ".
  std::string set_aside_on(Number number) {
    std::string text;
    for (const RangeState& state : key_space_on(number).set_aside()) {
      Buffer from;
      do {
        Result<Reply> page;
        const auto read = [&] {
          return (page = key_space_on(number).read_set_aside(state.descriptor.id, from.view())).has_value();
        };
        if (!cluster.run_until(timeouts(10), read)) {
          return page.error().text;
        }
        for (const Pair& pair : page->pairs) {
          text += std::string(pair.key.view()) + "=" + std::string(pair.value.view()) + " ";
        }
        from = page->next;
      } while (!from.empty());
    }
    return text;
  }
  /// Starts server 3. It must keep its replica of `range`: set aside, or on a node that is quarantined.
  void expect_kept(RangeId range, const std::string& pairs) {
    start(3);
    wait(60);
    EXPECT_TRUE(server(3).host().has_group(group_of(range)));
    EXPECT_TRUE(is_quarantined(3) || set_aside_on(3) == pairs) << set_aside_on(3);
  }
  void expect_erased(Number number, RangeId range) {
    await("the erasure", [&] { return !server(number).host().has_group(group_of(range)); });
    EXPECT_EQ(traced("replica.set_aside"), 0U);
  }
};

// ---- proof for an erasure -----------------------------------------------------------------------------------

TEST_F(ErasureScenario, OrdinaryMovesAndMergesFreeTheirSpaceEvenAfterAnAbsence) {
  put("z", "1");
  split("m");
  put("z", "2");
  const RangeId right = range("z").id;
  wait(3);
  crash(3);
  merge("a", "z");
  move("a", {4, 5, 6});
  start(3);
  for (const Number number : {1U, 2U, 3U}) {
    expect_erased(number, right);
    expect_erased(number, range("a").id);
  }
}

TEST_F(ErasureScenario, AChildThatMovedAwayBeforeItWasCreatedHereIsErased) {
  put("z", "1");
  hang_disk(3, 20);
  split("m");
  move("z", {1, 2, 4});
  wait(40);
  expect_erased(3, range("z").id);
}

TEST_F(ErasureScenario, AMergeFreesItsSpaceAfterTheRepairOfALog) {
  split("m");
  lead("z", 1);
  const RangeId right = range("z").id;
  crash(2);  // so that the others keep their logs
  put("z", "damaged");
  const LogIndex damaged = status(1, "z").commit;
  put("z", "later");
  wait(10);
  crash(3);
  const sim::LoggedPayload payload = sim::logged_payloads(server(3).disk(), group_of(right)).at(damaged);
  ASSERT_TRUE(server(3).disk().flip_bit_at(payload.path, payload.offset));
  start(3);
  put("z", "after the repair");
  crash(3);
  start(3);
  start(2);
  merge("a", "z");
  expect_erased(3, right);
}

TEST_F(ErasureScenario, AForkedReplicaIsKeptIfItsRangeHasLeftAllItsVoters) {
  fork_from_server_3("a", 1);
  move_listed("a", {4, 5, 6});
  expect_kept(listed("a").id, "a=lost0 ");
}

TEST_F(ErasureScenario, AForkedReplicaIsKeptIfItsLogIsLongerThanTheRanges) {
  fork_from_server_3("a", 30);
  move_listed("a", {4, 5, 6});
  expect_kept(listed("a").id, "a=lost0 ");
}

TEST_F(ErasureScenario, AForkedReplicaIsKeptIfItsRangeComesBack) {
  fork_from_server_3("a", 1);
  move_listed("a", {4, 5, 6});
  expect_kept(listed("a").id, "a=lost0 ");
  send(StepCommand{{.kind = Step::Kind::move, .range = listed("a").id, .voters = ids({3, 4, 5})}});
  wait(30);
  EXPECT_TRUE(is_quarantined(3) || set_aside_on(3) == "a=lost0 ");
}

TEST_F(ErasureScenario, AForkedReplicaOfAMergedRangeStaysSetAsideUntilAnOperatorDeletesIt) {
  split("m");
  put("y", "old");
  const RangeId right = range("z").id;
  fork_from_server_3("z", 1);
  merge_listed();
  expect_kept(right, "y=old z=lost0 ");
  crash(3);
  start(3);
  EXPECT_EQ(key_space_on(3).set_aside().size(), 1U) << "before it knows any range";
  wait(30);
  EXPECT_EQ(set_aside_on(3), "y=old z=lost0 ");

  std::optional<std::string> blocker;
  server(kAdmin).node().check_stop(NodeId(1), [&](const std::string& text) { blocker = text; });
  wait(5);
  EXPECT_EQ(blocker, "") << "it does not count as a range without a leader";

  EXPECT_FALSE(key_space_on(3).delete_set_aside(listed("a").id));
  EXPECT_TRUE(key_space_on(3).delete_set_aside(right));
  wait(30);
  EXPECT_FALSE(server(3).host().has_group(group_of(right)));
  EXPECT_TRUE(key_space_on(3).set_aside().empty());
}

TEST_F(ErasureScenario, ItsOwnSealIsNoProofIfTheOtherSideHasMergedAnotherHistory) {
  split("m");
  const RangeId right = range("z").id;
  const std::function<void()> roll_back = copy_disks({1, 2, 4, 5, 6});
  put("z", "lost");
  const Seal seal{{range("a").id, range("a").version, right, range("z").version, "m", ""}, 1000};
  require("z", seal);
  await("the seal", [&] { return key_space_on(3).state_machine_of(right)->state().is_sealed(); });
  crash(3);  // before the merge can end
  roll_back();
  lead_cluster(kAdmin);
  merge_listed();
  expect_kept(right, "z=lost ");
}

TEST_F(ErasureScenario, AfterARecoveryOnlyANodeWithLaterWritesKeepsItsReplica) {
  put("a", "old");
  wait(3);
  const RangeId lost = range("a").id;
  crash(1);
  put("a", "new");
  wait(30);
  cluster.end_checks(nullptr);
  crash(2);
  crash(3);
  start(1);
  wait(10);
  EXPECT_TRUE(result_of(send(RecoverCommand{lost, ids({2, 3})})));
  wait(60);
  EXPECT_FALSE(server(1).host().has_group(group_of(lost)));
  expect_kept(lost, "a=new ");
}

/// The parent has left server 3, and the child has no entry there. So only the child's first state shows the fork.
TEST_F(ErasureScenario, TwoChildrenWithOneIdHaveForked) {
  const RangeId child(range("a").id.value() + 100);
  const auto split_at = [&](Number number, const std::string& key) {
    send_to(number, {listed("a").id, listed("a").version, Split{{bytes(key)}, child}});
    await("the child", [&] { return server(number).host().has_group(group_of(child)); });
  };
  lead("a", 3);
  const std::function<void()> roll_back = copy_disks({1, 2, 4, 5, 6});
  cut(3, kAdmin);  // so that its range table does not fork
  put("z", "lost");
  split_at(3, "m");
  isolate(3);
  wait(30);
  ASSERT_EQ(server(3).host().status(group_of(child)).last, LogIndex(1));
  crash(3);
  heal();
  roll_back();
  lead_cluster(kAdmin);
  split_at(leader("a"), "n");
  wait(10);
  move_listed("a", {4, 5, 6});
  wait(30);
  ASSERT_EQ(listed("z").id, child);
  start(3);
  wait(60);
  ASSERT_TRUE(is_quarantined(3));
  EXPECT_EQ(server(3).host().history().quarantine->group, group_of(child));
}

// ---- snapshots after many elections -------------------------------------------------------------------------

/// The logs are short, so a server that was away gets a snapshot.
class ManyElections : public ErasureScenario {
 protected:
  static sim::NodeSettings short_logs() {
    sim::NodeSettings nodes = six_servers();
    nodes.log_tail_entries = 2;
    return nodes;
  }
  explicit ManyElections(std::size_t replicas = 3) : ErasureScenario(KeySpaceKind::raw, short_logs(), replicas) {}

  /// Passes the range's leadership back and forth between two servers.
  void elect(Number one, Number other, int elections) {
    for (int count = 0; count < elections; ++count) {
      order({.kind = Step::Kind::lead, .range = listed("a").id, .leader = NodeId(count % 2 == 0 ? one : other)});
      wait(1);
    }
    wait(60);
  }
};

TEST_F(ManyElections, AnAbsentMemberReturnsByItself) {
  elect(2, 1, 40);
  crash(3);
  elect(2, 1, 110);
  start(3);
  wait(30);
  EXPECT_FALSE(is_quarantined(3));
  EXPECT_GT(traced("group.snapshot_adopted"), 0U);
  EXPECT_EQ(status(3, "a").commit, status(1, "a").commit);
}

TEST_F(ManyElections, AnOldCopyOfADiskIsRepairedByItself) {
  elect(2, 1, 4);
  const std::function<void()> roll_back = copy_disks({3});
  elect(2, 1, 40);
  roll_back();
  EXPECT_FALSE(is_quarantined(3));
  EXPECT_GT(traced("group.snapshot_adopted"), 0U);
}

TEST_F(ManyElections, DoNotHideTheForkOfAMember) {
  elect(2, 1, 4);
  fork_from_server_3("a", 1);
  move_listed("a", {3, 4, 5});
  elect(4, 5, 110);
  expect_kept(listed("a").id, "a=lost0 ");
}

class ManyElectionsOfFive : public ManyElections {
 protected:
  ManyElectionsOfFive() : ManyElections(5) {}
};

/// The lineage keeps the runs of server 6, and forgets those of server 3. So nothing shows that it has not forked.
TEST_F(ManyElectionsOfFive, AMemberWithoutProofStopsInsteadOfTakingASnapshot) {
  move_listed("a", {1, 2, 3, 4, 6});
  cluster.end_checks(nullptr);
  crash(6);
  elect(2, 1, 70);
  crash(3);
  elect(2, 1, 40);
  start(3);
  wait(30);
  EXPECT_TRUE(is_quarantined(3));
  EXPECT_EQ(traced("group.snapshot_lacks_proof"), 1U);
}

// ---- a move beside the removal of a member ------------------------------------------------------------------

struct Race {
  std::vector<std::uint32_t> voters;
  std::uint32_t leaving = 0;
  double removal_after = 0;  ///< in election timeouts; negative if the removal comes first
};

class MoveAndRemoval : public ErasureScenario, public ::testing::WithParamInterface<Race> {};

TEST_P(MoveAndRemoval, LeaveTheRangeAQuorum) {
  const Race& race = GetParam();
  if (race.voters.size() > 1) {
    crash(3);
  }
  wait(5);
  const auto remove = [&] {
    hang_disk(kAdmin, 3);  // the removal is checked now, and committed much later
    hang_disk(6, 3);
    server(race.leaving).is_leaving = true;
    server(kAdmin).node().member_sync().members().change(
        {.kind = service::MemberChange::Kind::remove, .node = NodeId(race.leaving)}, Instant::max(),
        new_call<service::Response>().callback());
  };
  const auto begin_move = [&] { send(moving("a", race.voters)); };
  race.removal_after < 0 ? remove() : begin_move();
  wait(std::abs(race.removal_after));
  race.removal_after < 0 ? begin_move() : remove();
  wait(20);

  const consensus::Membership members = server(kAdmin).node().member_sync().members().status().membership;
  const std::vector<NodeId> voters = range("a").voters;
  const auto is_usable = [&](NodeId voter) { return members.contains(voter) && cluster.server(voter).is_running(); };
  EXPECT_GT(2 * std::ranges::count_if(voters, is_usable), std::ssize(voters)) << cluster.describe();
}

std::vector<Race> races() {
  std::vector<Race> all;
  for (const double removal_after : {-0.1, 0.0, 0.05, 0.3}) {
    all.push_back({{1, 3, 4}, 4, removal_after});
    all.push_back({{1}, 1, removal_after});
  }
  return all;
}

INSTANTIATE_TEST_SUITE_P(Ranges, MoveAndRemoval, ::testing::ValuesIn(races()));

// ---- torn transactions --------------------------------------------------------------------------------------

class RollbackOfTransactions : public ErasureScenario {
 protected:
  RollbackOfTransactions() : ErasureScenario(KeySpaceKind::transactional) {}

  bool has_finding(Number number = kAdmin) {
    return std::ranges::any_of(key_space_on(number).range_table().nodes,
                               [](const auto& node) { return node.second.has_seen_rollback; });
  }
  void write_for_a_while() {
    for (int count = 0; count < 5; ++count) {
      run(DrainCommand{NodeId(kAdmin), /*is_draining=*/false});
      wait(2);
    }
  }
  void expect_repaired() {
    wait(40);
    for (const Server* one : cluster.servers()) {
      EXPECT_TRUE(one->host().history().provers.empty()) << one->name();
    }
    EXPECT_GT(traced("group.rolled_back"), 0U);
  }
};

TEST_F(RollbackOfTransactions, OneDiskAmongRunningServersLeavesNoFinding) {
  for (const Number number : {1U, 2U}) {
    const std::function<void()> roll_back = copy_disks({number});
    write_for_a_while();
    roll_back();
    expect_repaired();
  }
  EXPECT_FALSE(has_finding());
}

TEST_F(RollbackOfTransactions, TwoDisksAreAFindingUntilItIsAcknowledged) {
  const std::function<void()> roll_back = copy_disks({1, 2});
  write_for_a_while();
  roll_back();
  expect_repaired();
  for (Number number = 1; number <= 6; ++number) {
    crash(number);
  }
  cluster.start_all();
  wait(30);
  EXPECT_TRUE(has_finding(1));
  EXPECT_TRUE(result_of(send(AcknowledgeRollbackCommand())));
  wait(20);
  EXPECT_FALSE(has_finding(1));
}

TEST_F(RollbackOfTransactions, OneDiskIsAFindingIfTheOthersMayBeCopiesToo) {
  const std::function<void()> roll_back = copy_disks({4});
  write_for_a_while();
  for (const Number number : {1U, 2U, 3U, 5U, 6U}) {
    crash(number);
  }
  roll_back();
  cluster.start_all();
  expect_repaired();
  EXPECT_TRUE(has_finding());
}

}  // namespace
}  // namespace quorate::ranges::simulated::erasure_scenarios
