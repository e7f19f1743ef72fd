#include "env/posix/file_replacement.h"

#include <csignal>
#include <cstdlib>
#include <filesystem>
#include <set>
#include <string>

#include <fcntl.h>
#include <gtest/gtest.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <unistd.h>

#include "env/posix/input/text_file.h"

namespace quorate::posix {
namespace {

class FileReplacementTest : public testing::Test {
 protected:
  using Names = std::set<std::string>;

  void SetUp() override {
    ASSERT_NE(::mkdtemp(folder_.data()), nullptr);
    ASSERT_TRUE(replace_file(path("file"), "old"));
  }
  void TearDown() override { std::filesystem::remove_all(folder_); }

  [[nodiscard]] std::string path(const std::string& name) const { return folder_ + "/" + name; }
  [[nodiscard]] std::string content(const std::string& name) const {
    return read_small_file(path(name)).value_or("unreadable");
  }
  [[nodiscard]] struct stat status(const std::string& name) const {
    struct stat found{};
    EXPECT_EQ(::lstat(path(name).c_str(), &found), 0);
    return found;
  }
  [[nodiscard]] Names names() const {
    Names found;
    for (const auto& entry : std::filesystem::directory_iterator(folder_)) {
      found.insert(entry.path().filename());
    }
    return found;
  }

 private:
  std::string folder_ = testing::TempDir() + "quorate-replacement-XXXXXX";
};

TEST_F(FileReplacementTest, TheOldFileStaysUntilTheCommit) {
  Result<FileReplacement> file = FileReplacement::begin(path("file"), {.suffix = ".part"});
  ASSERT_TRUE(file && file->append("ne") && file->append("w"));
  EXPECT_EQ(file->temporary_path(), path("file.part"));
  EXPECT_EQ(content("file.part"), "new");
  EXPECT_EQ(content("file"), "old");
  ASSERT_TRUE(file->commit());
  EXPECT_EQ(content("file"), "new");
  EXPECT_EQ(names(), Names{"file"});
}

TEST_F(FileReplacementTest, AnAbandonedFileIsDeleted) {
  {
    Result<FileReplacement> file = FileReplacement::begin(path("file"));
    ASSERT_TRUE(file && file->append("new"));
  }
  EXPECT_EQ(content("file"), "old");
  EXPECT_EQ(names(), Names{"file"});
}

TEST_F(FileReplacementTest, ALinkOrFifoAtTheTemporaryNameIsNotOpened) {
  ASSERT_TRUE(replace_file(path("other"), "untouched"));
  const auto expect_replaced = [this](const std::string& text) {
    EXPECT_TRUE(replace_file(path("file"), text)) << text;
    EXPECT_EQ(content("file"), text);
    EXPECT_TRUE(S_ISREG(status("file").st_mode)) << text;
    EXPECT_EQ(content("other"), "untouched") << text;
    EXPECT_EQ(names(), (Names{"file", "other"})) << text;
  };
  std::filesystem::create_symlink(path("other"), path("file.new"));
  expect_replaced("symbolic link");
  std::filesystem::create_symlink(path("missing"), path("file.new"));
  expect_replaced("dangling link");
  std::filesystem::create_hard_link(path("other"), path("file.new"));
  expect_replaced("hard link");
  ASSERT_EQ(::mkfifo(path("file.new").c_str(), 0600), 0);
  expect_replaced("FIFO");
}

TEST_F(FileReplacementTest, AFailedWriteLeavesOnlyTheOldFile) {
  rlimit before{};
  ASSERT_EQ(::getrlimit(RLIMIT_FSIZE, &before), 0);
  const rlimit small{.rlim_cur = 4, .rlim_max = before.rlim_max};
  const auto handler = std::signal(SIGXFSZ, SIG_IGN);
  ASSERT_EQ(::setrlimit(RLIMIT_FSIZE, &small), 0);
  const Status replaced = replace_file(path("file"), "too long");
  ::setrlimit(RLIMIT_FSIZE, &before);
  std::signal(SIGXFSZ, handler);
  ASSERT_FALSE(replaced);
  EXPECT_EQ(replaced.error().text, "cannot write '" + path("file") + "': File too large");
  EXPECT_EQ(content("file"), "old");
  EXPECT_EQ(names(), Names{"file"});
}

TEST_F(FileReplacementTest, AFailedRenameLeavesNoTemporaryFile) {
  std::filesystem::create_directory(path("folder"));
  EXPECT_FALSE(replace_file(path("folder"), "new"));
  EXPECT_EQ(names(), (Names{"file", "folder"}));
}

TEST_F(FileReplacementTest, AnErrorNamesTheObstacle) {
  std::filesystem::create_directory(path("file.new"));
  EXPECT_EQ(replace_file(path("file"), "new").error().text, "cannot create '" + path("file.new") + "': File exists");
  EXPECT_EQ(content("file"), "old");
  EXPECT_EQ(replace_file(path("missing/file"), "new").error().code, ErrorCode::not_found);
}

TEST_F(FileReplacementTest, TheFileIsPrivateUnlessAModeIsGiven) {
  EXPECT_EQ(status("file").st_mode & 0777, 0600U);
  const mode_t mask = ::umask(022);
  EXPECT_TRUE(replace_file(path("file"), "new", {.mode = 0666}));
  ::umask(mask);
  EXPECT_EQ(status("file").st_mode & 0777, 0644U);
}

TEST_F(FileReplacementTest, TheFileGetsTheGivenOwnerOrIsNotWritten) {
  const FileOwner other{.user = ::geteuid() + 1, .group = ::getegid() + 1};
  // Only root may give a file away.
  const bool is_replaced = replace_file(path("file"), "new", {.owner = other}).has_value();
  EXPECT_EQ(status("file").st_uid, is_replaced ? other.user : ::geteuid());
  EXPECT_EQ(status("file").st_gid == other.group, is_replaced);
  EXPECT_EQ(content("file"), is_replaced ? "new" : "old");
  EXPECT_EQ(names(), Names{"file"});
}

TEST_F(FileReplacementTest, AnOpenDirectoryIsUsedInsteadOfItsPath) {
  const Descriptor directory(::open(path(".").c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC));
  EXPECT_TRUE(replace_file(path("moved/file"), "new", {.directory = &directory}));
  EXPECT_EQ(content("file"), "new");
  EXPECT_TRUE(FileReplacement::begin(path("moved/abandoned"), {.directory = &directory}));
  EXPECT_EQ(names(), Names{"file"});
}

}  // namespace
}  // namespace quorate::posix
