// Frozen views, failed copies and the journal of commits.

#include <fstream>
#include <stdexcept>
#include <string>

#include "library/service/members_for_test.h"
#include "library/state/commit_journal.h"

namespace quorate::library::on_disk_test {
namespace {

using v1::detail::state_machine_type;

/// Shared by a test and its state machines.
struct Control {
  int open_views = 0;
  bool fails = false;
  std::uintmax_t max_scratch_bytes = 0;
  v1::Path frozen_path = "text";
};

/// Appends each command to its file, at the next commit. Each commit ends with its index.
struct Appender {
  Appender(const v1::Path& directory, Control* the_control) : file(directory / "text"), control(the_control) {
    std::ofstream(file, std::ios::app).flush();
    std::ifstream in(file);
    for (std::string part; in >> part >> index;) {
      text += part;
    }
  }
  std::string apply(v1::Step /*step*/, std::string_view command) {
    uncommitted += command;
    return std::to_string((text += command).size());
  }
  void commit(std::uint64_t up_to) {
    std::ofstream(file, std::ios::app) << std::exchange(uncommitted, "") << ' ' << (index = up_to) << ' ';
  }
  [[nodiscard]] std::uint64_t committed() const { return index; }

  v1::Path file;
  Control* control;
  std::uint64_t index = 0;
  std::string text;
  std::string uncommitted;
};

struct Freezing : Appender {
  using Appender::Appender;
  [[nodiscard]] v1::FrozenView freeze() const {
    if (control->fails) {
      throw std::runtime_error("not now");
    }
    ++control->open_views;
    return {{{control->frozen_path, std::filesystem::file_size(file)}}, [own = control] { --own->open_views; }};
  }
};

/// Each command takes 500 bytes of a scratch file until the next commit.
struct Swelling : Freezing {
  using Freezing::Freezing;
  std::string apply(v1::Step step, std::string_view command) {
    std::ofstream(scratch(), std::ios::app) << std::string(500, 'x');
    control->max_scratch_bytes = std::max(control->max_scratch_bytes, std::filesystem::file_size(scratch()));
    return Freezing::apply(step, command);
  }
  void commit(std::uint64_t up_to) {
    Freezing::commit(up_to);
    std::filesystem::remove(scratch());
  }
  [[nodiscard]] v1::Path scratch() const { return file.parent_path() / "scratch"; }
};

struct Copying : Appender {
  using Appender::Appender;
  void copy_to(const v1::Path& directory) const {
    std::filesystem::copy_file(file, directory / "text");
    if (control->fails) {
      throw std::runtime_error("not now");
    }
  }
};

class StateOnDisk : public TestMembers {
 protected:
  void TearDown() override { nodes.clear(); }  // the members use `control`

  Awaited<std::uint64_t> begin_backup(std::uint64_t number) {
    Awaited<std::uint64_t> call;
    group(number).backup(root / "backup", call.done());
    return call;
  }

  void write(std::uint64_t number, int commands) {
    for (int i = 0; i < commands; ++i) {
      ASSERT_TRUE(submit(number, std::string(100, 'x')));
    }
    run(600);
  }

  void expect_failure_ends_only_the_copy(const v1::detail::StateMachineType& type) {
    start_all(type);
    const std::uint64_t first = leader();
    const std::uint64_t late = after(first);
    kill(late);
    write(first, 40);
    control.fails = true;
    start(late, type);
    const v1::Result<std::uint64_t> backup = await(begin_backup(first));
    ASSERT_FALSE(backup);
    EXPECT_EQ(backup.error().code, v1::ErrorCode::io);
    EXPECT_TRUE(backup.error().text.ends_with("threw: not now")) << backup.error().text;
    run(2500);
    const auto warnings = std::ranges::count_if(
        process(first).log, [](const std::string& line) { return line.starts_with("cannot send a snapshot"); });
    EXPECT_TRUE(warnings >= 2 && warnings <= 3) << warnings << " attempts, with ten election timeouts between them";
    EXPECT_EQ(leader(), first);
    EXPECT_EQ(submit(first, "y").value(), "4001");
    EXPECT_EQ(std::distance(std::filesystem::directory_iterator(root / std::to_string(first) / "group-1"), {}), 1);
    EXPECT_FALSE(std::filesystem::exists(root / "backup.part"));
    control.fails = false;
    run(1500);
    EXPECT_EQ(submit(late, "y").value(), "4002");
  }

  [[nodiscard]] std::size_t count_journals(std::uint64_t number) const {
    const auto is_journal = [](const auto& file) { return file.first.ends_with("-journal"); };
    return static_cast<std::size_t>(std::ranges::count_if(nodes[number - 1].disk.files, is_journal));
  }

