#include "library/service/placement/group_admin.h"

#include "library/service/hosted_groups_for_test.h"

namespace quorate::library::hosted_groups_test {
namespace {

/// Makes its calls on member 2, which leads nothing.
class GroupAdminTest : public HostedGroups {
 protected:
  using enum v1::ErrorCode;
  static constexpr std::optional<v1::ErrorCode> kDone{};

  GroupAdminTest() { timeout = 400ms; }  // longer than one ReadIndex

  template <class T = void, class Method, class... Arguments>
  Awaited<T> ask(Method method, Arguments... arguments) {
    Awaited<T> made;
    (groups(2).admin().*method)(arguments..., made.done());
    return made;
  }
  Awaited<void> place(std::string_view voters, v1::GroupNumber number = 1) {
    v1::Placement placement;
    for (const char digit : voters) {
      placement.voters.emplace_back(1, digit);
    }
    return ask(&GroupAdmin::place, number, placement);
  }
  Awaited<void> remove() { return ask(&GroupAdmin::remove, 1U); }
  Awaited<void> cancel() { return ask(&GroupAdmin::cancel_move, 1U); }
  Awaited<v1::MoveProgress> progress() { return ask<v1::MoveProgress>(&GroupAdmin::move_progress, 1U); }
  Awaited<v1::RecoveryPlan> plan() { return ask<v1::RecoveryPlan>(&GroupAdmin::plan_recovery, 1U); }
  Awaited<void> recover(const v1::RecoveryPlan& planned) { return ask(&GroupAdmin::recover, planned); }

