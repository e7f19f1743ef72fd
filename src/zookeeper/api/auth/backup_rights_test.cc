#include "zookeeper/api/auth/backup_rights.h"

#include <gtest/gtest.h>

#include "zookeeper/api/auth/credentials.h"
#include "zookeeper/api/fake_service_for_test.h"

namespace quorate::zookeeper {
namespace {

class BackupRightsTest : public ::testing::Test {
 protected:
  BackupRights with_flag(std::string_view flag) {
    return {{.users = BackupUsers::parse(flag).value(),
             .super_users = {*identity_of("digest", "super:secret", {})},
             .owners = {"unix-100"},
             .read_file = [this](const std::string&) { return file_; }},
            clock_};
  }

  testing::FakeClock clock_;
  Result<std::string> file_ = "old:one\r\nempty:\n\nbare\n# note: text\n";
};

TEST_F(BackupRightsTest, ByDefaultOnlyTheSuperuserAndTheOwnerHaveThem) {
  BackupRights rights = with_flag("");
  EXPECT_TRUE(rights.check({}, "super:secret"));
  EXPECT_FALSE(rights.check({}, "super:wrong"));
  EXPECT_TRUE(rights.check({.remote = "unix-100:7"}, ""));
  EXPECT_FALSE(rights.check({.remote = "unix-1000:100"}, ""));
  EXPECT_FALSE(rights.check({.is_root = true, .is_local_root = true, .user = "root"}, "old:one"));
  EXPECT_EQ(rights.check({}, "").error().code, quorate::ErrorCode::permission_denied);
}

TEST_F(BackupRightsTest, TheFlagNamesUsers) {
  EXPECT_TRUE(with_flag("everyone").check({}, ""));
  BackupRights rights = with_flag("etcd:keeper,file:/logins");
  EXPECT_TRUE(rights.check({.user = "keeper"}, ""));
  EXPECT_FALSE(rights.check({.user = "old"}, "keeper:any"));
  EXPECT_TRUE(rights.check({}, "old:one"));
  for (const char* login : {"", "old:two", "empty:", "bare", "# note: text"}) {
    EXPECT_FALSE(rights.check({}, login)) << login;
  }
  for (const char* flag : {"root", "etcd:", "file:", "everyone,*"}) {
    EXPECT_FALSE(BackupUsers::parse(flag)) << flag;
  }
}

TEST_F(BackupRightsTest, AChangedFileGrantsAndRevokes) {
  BackupRights rights = with_flag("file:/logins");
  EXPECT_FALSE(rights.check({}, "new:two"));
  file_ = "new:two";
  EXPECT_FALSE(rights.check({}, "new:two")) << "clients cannot make the member read the file all the time";
  clock_.time += BackupRights::kMaxFileAge;
  EXPECT_TRUE(rights.check({}, "new:two"));
  EXPECT_FALSE(rights.check({}, "old:one"));
  file_ = fail(quorate::ErrorCode::not_found, "");
  clock_.time += BackupRights::kMaxFileAge;
  EXPECT_FALSE(rights.check({}, "new:two"));
}

TEST(ShownName, NeverHasACredential) {
  EXPECT_EQ(shown_name_of(*identity_of("digest", "alice:secret", {})), "alice");
  EXPECT_EQ(shown_name_of(*identity_of("digest", "secret", {})), "(unnamed)");
  EXPECT_EQ(shown_name_of({"ip", "::1"}), "::1");
}

}  // namespace
}  // namespace quorate::zookeeper
