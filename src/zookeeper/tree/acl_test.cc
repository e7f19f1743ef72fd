#include "zookeeper/tree/acl.h"

#include <gtest/gtest.h>

namespace quorate::zookeeper::tree {
namespace {

TEST(acl, a_request_for_the_caller_gets_each_identity_once) {
  // Searching the whole list for each new entry would take minutes.
  constexpr std::size_t kUsers = 99;
  constexpr std::uint32_t kPermissions = 2000;
  std::vector<Identity> users{{"ip", "10.0.0.1"}};
  for (std::size_t i = 0; i < kUsers; ++i) {
    users.push_back({"digest", "user" + std::to_string(i) + ":x"});
  }
  Acl requested;
  for (std::uint32_t i = 0; i < 2 * kPermissions; ++i) {
    requested.push_back({i % kPermissions, {"auth", ""}});
  }
  const std::string encoded = Caller::encode(users);
  const std::optional<Acl> resolved = resolve_acl(requested, Caller(encoded));
  ASSERT_TRUE(resolved);
  EXPECT_EQ(resolved->size(), kUsers * kPermissions);
  EXPECT_EQ(resolved->at(0), (AclEntry{0, {"digest", "user0:x"}}));
  EXPECT_EQ(resolved->at(kUsers), (AclEntry{1, {"digest", "user0:x"}})) << "in the order of the request";
}

TEST(acl, an_entry_matches_any_identity_of_the_caller) {
  const auto may_read = [](const std::vector<Identity>& who, const Identity& wanted) {
    const std::string encoded = Caller::encode(who);
    return Caller(encoded).may(Permission::read, {{1, wanted}});
  };
  const std::vector<Identity> client{{"sasl", "bob"}, {"ip", "10.0.0.1"}, {"digest", "alice:x"}, {"ip", "fd00::1"}};
  EXPECT_TRUE(may_read(client, {"digest", "alice:x"}));
  EXPECT_TRUE(may_read(client, {"ip", "10.0.0.0/8"}));
  EXPECT_TRUE(may_read(client, {"ip", "fd00::1"}));
  EXPECT_TRUE(may_read(client, {"world", "anyone"}));
  EXPECT_FALSE(may_read(client, {"digest", "bob"}));
  EXPECT_FALSE(may_read(client, {"ip", "11.0.0.0/8"}));
  EXPECT_FALSE(may_read(client, {"sasl", "alice"}));
  EXPECT_TRUE(may_read({{"sasl", "super"}}, {"sasl", "alice"}));
  EXPECT_FALSE(may_read({{"sasl", "super"}}, {"digest", "alice:x"}));
  EXPECT_TRUE(may_read({{"ip", "10.0.0.1"}, {"super", ""}}, {"digest", "alice:x"}));
}

}  // namespace
}  // namespace quorate::zookeeper::tree
