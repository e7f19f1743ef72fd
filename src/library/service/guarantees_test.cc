// The guarantees of docs/library/rules.md that no other test covers. tests/system/library/README.md lists them all.

#include <algorithm>
#include <array>
#include <chrono>
#include <fstream>
#include <stdexcept>
#include <string>
#include <tuple>
#include <utility>

#include "library/service/members_for_test.h"
#include "library/state/sessions.h"

namespace quorate::library::guarantees_test {
namespace {

using namespace std::chrono_literals;
using v1::detail::state_machine_type;

/// Counts its commands, and replies with the count. It saves `padding` too.
struct Count {
  std::string apply(v1::Step step, std::string_view command) {
    if (command == "time") {
      return std::to_string(step.time.time_since_epoch() / 1ms);
    }
    if (command == "grow") {
      padding.assign(10'000, 'x');
    }
    return std::to_string(++value);
  }
  void save(std::ostream& out) const { out << value << ' ' << padding; }
  void load(std::istream& in) { in >> value >> padding; }

  std::uint64_t value = 0;
  std::string padding;
};

struct ThrowingCount : Count {
  static std::string apply(v1::Step, std::string_view) { throw std::runtime_error("broken"); }
};

template <std::uint32_t kVersion>
struct HashedCount : Count {
  static constexpr std::uint32_t version = kVersion;
  explicit HashedCount(std::uint64_t hash_seed) : seed(hash_seed) {}
  [[nodiscard]] std::uint64_t replica_digest() const { return seed + value; }

  std::uint64_t seed;
};

/// Appends the name of each call to `calls`, unless that is null.
struct CountOnDisk {
  CountOnDisk(const v1::Path& directory, std::string* call_log) : file(directory / "count"), calls(call_log) {
    std::ifstream(file) >> index >> value;
  }
  std::string apply(v1::Step, std::string_view) {
    note("apply ");
    return std::to_string(++value);
  }
  void commit(std::uint64_t up_to) {
    note("commit ");
    std::ofstream(file) << (index = up_to) << ' ' << value;
  }
  [[nodiscard]] std::uint64_t committed() const { return index; }
  void copy_to(const v1::Path& directory) const {
    note("copy_to ");
    std::filesystem::copy_file(file, directory / "count");
  }
  void note(std::string_view call) const {
    if (calls != nullptr) {
      *calls += call;
    }
  }

  v1::Path file;
  std::string* calls;
  std::uint64_t index = 0;
  std::uint64_t value = 0;
};

/// A wall clock that runs with the loop, and that a test can set.
struct AdjustableClock final : env::Clock {
  [[nodiscard]] Instant now() const override { return loop->now(); }
  [[nodiscard]] WallTime wall() const override { return {(now() - Instant() + offset) / 1ms}; }

  const fakes::TestLoop* loop = nullptr;
  Duration offset = 100h;
};

class LibraryGuarantees : public TestMembers {
 protected:
  ~LibraryGuarantees() override { nodes.clear(); }  // the members use the fields below

  /// Starts the member with its clock in `clocks`, and opens no group.
  Status start_member(std::uint64_t number) {
    MemberProcess& one = begin_process(number);
    AdjustableClock& clock = clocks[number - 1];
    clock.loop = &one.loop;
    one.records = *RecordFile::open(one.files, one.loop, one.loop, one.entropy);
    one.member = std::make_unique<Member>(
        config_of(number),
        group::Environment{clock, one.loop, one.entropy, one.files, one.network, *one.records, traces}, one);
    return one.member->start();
  }
  v1::Result<void> open(std::uint64_t number, v1::GroupNumber group_number, v1::detail::StateMachineType type) {
    Awaited<void> opened;
    process(number).member->groups().open_group(group_number, std::move(type), opened.done());
    return await(opened);
  }
  void start_with_clocks() {
    for (const std::uint64_t number : kNumbers) {
      ASSERT_TRUE(start_member(number));
      ASSERT_TRUE(open(number, 1, state_machine_type<Count>()));
      MemberProcess& one = process(number);
      one.member->groups().with_group(1, 0, [&one](v1::Result<GroupService*> opened) { one.group = opened.value(); });
    }
    run_until([this] { return leader() != 0; });
  }
  void move_clocks(Duration by) {
    for (AdjustableClock& clock : clocks) {
      clock.offset += by;
    }
    run(200);  // the heartbeats carry the new times
  }
  std::chrono::milliseconds step_time() { return std::chrono::milliseconds(std::stoll(submit(1, "time").value())); }

