#include "library/runtime/data_directory.h"

#include <cstdlib>
#include <filesystem>
#include <fstream>

#include <gtest/gtest.h>

#include "library/service/member_options.h"

namespace quorate::library {
namespace {

namespace fs = std::filesystem;

struct LibraryDirectory : testing::Test {
  LibraryDirectory() {
    EXPECT_NE(::mkdtemp(root.data()), nullptr);
    options.directory = root;
  }
  ~LibraryDirectory() override { fs::remove_all(root); }

  std::string root = fs::temp_directory_path() / "quorate-directory-XXXXXX";
  v1::Options options{.name = "a", .members = {{"a", "host:1"}}};
};

TEST_F(LibraryDirectory, BelongsToOneMemberAndProtocol) {
  const struct {
    std::uint64_t listed;
    std::string urls;
    const char* protocol;
    const char* error;
  } rows[] = {
      {2, urls_of({"a", "host:1"}), "raft", "belongs to a server"},
      {1, "http://host:1", "raft", "belongs to a server"},
      {1, urls_of({"b", "host:1"}), "raft", "belongs to 'b'"},
      {1, urls_of({"a", "host:1"}), "restoring", "unfinished restore"},
      {1, urls_of({"a", "host:1"}), "zab", "has the protocol zab"},
  };
  for (const auto& row : rows) {
    fs::remove_all(root);
    ASSERT_TRUE(posix::DataDirectory::open(root, {ClusterId(7), NodeId(1), row.protocol},
                                           {.members = {{NodeId(row.listed), row.urls}}}));
    const auto stored = stored_identity(options);
    ASSERT_FALSE(stored) << row.error;
    EXPECT_EQ(stored.error().code, ErrorCode::foreign);
    EXPECT_TRUE(stored.error().text.contains(row.error)) << stored.error().text;
  }
}

TEST_F(LibraryDirectory, RemembersWhetherItsMemberHasJoined) {
  for (const bool bootstrapped : {false, true}) {
    fs::remove_all(root);
    EXPECT_FALSE(stored_identity(options).value());
    cluster::ClusterIdentity identity = initial_member_identity(options);
    identity.bootstrapped = bootstrapped;
    ASSERT_TRUE(open_directory(options, identity));
    EXPECT_EQ(stored_identity(options).value().value().bootstrapped, bootstrapped);
  }
}

TEST_F(LibraryDirectory, OnlyTheHolderOfTheLockDeletesTheTemporaryCopy) {
  const auto open = [this] { return open_directory(options, initial_member_identity(options)); };
  {
    const auto locked = open();
    EXPECT_TRUE(make_temporary_copy(root));
    EXPECT_FALSE(open());
    EXPECT_TRUE(fs::exists(options.directory / kTemporaryCopy / "identity"));
  }
  EXPECT_TRUE(open());
  EXPECT_FALSE(fs::exists(options.directory / kTemporaryCopy));
}

TEST_F(LibraryDirectory, ACopyFailsIfAnyFileFails) {
  fs::create_symlink("target", options.directory / "link");
  EXPECT_FALSE(make_temporary_copy(root));
}

TEST_F(LibraryDirectory, AFailedRestoreDeletesOnlyItsOwnFiles) {
  const std::map<v1::GroupNumber, v1::Path> backups{{1, options.directory / "missing"}};
  fs::create_directory(options.directory / "lost+found");
  EXPECT_EQ(restore_directory(options, {}).error().code, ErrorCode::invalid);
  options.join = true;
  EXPECT_EQ(restore_directory(options, backups).error().code, ErrorCode::invalid);
  options.join = false;
  EXPECT_EQ(restore_directory(options, backups).error().code, ErrorCode::io);
  EXPECT_TRUE(fs::remove(options.directory / "lost+found") && fs::is_empty(root));

  std::ofstream(options.directory / "notes") << "of the user";
  EXPECT_EQ(restore_directory(options, backups).error().code, ErrorCode::foreign);
  EXPECT_TRUE(fs::exists(options.directory / "notes"));
}

}  // namespace
}  // namespace quorate::library
