#include "library/service/group_service.h"

#include <fstream>
#include <stdexcept>
#include <string>

#include "library/service/member/joiner.h"
#include "library/service/members_for_test.h"
#include "library/state/backup.h"
#include "library/state/manifest.h"

namespace quorate::library {
namespace {

using v1::detail::state_machine_type;

/// Appends each command to its text, and replies with the text.
struct Text {
  explicit Text(bool repaired = false) : is_repaired(repaired) {}
  std::string apply(v1::Step step, std::string_view command) {
    if (command == "!" && !is_repaired) {
      throw std::runtime_error("not this one");
    }
    return command == "version" ? std::to_string(step.version) : text += command;
  }
  void save(std::ostream& out) const { out << text; }
  void load(std::istream& in) { in >> text; }
  static std::string check(std::string_view command) { return command == "?" ? "no questions" : ""; }

  bool is_repaired;
  std::string text;
};

struct NewerText : Text {
  static constexpr std::uint32_t version = 2;
  [[nodiscard]] std::function<void(std::ostream&)> freeze() const {
    return [frozen = text](std::ostream& out) { out << frozen; };
  }
};

struct TextOnDisk {
  explicit TextOnDisk(const v1::Path& directory) : file(directory / "inner" / "text") {
    std::filesystem::create_directory(file.parent_path());
    std::ifstream(file) >> index >> text;
  }
  std::string apply(v1::Step, std::string_view command) { return text += command; }
  void commit(std::uint64_t up_to) { std::ofstream(file) << (index = up_to) << ' ' << text; }
  [[nodiscard]] std::uint64_t committed() const { return index; }
  void copy_to(const v1::Path& directory) const {
    std::filesystem::copy(file.parent_path().parent_path(), directory, std::filesystem::copy_options::recursive);
  }

  v1::Path file;
  std::uint64_t index = 0;
  std::string text;
};

class ReadText final : public v1::detail::Query {
 public:
  explicit ReadText(Done<std::string> done) : done_(std::move(done)) {}
  void run(const void* state_machine) override { done_(static_cast<const Text*>(state_machine)->text); }
  void fail(v1::Error error) override { done_(std::move(error)); }

 private:
  Done<std::string> done_;
};

class UsersGroup : public TestMembers {
 protected:
  Awaited<std::string> begin_read(std::uint64_t number, ReadKind kind) {
    Awaited<std::string> call;
    group(number).query(std::make_unique<ReadText>(call.done()), kind);
    return call;
  }
  Awaited<std::uint64_t> begin_save(std::uint64_t number) {
    Awaited<std::uint64_t> call;
    group(number).save(call.done());
    return call;
  }

  [[nodiscard]] bool is_ready(std::uint64_t number) { return process(number).member->status().is_ready; }

  /// Enough commands for several saves, and time to discard the log. Returns the text.
  std::string fill(std::uint64_t number) {
    std::string text;
    for (int i = 0; i < 40; ++i) {
      text = submit(number, "0123456789").value();
    }
    run(600);
    return text;
  }

  /// The workers of both sides are blocked for longer than a transfer may stall.
  void expect_snapshot_with_sessions(const v1::detail::StateMachineType& type) {
    start_all(type);
    const std::uint64_t first = leader();
    const std::uint64_t late = after(first);
    EXPECT_TRUE(submit(late, "a"));
    kill(late);
    const v1::Once once{open_session(first), 1};
    EXPECT_EQ(submit(first, "b", once).value(), "ab");
    const std::string text = fill(first);
    process(first).held = {Worker::apply, Worker::transfer};
    start(late, type);
    process(late).held = {Worker::transfer};
    run(1500);
    process(first).held = {};
    run(1500);
    process(late).held = {};
    EXPECT_EQ(submit(late, "b", once).value(), "ab");
    EXPECT_EQ(traces.counts["group.snapshot_offered"], 1);
    run(2500);
    EXPECT_EQ(traces.counts["group.snapshot_installed"], 1);
    EXPECT_FALSE(std::filesystem::exists(root / std::to_string(late) / "group-1/machine-1"));
    EXPECT_FALSE(std::filesystem::exists(root / std::to_string(first) / "group-1/copy-1"));
    EXPECT_EQ(process(first).files.list("group-1")->size(), type.is_on_disk ? 2U : 1U)
        << "a state file and its journal";
    start_all(type);
    EXPECT_EQ(submit(late, "c").value(), text + "c");
  }

