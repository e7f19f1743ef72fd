// The rules of MemberGroups and GroupMover, one at a time. The tests write the member table directly.

#include <algorithm>

#include "group/fakes_for_test.h"
#include "library/service/hosted_groups_for_test.h"

namespace quorate::library::hosted_groups_test {
namespace {

TEST_F(NewMembers, OnlyTheFirstGroupWaitsForAllInitialMembers) {
  for (const std::uint64_t member : kNumbers) {
    start(member, counter());
  }
  EXPECT_TRUE(await(call(1)).error().text.ends_with("not known to have started: 4"));
  start(impatient = 2, counter());
  EXPECT_TRUE(open(1, 2));
  until([this] { return table().groups().size() == 2; });
}

TEST_F(NewMembers, CallsWaitWithinALimitUntilTheMemberStops) {
  start(1, counter());
  run(1);
  EXPECT_EQ(groups(1).backlog(1), 0U);
  EXPECT_EQ(status(1).term, 0U);
  call(1, 1, max_waiting_bytes);
  const auto held = call(1, 1, 1);
  EXPECT_EQ(state_of(call(1)), "not done");
  EXPECT_EQ(open(1, 0).error().code, v1::ErrorCode::refused);
  EXPECT_FALSE(open(1, 1));
  close(1);
  EXPECT_EQ(state_of(call(1)), "stopped");
  EXPECT_EQ(state_of(held), "waits");
  run(2);
  EXPECT_EQ(state_of(held), "stopped");
  EXPECT_EQ(open(1, 2).error().code, v1::ErrorCode::stopped);
}

struct GroupsWithoutGossip : HostedGroups {
  GroupsWithoutGossip() { gossips = false; }
};

// ---- erasing

TEST_F(HostedGroups, AFormerHostIsReleasedOnlyAfterItHasDeletedItsFiles) {
  process(3).held = {Worker::saving};
  begin_move("4");
  until([this] { return !view().is_moving() && view().placed->leaving.size() == 1; });
  run(20);
  EXPECT_EQ(view().placed->leaving, std::set{id_of(3)});
  EXPECT_EQ(state_of(call(3)), "stopped");
  EXPECT_TRUE(groups(2).has_all_groups());
  EXPECT_FALSE(groups(2).has_pending_requests());
  process(3).held = {};
  until([this] { return view().placed->leaving.empty(); });
  run(10);
  const LogIndex last = end_of_table_log();
  run(20);
  EXPECT_EQ(end_of_table_log(), last) << "a settled group causes no more commands";
}

TEST_F(HostedGroups, AClosedMoverDoesNotReleaseItsMember) {
  groups(3).mover().close();
  begin_move("4");
  until([this] { return !has_replica(3); });
  run(20);
  EXPECT_EQ(view().placed->leaving, std::set{id_of(3)});
}

TEST_F(HostedGroups, AMemberThatNeverHadTheReplicaIsReleasedAfterItsStart) {
  kill(4);
  begin_move("1", "4", 2);
  begin_move("1", "", 2);
  until([this] { return !view(1, 2).is_moving(); });
  const LogIndex last = end_of_table_log();
  restart_unpublished();
  until([this] { return view(4, 2).epoch() == 2; });
  run(10);
  EXPECT_EQ(end_of_table_log(), last.next()) << "only its start is proposed";
  allow_commits();
  until([this] { return view(1, 2).placed->leaving.empty(); });
}

TEST_F(HostedGroups, NothingIsErasedBeforeTheMemberHasPublishedItsStart) {
  replace("4");
  flush_table(4);
  kill(4);
  begin_move("");
  restart_unpublished();
  EXPECT_TRUE(has_replica(4, kSecondTimeline));
  EXPECT_TRUE(survives_restart("group-1.1"));
  EXPECT_TRUE(has_replica(4, kSecondTimeline));
  allow_commits();
  until([this] { return !has_replica(4, kSecondTimeline); });
}

TEST_F(HostedGroups, ARemovedMemberKeepsItsReplica) {
  move("134");
  run(100);
  process(1).may_end = true;
  process(2).member->changes().remove("1", [](const v1::Result<void>&) {});
  until([this] { return table().members().size() == 3; });
  run(20);
  EXPECT_TRUE(has_replica(1));
}

TEST_F(HostedGroups, FilesWithoutALogAreDeletedOnlyIfTheyBelongToAnAbandonedRecovery) {
  replace("1");
  begin_move("", "", 2);
  EXPECT_TRUE(survives_restart("group-1.1")) << "the timeline runs";
  EXPECT_TRUE(survives_restart("group-2")) << "no recovery writes a first timeline";
  replace("", kSecondTimeline);
  EXPECT_TRUE(survives_restart("group-1.1")) << "a recovery may start from it";
  EXPECT_FALSE(survives_restart("group-1.2"));
}

// ---- recovery

TEST_F(HostedGroups, TheOldCopiesAreKeptUntilARecoveryHasSettled) {
  move("4", "3");
  begin_copy();
  EXPECT_EQ(server(4).host().status(kFirstTimeline).membership.learners, ids_of("3"));
  EXPECT_TRUE(has_replica(3));
  EXPECT_FALSE(groups(4).has_all_groups());
  finish_copy();
  until([this] { return !has_replica(3); });
  EXPECT_TRUE(groups(4).has_all_groups());
  EXPECT_EQ(state_of(call(4)), "served");
}

TEST_F(HostedGroups, ARecoveryWaitsUntilItsSourceHasPublishedItsStart) {
  const LogIndex end = groups(4).core_status(1).last;
  kill(4);
  replace("4", kFirstTimeline, end);
  restart_unpublished();
  EXPECT_FALSE(has_replica(4, kSecondTimeline));
  allow_commits();
  until([this] { return !view().is_recovering(); });
}

TEST_F(HostedGroups, ASourceThatHasLostEntriesStartsNoTimeline) {
  replace("4", kFirstTimeline, groups(4).core_status(1).last.next());
  run(20);
  EXPECT_FALSE(has_replica(4, kSecondTimeline));
  EXPECT_EQ(times_logged(4, "it has lost entries"), 1);
}

TEST_F(HostedGroups, ASourceWithoutACopyStartsNoTimeline) {
  move("4");
  replace("3", kFirstTimeline);
  run(20);
  EXPECT_EQ(times_logged(3, "it has lost entries"), 1);
}

TEST_F(HostedGroups, AFailedCopyIsRepeatedLater) {
  begin_copy();
  fakes::TestFiles& files = process(4).files;
  files.on_step = [&] {
    if (!files.failed && nodes[3].disk.files.contains("group-1.1/state-1-new")) {
      files.failure.at = files.calls + 1;
    }
  };
  finish_copy();
  EXPECT_FALSE(has_replica(4, kSecondTimeline));
  until([this] { return !view().is_recovering(); });
}

TEST_F(HostedGroups, ANewTimelineStartsOnlyWhenItsFirstStateIsDurable) {
  copy_without_flush();
  EXPECT_FALSE(has_replica(4, kSecondTimeline));
  nodes[3].disk_delay = {};
  until([this] { return has_replica(4, kSecondTimeline); });
}

TEST_F(HostedGroups, AStoppedMemberStartsNoTimeline) {
  begin_copy();
  groups(4).close();
  EXPECT_EQ(state_of(call(4)), "stopped");
  finish_copy();
  EXPECT_FALSE(has_replica(4, kSecondTimeline));
}

TEST_F(HostedGroups, AStoppedMemberErasesNothing) {
  groups(3).close();
  begin_move("");
  run(10);
  EXPECT_TRUE(has_replica(3));
}

TEST_F(HostedGroups, AMemberStopsIfItCannotStartAReplica) {
  group::Events ignored;
  group::FakeStateMachine machine(ignored);
  group::FakeService events(ignored);
  const auto occupy = [&](std::uint64_t member, GroupId id) {
    const node::NodeOptions& options = server(member).options();
    EXPECT_TRUE(server(member).host().add_group({id, options.cores, options.core}, machine, events));
    process(member).may_end = true;
  };
  occupy(3, group_of(2));
  occupy(4, kSecondTimeline);
  begin_copy();
  begin_move("3", "", 2);
  finish_copy();
  EXPECT_TRUE(process(3).member->failure());
  EXPECT_TRUE(process(4).member->failure());
  nodes.clear();
}

TEST_F(HostedGroups, ATimelineThatWasReplacedDuringItsCopyIsErased) {
  begin_copy();
  replace("3", kFirstTimeline);
  until([this] { return !view().is_recovering(); });
  finish_copy();
  run(20);
  EXPECT_FALSE(has_replica(4, kSecondTimeline));
}

TEST_F(HostedGroups, ATimelineThatWasReplacedDuringItsFlushIsErased) {
  copy_without_flush();
  replace("3", kFirstTimeline);
  until([this] { return !has_replica(4); });
  nodes[3].disk_delay = {};
  run(20);
  EXPECT_EQ(times_logged(4, "continues from this member's copy"), 1);
  EXPECT_FALSE(has_replica(4, kSecondTimeline));
}

// ---- serving without the cluster

TEST_F(HostedGroups, AGroupOfAllMembersServesAtOnceAfterARestart) {
  flush_table(4);
  EXPECT_EQ(call_after_lonely_restart(), "served");
}

TEST_F(HostedGroups, APlacedGroupWaitsForTheClusterAfterARestart) {
  move("1234");
  flush_table(4);
  EXPECT_EQ(call_after_lonely_restart(), "waits");
}

TEST_F(HostedGroups, AGroupWithOtherVotersWaitsEvenIfTheTableDoesNotSaySo) {
  flush_table(4);
  group(4).reconfigure({ids_of("34"), {}, {}});
  run(1);
  EXPECT_EQ(call_after_lonely_restart(), "waits");
}

TEST_F(HostedGroups, AMemberThatMayBeRemovedServesOnlyUntilItRestarts) {
  flush_table(4);
  process(1).member->changes().remove("4", [](const v1::Result<void>&) {});
  until([this] { return !server(4).member_sync().members().status().membership.contains(id_of(4)); });
  EXPECT_EQ(state_of(call(4)), "served");
  EXPECT_EQ(call_after_lonely_restart(), "waits");
}

TEST_F(HostedGroups, ARemovedMemberWithAnOldTableGivesAReplacedTimelineNoQuorum) {
  lead(kFirstTimeline, 3);
  run(100);  // so that no periodic write stores the placement before the crash
  flush_table(4);
  stand_still(4);  // it gets the placement together with its removal, and crashes before it stores their commit
  move("234", "1");
  groups(3).mover().close();  // it is cut off before it drops the removed member
  const LogIndex before = end_of_table_log();
  for (std::size_t i = 0; i < 3; ++i) {
    nodes[i].disk_delay = 20ms;  // a member stores the commit of a removal at once
  }
  process(1).member->changes().remove("4", [](const v1::Result<void>&) {});
  until([&] { return end_of_table_log() > before; });
  go_on(4);
  run(5);
  kill(4);
  for (std::size_t i = 0; i < 3; ++i) {
    nodes[i].disk_delay = {};
  }
  until([this] { return table().members().size() == 3; });
  network.cut = {3};
  run(10);
  replace("2", kFirstTimeline);
  until([this] { return view().id == kSecondTimeline && !view().is_recovering(); });
  network.cut = {1, 2};
  start(4, counter());
  run(500);
  EXPECT_EQ(view(4).placed, nullptr);
  EXPECT_FALSE(server(4).member_sync().members().status().membership.contains(id_of(4)));
  EXPECT_FALSE(submit(3, "count"));
}

/// Member 4 is down while the group is placed on it. So it has stored neither the placement nor the new voters.
class HostThatMissedThePlacement : public HostedGroups, public testing::WithParamInterface<v1::Protocol> {
 protected:
  HostThatMissedThePlacement() {
    protocol = GetParam();
    timeout = 2s;
    configure = [base = configure](std::uint64_t member, MemberConfig& config) {
      base(member, config);
      config.node.host.log_tail_entries = 100;  // so one append has both the new voters and a command
    };
  }

