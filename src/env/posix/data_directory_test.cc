// A data directory's lock, identity and incarnation, and the text of each error.

#include "env/posix/data_directory.h"

#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <sstream>
#include <string>

#include <gtest/gtest.h>
#include <sys/stat.h>
#include <unistd.h>

namespace quorate::posix {
namespace {

class DataDirectoryTest : public ::testing::Test {
 protected:
  DataDirectoryTest() {
    char name[] = "/tmp/quorate-data-XXXXXX";
    root_ = ::mkdtemp(name);
    path_ = root_ + "/n1.quorate";
  }
  ~DataDirectoryTest() override { std::filesystem::remove_all(root_); }

  const DataOrigin origin_{.kind = DataOrigin::Kind::bootstrapped, .members = {{NodeId(7), "http://a:1,http://b:1"}}};

  void expect_refusal(ErrorCode code, const std::string& words, const DataIdentity& as) {
    const auto opened = DataDirectory::open(path_, as, origin_);
    ASSERT_FALSE(opened.has_value());
    EXPECT_EQ(opened.error().code, code) << opened.error().text;
    EXPECT_NE(opened.error().text.find(words), std::string::npos) << opened.error().text;
    EXPECT_NE(opened.error().text.find(path_), std::string::npos) << opened.error().text;
  }