  /// Submits commands of 1,000 bytes, which is also the members' save_after_bytes.
  void submit_kilobytes(std::uint64_t number, int count) {
    for (int i = 0; i < count; ++i) {
      ASSERT_TRUE(submit(number, std::string(1000, 'x')));
    }
  }
  std::ptrdiff_t times_logged(std::uint64_t number, std::string_view text) {
    return std::ranges::count_if(process(number).log, [text](const std::string& line) { return line.contains(text); });
  }

  /// Starts members 1 and 2 with one state machine, and member 3 with another.
  void start_mixed(const v1::detail::StateMachineType& majority, const v1::detail::StateMachineType& third) {
    start(1, majority);
    start(2, majority);
    start(3, third);
    run_until([this] { return leader() != 0; });
  }
  void compare_often() {
    configure = [](std::uint64_t, MemberConfig& config) { config.node.comparison = {.interval = 100ms, .pause = {}}; };
  }

  void expect_missing_state_fetched(const v1::detail::StateMachineType& type, const std::function<void()>& remove) {
    start_all(type);
    submit_kilobytes(1, 10);
    run(600);  // the members discard their logs
    kill(3);
    remove();
    ASSERT_TRUE(start_member(3));
    const v1::Result<void> opened = open(3, 1, type);
    ASSERT_FALSE(opened);
    EXPECT_EQ(opened.error().code, v1::ErrorCode::io);
    start(3, type);
    run_until([this] { return status(3).applied == 10; });
    EXPECT_EQ(traces.counts["group.snapshot_installed"], 1);
    EXPECT_EQ(submit(3, "add").value(), "11");
  }