  template <class T>
  std::optional<v1::ErrorCode> outcome(const Awaited<T>& made) {
    until([&made] { return made.result->has_value(); });
    const v1::Result<T>& result = **made.result;
    return result ? kDone : result.error().code;
  }
  bool is_on(std::string_view voters) { return !view().is_moving() && view().placed->wanted.voters == ids_of(voters); }
  /// Moves the group to `voters`, and then kills member 3. A move to that member cannot finish.
  void lose_member_3(std::string_view voters) {
    move(voters);
    kill(3);
    run(1);
  }
};

// ---- placing and deleting

TEST_F(GroupAdminTest, AnInvalidCallIsRefusedAtOnce) {
  for (const Awaited<void>& made : {place(""), place("44"), place("4", 0), place("9", 2), cancel()}) {
    run(10);
    ASSERT_TRUE(made.result->has_value());
    EXPECT_EQ(outcome(made), refused);
  }
  EXPECT_EQ(view().placed, nullptr);
}

TEST_F(GroupAdminTest, CallsAreLimitedAndEndWithTheMember) {
  for (std::size_t count = 0; count < GroupAdmin::kMaxAtOnce; ++count) {
    place("4");
  }
  EXPECT_TRUE(await(remove()).error().text.contains("already pending"));
  groups(2).admin().shut_down();
  EXPECT_EQ(outcome(remove()), stopped);
}

TEST_F(GroupAdminTest, CallsForOneGroupTakeEffectInOrder) {
  for (const Awaited<void>& made : {place("34"), place("4"), remove(), place("1")}) {
    EXPECT_EQ(outcome(made), kDone);
  }
  EXPECT_TRUE(view().id == kSecondTimeline && is_on("1"));
}

TEST_F(GroupAdminTest, TheEndOfAnotherCallLetsNoMoveOvertake) {
  lose_member_3("4");
  place("34");
  progress();
  place("14");
  run(50);
  EXPECT_EQ(view().placed->wanted.voters, ids_of("34"));
}

TEST_F(GroupAdminTest, ACallTrustsNoTableThatTheLeaderHasNotConfirmed) {
  move("4");
  network.cut = {2};
  begin_move("34");
  EXPECT_EQ(outcome(place("4")), not_done);
  EXPECT_EQ(outcome(progress()), not_done);
}

TEST_F(GroupAdminTest, ASlowCommitIsProposedOnceAndHasAnUnknownOutcome) {
  EXPECT_EQ(outcome(remove()), kDone);
  run(10);
  const LogIndex before = end_of_table_log();
  stall_commits();
  const auto made = place("4");
  run(50);
  EXPECT_EQ(end_of_table_log(), before.next());
  EXPECT_FALSE(made.result->has_value());
  EXPECT_EQ(outcome(made), unknown);
  EXPECT_EQ(times_logged(2, "created again"), 1);
  allow_commits();
  run(20);
}

TEST_F(GroupAdminTest, AMoveDoesNotUndoALaterOne) {
  lose_member_3("4");
  const auto made = place("34");
  run(20);
  begin_move("134");
  EXPECT_EQ(outcome(made), unknown);
  EXPECT_EQ(view().placed->wanted.voters, ids_of("134"));
}

TEST_F(GroupAdminTest, ADeletionThatLosesARaceWithAMoveIsRepeated) {
  stall_commits();
  begin_move("34");
  const auto made = remove();
  run(20);
  allow_commits();
  EXPECT_EQ(outcome(made), kDone);
  EXPECT_TRUE(view().is_deleted());
}

TEST_F(GroupAdminTest, ADeletionSparesALaterTimeline) {
  stall_commits();
  replace("4");
  const auto made = remove();
  run(20);
  allow_commits();
  EXPECT_EQ(outcome(made), unknown);
  EXPECT_TRUE(is_on("4"));
}

// ---- cancelling

TEST_F(GroupAdminTest, ACancellationReturnsToTheLastSettledPlacement) {
  lose_member_3("4");
  EXPECT_EQ(outcome(place("34")), unknown);
  EXPECT_EQ(outcome(place("134")), unknown);
  EXPECT_EQ(outcome(cancel()), kDone);
  EXPECT_TRUE(is_on("4"));
  EXPECT_EQ(outcome(place("34")), not_done) << "member 3 may still have its replica";
}

TEST_F(GroupAdminTest, ACancellationEndsOnlyTheEarlierMovesOfItsGroup) {
  lose_member_3("4");
  const auto running = place("34");
  const auto queued = place("14");
  const auto others = {place("4", 2), ask(&GroupAdmin::remove, 2U), place("4", 2)};
  const auto cancelled = cancel();
  const auto later = place("4");
  EXPECT_EQ(outcome(running), unknown);
  EXPECT_EQ(outcome(queued), unknown);
  EXPECT_EQ(outcome(cancelled), kDone);
  EXPECT_EQ(outcome(later), kDone);
  for (const Awaited<void>& other : others) {
    EXPECT_EQ(outcome(other), kDone);
  }
}

TEST_F(GroupAdminTest, AMoveMayFollowACancellation) {
  lose_member_3("4");
  place("34");
  cancel();
  EXPECT_EQ(outcome(place("14")), kDone);
}

TEST_F(GroupAdminTest, ACancellationWithoutAnEarlierPlacementDeletesNothing) {
  lose_member_3("4");
  begin_move("34");
  EXPECT_EQ(outcome(cancel()), refused);
  EXPECT_FALSE(view().is_deleted());
}

// ---- recovering

TEST_F(GroupAdminTest, ARecoveryNeedsACurrentPlanAndCanBeRepeated) {
  EXPECT_EQ(outcome(recover({.group = 1})), refused);
  lose_member_3("34");
  const v1::RecoveryPlan planned = await(plan()).value();
  EXPECT_EQ(outcome(recover({.group = 1, .id = planned.id + 1})), refused);
  process(4).held = {Worker::saving};
  EXPECT_EQ(outcome(recover(planned)), unknown);
  EXPECT_EQ(outcome(place("14")), not_done);
  finish_copy();
  EXPECT_EQ(outcome(recover(planned)), kDone);
  EXPECT_TRUE(view().id == kSecondTimeline && is_on("4"));
}

TEST_F(GroupAdminTest, OnlyAProgressReportDoesWithoutAConnectedMember) {
  stand_still(3);
  const auto planned = plan();
  const auto reported = progress();
  until([&] {
    network.send_keepalives(3);
    return planned.result->has_value();
  });
  EXPECT_EQ(outcome(planned), not_done);
  EXPECT_FALSE(await(reported).value().replicas.at(2).has_responded);
}

TEST_F(GroupAdminTest, ARecoveringGroupCanBeDeleted) {
  begin_copy();
  EXPECT_EQ(outcome(remove()), kDone);
  EXPECT_FALSE(view().is_recovering());
}

TEST_F(GroupAdminTest, ALostGroupKeepsItsCopiesUntilItIsDeleted) {
  lose_member_3("4");
  const auto interrupted = place("34");
  run(20);
  replace("", kFirstTimeline);
  EXPECT_EQ(outcome(interrupted), unknown);
  EXPECT_EQ(outcome(place("4")), refused);
  EXPECT_TRUE(has_replica(4));
  EXPECT_EQ(outcome(remove()), kDone);
  until([this] { return !has_replica(4); });
}

}  // namespace
}  // namespace quorate::library::hosted_groups_test
