#include "etcd/files/member_folder_removal.h"

#include <cstdlib>
#include <fstream>

#include <gtest/gtest.h>

#include "base/text.h"
#include "env/posix/data_directory.h"
#include "server/data/wal_directory.h"

namespace quorate::etcd::member_folder_removal_test {
namespace {

namespace fs = std::filesystem;

/// A member with --wal-dir, whose folder `member` was removed.
class MemberFolderRemoval : public ::testing::Test {
 protected:
  MemberFolderRemoval() {
    const std::uint64_t id =
        posix::DataDirectory::open(data_, {ClusterId(1), NodeId(1), "raft"}, {}, {}, {.has_marker = true})
            .value()
            .data_dir_id();
    EXPECT_TRUE(server::prepare_wal_directory(data_, wal_, id));
    aside_ = std::string(server::kRemovedPrefix) + hex(id);
    fs::create_directory(data_ / "engine");
    fs::remove_all(data_ / "member");
  }
  ~MemberFolderRemoval() override { fs::remove_all(root_); }

  Status start(const OtherServices& others = {}) {
    server::MemberOptions options;
    options.data_dir = data_;
    server::EventLog log({}, "error", {});
    return set_aside_if_removed(options, others, log);
  }
  void crash_after_first_move() {
    fs::create_directory(moving_);
    fs::rename(data_ / "identity", moving_ / "identity");
  }

  std::string pattern_ = "/tmp/quorate-member-folder-XXXXXX";
  const fs::path root_ = ::mkdtemp(pattern_.data());
  const fs::path data_ = root_ / "data";
  const fs::path moving_ = data_ / "removed-member.moving";
  const fs::path wal_ = root_ / "wal";
  std::string aside_;
};

TEST_F(MemberFolderRemoval, MovesNothingWhileTheFolderExists) {
  fs::create_directory(data_ / "member");
  EXPECT_TRUE(start());
  EXPECT_TRUE(fs::exists(data_ / "identity"));
}

TEST_F(MemberFolderRemoval, SetsOnlyTheNodesDataAside) {
  fs::create_directory(data_ / "foreign");
  EXPECT_TRUE(start());
  for (const fs::path& path : {data_ / "foreign", data_ / aside_ / "identity", data_ / aside_ / "engine",
                               data_ / aside_ / "member", wal_ / aside_ / "owner"}) {
    EXPECT_TRUE(fs::exists(path)) << path;
  }
}

TEST_F(MemberFolderRemoval, KeepsDataThatWasSetAsideEarlier) {
  fs::create_directories(data_ / aside_ / "engine");
  EXPECT_TRUE(start());
  EXPECT_TRUE(fs::exists(data_ / (aside_ + "-again") / "identity"));
}

TEST_F(MemberFolderRemoval, LeavesTheLogOfAnotherMember) {
  std::ofstream(wal_ / "owner") << "another member";
  EXPECT_TRUE(start());
  EXPECT_TRUE(fs::exists(wal_ / "owner"));
}

TEST_F(MemberFolderRemoval, IsRefusedIfAnotherServiceMayHaveData) {
  fs::remove_all(wal_);
  EXPECT_FALSE(start({.are_wanted = true, .name_of = {}}));
  EXPECT_TRUE(fs::exists(data_ / "identity"));
}

TEST_F(MemberFolderRemoval, ContinuesAfterACrash) {
  crash_after_first_move();
  EXPECT_TRUE(start());
  EXPECT_TRUE(fs::exists(data_ / aside_ / "engine"));
}

TEST_F(MemberFolderRemoval, DoesNotContinueWithTheDataOfALaterMember) {
  crash_after_first_move();
  fs::copy_file(moving_ / "identity", data_ / "identity");
  EXPECT_FALSE(start());
  EXPECT_TRUE(fs::exists(data_ / "engine"));
}

}  // namespace
}  // namespace quorate::etcd::member_folder_removal_test