  std::array<AdjustableClock, std::size(kNumbers)> clocks;
  std::string calls;
};

TEST_F(LibraryGuarantees, TheDefaultsAreThoseOfTheGuide) {
  const v1::Options options{.name = "a", .directory = root, .members = {{"a", "a:1"}}};
  const MemberConfig config = member_config(options, initial_member_identity(options), {});
  EXPECT_EQ(config.group.save_after_bytes, 64U << 20);
  EXPECT_EQ(config.group.commit_interval, 1s);
  EXPECT_EQ(config.node.comparison.interval, 10min);
  EXPECT_EQ(config.node.host.log_catch_up_bytes, 2ULL << 30);
  EXPECT_EQ(config.node.host.log_catch_up_entries, 1'000'000U);
  EXPECT_EQ(Sessions::kMaxReplyBytes, 64U << 20);
  EXPECT_EQ(Sessions::kLargeBytes, 1U << 20);
}

// ---- sessions and time --------------------------------------------------------------------------------------

TEST_F(LibraryGuarantees, ASessionExpiresAfterItsTimeoutWithoutCommands) {
  start_with_clocks();
  const v1::Once idle{open_session(1), 1};
  const v1::Once busy{open_session(1), 1};
  EXPECT_EQ(submit(1, "add", idle).value(), "1");
  move_clocks(options_of(1).session_timeout - 1min);
  EXPECT_EQ(submit(1, "add", busy).value(), "2");
  move_clocks(2min);
  EXPECT_EQ(submit(2, "add", idle).error().code, v1::ErrorCode::session_expired);
  EXPECT_EQ(submit(2, "add", busy).value(), "2");
  EXPECT_EQ(submit(2, "add").value(), "3");
}

TEST_F(LibraryGuarantees, TooManySessionsEvictTheOneClosestToExpiry) {
  Sessions sessions;
  const std::uint64_t oldest = sessions.open(2, 2000, 0);
  const std::uint64_t closest = sessions.open(4, 1000, 0);
  for (std::uint64_t count = 3; count <= 65'536; ++count) {
    std::ignore = sessions.open(2 * count, 3000, 0);
  }
  EXPECT_EQ(sessions.look_up(closest, 1, 0).kind, Sessions::Known::Kind::is_new);
  std::ignore = sessions.open(1'000'000, 3000, 0);
  EXPECT_EQ(sessions.look_up(closest, 1, 0).kind, Sessions::Known::Kind::no_session);
  EXPECT_EQ(sessions.look_up(oldest, 1, 0).kind, Sessions::Known::Kind::is_new);
}

TEST_F(LibraryGuarantees, StepTimeIgnoresTheWrongClockOfALeader) {
  start_with_clocks();
  const auto before = step_time();
  clocks[leader() - 1].offset += 24h;
  EXPECT_LT(step_time(), before + 1min);
  clocks[leader() - 1].offset -= 48h;
  move_clocks(1h);
  EXPECT_GT(step_time(), before + 59min);
}

TEST_F(LibraryGuarantees, StepTimeWaitsForClocksThatWereSetBack) {
  start_with_clocks();
  const v1::Once once{open_session(1), 1};
  move_clocks(24h);
  EXPECT_EQ(submit(1, "add", once).error().code, v1::ErrorCode::session_expired);
  const auto ahead = step_time();
  move_clocks(-24h);
  EXPECT_EQ(step_time(), ahead);
  move_clocks(25h);
  EXPECT_GT(step_time(), ahead);
}

// ---- members that stop --------------------------------------------------------------------------------------

TEST_F(LibraryGuarantees, AClosingLeaderHasASuccessorBeforeItEnds) {
  start_all(state_machine_type<Count>());
  const std::uint64_t first = leader();
  EXPECT_TRUE(submit(first, "add"));
  process(first).may_end = true;
  process(first).held = {Worker::apply};
  const auto pending = begin(first, "add");  // keeps the member running for an election timeout
  run(5);
  process(first).member->close();
  run_until([this] { return leader() != 0; });
  EXPECT_FALSE(pending.result->has_value());
  EXPECT_EQ(await(pending).error().code, v1::ErrorCode::unknown);
}

TEST_F(LibraryGuarantees, AStoppedStateMachineCountsForTheQuorumUntilItsLogLimit) {
  configure = [](std::uint64_t, MemberConfig& config) { config.group.save_after_bytes = 5000; };
  start_mixed(state_machine_type<Count>(), state_machine_type<ThrowingCount>());
  EXPECT_TRUE(submit(1, "add"));
  run_until([this] { return status(3).stopped && leader() != 0 && leader() != 3; });
  EXPECT_EQ(times_logged(3, "at index 1, apply threw: broken"), 1);
  const std::uint64_t survivor = leader() == 1 ? 2 : 1;
  kill(leader());
  run_until([&] { return leader() == survivor; });
  submit_kilobytes(survivor, 3);
  EXPECT_FALSE(submit(survivor, std::string(2000, 'x')));
}

TEST_F(LibraryGuarantees, TheOthersKeepTheirLogForAStoppedStateMachine) {
  start_mixed(state_machine_type<Count>(), state_machine_type<ThrowingCount>());
  submit_kilobytes(1, 20);
  run(600);
  start(3, state_machine_type<Count>());
  run_until([this] { return status(3).applied == 20; });
  EXPECT_EQ(traces.counts["group.snapshot_offered"], 0);
}

TEST_F(LibraryGuarantees, AGroupThatIsNotOpenedCausesAWarningEverySixtyElectionTimeouts) {
  start(1, state_machine_type<Count>());
  start(2, state_machine_type<Count>());
  ASSERT_TRUE(start_member(3));
  submit_kilobytes(1, 3);
  run(12'000);
  EXPECT_GE(process(3).member->groups().backlog(1), 3U);
  EXPECT_EQ(times_logged(3, "the log is growing because a group was not opened"), 2);
  EXPECT_EQ(times_logged(1, "the log is growing"), 0);
}

// ---- damaged and differing states ---------------------------------------------------------------------------

TEST_F(LibraryGuarantees, AMissingSnapshotIsReportedAndThenFetched) {
  expect_missing_state_fetched(state_machine_type<Count>(), [this] {
    std::erase_if(nodes[2].disk.files, [](const auto& file) { return file.first.starts_with("group-1/"); });
  });
}

TEST_F(LibraryGuarantees, AMissingDirectoryIsReportedAndThenFetched) {
  expect_missing_state_fetched(state_machine_type<CountOnDisk>(nullptr),
                               [this] { std::filesystem::rename(root / "3/group-1/machine-1", root / "aside"); });
}

TEST_F(LibraryGuarantees, AMemberWithAnotherHashStopsAndKeepsItsData) {
  compare_often();
  start_mixed(state_machine_type<HashedCount<1>>(0U), state_machine_type<HashedCount<1>>(7U));
  process(3).may_end = true;
  submit_kilobytes(1, 1);
  run_until([this] { return process(3).member->status().stopped.has_value(); });
  const Status restarted = start_member(3);
  ASSERT_FALSE(restarted);
  EXPECT_TRUE(restarted.error().text.contains("is quarantined")) << restarted.error().text;
  EXPECT_FALSE(process(3).files.list("group-1")->empty());
  kill(3);
  run(500);  // it may have been the leader
  EXPECT_EQ(submit(1, "add").value(), "2");
}

TEST_F(LibraryGuarantees, MembersOfDifferentVersionsAreNotCompared) {
  compare_often();
  start_mixed(state_machine_type<HashedCount<1>>(0U), state_machine_type<HashedCount<2>>(7U));
  EXPECT_TRUE(submit(1, "add"));
  run(3000);
  EXPECT_EQ(times_logged(leader(), "data inconsistency"), 0);
  EXPECT_FALSE(status(3).stopped);
}

// ---- saving -------------------------------------------------------------------------------------------------

TEST_F(LibraryGuarantees, ALargeStateIsSavedWhenTheLogHasGrownByItsSize) {
  start_all(state_machine_type<Count>());
  const auto saves_after = [this](int kilobytes) {
    submit_kilobytes(1, kilobytes);
    run(300);
    return group(1).status().saves;
  };
  EXPECT_TRUE(submit(1, "grow"));
  EXPECT_EQ(saves_after(0), 0U);
  EXPECT_EQ(saves_after(1), 1U);
  EXPECT_EQ(saves_after(7), 1U);
  EXPECT_EQ(saves_after(7), 2U);
}

TEST_F(LibraryGuarantees, AStateOnDiskCommitsAfterItsRepliesAndIsCopiedOnlyOnDemand) {
  start_mixed(state_machine_type<CountOnDisk>(nullptr), state_machine_type<CountOnDisk>(&calls));
  run(200);
  EXPECT_TRUE(submit(3, "add"));
  EXPECT_TRUE(submit(3, "add"));
  EXPECT_EQ(std::exchange(calls, ""), "apply apply ");
  run(500);  // ten commit intervals
  EXPECT_EQ(std::exchange(calls, ""), "commit ");
  EXPECT_TRUE(submit(3, "add"));
  Awaited<std::uint64_t> backup;
  group(3).backup(root / "backup", backup.done());
  EXPECT_TRUE(await(backup));
  EXPECT_EQ(calls, "apply commit copy_to ");
}

// ---- quiescence ---------------------------------------------------------------------------------------------

class LibraryQuiescence : public LibraryGuarantees, public testing::WithParamInterface<v1::Protocol> {};
INSTANTIATE_TEST_SUITE_P(All, LibraryQuiescence,
                         testing::Values(v1::Protocol::raft, v1::Protocol::multi_paxos, v1::Protocol::zab));

TEST_P(LibraryQuiescence, BeginsAtGroupFiveAndEndsWhenTheLeaderFreezes) {
  protocol = GetParam();
  start_all(state_machine_type<Count>());
  for (const std::uint64_t number : kNumbers) {
    EXPECT_TRUE(open(number, 4, state_machine_type<Count>()));
    EXPECT_TRUE(open(number, 5, state_machine_type<Count>()));
  }
  run(1000);
  for (const std::uint64_t number : kNumbers) {
    const MemberGroups& groups = process(number).member->groups();
    EXPECT_FALSE(groups.core_status(4).is_quiesced);
    EXPECT_EQ(groups.core_status(5).is_quiesced, protocol != v1::Protocol::multi_paxos);
  }
  const auto leads = [this](std::uint64_t number) { return process(number).member->status_of(5).is_leader; };
  const std::uint64_t frozen = std::stoull(process(1).member->status_of(5).leader);
  stand_still(frozen);
  run_until([&] { return leads(after(frozen)) || leads(after(after(frozen))); });
}

}  // namespace
}  // namespace quorate::library::guarantees_test