  Control control;
  const v1::detail::StateMachineType freezing = state_machine_type<Freezing>(&control);
};

TEST_F(StateOnDisk, AFailedCopyEndsOnlyItsTransferOrBackup) {
  expect_failure_ends_only_the_copy(state_machine_type<Copying>(&control));
}

TEST_F(StateOnDisk, AFailedFreezeEndsOnlyItsTransferOrBackup) { expect_failure_ends_only_the_copy(freezing); }

TEST_F(StateOnDisk, AViewStaysOpenWhileCommandsGoOnAndIsThenReleased) {
  start_all(freezing);
  write(1, 10);
  process(1).held = {Worker::saving};
  const Awaited<std::uint64_t> backup = begin_backup(1);
  run_until([this] { return control.open_views == 1; });
  write(1, 10);
  EXPECT_EQ(control.open_views, 1);
  process(1).held = {};
  EXPECT_EQ(await(backup).value(), 10U);
  run(50);
  EXPECT_EQ(control.open_views, 0);
}

TEST_F(StateOnDisk, AViewEndsIfTheFilesGrowTooMuch) {
  start_all(freezing);
  process(1).held = {Worker::saving};
  const Awaited<std::uint64_t> backup = begin_backup(1);
  run_until([this] { return control.open_views == 1; });
  write(1, 140);
  EXPECT_EQ(control.open_views, 1) << "the limit is 16 times save_after_bytes";
  write(1, 30);
  EXPECT_EQ(control.open_views, 0);
  process(1).held = {};
  const v1::Result<std::uint64_t> result = await(backup);
  ASSERT_FALSE(result);
  EXPECT_TRUE(result.error().text.contains("and the limit is 16000")) << result.error().text;
  EXPECT_TRUE(await(begin_backup(1)));
}

TEST_F(StateOnDisk, FilesThatGrowAreCommittedBetweenQueuedCommands) {
  const v1::detail::StateMachineType swelling = state_machine_type<Swelling>(&control);
  start_all(swelling);
  const std::uint64_t first = leader();
  const std::uint64_t late = after(first);
  process(late).held = {Worker::apply};
  for (int i = 0; i < 6; ++i) {
    ASSERT_TRUE(submit(first, "x"));
  }
  run(5);
  process(late).held = {};
  ASSERT_TRUE(process(late).run_jobs());
  EXPECT_EQ(control.max_scratch_bytes, 1500U) << "the limit is 1000, and two files are measured after two commands";

  kill(late);  // before its loop has heard of these commits
  start(late, swelling);
  EXPECT_EQ(submit(late, "x").value(), "7");
}

TEST_F(StateOnDisk, AViewWithAPathOutsideTheDirectoryIsRefusedAndReleased) {
  start_all(freezing);
  for (const char* const path : {"../text", "/etc/hostname", "", "."}) {
    control.frozen_path = path;
    const v1::Result<std::uint64_t> backup = await(begin_backup(1));
    ASSERT_FALSE(backup) << path;
    EXPECT_TRUE(backup.error().text.contains("must be inside the directory")) << backup.error().text;
    EXPECT_EQ(control.open_views, 0);
  }
}

TEST_F(StateOnDisk, AStateFileThatWasNeverCommittedDoesNotHideTheJournal) {
  start_all(freezing);
  write(1, 1);
  kill(1);
  fakes::TestDisk& disk = nodes[0].disk;
  const auto is_state = [](const auto& file) { return file.first.starts_with("group-1/state-"); };
  const std::string last = std::ranges::find_if(disk.files, is_state)->first;
  GroupFiles files(group_of(1), {}, begin_process(1).files);
  const LogIndex later(std::stoull(last.substr(last.rfind('-') + 1)) + 3);
  ASSERT_TRUE(CommitJournal(files).write({Generation(1), later}, {.is_on_disk = true, .index = 99}));
  start(1, freezing);
  for (int commit = 0; commit < 6; ++commit) {
    write(1, 1);
  }
  start(1, freezing);
  EXPECT_EQ(submit(1, "y").value(), "701");
}

TEST_F(StateOnDisk, ATornEndOfTheJournalIsIgnoredAndOtherDamageIsRepaired) {
  start_all(freezing);
  const v1::Once once{open_session(1), 1};
  write(1, 1);
  EXPECT_EQ(submit(1, "y", once).value(), "101");
  write(1, 1);
  ASSERT_EQ(count_journals(1), 1U);
  const auto restart_after = [this](const std::function<void(std::string&)>& change) {
    kill(1);
    for (auto& [path, content] : nodes[0].disk.files) {
      if (path.ends_with("-journal")) {
        change(content.durable);
      }
    }
    start(1, freezing);
    run(300);
  };
  restart_after([](std::string& journal) { journal += "torn"; });
  EXPECT_FALSE(status(1).stopped);
  restart_after([](std::string& journal) { journal[10] ^= 1; });
  ASSERT_TRUE(status(1).stopped);
  EXPECT_TRUE(status(1).stopped->text.contains("is damaged at byte 0")) << status(1).stopped->text;
  start(1, freezing);
  EXPECT_EQ(submit(1, "y", once).value(), "101");
}

}  // namespace
}  // namespace quorate::library::on_disk_test
