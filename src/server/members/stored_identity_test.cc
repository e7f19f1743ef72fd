// A member with data starts regardless of the bootstrap flags, but never from another member's directory.

#include <filesystem>
#include <fstream>
#include <string>

#include <gtest/gtest.h>
#include <unistd.h>

#include "consensus/protocols/protocols.h"
#include "env/posix/data_directory.h"
#include "server/config/server_flags.h"
#include "server/members/identity_resolution.h"

namespace quorate::server {
namespace {

constexpr const char* kInitialMembers = "n1=http://127.0.0.1:1,n2=http://127.0.0.1:2,n3=http://127.0.0.1:3";

class StoredIdentityTest : public ::testing::Test {
 protected:
  StoredIdentityTest() {
    std::filesystem::create_directories(folder_);
    const MemberOptions initial_member = options("n2", kInitialMembers);
    bootstrapped_ = *identify(initial_member);
    const auto made = posix::DataDirectory::open(
        initial_member.data_dir,
        {bootstrapped_.cluster, bootstrapped_.self, std::string(protocols::default_protocol().name())},
        origin_of(bootstrapped_));
    EXPECT_TRUE(made.has_value()) << made.error().text;
  }
  ~StoredIdentityTest() override { std::filesystem::remove_all(folder_); }

  /// `name` is the member at the port with its number, unless `port` is given.
  MemberOptions options(const std::string& name, const std::string& initial_cluster, std::string port = {},
                        const std::string& state = "new") {
    port = port.empty() ? name.substr(1) : port;
    return {.name = name,
            .data_dir = folder_ + "/data",
            .advertise_peer_urls = {*parse_url("", "http://127.0.0.1:" + port)},
            .initial_cluster = *parse_initial_cluster(initial_cluster),
            .initial_cluster_state = state};
  }

  /// "" if the member starts with its old identity, otherwise the error.
  std::string start(MemberOptions options) {
    if (const Status completed = complete_options(options); !completed) {
      return completed.error().text;
    }
    EventLog log(LogFormat::json, "info", *open_log_outputs({log_file_}, std::nullopt));
    const Result<ClusterIdentity> identity = find_identity({.member = options}, protocols::default_protocol(), log);
    if (!identity) {
      return identity.error().text;
    }
    EXPECT_EQ(identity->cluster, bootstrapped_.cluster);
    EXPECT_EQ(identity->self, bootstrapped_.self);
    EXPECT_EQ(identity->first_membership().voters, bootstrapped_.first_membership().voters);
    return {};
  }

  std::string logged() const {
    std::string text;
    std::getline(std::ifstream(log_file_), text, '\0');
    return text;
  }

  const std::string folder_ = ::testing::TempDir() + "quorate_kept_identity_" + std::to_string(::getpid());
  const std::string log_file_ = folder_ + "/log";
  ClusterIdentity bootstrapped_;
};

TEST_F(StoredIdentityTest, AddedAndRemovedMembersMayBeInTheFlags) {
  EXPECT_EQ(start(options("n2", kInitialMembers)), "");
  EXPECT_EQ(start(options("n2", "n2=http://127.0.0.1:2")), "") << "kubeadm names only the member itself";
  EXPECT_EQ(logged(), "");
  EXPECT_EQ(start(options("n2", "n1=http://127.0.0.1:1,n2=http://127.0.0.1:2,n4=http://127.0.0.1:4")), "");
  EXPECT_TRUE(logged().contains("with n4=http://127.0.0.1:4, without http://127.0.0.1:3")) << logged();
}

TEST_F(StoredIdentityTest, TheMemberMayHaveAnotherNameOrAddress) {
  EXPECT_EQ(start(options("m2", "n1=http://127.0.0.1:1,m2=http://127.0.0.1:2", "2")), "");
  EXPECT_EQ(start(options("n2", "n1=http://127.0.0.1:1,n2=http://127.0.0.1:7", "7")), "") << "it has moved";
  EXPECT_EQ(start(options("m2", "n1=http://127.0.0.1:1", "9")), "") << "its own name may be missing";
}

TEST_F(StoredIdentityTest, TheDirectoryOfAnotherMemberIsRefused) {
  const std::string refusal = start(options("n1", kInitialMembers));
  EXPECT_TRUE(refusal.contains("belongs to member n2 at http://127.0.0.1:2, but --name=n1")) << refusal;
  EXPECT_EQ(start(options("n1", kInitialMembers, "1", "existing")), "");
}

TEST_F(StoredIdentityTest, TheDirectoryOfAnotherClusterIsRefused) {
  const std::string others = "n1=http://127.0.0.1:11,n2=http://127.0.0.1:12,n3=http://127.0.0.1:13";
  const std::string refusal = start(options("n2", others, "12"));
  EXPECT_TRUE(refusal.contains("--initial-cluster lists none of them")) << refusal;
  EXPECT_EQ(start(options("n2", others, "12", "existing")), "") << "all members have moved";
  EXPECT_EQ(start(options("n2", "n2=http://127.0.0.1:12", "12")), "");
}

}  // namespace
}  // namespace quorate::server
