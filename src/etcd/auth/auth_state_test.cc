#include "etcd/auth/auth_state.h"

#include <array>
#include <string>
#include <tuple>
#include <vector>

#include <gtest/gtest.h>

#include "etcd/auth/status_record.h"

namespace quorate::etcd::auth {
namespace {

class AuthStateTest : public ::testing::Test {
 protected:
  AuthError run(Operation operation, const Request& request = {}) {
    const std::uint64_t before = state.revision();
    const std::size_t records = changed.size();
    const AuthError auth_error = state.apply(operation, request, changed);
    EXPECT_TRUE(auth_error == AuthError::none || changed.size() == records) << "a refused command changes nothing";
    EXPECT_LE(state.revision(), before + 1);
    return auth_error;
  }
  AuthError grant(const std::string& role, const std::string& key, const std::string& end,
                  std::int32_t type = Permission::read_write) {
    return run(Operation::role_grant_permission,
               {.name = role, .has_permission = true, .permission = {type, key, end}});
  }
  void make_root() {
    ASSERT_EQ(run(Operation::user_add, {.name = "root", .password = "hash"}), AuthError::none);
    ASSERT_EQ(run(Operation::user_grant_role, {.name = "root", .role = "root"}), AuthError::none);
    ASSERT_EQ(run(Operation::enable), AuthError::none);
  }
  void make_user(const std::string& name, const std::string& role) {
    ASSERT_EQ(run(Operation::user_add, {.name = name}), AuthError::none);
    ASSERT_EQ(run(Operation::role_add, {.name = role}), AuthError::none);
    ASSERT_EQ(run(Operation::user_grant_role, {.name = name, .role = role}), AuthError::none);
  }
  [[nodiscard]] Caller as(ByteView user) const {
    return {.kind = Caller::Kind::user, .user = user, .revision = state.revision()};
  }
  [[nodiscard]] AuthError read(ByteView user, ByteView key, ByteView end = {}) const {
    return state.check_range(as(user), key, end, Access::read);
  }
  [[nodiscard]] std::string response(Operation operation, const Request& request = {}) const {
    Buffer body;
    EXPECT_EQ(state.read(operation, request, body), AuthError::none);
    return std::string(body.view());
  }

