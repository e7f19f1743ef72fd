#include "library/service/member/member_groups.h"

#include <memory>
#include <set>
#include <string>

#include "library/service/members_for_test.h"

namespace quorate::library {
namespace {

/// Replies with all commands so far. Fails the test if a process has two of them for one group.
struct Journal {
  explicit Journal(std::shared_ptr<int> count) : instances(std::move(count)) { EXPECT_EQ(++*instances, 1); }
  Journal(const Journal&) = delete;
  ~Journal() { --*instances; }
  static v1::detail::StateMachineType type() {
    return v1::detail::state_machine_type<Journal>(std::make_shared<int>());
  }

  std::string apply(v1::Step, std::string_view command) { return text += command; }
  void save(std::ostream& out) const { out << text; }
  void load(std::istream& in) { in >> text; }

  std::shared_ptr<int> instances;
  std::string text;
};

/// Five members. The operator's calls are made on member 1.
class PlacedGroup : public TestMembers {
 protected:
  explicit PlacedGroup(std::uint64_t size = 5) : TestMembers(size) {}

  MemberGroups& groups(std::uint64_t member) { return process(member).member->groups(); }
  void restart(std::uint64_t member) { start(member, Journal::type()); }
  void run_until_stable() { run(1000); }

  /// Afterwards member 5 leads group 1, which has the command "a".
  void start_on(v1::Placement hosts) {
    for (std::uint64_t member = 1; member <= nodes.size(); ++member) {
      restart(member);
    }
    EXPECT_TRUE(append(5, "a"));
    EXPECT_TRUE(place(1, std::move(hosts)));
    Awaited<void> transferred;
    process(5).member->transfer_leadership(1, "5", transferred.done());
    EXPECT_TRUE(await(transferred));
    run(500);  // the stored member tables list the group, so a restart runs its replica
  }
  v1::Result<void> place(v1::GroupNumber number, v1::Placement hosts) {
    Awaited<void> call;
    groups(1).admin().place(number, std::move(hosts), call.done());
    return await(call);
  }
  /// Makes one attempt, on the member's newest timeline.
  v1::Result<std::string> append(std::uint64_t member, std::string_view command, v1::GroupNumber number = 1) {
    Awaited<std::string> call;
    groups(member).with_group(number, 0, [command, done = call.done()](v1::Result<GroupService*> opened) mutable {
      opened ? (*opened)->submit(command, {}, 0, std::move(done)) : done(opened.error());
    });
    return await(call);
  }
  v1::RecoveryPlan plan_recovery() {
    run_until_stable();
    Awaited<v1::RecoveryPlan> planned;
    groups(1).admin().plan_recovery(1, planned.done());
    return await(planned).value();
  }
  Awaited<void> begin_recovery_on(std::uint64_t source) {
    const v1::RecoveryPlan plan = plan_recovery();
    EXPECT_EQ(plan.source, std::to_string(source));
    const auto timeline = status(1).timeline;
    Awaited<void> call;
    groups(1).admin().recover(plan, call.done());
    run_until([&] { return status(source).timeline > timeline; });
    return call;
  }
  /// Member 3 has "ab", and cannot finish the copy. The learner 4 has only "a".
  void begin_blocked_recovery() {
    start_on({{"3", "5"}, {"4"}});
    kill(4);
    EXPECT_TRUE(append(5, "b"));
    kill(5);
    restart(3);
    restart(4);
    process(3).held = {Worker::saving};
    begin_recovery_on(3);
  }
  void finish_copy_in_isolation() {
    network.cut = {3};
    process(3).held = {};
    run_until([this] { return status(3).is_leader && status(3).applied == 2; });
  }
  /// Makes one attempt at a linearizable read.
  bool can_read(std::uint64_t member) {
    struct Read final : v1::detail::Query {
      void run(const void*) override { done({}); }
      void fail(v1::Error error) override { done(std::move(error)); }
      Done<void> done;
    };
    Awaited<void> call;
    auto read = std::make_unique<Read>();
    read->done = call.done();
    group(member).query(std::move(read), ReadKind::linearizable);
    return static_cast<bool>(await(call));
  }
};

/// Seven members, so that three hosts are no majority of the cluster.
class RestartedHost : public PlacedGroup, public testing::WithParamInterface<v1::Protocol> {
 protected:
  RestartedHost() : PlacedGroup(7) { protocol = GetParam(); }
};

INSTANTIATE_TEST_SUITE_P(, RestartedHost,
                         testing::Values(v1::Protocol::raft, v1::Protocol::multi_paxos, v1::Protocol::zab));

struct TwoMembers : PlacedGroup {
  TwoMembers() : PlacedGroup(2) {}
};

TEST_F(TwoMembers, ARemovedMemberThatRestartsVotesUntilEachGroupHasRemovedIt) {
  restart(1);
  restart(2);
  EXPECT_TRUE(append(1, "a"));
  Awaited<void> removed;
  process(1).member->changes().remove("2", removed.done());
  run_until([this] {
    const consensus::CoreStatus cluster = process(1).member->node().member_sync().members().status();
    return cluster.membership.voters.size() == 1 && !cluster.is_changing_members;
  });
  kill(2);
  run_until_stable();
  restart(2);
  process(2).may_end = true;
  run_until_stable();
  EXPECT_EQ(append(1, "b").value(), "ab");
}

TEST_P(RestartedHost, IsNotNeededAfterItsRemoval) {
  start_on({{"2", "3", "4", "5"}});
  process(2).may_end = true;
  process(1).member->changes().remove("2", [](const v1::Result<void>&) {});
  run_until([this] { return process(5).member->status().members.size() == 6; });
  kill(5);
  kill(2);  // after a restart it would be fenced, and then be told to stop
  run_until_stable();
  EXPECT_TRUE(append(3, "b"));
}

TEST_P(RestartedHost, GivesAReplacedTimelineNoQuorum) {
  start_on({{"3", "4", "5"}});
  kill(4);
  network.cut = {5};
  EXPECT_TRUE(await(begin_recovery_on(3)));
  EXPECT_EQ(append(3, "b").value(), "ab");
  network.cut = {1, 2, 3, 6, 7};
  restart(4);
  run_until_stable();
  EXPECT_FALSE(groups(4).core_status(1).role == consensus::Role::leader);
  EXPECT_FALSE(groups(5).core_status(1).role == consensus::Role::leader);
  EXPECT_FALSE(can_read(5));
}

TEST_P(RestartedHost, CountsAsDownUntilItReachesTheCluster) {
  start_on({{"3", "4", "5"}});
  network.cut = {1, 2, 6, 7};
  restart(5);
  run_until_stable();
  EXPECT_TRUE(append(4, "b"));
  network.cut = {1, 2, 3, 6, 7};
  EXPECT_FALSE(can_read(4));
  EXPECT_FALSE(append(4, "c"));
  network.cut = {3};
  run_until_stable();
  EXPECT_TRUE(append(4, "d"));
}

TEST_F(PlacedGroup, ARestartedFollowerConfirmsNoReadOfItsLeader) {
  start_on({{"3", "4", "5"}});
  network.cut = {1, 2, 3};
  restart(4);
  EXPECT_FALSE(can_read(5));
}

TEST_F(PlacedGroup, ARestartedSoleVoterConfirmsNoReadOfALearner) {
  start_on({{"5"}, {"4"}});
  network.cut = {1, 2, 3};
  restart(5);
  EXPECT_FALSE(can_read(4));
  network.cut = {};
  run_until_stable();
  EXPECT_TRUE(can_read(4));
}

TEST_F(PlacedGroup, ACopyThatIsKeptForARecoveryGivesNoQuorum) {
  start_on({{"3", "5"}});
  network.cut = {5};
  process(3).held = {Worker::saving};
  begin_recovery_on(3);
  network.cut = {1, 2, 3, 4, 5};
  run_until_stable();
  network.cut = {1, 2, 4};
  run_until_stable();
  EXPECT_EQ(status(5).timeline, 0U);
  EXPECT_NE(groups(5).core_status(1).role, consensus::Role::leader);
  EXPECT_EQ(groups(5).core_status(1).leader, NodeId());
}

TEST_F(PlacedGroup, OtherGroupsServeDuringARecovery) {
  begin_blocked_recovery();
  for (std::uint64_t member = 1; member <= 4; ++member) {
    groups(member).open_group(2, Journal::type(), [](v1::Result<void>) {});
  }
  run_until_stable();
  EXPECT_TRUE(append(1, "x", 2));
  EXPECT_EQ(append(3, "y", 2).value(), "xy");
  EXPECT_TRUE(groups(3).view_of(1).is_recovering());
}

TEST_F(PlacedGroup, ANewTimelineServesOnlyAfterItHasSettled) {
  begin_blocked_recovery();
  finish_copy_in_isolation();
  EXPECT_FALSE(append(3, "c"));
  network.cut = {};
  EXPECT_EQ(append(3, "d").value(), "abd");
}

TEST_F(PlacedGroup, ARecoveryCanReturnToASourceThatItHadGivenUp) {
  begin_blocked_recovery();
  finish_copy_in_isolation();
  process(4).held = {Worker::saving};
  begin_recovery_on(4);
  network.cut = {};
  EXPECT_TRUE(await(begin_recovery_on(3)));
  EXPECT_EQ(append(3, "c").value(), "abc");
}

TEST_F(PlacedGroup, ALogWithAGapCountsOnlyUpToTheGap) {
  protocol = v1::Protocol::multi_paxos;
  start_on({{"3", "5"}, {"4"}});
  const LogIndex gap = groups(3).core_status(1).last.next();
  network.cut = {3};
  begin(5, "b");
  run_until([&] { return groups(4).core_status(1).last == gap; });
  network.cut = {4};
  network.on_send = [&] {
    if (groups(3).core_status(1).last > gap) {
      network.cut = {4, 5};  // before the leader fills the gap
    }
  };
  begin(5, "c");
  run_until([this] { return network.cut.contains(5); });
  network.on_send = nullptr;
  network.cut = {5};
  EXPECT_TRUE(plan_recovery().description.contains("3 has entries that do not fit"));
  EXPECT_TRUE(await(begin_recovery_on(4)));
  EXPECT_EQ(append(4, "d").value(), "abd");
}

TEST_F(PlacedGroup, AStaleLastSlotDoesNotHideCommittedCommands) {
  protocol = v1::Protocol::multi_paxos;
  start_on({{"3", "4", "5"}, {"2"}});
  network.cut = {5};
  for (const char* const stale : {"x", "y", "z"}) {  // the next leader's no-op and "b" replace the first two
    const LogIndex last = groups(5).core_status(1).last;
    begin(5, stale);
    run_until([&] { return groups(5).core_status(1).last > last; });
  }
  run_until_stable();
  restart(5);  // it must not retry its commands
  network.cut = {2, 5};
  EXPECT_EQ(append(3, "b").value(), "ab");
  network.cut = {2};
  run_until([this] { return status(5).applied == 2; });
  network.cut = {3, 4};
  const auto last_term = [this](std::uint64_t member) {
    return group::LogReader::of(process(member).member->node().host().replica(group_of(1))).last_entry().term;
  };
  ASSERT_LT(last_term(5), last_term(2));
  EXPECT_TRUE(await(begin_recovery_on(5)));
  EXPECT_EQ(append(5, "d").value(), "abzd");
}

struct SevenMembers : PlacedGroup {
  SevenMembers() : PlacedGroup(7) {}

