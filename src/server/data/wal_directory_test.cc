// The directory of --wal-dir: found again, moved, missing, and never taken from another member.

#include "server/data/wal_directory.h"

#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <string>

#include <fcntl.h>
#include <gtest/gtest.h>

#include "server/data/unused_directory.h"

namespace quorate::server {
namespace {

namespace fs = std::filesystem;

constexpr std::uint64_t kDataDirId = 0xBEEF;

class WalDirectoryTest : public ::testing::Test {
 protected:
  WalDirectoryTest() {
    char name[] = "/tmp/quorate-log-place-XXXXXX";
    root_ = ::mkdtemp(name);
    data_ = root_ + "/data";
    fast_ = root_ + "/fast";
    fs::create_directory(data_);
  }
  ~WalDirectoryTest() override { fs::remove_all(root_); }

  /// Opens the directories as a node does. Returns the error's text.
  std::string start(const std::string& wal_dir, std::uint64_t data_dir_id = kDataDirId) {
    const auto lock = prepare_wal_directory(data_, wal_dir, data_dir_id);
    if (!lock) {
      return lock.error().text;
    }
    std::ofstream(data_ + "/log/segment-000001") << std::string(8192, 'x');
    fs::create_directory(data_ + "/engine");
    return "";
  }
  void expect_refusal(const std::string& wal_dir, const std::string& words, std::uint64_t data_dir_id = kDataDirId) {
    const std::string text = start(wal_dir, data_dir_id);
    EXPECT_NE(text.find(words), std::string::npos) << text;
  }

  std::string root_;
  std::string data_;
  std::string fast_;
};

TEST_F(WalDirectoryTest, TheLogIsInTheDataDirectoryIfNothingElseIsSaid) {
  EXPECT_EQ(start(""), "");
  EXPECT_EQ(start(""), "");
  EXPECT_TRUE(fs::is_directory(fs::symlink_status(data_ + "/log")));
  EXPECT_EQ(start(data_ + "/log/"), "") << "the same directory";
}

TEST_F(WalDirectoryTest, TheLockedFileIsOpenForWritingAsNfsRequires) {
  const Result<posix::Descriptor> lock = prepare_wal_directory(data_, fast_, kDataDirId);
  ASSERT_TRUE(lock);
  EXPECT_EQ(::fcntl(lock->get(), F_GETFL) & O_ACCMODE, O_RDWR);
  expect_refusal(fast_, "is in use by another process");
}

TEST_F(WalDirectoryTest, AnotherDirectoryIsFoundAgainWithoutTheFlag) {
  EXPECT_EQ(start(fast_), "");
  EXPECT_TRUE(fs::exists(fast_ + "/segment-000001"));
  EXPECT_EQ(start(fast_), "");
  EXPECT_EQ(start(""), "");
}

TEST_F(WalDirectoryTest, AnotherDirectoryThanBeforeIsRefused) {
  EXPECT_EQ(start(fast_), "");
  expect_refusal(root_ + "/new", "has its log in '" + fast_ + "', not in --wal-dir=" + root_ + "/new");
  EXPECT_FALSE(fs::exists(root_ + "/new"));
  fs::rename(fast_, root_ + "/new");
  EXPECT_EQ(start(root_ + "/new"), "") << "it was moved";
  EXPECT_EQ(start(""), "");
}

TEST_F(WalDirectoryTest, ALogInTheDataDirectoryIsMovedByHand) {
  EXPECT_EQ(start(""), "");
  expect_refusal(fast_, "run: mv " + data_ + "/log " + fast_ + ", and start the node with --wal-dir=" + fast_);
  fs::create_directory(fast_);
  expect_refusal(fast_, "run: mv " + data_ + "/log " + fast_ + "/log, and");
  fs::rename(data_ + "/log", fast_ + "/log");
  expect_refusal("", "is missing; if it was moved, specify its location with --wal-dir");
  expect_refusal(root_ + "/new", "is missing");
  EXPECT_EQ(start(fast_ + "/log"), "");
}

TEST_F(WalDirectoryTest, ADiskThatIsNotMountedStopsTheNode) {
  EXPECT_EQ(start(fast_), "");
  fs::rename(fast_, root_ + "/unmounted");
  for (const std::string& flag : {std::string(), fast_}) {
    expect_refusal(flag, "the log is not there; is its disk mounted?");
  }
  EXPECT_FALSE(is_unused(data_)) << "so its identity stays";
  fs::create_directory(fast_);
  expect_refusal(fast_, "is its disk mounted?");
  EXPECT_FALSE(is_unused(data_));
}

TEST_F(WalDirectoryTest, TheLogOfAnotherMemberIsNeverTaken) {
  EXPECT_EQ(start(fast_), "");
  const std::string first = std::exchange(data_, root_ + "/other");
  fs::create_directory(data_);
  expect_refusal(fast_, "is not empty, and does not contain the log of data directory '" + data_ + "'", 7);
  const auto held = prepare_wal_directory(first, fast_, kDataDirId);
  ASSERT_TRUE(held.has_value());
  fs::copy(first, data_, fs::copy_options::copy_symlinks | fs::copy_options::recursive);
  expect_refusal(fast_, "is in use by another process; was data directory '" + data_ + "' copied?");
}

TEST_F(WalDirectoryTest, AFailedFirstStartBlocksNothing) {
  ASSERT_TRUE(prepare_wal_directory(data_, "", kDataDirId).has_value());
  EXPECT_TRUE(is_unused(data_));
  EXPECT_EQ(start(fast_), "");
  EXPECT_FALSE(is_unused(data_));
}

}  // namespace
}  // namespace quorate::server