  AuthState state;
  std::vector<ChangedRecord> changed;
};

TEST_F(AuthStateTest, needs_a_root_user_to_be_enabled) {
  EXPECT_EQ(run(Operation::enable), AuthError::root_user_missing);
  EXPECT_EQ(run(Operation::user_add, {.name = "root"}), AuthError::none);
  EXPECT_EQ(run(Operation::enable), AuthError::root_role_missing);
  EXPECT_EQ(run(Operation::user_grant_role, {.name = "root", .role = "root"}), AuthError::none)
      << "the role root need not be created";
  const std::uint64_t revision = state.revision();
  EXPECT_EQ(run(Operation::enable), AuthError::none);
  EXPECT_EQ(run(Operation::enable), AuthError::none) << "twice is no error";
  EXPECT_EQ(state.revision(), revision) << "as in etcd";
  EXPECT_EQ(run(Operation::disable), AuthError::none);
  EXPECT_EQ(state.revision(), revision + 1);
  EXPECT_EQ(run(Operation::disable), AuthError::none);
  EXPECT_EQ(state.revision(), revision + 1);
}

TEST_F(AuthStateTest, root_cannot_lock_everybody_out) {
  make_root();
  EXPECT_EQ(run(Operation::role_add, {.name = "root"}), AuthError::none);
  EXPECT_EQ(run(Operation::user_delete, {.name = "root"}), AuthError::invalid_management);
  EXPECT_EQ(run(Operation::user_revoke_role, {.name = "root", .role = "root"}), AuthError::invalid_management);
  EXPECT_EQ(run(Operation::role_delete, {.name = "root"}), AuthError::invalid_management);
  EXPECT_EQ(run(Operation::disable), AuthError::none);
  EXPECT_EQ(run(Operation::role_delete, {.name = "root"}), AuthError::none);
  EXPECT_EQ(run(Operation::enable), AuthError::root_role_missing) << "deleting a role takes it from its users";
  EXPECT_EQ(run(Operation::user_delete, {.name = "root"}), AuthError::none);
}

TEST_F(AuthStateTest, refuses_impossible_changes) {
  EXPECT_EQ(run(Operation::user_add, {}), AuthError::user_name_empty);
  EXPECT_EQ(run(Operation::role_add, {}), AuthError::role_name_empty);
  make_user("u", "r");
  EXPECT_EQ(run(Operation::user_add, {.name = "u"}), AuthError::user_exists);
  EXPECT_EQ(run(Operation::role_add, {.name = "r"}), AuthError::role_exists);
  EXPECT_EQ(run(Operation::user_delete, {.name = "x"}), AuthError::user_not_found);
  EXPECT_EQ(run(Operation::role_delete, {.name = "x"}), AuthError::role_not_found);
  EXPECT_EQ(run(Operation::user_change_password, {.name = "x"}), AuthError::user_not_found);
  EXPECT_EQ(run(Operation::user_grant_role, {.name = "x", .role = "r"}), AuthError::user_not_found);
  EXPECT_EQ(run(Operation::user_grant_role, {.name = "u", .role = "x"}), AuthError::role_not_found);
  const std::uint64_t revision = state.revision();
  EXPECT_EQ(run(Operation::user_grant_role, {.name = "u", .role = "r"}), AuthError::none) << "twice is no error";
  EXPECT_EQ(state.revision(), revision);
  EXPECT_EQ(run(Operation::user_revoke_role, {.name = "u", .role = "x"}), AuthError::role_not_granted);
  EXPECT_EQ(run(Operation::role_grant_permission, {.name = "r"}), AuthError::permission_not_given);
  EXPECT_EQ(grant("r", "", ""), AuthError::invalid_management);
  EXPECT_EQ(grant("r", "b", "a"), AuthError::invalid_management);
  EXPECT_EQ(grant("r", "a", "a"), AuthError::invalid_management);
  EXPECT_EQ(run(Operation::user_revoke_role, {.name = "x", .role = "r"}), AuthError::user_not_found);
  EXPECT_EQ(grant("x", "a", ""), AuthError::role_not_found);
  EXPECT_EQ(run(Operation::role_revoke_permission, {.name = "r", .permission = {.key = "a"}}),
            AuthError::permission_not_granted);
  EXPECT_EQ(run(Operation::role_revoke_permission, {.name = "x"}), AuthError::role_not_found);
  EXPECT_EQ(run(Operation(99)), AuthError::malformed);
}

TEST_F(AuthStateTest, a_permission_with_the_same_range_is_replaced) {
  make_root();
  make_user("u", "r");
  ASSERT_EQ(grant("r", "b", "", Permission::write), AuthError::none);
  ASSERT_EQ(grant("r", "a", "", Permission::read), AuthError::none);
  EXPECT_EQ(read("u", "b"), AuthError::permission_denied);
  ASSERT_EQ(grant("r", "b", "", Permission::read), AuthError::none);
  EXPECT_EQ(read("u", "b"), AuthError::none);
  EXPECT_EQ(state.check_range(as("u"), "b", {}, Access::write), AuthError::permission_denied);
  EXPECT_EQ(response(Operation::role_get, {.name = "r"}),
            "\x12\x03\x12\x01"
            "a\x12\x03\x12\x01"
            "b")
      << "sorted by key";
}

TEST_F(AuthStateTest, all_roles_of_a_user_count_together) {
  make_root();
  make_user("u", "r1");
  ASSERT_EQ(run(Operation::role_add, {.name = "r2"}), AuthError::none);
  ASSERT_EQ(run(Operation::user_grant_role, {.name = "u", .role = "r2"}), AuthError::none);
  ASSERT_EQ(grant("r1", "a", "c"), AuthError::none);
  ASSERT_EQ(grant("r2", "c", "e"), AuthError::none);
  EXPECT_EQ(read("u", "a", "e"), AuthError::none);
  ASSERT_EQ(run(Operation::user_revoke_role, {.name = "u", .role = "r2"}), AuthError::none);
  EXPECT_EQ(read("u", "a", "e"), AuthError::permission_denied);
  EXPECT_EQ(read("u", "a", "c"), AuthError::none);
  ASSERT_EQ(run(Operation::role_delete, {.name = "r1"}), AuthError::none);
  EXPECT_EQ(read("u", "a"), AuthError::permission_denied);
}

TEST_F(AuthStateTest, requests_of_an_older_revision_are_refused) {
  make_root();
  const Caller before = as("root");
  EXPECT_EQ(state.check_range(before, "a", {}, Access::read), AuthError::none);
  ASSERT_EQ(run(Operation::role_add, {.name = "any"}), AuthError::none);
  EXPECT_EQ(state.check_range(before, "a", {}, Access::read), AuthError::old_revision);
  EXPECT_EQ(read("root", "a"), AuthError::none);
}

TEST_F(AuthStateTest, says_why_a_caller_is_refused) {
  const Caller nobody;
  EXPECT_EQ(state.check_range(nobody, "a", {}, Access::write), AuthError::none) << "authentication is off";
  make_root();
  make_user("u", "r");
  EXPECT_EQ(state.check_range(nobody, "a", {}, Access::write), AuthError::user_name_empty);
  EXPECT_EQ(state.check_root(nobody), AuthError::user_name_empty);
  EXPECT_EQ(state.check_user(nobody), AuthError::user_name_empty);
  EXPECT_EQ(state.check_root(as("u")), AuthError::permission_denied);
  EXPECT_EQ(state.check_root(as("gone")), AuthError::user_not_found);
  EXPECT_EQ(state.check_user(as("gone")), AuthError::permission_denied);
  EXPECT_EQ(read("gone", "a"), AuthError::permission_denied);
  EXPECT_EQ(read("", "a"), AuthError::permission_denied) << "a user without a name is no node";
  EXPECT_EQ(state.check_root(Caller::node()), AuthError::none);
}

TEST_F(AuthStateTest, users_may_look_at_themselves) {
  make_root();
  make_user("u", "r");
  make_user("v", "s");
  EXPECT_EQ(state.check_operation(as("u"), Operation::user_get, {.name = "u"}), AuthError::none);
  EXPECT_EQ(state.check_operation(as("u"), Operation::user_get, {.name = "v"}), AuthError::permission_denied);
  EXPECT_EQ(state.check_operation(as("u"), Operation::role_get, {.name = "r"}), AuthError::none);
  EXPECT_EQ(state.check_operation(as("u"), Operation::role_get, {.name = "s"}), AuthError::permission_denied);
  EXPECT_EQ(state.check_operation(as("u"), Operation::user_list, {}), AuthError::permission_denied);
  EXPECT_EQ(state.check_operation(as("u"), Operation::user_change_password, {.name = "u"}),
            AuthError::permission_denied);
  EXPECT_EQ(state.check_operation({}, Operation::status, {}), AuthError::none);
  EXPECT_EQ(state.check_operation(as("root"), Operation::authenticate, {.name = "root"}), AuthError::permission_denied)
      << "only a node that has checked the password";
}

TEST_F(AuthStateTest, protects_only_root_and_only_while_authentication_is_on) {
  make_root();
  make_user("u", "r");
  for (const Request& grant : {Request{.name = "u", .role = "root"}, Request{.name = "root", .role = "r"}}) {
    EXPECT_EQ(run(Operation::user_grant_role, grant), AuthError::none);
    EXPECT_EQ(run(Operation::user_revoke_role, grant), AuthError::none);
  }
  EXPECT_EQ(run(Operation::disable), AuthError::none);
  EXPECT_EQ(run(Operation::user_revoke_role, {.name = "root", .role = "root"}), AuthError::none);
}

TEST_F(AuthStateTest, a_user_without_a_password_never_gets_one) {
  ASSERT_EQ(run(Operation::user_add, {.name = "u", .no_password = true, .password = "hash"}), AuthError::none);
  EXPECT_EQ(state.find_user("u")->password, "");
  ASSERT_EQ(run(Operation::user_change_password, {.name = "u", .password = "hash"}), AuthError::none);
  EXPECT_EQ(state.find_user("u")->password, "");
}

TEST_F(AuthStateTest, a_permission_is_named_by_its_key_and_its_end) {
  make_root();
  make_user("u", "r");
  ASSERT_EQ(grant("r", "a", "c"), AuthError::none);
  ASSERT_EQ(grant("r", "a", "e"), AuthError::none);
  EXPECT_EQ(read("u", "d"), AuthError::none);
  for (const Permission& other : {Permission{.key = "a", .range_end = "d"}, Permission{.key = "b", .range_end = "e"}}) {
    EXPECT_EQ(run(Operation::role_revoke_permission, {.name = "r", .permission = other}),
              AuthError::permission_not_granted);
  }
  ASSERT_EQ(run(Operation::role_revoke_permission, {.name = "r", .permission = {.key = "a", .range_end = "e"}}),
            AuthError::none);
  EXPECT_EQ(read("u", "b"), AuthError::none);
  EXPECT_EQ(read("u", "d"), AuthError::permission_denied);
}

TEST_F(AuthStateTest, names_the_reason_in_rare_cases) {
  Caller node = Caller::node();
  node.revision = state.revision();
  EXPECT_EQ(state.check_operation(node, Operation::authenticate, {.name = "root"}), AuthError::not_enabled);
  make_root();
  make_user("u", "r");
  EXPECT_EQ(state.check_root(as("")), AuthError::user_name_empty);
  EXPECT_EQ(state.check_operation(as("u"), Operation::role_delete, {.name = "r"}), AuthError::permission_denied);
  EXPECT_EQ(state.check_operation({.user = "u"}, Operation::user_get, {.name = "u"}), AuthError::user_name_empty);
}

TEST_F(AuthStateTest, is_restored_from_its_records) {
  make_root();
  make_user("u", "r");
  ASSERT_EQ(grant("r", "a", std::string(kOpenEnd)), AuthError::none);
  make_user("gone", "gone");
  ASSERT_EQ(run(Operation::user_delete, {.name = "gone"}), AuthError::none);
  std::map<std::pair<ChangedRecord::Kind, std::string>, Buffer> records;
  for (const ChangedRecord& record : changed) {
    record.value ? static_cast<void>(records[{record.kind, record.name}] = *record.value)
                 : static_cast<void>(records.erase({record.kind, record.name}));
  }
  AuthState restored;
  for (const auto& [key, value] : records) {
    EXPECT_TRUE(restored.restore(key.first, key.second, value.view()));
  }
  Hasher before;
  Hasher after;
  state.hash_into(before);
  restored.hash_into(after);
  EXPECT_EQ(before.value(), after.value());
  EXPECT_EQ(restored.check_range(as("u"), "b", {}, Access::read), AuthError::none);
  EXPECT_FALSE(restored.restore(ChangedRecord::Kind::status, {}, "x"));
  EXPECT_FALSE(restored.restore(ChangedRecord::Kind::user, "u", "\x12"));
  EXPECT_FALSE(restored.restore(ChangedRecord::Kind::role, "", ""));
}

TEST_F(AuthStateTest, reports_exactly_the_records_that_changed) {
  make_root();
  EXPECT_TRUE(read_status(changed.back().value->view())->is_enabled);
  make_user("u", "r");
  changed.clear();
  run(Operation::enable);
  EXPECT_TRUE(changed.empty());
  run(Operation::role_delete, {.name = "r"});
  ASSERT_EQ(changed.size(), 3U) << "the role, its only user, and the status";
  EXPECT_EQ(changed[1].name, "u");
  run(Operation::disable);
  EXPECT_FALSE(read_status(changed.back().value->view())->is_enabled);
}

TEST_F(AuthStateTest, a_new_password_replaces_the_old_one) {
  make_root();
  EXPECT_EQ(state.find_user("root")->password, "hash");
  run(Operation::user_change_password, {.name = "root", .password = "new"});
  EXPECT_EQ(state.find_user("root")->password, "new");
}

TEST_F(AuthStateTest, each_type_of_permission_grants_only_its_access) {
  make_root();
  make_user("u", "r");
  for (const std::int32_t type : {Permission::read, Permission::write, Permission::read_write}) {
    grant("r", "a", "", type);
    EXPECT_EQ(read("u", "a") == AuthError::none, type != Permission::write);
    EXPECT_EQ(state.check_range(as("u"), "a", {}, Access::write) == AuthError::none, type != Permission::read);
  }
}

TEST_F(AuthStateTest, only_a_node_with_the_current_revision_gets_a_token_for_a_user) {
  make_root();
  const auto login = [this](std::uint64_t revision, const char* name) {
    return state.check_operation({.kind = Caller::Kind::node, .revision = revision}, Operation::authenticate,
                                 {.name = name});
  };
  EXPECT_EQ(login(state.revision(), "root"), AuthError::none);
  EXPECT_EQ(login(state.revision() - 1, "root"), AuthError::old_revision);
  EXPECT_EQ(login(state.revision(), "gone"), AuthError::authentication_failed);
}

TEST_F(AuthStateTest, a_name_counts_only_for_an_existing_authenticated_user) {
  make_root();
  EXPECT_EQ(state.check_root(as("root")), AuthError::none);
  EXPECT_EQ(state.check_user(as("root")), AuthError::none);
  EXPECT_EQ(state.check_user(Caller::node()), AuthError::none);
  EXPECT_EQ(state.check_root({.kind = Caller::Kind::anonymous, .user = "root"}), AuthError::user_name_empty);
  EXPECT_EQ(state.check_operation(as("gone"), Operation::user_get, {.name = "gone"}), AuthError::user_not_found);
}

TEST_F(AuthStateTest, shows_only_existing_users_and_roles_and_root_with_all_keys) {
  Buffer body;
  EXPECT_EQ(state.read(Operation::user_get, {.name = "x"}, body), AuthError::user_not_found);
  EXPECT_EQ(state.read(Operation::role_get, {.name = "root"}, body), AuthError::role_not_found);
  run(Operation::role_add, {.name = "root"});
  EXPECT_EQ(response(Operation::role_get, {.name = "root"}),
            permissions_reply({{Permission::read_write, "", std::string(kOpenEnd)}}).view());
}

TEST_F(AuthStateTest, refuses_damaged_records) {
  using Kind = ChangedRecord::Kind;
  const std::string status(encode_status({}).view());
  const struct {
    const char* description;
    Kind kind;
    const char* name;
    std::string value;
  } rows[] = {
      {"a user without a name", Kind::user, "", ""},
      {"a user's truncated options", Kind::user, "u", "\x22\x01\x08"},
      {"a truncated role", Kind::role, "r", "\x12"},
      {"a truncated permission", Kind::role, "r", "\x12\x01\x12"},
      {"a status with a name", Kind::status, "x", status},
      {"a status that is neither on nor off", Kind::status, "", "\x02" + status.substr(1)},
      {"revision 0", Kind::status, "", std::string(9, '\0')},
  };
  for (const auto& row : rows) {
    EXPECT_FALSE(state.restore(row.kind, row.name, row.value)) << row.description;
  }
  EXPECT_EQ(decode_status("x").error().code, ErrorCode::corrupt);
  EXPECT_EQ(decode_status(status + "\x03\x01\x63").error().code, ErrorCode::newer_format) << "a critical field";
}

TEST(AuthOperation, only_changes_and_logins_are_commands) {
  EXPECT_FALSE(is_command(Operation()));
  EXPECT_TRUE(is_command(Operation::enable));
  EXPECT_TRUE(is_command(Operation::authenticate));
  EXPECT_FALSE(is_command(Operation::status));
}

TEST(AuthMessages, a_request_keeps_its_fields_and_skips_unknown_ones) {
  const auto fields = [](const Request& one) {
    return std::tie(one.name, one.role, one.no_password, one.password, one.has_permission, one.permission, one.token);
  };
  for (const Request& sent : {Request(), Request{"u", "r", true, "hash", true, {Permission::write, "a", "b"}, "t"}}) {
    const std::optional<Request> received = read_request(std::string(encode_request(sent).view()) + "\x3A\x01x");
    EXPECT_TRUE(received && fields(*received) == fields(sent)) << sent.name;
  }
  EXPECT_FALSE(read_request("\x0A")) << "a truncated name";
  EXPECT_FALSE(read_request("\x2A\x01\x12")) << "a truncated permission";
}

/// The encoding is that of etcd 3.7, so that snapshots can be exchanged in both directions.
TEST(AuthMessages, users_and_roles_have_the_bytes_of_etcd) {
  EXPECT_EQ(encode_user("u", {.password = "p", .roles = {"r"}}).view(),
            "\x0A\x01u\x12\x01p\x1A\x01r\x22" + std::string(1, '\0'));
  EXPECT_EQ(encode_user("u", {.no_password = true}).view(), "\x0A\x01u\x22\x02\x08\x01");
  EXPECT_EQ(encode_role("r", {.permissions = {{Permission::read_write, "a", "b"}}}).view(),
            "\x0A\x01r\x12\x08\x08\x02\x12\x01"
            "a\x1A\x01"
            "b");
}

TEST(Caller, travels_with_its_request) {
  const AuthenticatedRequest request{
      .caller = {.kind = Caller::Kind::user, .user = "u", .revision = 300}, .kind = 7, .request = "bytes"};
  const Buffer bytes = encode(request);
  EXPECT_EQ(bytes.view(), "\x01\x07\xAC\x02\x01ubytes");
  const std::optional<AuthenticatedRequest> read = read_authenticated_request(bytes.view());
  ASSERT_TRUE(read);
  EXPECT_EQ(read->caller.user, "u");
  EXPECT_EQ(read->caller.revision, 300U);
  EXPECT_EQ(read->kind, 7);
  EXPECT_EQ(read->request, "bytes");
  const std::string zero(1, '\0');
  for (const std::string& bad : {std::string(), zero + "\x07\x01\x01u", "\x03\x07\x01\x01u" + zero,
                                 "\x01" + zero + "\x01\x01u", std::string("\x01\x07\x01\x05u")}) {
    EXPECT_FALSE(read_authenticated_request(bad)) << bad.size();
  }
}

TEST(Caller, is_a_node_only_if_its_bytes_are_intact) {
  const std::string node = encode_caller(Caller::node());
  EXPECT_EQ(read_caller(node).kind, Caller::Kind::node);
  EXPECT_EQ(read_caller(node.substr(0, 1)).kind, Caller::Kind::anonymous);
  EXPECT_EQ(read_caller("\x03" + node.substr(1)).kind, Caller::Kind::anonymous);
  EXPECT_TRUE(read_authenticated_request(encode({.caller = Caller::node(), .kind = 7}).view()));
}

}  // namespace
}  // namespace quorate::etcd::auth