  /// Cuts off all hosts at the moment at which one of `hosts` has `slot`, and returns that host.
  std::uint64_t cut_when_one_has(LogIndex slot, const std::set<std::uint64_t>& hosts) {
    std::uint64_t first = 0;
    network.on_send = [&] {
      for (const std::uint64_t host : hosts) {
        if (first == 0 && groups(host).core_status(1).last >= slot) {
          first = host;
          network.cut = {2, 3, 4, 5, 6};
        }
      }
    };
    run_until([&] { return first != 0; });
    network.on_send = nullptr;
    run_until_stable();
    return first;
  }
};

TEST_F(SevenMembers, AProposalThatWasAcceptedAgainOutranksALaterOne) {
  protocol = v1::Protocol::multi_paxos;
  start_on({{"2", "3", "4", "5", "6"}});
  const LogIndex slot = groups(5).core_status(1).last.next();
  network.cut = {5};
  begin(5, "b");
  std::set<std::uint64_t> lost{2, 3, 4, 6};
  const std::uint64_t second_leader = cut_when_one_has(slot, lost);
  lost.erase(second_leader);
  network.cut = {second_leader, *lost.begin()};  // so the third leader finds "b"
  cut_when_one_has(slot.next(), {5});
  ASSERT_LT(groups(5).core_status(1).commit, slot);
  network.cut = lost;
  EXPECT_TRUE(await(begin_recovery_on(5)));
  EXPECT_EQ(append(5, "c").value(), "abc");
}

TEST_F(PlacedGroup, AMoveSkipsASuccessorWithAHungDisk) {
  start_on({{"3", "4", "5"}});
  const auto id_of = [this](std::uint64_t member) { return process(member).member->node().identity().self; };
  const std::uint64_t first = id_of(3) < id_of(4) ? 3 : 4;
  nodes[first - 1].disk_delay = std::chrono::hours(1);
  EXPECT_TRUE(append(5, "b"));
  run_until_stable();
  EXPECT_TRUE(place(1, {{"2", "3", "4"}}));
}

TEST_F(PlacedGroup, OnlyAVoterIsDemoted) {
  start_on({{"2", "3", "4", "5"}});
  EXPECT_FALSE(groups(1).mover().demote(process(1).member->node().identity().self));
}

TEST_F(PlacedGroup, ADemotionWaitsForNoStateMachine) {
  start_on({{"2", "3", "4", "5"}});
  EXPECT_TRUE(place(2, {{"2", "3", "4", "5"}}));
  process(5).may_end = true;
  Awaited<void> removed;
  process(1).member->changes().remove("5", removed.done());
  EXPECT_TRUE(await(removed));
}

TEST_F(PlacedGroup, AGroupThatNobodyHasOpenedFollowsARemoval) {
  start_on({{"5"}});
  EXPECT_TRUE(place(2, {{"1", "2", "3"}}));
  kill(3);
  run_until_stable();
  Awaited<void> removed;
  process(1).member->changes().remove("3", removed.done());
  EXPECT_TRUE(await(removed));
  run_until_stable();
  EXPECT_FALSE(groups(1).view_of(2).is_moving());
  EXPECT_EQ(groups(1).core_status(2).membership.voters.size(), 2U);
}

}  // namespace
}  // namespace quorate::library