  const DataIdentity me_{ClusterId(0xABCD), NodeId(0x8e9e05c52164694d), "raft"};
  std::string root_;
  std::string path_;
};

TEST_F(DataDirectoryTest, EveryStartIsALaterIncarnation) {
  for (std::uint64_t start = 1; start <= 3; ++start) {
    const auto opened = DataDirectory::open(path_, me_, origin_);
    ASSERT_TRUE(opened.has_value()) << opened.error().text;
    EXPECT_EQ(opened->incarnation(), Incarnation(start));
    EXPECT_EQ(opened->is_new(), start == 1);
    EXPECT_EQ(opened->identity(), me_);
  }
  struct stat about{};
  ASSERT_EQ(::stat(path_.c_str(), &about), 0);
  EXPECT_EQ(about.st_mode & 0777, 0700U);
}

TEST_F(DataDirectoryTest, ASecondProcessIsRefusedByPid) {
  const auto first = DataDirectory::open(path_, me_, origin_);
  ASSERT_TRUE(first.has_value());
  expect_refusal(ErrorCode::busy, "(pid " + std::to_string(::getpid()) + ")", me_);
}

TEST_F(DataDirectoryTest, AnotherMemberClusterOrProtocolIsForeign) {
  ASSERT_TRUE(DataDirectory::open(path_, me_, origin_).has_value());
  expect_refusal(ErrorCode::foreign, "belongs to member 8e9e05c52164694d of cluster abcd (raft)",
                 {me_.cluster, NodeId(7), "raft"});
  expect_refusal(ErrorCode::foreign, "configured as member 8e9e05c52164694d of cluster 9 (raft)",
                 {ClusterId(9), me_.member, "raft"});
  expect_refusal(ErrorCode::foreign, "(zab)", {me_.cluster, me_.member, "zab"});
}

TEST_F(DataDirectoryTest, QuorumSizesNeverChange) {
  DataIdentity sized = me_;
  sized.quorum_sizes = {.phase_1 = 4, .phase_2 = 2};
  for (int start = 0; start < 2; ++start) {
    const auto opened = DataDirectory::open(path_, sized, origin_);
    ASSERT_TRUE(opened.has_value()) << opened.error().text;
    EXPECT_EQ(opened->identity(), sized);
  }
  const auto stored = DataDirectory::look(path_);
  ASSERT_TRUE(stored.has_value() && stored->has_value());
  EXPECT_EQ((*stored)->who, sized);
  expect_refusal(ErrorCode::foreign, "(raft, quorums of 4 and 2); this node is configured as", me_);
  sized.quorum_sizes.phase_2 = 3;
  expect_refusal(ErrorCode::foreign, "(raft, quorums of 4 and 3);", sized);
}

TEST_F(DataDirectoryTest, ItsIdNeverChanges) {
  const std::uint64_t data_dir_id = DataDirectory::open(path_, me_, origin_)->data_dir_id();
  EXPECT_NE(data_dir_id, 0U);
  EXPECT_EQ(DataDirectory::open(path_, me_, origin_)->data_dir_id(), data_dir_id);
  std::filesystem::remove_all(path_);
  EXPECT_NE(DataDirectory::open(path_, me_, origin_)->data_dir_id(), data_dir_id)
      << "another directory of the same member";
}

TEST_F(DataDirectoryTest, ARestoredClusterHasAnIdOfItsOwn) {
  DataIdentity restored = me_;
  restored.restored = 0x77;
  ASSERT_TRUE(DataDirectory::open(path_, restored, origin_).has_value());
  for (int start = 0; start < 2; ++start) {
    const auto opened = DataDirectory::open(path_, me_, origin_);
    ASSERT_TRUE(opened.has_value()) << opened.error().text;
    EXPECT_EQ(opened->identity(), restored);
    EXPECT_EQ(opened->cluster(), ClusterId(0xABCD ^ 0x77));
  }
  const DataIdentity other{ClusterId(9), me_.member, "raft"};
  expect_refusal(ErrorCode::foreign, "belongs to member 8e9e05c52164694d of cluster abba (raft)", other);
  expect_refusal(ErrorCode::foreign, "configured as member 8e9e05c52164694d of cluster 7e (raft)", other);
}

TEST_F(DataDirectoryTest, AVolumeMayBeOpenToOthersButItsContentIsNot) {
  ASSERT_EQ(DataDirectory::open(path_, me_, origin_)->open_to_others(), 0U) << "made by us";
  ::chmod(path_.c_str(), 0755);
  const auto opened = DataDirectory::open(path_, me_, origin_);
  ASSERT_TRUE(opened.has_value()) << opened.error().text;
  EXPECT_EQ(opened->open_to_others(), 0755U);
  for (const auto& entry : std::filesystem::directory_iterator(path_)) {
    EXPECT_EQ(entry.status().permissions() & std::filesystem::perms(0077), std::filesystem::perms::none) << entry;
  }
}

TEST_F(DataDirectoryTest, ARefusedStartLeavesNoLockAmongForeignFiles) {
  std::filesystem::create_directories(path_ + "/notes");
  expect_refusal(ErrorCode::corrupt, "holds files but no identity", me_);
  EXPECT_FALSE(std::filesystem::exists(path_ + "/lock"));
}

TEST_F(DataDirectoryTest, OnlyAMarkerThatTheLastStartHasRecordedCanBeLost) {
  const auto start = [this](bool has_marker) {
    return DataDirectory::open(path_, me_, origin_, [] { return false; }, {true, has_marker}).has_value();
  };
  std::filesystem::create_directories(path_ + "/notes");
  ASSERT_TRUE(start(false));
  EXPECT_FALSE(DataDirectory::has_lost_marker(path_));
  ASSERT_TRUE(start(true));
  EXPECT_FALSE(DataDirectory::has_lost_marker(path_));
  EXPECT_FALSE(std::filesystem::is_empty(path_ + "/member")) << "a copy may drop an empty folder";
  std::filesystem::remove_all(path_ + "/member");
  EXPECT_TRUE(DataDirectory::has_lost_marker(path_));

  // An older version keeps the line, and increments the incarnation.
  std::string text;
  std::getline(std::ifstream(path_ + "/identity"), text, '\0');
  text.erase(text.find("checksum "));
  text.replace(text.find("incarnation 2"), 13, "incarnation 3");
  std::uint64_t sum = 0xCBF29CE484222325ULL;
  for (const char byte : text) {
    sum = (sum ^ static_cast<unsigned char>(byte)) * 0x100000001B3ULL;
  }
  std::ofstream(path_ + "/identity") << text << "checksum " << std::hex << sum << "\n";
  EXPECT_FALSE(DataDirectory::has_lost_marker(path_));
  EXPECT_TRUE(start(true));
}

TEST_F(DataDirectoryTest, KeepsTheMembersOfItsCreation) {
  EXPECT_FALSE(DataDirectory::look(path_)->has_value()) << "not there yet";
  const DataOrigin joined{.kind = DataOrigin::Kind::joined,
                          .members = {{NodeId(7), "http://a:1,http://b:1"}, {NodeId(9), "x"}}};
  {
    ASSERT_TRUE(DataDirectory::open(path_, me_, joined).has_value());
  }
  const auto again = DataDirectory::open(path_, me_, origin_);
  ASSERT_TRUE(again.has_value());
  EXPECT_EQ(again->origin().kind, DataOrigin::Kind::joined) << "the first open decides";
  const auto stored = DataDirectory::look(path_);
  ASSERT_TRUE(stored.has_value() && stored->has_value());
  EXPECT_EQ((*stored)->who, me_);
  EXPECT_EQ((*stored)->origin.members, joined.members);
}

TEST_F(DataDirectoryTest, KeepsWhichMembersBeganWithoutAVote) {
  DataOrigin bootstrapped = origin_;
  bootstrapped.members.push_back({.node = NodeId(9), .urls = "http://c:1", .votes = false});
  ASSERT_TRUE(DataDirectory::open(path_, me_, bootstrapped).has_value());
  const auto again = DataDirectory::open(path_, me_, origin_);
  ASSERT_TRUE(again.has_value()) << again.error().text;
  EXPECT_EQ(again->origin().members, bootstrapped.members);
  EXPECT_EQ((*DataDirectory::look(path_))->origin.members, bootstrapped.members);
}

TEST_F(DataDirectoryTest, KnowsTheWeightsOfTheFirstVoters) {
  DataOrigin bootstrapped = origin_;
  bootstrapped.weights = {{0, NodeId(9), 3}, {1, NodeId(7), UINT32_MAX}};
  ASSERT_TRUE(DataDirectory::open(path_, me_, bootstrapped).has_value());
  const auto again = DataDirectory::open(path_, me_, origin_);
  ASSERT_TRUE(again.has_value()) << again.error().text;
  EXPECT_EQ(again->origin().weights, bootstrapped.weights);
  EXPECT_EQ((*DataDirectory::look(path_))->origin.weights, bootstrapped.weights);
}

TEST_F(DataDirectoryTest, AnEarlierFormatIsReadButOpensOnlyAfterItsUpgrade) {
  ::mkdir(path_.c_str(), 0700);
  std::ofstream(path_ + "/identity")
      << "quorate-data 1\ncluster abcd\nmember 8e9e05c52164694d\nprotocol raft\nincarnation 12\n"
         "checksum 3e6a9cb41e886b16\n";
  EXPECT_EQ(DataDirectory::look(path_).value().value().who, me_);
  expect_refusal(ErrorCode::invalid, "needs a migration", me_);

  EXPECT_FALSE(DataDirectory::upgrade(path_, []() -> Status { return fail(ErrorCode::io, "interrupted"); }));
  EXPECT_EQ(DataDirectory::look(path_).value().value().required_version, 0U);

  ASSERT_TRUE(DataDirectory::upgrade(path_, [] { return Status(); }));
  const auto opened = DataDirectory::open(path_, me_, origin_);
  ASSERT_TRUE(opened.has_value());
  EXPECT_EQ(opened->incarnation(), Incarnation(13));
  EXPECT_EQ(opened->origin().members, origin_.members);
  EXPECT_NE(opened->data_dir_id(), 0U);
  EXPECT_EQ(DataDirectory::upgrade(path_, [] { return Status(); }).error().code, ErrorCode::busy);
}

TEST_F(DataDirectoryTest, LinesOfALaterVersionAreKeptOrNamed) {
  ASSERT_TRUE(DataDirectory::open(path_, me_, origin_).has_value());
  const std::string file = path_ + "/identity";
  const auto add_lines = [&](const std::string& lines) {
    std::string text;
    std::getline(std::ifstream(file), text, '\0');
    text.resize(text.find("checksum "));
    text += lines;
    std::uint64_t sum = 0xCBF29CE484222325ULL;  // FNV-1a
    for (const char byte : text) {
      sum = (sum ^ static_cast<unsigned char>(byte)) * 0x100000001B3ULL;
    }
    std::ostringstream whole;
    whole << text << "checksum " << std::hex << sum << "\n";
    std::ofstream(file) << whole.str();
  };
  add_lines("+zone north\n+shelf 7\n");
  for (std::uint64_t start = 2; start <= 3; ++start) {
    const auto opened = DataDirectory::open(path_, me_, origin_);
    ASSERT_TRUE(opened.has_value()) << opened.error().text;
    EXPECT_EQ(opened->incarnation(), Incarnation(start));
  }
  std::string text;
  std::getline(std::ifstream(file), text, '\0');
  EXPECT_NE(text.find("incarnation 3\n!needs-version 7\n+zone north\n+shelf 7\nchecksum "), std::string::npos) << text;
  add_lines("!encrypted since version 9\n");
  expect_refusal(ErrorCode::newer_format, "does not: 'encrypted since version 9'; use a newer binary", me_);
}

// C-11: there is one copy of the identity, which is replaced atomically. A damaged one is rejected, and the error says
// what to do.
TEST_F(DataDirectoryTest, DamageForeignFilesAndNewerVersionsHaveDifferentErrors) {
  DataIdentity sized = me_;
  sized.quorum_sizes.phase_2 = 2;
  ASSERT_TRUE(DataDirectory::open(path_, sized, origin_).has_value());
  const std::string file = path_ + "/identity";
  std::string text;
  std::getline(std::ifstream(file), text, '\0');
  for (std::size_t at = 13; at < text.size(); ++at) {  // after "quorate-data "
    std::string flipped = text;
    flipped[at] ^= 1;
    std::ofstream(file) << flipped;
    const auto opened = DataDirectory::open(path_, sized, origin_);
    ASSERT_FALSE(opened.has_value()) << at;
    const bool says_what_to_do = opened.error().text.find("rejoin as a new member") != std::string::npos;
    EXPECT_TRUE(says_what_to_do || opened.error().code == ErrorCode::newer_format) << opened.error().text;
  }
  std::ofstream(file) << "quorate-data 5\nanything\n";
  expect_refusal(ErrorCode::newer_format, "version 5; this program reads versions up to 4", me_);
  std::filesystem::remove(file);
  std::ofstream(path_ + "/member.db") << "x";
  expect_refusal(ErrorCode::corrupt, "holds files but no identity", me_);
}

TEST_F(DataDirectoryTest, MissingParentsAreCreatedAndAFileIsRefused) {
  EXPECT_TRUE(DataDirectory::open(root_ + "/missing/too/n1/", me_, origin_));
  path_ = root_ + "/file";
  std::ofstream(path_) << "x";
  expect_refusal(ErrorCode::io, "Not a directory", me_);
  path_ = root_ + "/file/missing/n1";
  expect_refusal(ErrorCode::io, "Not a directory", me_);
}

TEST_F(DataDirectoryTest, TheRequiredVersionOnlyRisesAndALaterOneIsRefused) {
  const auto text_after_requiring = [this](Version version) {
    EXPECT_TRUE(DataDirectory::open(path_, me_, origin_).value().require_version(version));
    std::string text;
    std::getline(std::ifstream(path_ + "/identity"), text, '\0');
    return text;
  };
  const std::string line = "!needs-version " + std::to_string(kNewestVersion) + "\n";
  EXPECT_TRUE(text_after_requiring(0).contains("!needs-version " + std::to_string(kOldestVersion) + "\n"));
  EXPECT_TRUE(text_after_requiring(kNewestVersion).contains(line));
  EXPECT_TRUE(text_after_requiring(kOldestVersion).contains(line));
  text_after_requiring(99);
  expect_refusal(ErrorCode::newer_format, "'needs-version 99'; use a newer binary", me_);
}

}  // namespace
}  // namespace quorate::posix
