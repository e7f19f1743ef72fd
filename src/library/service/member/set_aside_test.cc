#include <filesystem>

#include "library/service/hosted_groups_for_test.h"

namespace quorate::library::hosted_groups_test::set_aside_test {
namespace {

class SetAsideGroups : public HostedGroups {
 protected:
  bool is_set_aside(std::uint64_t member) { return groups(member).is_set_aside(kFirstTimeline); }
  /// Only member 4 keeps a second command. The others are rolled back, and move the group to member 1.
  void fork_and_move_away() {
    move("234");
    run(500);
    std::vector<decltype(nodes[0].disk.files)> copies;
    for (std::size_t i = 0; i < 3; ++i) {
      copies.push_back(nodes[i].disk.files);
    }
    ASSERT_TRUE(submit(4, "count"));
    run(500);
    for (std::uint64_t member = 1; member <= 4; ++member) {
      kill(member);
    }
    for (std::size_t i = 0; i < 3; ++i) {
      nodes[i].disk.files = copies[i];
      start(i + 1, counter());
    }
    run(1000);
    begin_move("1");
    run_until([this] { return view().placed->wanted.voters.size() == 1 && !view().is_moving(); });
    run(200);
  }
  v1::Result<std::uint64_t> back_up(std::uint64_t member) {
    std::filesystem::create_directories(root);
    Awaited<std::uint64_t> written;
    groups(member).backup_set_aside(1, root / ("backup" + std::to_string(++backups)), written.done());
    return await(written);
  }

  int backups = 0;
};

TEST_F(SetAsideGroups, AnOrdinaryMoveSetsNothingAside) {
  move("12");
  EXPECT_FALSE(has_replica(4));
  EXPECT_EQ(groups(4).delete_set_aside(1).error().code, v1::ErrorCode::refused);
  EXPECT_EQ(back_up(4).error().code, v1::ErrorCode::refused);
}

TEST_F(SetAsideGroups, AReplicaWithoutALeadersResponseIsAFinding) {
  lead(kFirstTimeline, 3);
  kill(4);
  begin_move("3");
  run_until([this] { return view().placed->wanted.voters.size() == 1 && !view().is_moving(); });
  run(200);
  kill(3);
  start(4, counter());
  run_until([this] { return !groups(4).health().alarms.empty(); });
  EXPECT_EQ(groups(4).health().alarms.front().kind, "replica_awaits_proof");
  start(3, counter());
  run_until([this] { return !has_replica(4); });
  EXPECT_TRUE(groups(4).health().alarms.empty());
}

TEST_F(SetAsideGroups, AForkedReplicaIsKeptUntilTheApplicationDeletesIt) {
  fork_and_move_away();
  start(4, counter());
  run(1000);
  ASSERT_TRUE(is_set_aside(4));
  EXPECT_EQ(state_of(call(4)), "stopped");
  EXPECT_EQ(groups(4).health().alarms.size(), 1U);

  start(4, counter());
  EXPECT_TRUE(is_set_aside(4));
  run(500);
  EXPECT_EQ(back_up(4).value(), 2U);
  EXPECT_TRUE(view().placed->leaving.contains(id_of(4)));

  EXPECT_TRUE(groups(4).delete_set_aside(1));
  run_until([this] { return view().placed->leaving.empty(); });
  EXPECT_FALSE(has_replica(4) || is_set_aside(4));
}

TEST_F(SetAsideGroups, ARecoveryProvesOnlyTheEntriesOfTheCopyThatItChose) {
  move("124");
  const std::string earlier =
      node::encode_held_history({group::LogReader::of(server(4).host().replica(kFirstTimeline)).history().lineage});
  ASSERT_TRUE(submit(4, "count"));
  run(100);
  write(MemberTable::replacing(kFirstTimeline, view().epoch(), kSecondTimeline,
                               {.wanted = {ids_of("1"), {}, {}}, .origin = kFirstTimeline, .end = earlier}));
  run_until([this] { return is_set_aside(4); });
  EXPECT_EQ(back_up(4).value(), 2U);
  EXPECT_EQ(back_up(1).error().code, v1::ErrorCode::refused) << "it hosts the new timeline";
}

}  // namespace
}  // namespace quorate::library::hosted_groups_test::set_aside_test
