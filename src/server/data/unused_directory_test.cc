#include "server/data/unused_directory.h"

#include <cstdlib>
#include <filesystem>
#include <fstream>

#include <gtest/gtest.h>

#include "env/posix/data_directory.h"
#include "server/data/rejoin.h"
#include "wal/log_format.h"

namespace quorate::server::unused_directory_test {
namespace {

namespace fs = std::filesystem;

/// A data directory whose log has a segment without frames.
class UnusedDirectory : public ::testing::Test {
 protected:
  UnusedDirectory() {
    char name[] = "/tmp/quorate-unused-XXXXXX";
    data_ = ::mkdtemp(name);
    EXPECT_TRUE(posix::DataDirectory::open(data_, {ClusterId(1), NodeId(1), "raft"}, {}, {}, {.has_marker = true}));
    fs::create_directory(data_ / "log");
    write_segment("segment-1", '\0');
  }
  ~UnusedDirectory() override { fs::remove_all(data_); }

  void write_segment(const char* name, char content) const {
    std::ofstream(data_ / "log" / name) << std::string(wal::kSegmentHeaderBytes, 'h') << std::string(100, content);
  }
  fs::path data_;
};

TEST_F(UnusedDirectory, AFrameInAnySegmentMakesTheIdentityPermanent) {
  EXPECT_TRUE(is_unused(data_));
  EXPECT_FALSE(is_bootstrapped(data_));
  for (const bool is_first : {true, false}) {
    write_segment("segment-1", is_first ? 'x' : '\0');
    write_segment("segment-2", is_first ? '\0' : 'x');
    EXPECT_FALSE(is_unused(data_));
    EXPECT_TRUE(is_bootstrapped(data_));
  }
}

TEST_F(UnusedDirectory, IsNotBootstrappedWithoutItsMarkerOrItsIdentity) {
  write_segment("segment-1", 'x');
  for (const char* const name : {"member", "identity"}) {
    fs::remove_all(data_ / name);
    EXPECT_FALSE(is_bootstrapped(data_)) << name;
  }
}

TEST_F(UnusedDirectory, ALogThatMayBeElsewhereCountsAsUsed) {
  fs::rename(data_ / "log", data_ / "mount");
  EXPECT_FALSE(is_unused(data_));
  fs::create_symlink(data_ / "mount", data_ / "log");
  EXPECT_FALSE(is_unused(data_));
  std::ofstream(data_ / "mount/owner").close();
  EXPECT_TRUE(is_unused(data_));
}

TEST_F(UnusedDirectory, AMemberThatRejoinsKeepsItsIdentity) {
  fs::create_directory(data_ / (std::string(kQuarantinedDataPrefix) + "1"));
  EXPECT_FALSE(is_unused(data_));
}

TEST_F(UnusedDirectory, EachLaterFileShowsThatTheNodeHasRun) {
  for (const char* const name : {"engine", "met_lives"}) {
    EXPECT_FALSE(has_run(data_));
    std::ofstream(data_ / name).close();
    EXPECT_TRUE(has_run(data_)) << name;
    fs::remove(data_ / name);
  }
}

TEST_F(UnusedDirectory, AnUnreadableSegmentCountsAsUsed) {
  // The first cannot be opened. Reading the start of the second fails with EIO.
  for (const char* const target : {"missing", "/proc/self/mem"}) {
    fs::create_symlink(target, data_ / "log/segment-2");
    EXPECT_FALSE(is_unused(data_)) << target;
    fs::remove(data_ / "log/segment-2");
  }
}

TEST_F(UnusedDirectory, AFolderInTheLogIsNoSegment) {
  fs::create_directory(data_ / "log/lost+found");
  EXPECT_TRUE(is_unused(data_));
}

}  // namespace
}  // namespace quorate::server::unused_directory_test