  void SetUp() override {
    HostedGroups::SetUp();
    lead(kFirstTimeline, 3);
    flush_table(4);
    kill(4);
    move("234", "1");
  }
  /// Member 3 has a pending command, and reaches only member 4.
  void expect_no_quorum_with_member_3() {
    const LogIndex commit = groups(3).core_status(1).commit;
    network.cut = {1, 2};
    const auto command = begin(3, "count");
    run(300);  // member 3 steps down
    start(4, counter());
    const LogIndex last = groups(4).core_status(1).last;
    EXPECT_FALSE(await(command));
    ASSERT_EQ(view(4).placed, nullptr);
    EXPECT_EQ(groups(4).core_status(1).last, last);
    EXPECT_EQ(groups(3).core_status(1).commit, commit);
  }
};

INSTANTIATE_TEST_SUITE_P(, HostThatMissedThePlacement,
                         testing::Values(v1::Protocol::raft, v1::Protocol::multi_paxos, v1::Protocol::zab));

TEST_P(HostThatMissedThePlacement, CountsAsDownUntilItReachesTheCluster) {
  expect_no_quorum_with_member_3();
  network.cut = {2};
  run(1000);
  EXPECT_TRUE(submit(3, "count"));
}

TEST_P(HostThatMissedThePlacement, GivesAReplacedTimelineNoQuorumAfterItsRemoval) {
  groups(3).mover().close();  // it is cut off before it drops the removed member
  run(100);
  process(1).member->changes().remove("4", [](const v1::Result<void>&) {});
  until([this] { return table().members().size() == 3; });
  network.cut = {3};
  run(10);
  replace("2", kFirstTimeline);
  until([this] { return view().id == kSecondTimeline && !view().is_recovering(); });
  expect_no_quorum_with_member_3();
}

// ---- removing members

/// The parameter is the number of milliseconds by which the removal follows the move. It may be negative.
class MoveBesideRemoval : public HostedGroups, public ::testing::WithParamInterface<int> {};

/// The cluster commits slowly. Meanwhile the group could move, because it needs neither of the slow disks.
TEST_P(MoveBesideRemoval, LeavesTheGroupAQuorum) {
  move("1");
  run(100);
  process(4).may_end = true;
  nodes[1].disk_delay = nodes[2].disk_delay = 60ms;
  const auto remove = [this] { process(1).member->changes().remove("4", [](const v1::Result<void>&) {}); };
  GetParam() < 0 ? remove() : begin_move("4");
  run(std::abs(GetParam()));
  GetParam() < 0 ? begin_move("4") : remove();
  run(500);
  allow_commits();
  run(500);
  const bool is_removed = table().members().size() == 3;
  if (is_removed) {
    kill(4);
  }
  const std::uint64_t host = is_removed ? 1 : 4;
  process(host).group = await(call(host)).value();  // the replica may be a new one
  EXPECT_TRUE(submit(host, "count"));
}

INSTANTIATE_TEST_SUITE_P(Library, MoveBesideRemoval, ::testing::Values(-30, -5, -2, -1, 0, 5, 70));

/// A placement that is proposed just after the check of a removal precedes that removal in the log. It can then be
/// committed alone. This test appends such a removal itself.
TEST_F(HostedGroups, AGroupDoesNotMoveToAMemberWhoseRemovalIsInTheLog) {
  move("1");
  process(4).may_end = true;
  announce_move("4", "");
  stall_commits();
  server(1).host().replica(node::MemberGroup::kGroup).reconfigure(RequestId(UINT32_MAX), {.voters = ids_of("123")}, {});
  run(100);
  ASSERT_TRUE(server(1).member_sync().members().status().is_changing_members);
  EXPECT_EQ(groups(1).core_status(1).membership.voters, ids_of("1"));
}

TEST_F(HostedGroups, NoMemberLeavesWhileAGroupMayBeStarting) {
  run(10);
  const NodeId member = id_of(3);
  EXPECT_FALSE(groups(2).needs(member));
  stall_commits();
  server(1).member_group()->list_group(group_of(2), Instant::max(), {});
  run(1);
  EXPECT_TRUE(groups(2).needs(member)) << "the command is not applied";
  allow_commits();
  until([this] { return table(2).groups().size() == 2; });
  EXPECT_TRUE(groups(2).needs(member)) << "the replica has not started";
  run(1);
  EXPECT_FALSE(groups(2).needs(member));
}

TEST_F(HostedGroups, APlacedGroupNeedsItsHostsForAMoveAndForItsMajority) {
  const auto needed = [this] {
    run(10);
    std::string digits;
    for (std::uint64_t member = 1; member <= 4; ++member) {
      digits += groups(2).needs(id_of(member)) ? std::to_string(member) : "";
    }
    return digits;
  };
  move("134");
  EXPECT_EQ(needed(), "");
  kill(3);
  EXPECT_EQ(needed(), "14");
  begin_move("3", "1", 2);
  EXPECT_EQ(needed(), "134");
  write(MemberTable::placing(group_of(2), 1, {}));
  begin_move("34");
  EXPECT_EQ(needed(), "134");
}

TEST_F(HostedGroups, AVoterIsDemotedOnlyIfThatLowersTheQuorum) {
  move("134");
  EXPECT_FALSE(groups(1).mover().demote(id_of(3)));
  move("1234");
  EXPECT_TRUE(groups(1).mover().demote(id_of(3)));
  until([this] { return members_of_group().learners == ids_of("3"); });
  move("1234");
  kill(3);
  run(10);
  EXPECT_FALSE(groups(1).mover().demote(id_of(3))) << "it has no vote to lose";
  EXPECT_FALSE(groups(1).mover().demote(id_of(2))) << "its removal will be refused";
}

TEST_F(HostedGroups, AGroupOfAllMembersFollowsARemoval) {
  kill(3);
  process(1).member->changes().remove("3", [](const v1::Result<void>&) {});
  until([this] { return members_of_group().voters.size() == 3; });
}

TEST_F(HostedGroups, AMemberMayStopOnlyIfAMajorityRemains) {
  const auto may_stop = [this] {
    Awaited<void> checked;
    process(1).member->changes().check_stop("2", checked.done());
    return static_cast<bool>(await(checked));
  };
  until([this] { return !groups(1).needs(id_of(2)); });
  EXPECT_TRUE(may_stop());
  kill(3);
  EXPECT_FALSE(may_stop());
}

// ---- moving

TEST_F(HostedGroups, AMemberVotesOnlyWhileItsStateMachineRuns) {
  begin_move("4", "", 2);
  EXPECT_TRUE(open(4, 2));
  begin_move("3", "", 2);
  run(40);
  EXPECT_EQ(groups(4).core_status(2).membership.voters, ids_of("4"));
  EXPECT_TRUE(open(3, 2));
  until([this] { return !view(1, 2).is_moving(); });
}

TEST_F(HostedGroups, AMemberBecomesTheOnlyVoterOnlyWhileItsStateMachineRuns) {
  begin_move("34", "", 2);
  until([this] { return !view(1, 2).is_moving() && !groups(4).core_status(2).leader.is_none(); });
  begin_move("4", "3", 2);
  run(40);
  EXPECT_EQ(groups(4).core_status(2).membership.voters, ids_of("34"));
  EXPECT_TRUE(open(4, 2));
  until([this] { return !view(1, 2).is_moving(); });
}

TEST_F(GroupsWithoutGossip, AMemberWhoseConditionIsUnknownGetsAVote) {
  move("4", "3");
  move("34");
  EXPECT_EQ(members_of_group().voters, ids_of("34"));
}

TEST_F(HostedGroups, AMemberVotesOnlyWhenItHasAppliedWhatTheLeaderHadAMomentAgo) {
  move("4", "23");
  process(2).held = {Worker::apply};
  EXPECT_TRUE(submit(4, "count"));
  begin_move("234");
  run(10);
  process(3).held = {Worker::apply};
  EXPECT_TRUE(submit(4, "count"));
  run(60);
  process(2).held = {};
  run(15);
  EXPECT_EQ(members_of_group().voters, ids_of("4"));
  process(3).held = {};
  until([this] { return !view().is_moving(); });
}

TEST_F(HostedGroups, AMemberWithAFullDiskGetsNoVote) {
  move("4", "3");
  process(3).files.reported_space = {.free_bytes = 10U << 20, .total_bytes = 1ULL << 40};
  run(120);
  begin_move("34");
  run(20);
  EXPECT_EQ(members_of_group().voters, ids_of("4"));
}

TEST_F(HostedGroups, ALeaderTakesNoStepWithATableThatItCannotConfirm) {
  move("4");
  announce_move("4", "3");
  kill(1);
  kill(2);
  run(400);
  EXPECT_TRUE(members_of_group().learners.empty());
}

TEST_F(HostedGroups, AClosedMoverFinishesNoStep) {
  move("4");
  announce_move("4", "3");
  stand_still(1);
  run(2);
  groups(4).mover().close();
  go_on(1);
  run(10);
  EXPECT_TRUE(members_of_group().learners.empty());
}

TEST_F(HostedGroups, AFollowerSettlesNoMove) {
  move("34");
  groups(4).mover().close();
  begin_move("34");
  run(40);
  EXPECT_TRUE(view().is_moving());
}

TEST_F(HostedGroups, AStepEndsIfItsReplicaWasErasedMeanwhile) {
  move("34");
  stand_still(3);
  announce_move("3", "");
  run(2);
  replace("");  // a deletion needs no proof from the stalled group
  until([this] { return !has_replica(4); });
  go_on(3);
  until([this] { return view().placed->leaving.empty(); });
}

TEST_F(HostedGroups, ALeaderConfirmsTheTableAgainInANewTerm) {
  move("34");
  announce_move("34", "2");
  stand_still(1);
  run(2);
  lead(kFirstTimeline, 3);
  lead(kFirstTimeline, 4);
  run(2);
  go_on(1);
  run(1);
  EXPECT_TRUE(members_of_group().learners.empty());
  until([this] { return !view().is_moving(); });
}

TEST_F(HostedGroups, AStepForAnEarlierPlacementPromotesNobody) {
  move("4", "3");
  process(3).held = {Worker::apply};
  EXPECT_TRUE(submit(4, "count"));
  announce_move("4", "23");
  stand_still(4);
  begin_move("34");
  go_on(4);
  run(20);
  EXPECT_EQ(members_of_group().voters, ids_of("4"));
  process(3).held = {};
  until([this] { return !view().is_moving(); });
}

TEST_F(HostedGroups, AMoveSettlesOnlyIfTheGroupConfirmsItsLeader) {
  move("34");
  network.cut = {3};
  begin_move("34");
  run(400);
  EXPECT_TRUE(view().is_moving());
}

TEST_F(HostedGroups, ASettledGroupReturnsToItsPlacement) {
  move("4");
  group(4).reconfigure({ids_of("4"), {}, ids_of("3")});
  run(20);
  EXPECT_TRUE(members_of_group().learners.empty());
}

// ---- state machines

TEST_F(HostedGroups, AStateMachineThatFailsIsReportedOnce) {
  EXPECT_TRUE(open(1, 2, /*fails=*/true)) << "the group does not exist yet";
  const auto held = call(1, 2);
  run(20);
  EXPECT_EQ(state_of(held), "stopped");
  EXPECT_TRUE(groups(1).has_stopped_state_machine());
  EXPECT_EQ(times_logged(1, "a group has stopped"), 1);
  EXPECT_FALSE(open(2, 2, /*fails=*/true));
  begin(4, "throw");
  run(10);
  lead(kFirstTimeline, 3);
  EXPECT_TRUE(groups(3).has_stopped_state_machine());
  EXPECT_EQ(times_logged(3, "a group has stopped"), 1);
}

TEST_F(HostedGroups, AGroupThatLeavesWhileItIsOpenedStaysOpen) {
  begin_move("4", "3", 2);
  run(10);
  process(3).held = {Worker::apply};
  Awaited<void> opened;
  groups(3).open_group(2, counter(/*fails=*/true), opened.done());
  begin_move("4", "", 2);
  until([this] { return !has_replica(3, group_of(2)); });
  process(3).held = {};
  EXPECT_TRUE(await(opened));
  run(5);
}

TEST_F(HostedGroups, AGroupThatHasLeftCanBeOpenedBeforeItsReplicaIsErased) {
  begin_move("3", "4", 2);
  flush_table(4);
  kill(4);
  begin_move("3", "", 2);
  until([this] { return !view(1, 2).is_moving(); });
  restart_unpublished();
  until([this] { return !view(4, 2).is_host(id_of(4)); });
  EXPECT_TRUE(has_replica(4, group_of(2)));
  EXPECT_TRUE(open(4, 2, /*fails=*/true));
}

TEST_F(HostedGroups, OnlyTheSourceOfARecoveryOpensTheReplacedTimeline) {
  begin_copy();
  flush_table(3);
  start(3, counter(/*fails=*/true));
  run(20);
  EXPECT_TRUE(has_replica(3));
  EXPECT_EQ(times_logged(3, "a group has stopped"), 0);
}

TEST_F(HostedGroups, TheSourceOfARecoveryOpensNoTimelineBeforeItsOrigin) {
  begin_move("4", "", 2);
  flush_table(4);
  kill(4);
  write(MemberTable::replacing(group_of(2), 1, group_of(2, 1), {.wanted = {ids_of("3"), {}, {}}}));
  write(MemberTable::replacing(group_of(2, 1), 1, group_of(2, 2),
                               {.wanted = {ids_of("4"), {}, {}}, .origin = group_of(2, 1)}));
  restart_unpublished();
  until([this] { return view(4, 2).is_recovering(); });
  EXPECT_TRUE(open(4, 2, /*fails=*/true));
  run(10);
  EXPECT_TRUE(has_replica(4, group_of(2)));
  EXPECT_EQ(times_logged(4, "a group has stopped"), 0);
}

TEST_F(HostedGroups, ReportsPendingCommandsAndEachLeaderOnce) {
  run(10);
  EXPECT_FALSE(groups(4).has_pending_requests());
  const std::size_t changes = process(4).leader_changes;
  move("34");
  EXPECT_GT(changes, 0U);
  EXPECT_EQ(process(4).leader_changes, changes);
  network.cut = {3};
  begin(4, "count");
  run(1);
  EXPECT_TRUE(groups(4).has_pending_requests());
}

}  // namespace
}  // namespace quorate::library::hosted_groups_test