  void expect_damage_repaired(const v1::detail::StateMachineType& type) {
    start_all(type);
    const std::uint64_t damaged = after(leader());
    const std::string text = fill(leader());
    kill(damaged);
    const auto flip_and_start = [&] {
      for (auto& [path, content] : nodes[damaged - 1].disk.files) {
        if (path.starts_with("group-1/")) {
          content.durable[10] ^= 1;
        }
      }
      start(damaged, type);
      run_until([&] { return status(damaged).stopped || status(damaged).applied == 40; });
    };
    flip_and_start();
    EXPECT_TRUE(status(damaged).stopped.value().text.contains("is damaged"));
    EXPECT_TRUE(status(damaged).stopped.value().text.contains("open the node again")) << "the error names the remedy";
    flip_and_start();  // the files are intact again
    EXPECT_EQ(traces.counts["group.snapshot_offered"], 0);
    EXPECT_FALSE(status(damaged).stopped);
    flip_and_start();
    EXPECT_EQ(traces.counts["group.snapshot_offered"], 1);
    EXPECT_EQ(submit(damaged, "z", v1::Once{open_session(leader()), 1}).value(), text + "z");
  }
};

TEST_F(UsersGroup, ALateMemberGetsAStateInMemory) { expect_snapshot_with_sessions(state_machine_type<Text>()); }
TEST_F(UsersGroup, ALateMemberGetsAStateOnDisk) { expect_snapshot_with_sessions(state_machine_type<TextOnDisk>()); }
TEST_F(UsersGroup, ADamagedStateInMemoryIsReplaced) { expect_damage_repaired(state_machine_type<NewerText>()); }
TEST_F(UsersGroup, ADamagedStateOnDiskIsReplaced) { expect_damage_repaired(state_machine_type<TextOnDisk>()); }

TEST_F(UsersGroup, AMachineOnDiskThatIsAheadOfItsMarkGetsNoCommandTwice) {
  start_all(state_machine_type<TextOnDisk>());
  const std::string text = fill(1);
  const v1::Once once{open_session(1), 1};
  EXPECT_TRUE(submit(1, "a", once));
  EXPECT_TRUE(submit(1, "-"));
  const std::uint64_t saves = group(1).status().saves;
  run_until([&] { return group(1).status().saves > saves; });
  EXPECT_TRUE(submit(1, "b"));
  start_all(state_machine_type<TextOnDisk>());
  EXPECT_EQ(submit(1, "a", once).value(), text + "a");
  EXPECT_EQ(submit(1, "c").value(), text + "a-bc");
}

TEST_F(UsersGroup, AMachineOnDiskCommitsOnlyWhatIsDurableInTheLocalLog) {
  start_all(state_machine_type<TextOnDisk>());
  const std::uint64_t slow = after(leader());
  const auto stored_text = [&] { return TextOnDisk(root / std::to_string(slow) / "group-1/machine-1").text; };
  EXPECT_TRUE(submit(slow, "a"));
  run(200);
  nodes[slow - 1].disk_delay = std::chrono::hours(1);
  EXPECT_EQ(submit(slow, "b").value(), "ab");  // durable on the other two members
  run(200);
  EXPECT_EQ(stored_text(), "a") << "a power loss would leave the state machine ahead of its log";
  nodes[slow - 1].disk_delay = {};
  run(200);
  EXPECT_EQ(stored_text(), "ab");
}

TEST_F(UsersGroup, AnErrorSaysWhetherTheCommandMayBeApplied) {
  start_all(state_machine_type<Text>());
  const std::uint64_t first = leader();
  EXPECT_EQ(submit(first, "?").error().code, v1::ErrorCode::refused);
  EXPECT_EQ(submit(first, "x", v1::Once{77, 1}).error().code, v1::ErrorCode::session_expired);
  network.cut = {first};
  EXPECT_EQ(submit(first, "a").error().code, v1::ErrorCode::unknown);
  EXPECT_EQ(submit(first, "b").error().code, v1::ErrorCode::not_done);
  network.cut = {};
  EXPECT_EQ(submit(first, "c").value(), "c");
}

TEST_F(UsersGroup, AReplicaThatReturnsDoesNotTakeItsOldCommandsForNewOnes) {
  configure = [](std::uint64_t, MemberConfig& config) { config.group.save_after_bytes = 1U << 20; };
  start_all(state_machine_type<Text>());
  const std::uint64_t number = after(leader());
  MemberProcess& returning = process(number);
  const std::string host = std::to_string(leader());
  for (int i = 0; i < 60; ++i) {
    EXPECT_TRUE(submit(number, "a"));
  }
  MemberGroups& groups = returning.member->groups();
  Awaited<void> left;
  groups.admin().place(1, {{host}}, left.done());
  EXPECT_TRUE(await(left));
  returning.group = nullptr;
  run(500);

  returning.held.insert(Worker::apply);
  Awaited<void> returned;
  groups.admin().place(1, {{host}, {std::to_string(number)}}, returned.done());
  EXPECT_TRUE(await(returned));
  groups.with_group(1, 0, [&returning](v1::Result<GroupService*> opened) {
    returning.group = opened.value();
    returning.held.insert(Worker::apply);  // the old commands stay unapplied
  });
  returning.held.clear();
  std::vector<Awaited<std::string>> calls;
  for (int i = 0; i < 30; ++i) {
    calls.push_back(begin(number, "b"));
    run(2);
  }
  returning.held.clear();
  for (const Awaited<std::string>& call : calls) {
    EXPECT_EQ(await(call).value().back(), 'b');
  }
}

TEST_F(UsersGroup, OnlyACommandOfASessionIsSentAgain) {
  start_all(state_machine_type<Text>());
  const std::uint64_t follower = after(leader());
  const v1::Once once{open_session(follower), 1};
  network.cut = {follower};
  const auto plain = begin(follower, "a");
  const auto repeated = begin(follower, "b", once);
  run(5);
  network.cut = {};
  EXPECT_EQ(await(repeated).value(), "b");
  EXPECT_EQ(await(plain).error().code, v1::ErrorCode::unknown);
}

TEST_F(UsersGroup, ACommandIsRefusedWhileTooManyBytesArePending) {
  max_waiting_bytes = 1000;
  start_all(state_machine_type<Text>());
  const std::string large(1000, 'a');
  const auto pending = begin(1, large);
  const v1::Result<std::string> refused = submit(1, "b");
  ASSERT_FALSE(refused);
  EXPECT_EQ(refused.error().code, v1::ErrorCode::not_done);
  EXPECT_TRUE(await(pending));
  EXPECT_EQ(submit(1, "c").value(), large + "c");
}

TEST_F(UsersGroup, ASlowMachineChangesNoTermAndLosesNoCommand) {
  start_all(state_machine_type<Text>());
  const std::uint64_t first = leader();
  EXPECT_TRUE(submit(first, "a"));
  const std::uint64_t term = status(first).term;
  process(first).held = {Worker::apply};
  const auto waiting = begin(first, "b");
  const std::string text = fill(after(first));
  EXPECT_LT(process(first).workers[Worker::apply].size(), 10U);
  EXPECT_EQ(await(waiting).error().code, v1::ErrorCode::unknown);
  process(first).held = {};
  EXPECT_EQ(submit(first, "c").value(), text + "c");
  EXPECT_EQ(status(first).term, term);
}

TEST_F(UsersGroup, AnExceptionStopsOneMemberAndAMendedProgramGoesOn) {
  start_all(state_machine_type<Text>(true));
  start(1, state_machine_type<Text>(false));
  Awaited<void> transfer;
  group(1).transfer_leadership(process(1).member->node().identity().self, transfer.done());
  EXPECT_TRUE(await(transfer));
  EXPECT_TRUE(submit(1, "a"));
  EXPECT_EQ(submit(1, "!").error().code, v1::ErrorCode::unknown);
  EXPECT_EQ(submit(1, "b").error().code, v1::ErrorCode::stopped);
  run_until([this] { return leader() > 1; });
  for (int start_count = 0; start_count < 2; ++start_count) {
    run_until([this] { return status(1).stopped.has_value(); });
    EXPECT_EQ(status(1).stopped->text, "group 1 has stopped on this member: at index 2, apply threw: not this one");
    start(1, state_machine_type<Text>(start_count == 1));
  }
  EXPECT_EQ(submit(1, "c").value(), "a!c");
}

TEST_F(UsersGroup, ALeadershipTransferToAMemberThatIsDownTimesOut) {
  start_all(state_machine_type<Text>());
  const std::uint64_t first = leader();
  kill(after(first));
  Awaited<void> transfer;
  process(first).member->transfer_leadership(1, std::to_string(after(first)), transfer.done());
  const v1::Result<void> result = await(transfer);
  ASSERT_FALSE(result);
  EXPECT_EQ(result.error().code, v1::ErrorCode::unknown) << result.error().text;
}

TEST_F(UsersGroup, TheLeadershipStaysIfAllMachinesHaveStopped) {
  start_all(state_machine_type<Text>());
  EXPECT_FALSE(submit(1, "!"));
  run(500);
  const std::uint64_t term = status(1).term;
  run(1500);
  EXPECT_EQ(status(1).term, term);
}

TEST_F(UsersGroup, TheVersionRisesWhenAllMembersHaveIt) {
  start_all(state_machine_type<Text>());
  start(1, state_machine_type<NewerText>());
  start(2, state_machine_type<NewerText>());
  Awaited<void> transfer;
  group(2).transfer_leadership(process(1).member->node().identity().self, transfer.done());
  EXPECT_TRUE(await(transfer));
  run(500);
  EXPECT_EQ(submit(1, "version").value(), "1");
  start(3, state_machine_type<NewerText>());
  run_until([this] { return status(3).version == 2; });
  EXPECT_EQ(submit(1, "version").value(), "2");
  start(3, state_machine_type<Text>());
  run_until([this] { return status(3).stopped.has_value(); });
  EXPECT_TRUE(status(3).stopped->text.contains("needs version 2")) << status(3).stopped->text;
}

TEST_F(UsersGroup, TheVersionWaitsForAMemberThatDoesNotHostTheGroup) {
  start_all(state_machine_type<Text>());
  Awaited<void> placed;
  process(1).member->groups().admin().place(1, {{"1"}}, placed.done());
  ASSERT_TRUE(await(placed));
  start(1, state_machine_type<NewerText>());
  start(2, state_machine_type<NewerText>());
  run(6500);
  EXPECT_EQ(submit(1, "version").value(), "1");
  EXPECT_TRUE(std::ranges::any_of(process(1).log, [](const std::string& line) {
    return line.starts_with("a group keeps its old version") && line.ends_with("group=1 members=3");
  }));
  start(1, state_machine_type<Text>());
  EXPECT_EQ(submit(1, "version").value(), "1");
  start_all(state_machine_type<NewerText>());
  run_until([this] { return status(1).version == 2; });
}

TEST_F(UsersGroup, OneMemberCanHoldTheVersionButNotLowerIt) {
  v1::detail::StateMachineType held = state_machine_type<NewerText>();
  held.max_version = 1;
  start(1, held);
  start(2, state_machine_type<NewerText>());
  start(3, state_machine_type<NewerText>());
  run(1500);
  EXPECT_EQ(submit(2, "version").value(), "1");
  start(1, state_machine_type<NewerText>());
  run_until([this] { return status(1).version == 2; });
  start_all(held);
  EXPECT_EQ(submit(1, "version").value(), "2");
}

TEST_F(UsersGroup, AfterARestartALocalReadWaitsForAMajorityOnce) {
  start_all(state_machine_type<Text>());
  EXPECT_TRUE(submit(1, "a"));
  run(500);
  network.cut = {1};
  start(1, state_machine_type<Text>());
  EXPECT_EQ(await(begin_read(1, ReadKind::stale)).value(), "");
  const v1::Result<std::string> alone = await(begin_read(1, ReadKind::local));
  ASSERT_FALSE(alone);
  EXPECT_EQ(alone.error().code, v1::ErrorCode::not_done);
  const Awaited<std::string> waiting = begin_read(1, ReadKind::local);
  network.cut = {};
  EXPECT_EQ(await(waiting).value(), "a");
  network.cut = {1};
  EXPECT_EQ(await(begin_read(1, ReadKind::local)).value(), "a");
}

TEST_F(UsersGroup, AMemberWithAFullDiskShowsNoFrozenState) {
  start_all(state_machine_type<Text>());
  const std::uint64_t full = after(leader());
  EXPECT_TRUE(submit(full, "a"));
  process(full).files.reported_space = {.free_bytes = 0, .total_bytes = 1ULL << 40};
  run(500);
  const std::string text = submit(leader(), std::string(10'000, 'b')).value();
  run(2000);
  EXPECT_TRUE(is_ready(full)) << "a short lag";
  EXPECT_EQ(await(begin_read(full, ReadKind::local)).value(), "a");
  run(2000);
  EXPECT_FALSE(is_ready(full));
  const v1::Result<std::string> refused = await(begin_read(full, ReadKind::local));
  ASSERT_FALSE(refused);
  EXPECT_EQ(refused.error().code, v1::ErrorCode::not_done);
  EXPECT_TRUE(refused.error().text.contains("its disk is full")) << refused.error().text;
  EXPECT_EQ(await(begin_read(full, ReadKind::stale)).value(), "a");

  const Awaited<std::string> waiting = begin_read(full, ReadKind::local);
  process(full).files.reported_space = process(leader()).files.reported_space;
  EXPECT_EQ(await(waiting).value(), text);
  run_until([&] { return is_ready(full); });
}

TEST_F(UsersGroup, AMemberWhoseApplyBlocksIsNotReadyUnlessAllDo) {
  start_all(state_machine_type<Text>());
  const std::uint64_t slow = after(leader());
  EXPECT_TRUE(submit(slow, "a"));
  run(500);
  for (const std::uint64_t number : kNumbers) {
    process(number).held = {Worker::apply};
  }
  begin(leader(), "b");
  run(5000);
  for (const std::uint64_t number : kNumbers) {
    EXPECT_TRUE(is_ready(number));
  }

  process(leader()).held = process(after(slow)).held = {};
  run(4500);
  for (const std::uint64_t number : kNumbers) {
    EXPECT_EQ(is_ready(number), number != slow);
  }
  process(slow).held = {};
  EXPECT_EQ(await(begin_read(slow, ReadKind::local)).value(), "ab");
  run_until([&] { return is_ready(slow); });
}

TEST_F(UsersGroup, ACrashRightAfterASaveKeepsItsSnapshot) {
  start_all(state_machine_type<Text>());
  EXPECT_TRUE(submit(1, "a"));
  EXPECT_EQ(await(begin_save(1)).value(), 1U);
  network.cut = {1};
  start(1, state_machine_type<Text>());
  EXPECT_EQ(await(begin_read(1, ReadKind::stale)).value(), "a");
  EXPECT_EQ(await(begin_save(1)).value(), 1U) << "a save without new entries needs no majority";
}

TEST_F(UsersGroup, TheFirstCommandOfANewGroupSeesTheVersionOfAllMembers) {
  start_all(state_machine_type<NewerText>());
  EXPECT_EQ(submit(leader(), "version").value(), "2");
}

TEST_F(UsersGroup, ABackupHasEveryAcknowledgedCommandAndNeverReplacesAFile) {
  start_all(state_machine_type<TextOnDisk>());
  EXPECT_TRUE(submit(1, "a"));
  EXPECT_TRUE(submit(2, "b"));
  Awaited<std::uint64_t> first;
  group(3).backup(root / "backup", first.done());
  EXPECT_EQ(await(first).value(), 2U);
  Awaited<std::uint64_t> second;
  group(3).backup(root / "backup", second.done());
  EXPECT_EQ(await(second).error().code, v1::ErrorCode::io);

  MemberProcess& any = process(1);
  ASSERT_TRUE(restore_group(group_of(2), root / "backup", {.state_machine_root = root, .syncs_real_files = false},
                            any.files, *any.records));
  EXPECT_EQ(read_manifest(*any.records, {group_of(2), group::kFirstGeneration})->index, LogIndex(1));
  EXPECT_EQ(TextOnDisk(root / "group-2/machine-1").text, "ab");
}

TEST_F(UsersGroup, AnIdleGroupQuiescesAndStillReplacesItsLeader) {
  configure = [](std::uint64_t, MemberConfig& config) { config.group.first_quiescing_group = 1; };
  start_all(state_machine_type<Text>());
  const std::uint64_t first = leader();
  EXPECT_TRUE(submit(first, "a"));
  run(1000);
  for (const std::uint64_t number : kNumbers) {
    EXPECT_TRUE(process(number).member->groups().core_status(1).is_quiesced) << number;
  }
  kill(first);
  run_until([this] { return leader() != 0; });
  EXPECT_EQ(submit(after(first), "b").value(), "ab");
}

TEST_F(UsersGroup, ANewLeaderIsAnnouncedOnlyAfterItHasAppliedTheEarlierCommands) {
  start_all(state_machine_type<Text>());
  const std::uint64_t next = after(leader());
  const NodeId self = process(next).member->node().identity().self;
  EXPECT_TRUE(submit(next, "a"));
  process(next).held = {Worker::apply};
  EXPECT_TRUE(submit(leader(), "b"));
  Awaited<void> transferred;
  group(next).transfer_leadership(self, transferred.done());
  ASSERT_TRUE(await(transferred));
  run(5000);  // longer than a call may take
  EXPECT_EQ(group(next).announced_leader(), NodeId());
  process(next).held = {};
  run_until([&] { return group(next).announced_leader() == self; });
  EXPECT_EQ(status(next).applied, 2U);
  EXPECT_FALSE(submit(next, "!"));
  EXPECT_NE(group(next).announced_leader(), self);
}

TEST_F(UsersGroup, AnInitialMemberMayStartLateButNotWithTheJoinOption) {
  start(1, state_machine_type<Text>());
  start(2, state_machine_type<Text>());
  run(1000);
  MemberProcess& late = begin_process(3);
  v1::Options options = options_of(3);
  const auto find_identity = [&] {
    Awaited<cluster::ClusterIdentity> call;
    const Joiner joiner(options, late.loop, late.loop, late.network, call.done());
    return await(call);
  };
  EXPECT_EQ(find_identity().value().self, initial_member_identity(options).self);
  options.join = true;
  const v1::Result<cluster::ClusterIdentity> joined = find_identity();
  ASSERT_FALSE(joined);
  EXPECT_TRUE(joined.error().text.contains("is an initial member")) << joined.error().text;
}

}  // namespace
}  // namespace quorate::library
