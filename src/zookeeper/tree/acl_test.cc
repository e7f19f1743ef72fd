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

TEST(acl, auth_stands_for_the_callers_users_but_not_its_address) {
  const std::string identities = Caller::encode({{"ip", "10.0.0.1"}, {"sasl", "anna"}});
  const AclEntry anna{1, {"sasl", "anna"}};
  EXPECT_EQ(resolve_acl({{1, {"auth", ""}}, anna}, Caller(identities)), Acl{anna});
}

TEST(acl, names_of_principals_and_subjects_have_a_form) {
  const struct {
    Identity grantee;
    bool is_malformed;
  } rows[] = {
      {{"sasl", "a/b/c"}, false}, {{"sasl", "a/b@R"}, false},     {{"sasl", "a/b/c@R"}, true},
      {{"sasl", "a@R@S"}, true},  {{"digest", "a@R@S:x"}, false}, {{"x509", "CN=a"}, false},
      {{"x509", "a"}, true},      {{"x509", ""}, false},  // resolve_acl() refuses an empty name
  };
  for (const auto& row : rows) {
    EXPECT_EQ(has_malformed_name(encode_acl({{1, row.grantee}})), row.is_malformed) << row.grantee.id;
  }
}

TEST(acl, a_truncated_list_is_not_decoded) {
  const std::string bytes = encode_acl({{1, {"sasl", "alice"}}});
  EXPECT_FALSE(decode_acl(bytes.substr(0, bytes.size() - 1)));
}

TEST(acl, only_password_hashes_are_hidden) {
  EXPECT_EQ(hide_passwords({{1, {"digest", "a:hash"}}, {1, {"ip", "fd00::1"}}}),
            (Acl{{1, {"digest", "a:x"}}, {1, {"ip", "fd00::1"}}}));
}

TEST(acl, the_resolved_size_is_counted_until_it_exceeds_the_limit) {
  const std::string identities = Caller::encode({{"ip", "10.0.0.1"}, {"sasl", "anna"}});
  const std::string list = encode_acl({{1, {"auth", ""}}, {1, {"sasl", "bob"}}});
  EXPECT_EQ(resolved_bytes(list, Caller(identities), 100), 39U);
  EXPECT_EQ(resolved_bytes(list, Caller(identities), 20), 39U);
  EXPECT_EQ(resolved_bytes(list, Caller(identities), 19), 20U);
}

TEST(acl, a_list_is_freed_once_and_only_when_nobody_uses_it) {
  const auto of = [](const char* user) { return Acl{{1, {"sasl", user}}}; };
  AclTable table;
  EXPECT_EQ(table.last_record(), "");
  const AclId id = table.use(of("a"));
  table.set_record(id, "key");
  table.release(id);
  EXPECT_EQ(table.use(of("a")), id);
  table.sweep();
  EXPECT_EQ(table.list(id), of("a")) << "an empty list would allow everything";
  EXPECT_EQ(table.find_record(table.last_record()), id);

  table.release(id);
  table.release(table.use(of("a")));
  table.sweep();
  EXPECT_EQ(table.take_dropped_records(), std::vector<std::string>{"key"});
  EXPECT_FALSE(table.find_record("key"));
  EXPECT_EQ(table.use(of("b")), id);
  EXPECT_NE(table.use(of("c")), id);
  table.release(id);
  table.sweep();
  EXPECT_TRUE(table.take_dropped_records().empty()) << "this list had no record";
}

}  // namespace
}  // namespace quorate::zookeeper::tree
