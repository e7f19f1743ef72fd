// Permission checks, request by request. Tests for published etcd bugs name the bug.

#include <string>

#include <gtest/gtest.h>

#include "etcd/store/store_world_for_test.h"

namespace quorate::etcd::store {
namespace {

using auth::AuthError;
using auth::Operation;
using test::TxnBuilder;
using test::World;

constexpr Failure kDenied = failure_of(AuthError::permission_denied);

/// User `u` may read and write ["a", "c"), read "r", and write "w". User `root` may do everything.
class AuthorizeTest : public ::testing::Test {
 protected:
  AuthorizeTest() {
    world.grant(7, 100);
    world.grant(8, 100);
    world.put("secret", "1", 8);
    world.put("a", "1", 7);
    for (const char* const user : {"root", "u"}) {
      (void)manage(Operation::user_add, {.name = user, .password = "hash"});
    }
    (void)manage(Operation::user_grant_role, {.name = "root", .role = "root"});
    (void)manage(Operation::role_add, {.name = "role"});
    (void)manage(Operation::user_grant_role, {.name = "u", .role = "role"});
    permit(auth::Permission::read_write, "a", "c");
    permit(auth::Permission::read, "r");
    permit(auth::Permission::write, "w");
    EXPECT_EQ(manage(Operation::enable), Failure::none);
  }

  Failure manage(Operation operation, const auth::Request& request = {}) {
    return as("root", CommandKind::auth, static_cast<char>(operation) + test::to_bytes(auth::encode_request(request)));
  }
  void permit(std::int32_t type, std::string key, std::string end = {}) {
    EXPECT_EQ(manage(Operation::role_grant_permission,
                     {.name = "role", .has_permission = true, .permission = {type, std::move(key), std::move(end)}}),
              Failure::none);
  }
  Failure as(ByteView user, CommandKind kind, ByteView request) {
    const auth::Caller caller{
        .kind = auth::Caller::Kind::user, .user = user, .revision = world.store->auth().revision()};
    return world
        .run(CommandKind::as_caller,
             auth::encode({.caller = caller, .kind = std::to_underlying(kind), .request = request}).view())
        .failure;
  }
  Failure put(const wire::PutRequest& request) {
    return as("u", CommandKind::put, wire::encode_request(request).view());
  }
  Failure erase(const wire::DeleteRangeRequest& request) {
    return as("u", CommandKind::delete_range, wire::encode_request(request).view());
  }
  Failure txn(const TxnBuilder& builder) {
    const std::int64_t before = world.store->revision();
    const Failure failure = as("u", CommandKind::txn, builder.bytes);
    EXPECT_TRUE(failure == Failure::none || world.store->revision() == before) << "nothing of it is executed";
    return failure;
  }

  World world;
};

TEST_F(AuthorizeTest, checks_writes) {
  EXPECT_EQ(put({.key = "a"}), Failure::none);
  EXPECT_EQ(put({.key = "c"}), kDenied);
  EXPECT_EQ(put({.key = "w"}), Failure::none);
  EXPECT_EQ(put({.key = "r"}), kDenied);
  EXPECT_EQ(erase({.key = "a", .range_end = "c"}), Failure::none);
  EXPECT_EQ(erase({.key = "a", .range_end = "d"}), kDenied);
  EXPECT_EQ(erase({.key = "a", .range_end = auth::kOpenEnd}), kDenied);
  EXPECT_EQ(as("root", CommandKind::delete_range,
               wire::encode_request(wire::DeleteRangeRequest{.key = "a", .range_end = auth::kOpenEnd}).view()),
            Failure::none);
}

TEST_F(AuthorizeTest, a_previous_value_needs_the_right_to_read) {
  EXPECT_EQ(put({.key = "w", .prev_kv = true}), kDenied);
  EXPECT_EQ(erase({.key = "w", .prev_kv = true}), kDenied);
  EXPECT_EQ(put({.key = "a", .prev_kv = true}), Failure::none);
}

TEST_F(AuthorizeTest, a_deletion_needs_each_right_for_its_whole_range) {
  permit(auth::Permission::write, "c", "e");
  EXPECT_EQ(erase({.key = "a", .range_end = "e", .prev_kv = true}), kDenied) << "u may read only up to c";
  EXPECT_EQ(erase({.key = "a", .range_end = "e"}), Failure::none);
  EXPECT_EQ(erase({.key = "r"}), kDenied);
}

TEST_F(AuthorizeTest, the_right_to_read_does_not_replace_the_right_to_write) {
  EXPECT_EQ(put({.key = "r", .prev_kv = true}), kDenied);
  EXPECT_EQ(erase({.key = "r", .prev_kv = true}), kDenied);
  world.run(CommandKind::as_caller,
            auth::encode({.caller = auth::Caller::node(),
                          .kind = std::to_underlying(CommandKind::put),
                          .request = wire::encode_request(wire::PutRequest{.key = "r", .lease = 7}).view()})
                .view());
  EXPECT_EQ(put({.key = "b", .lease = 7}), kDenied);
  EXPECT_EQ(as("u", CommandKind::lease_revoke, wire::encode_request(wire::LeaseRevokeRequest{.id = 7}).view()),
            kDenied);
  const auth::Caller caller{.kind = auth::Caller::Kind::user, .user = "u", .revision = world.store->auth().revision()};
  EXPECT_EQ(world.store->may_use_lease(caller, 7, auth::Access::read), Failure::none);
}

TEST_F(AuthorizeTest, reads_of_a_transaction_need_the_right_to_read_their_whole_range) {
  EXPECT_EQ(txn(TxnBuilder().compare(0, 0, "w", 0)), kDenied);
  EXPECT_EQ(txn(TxnBuilder().range(true, {.key = "w"})), kDenied);
  EXPECT_EQ(txn(TxnBuilder().range(true, {.key = "a", .range_end = "d"})), kDenied);
  EXPECT_EQ(txn(TxnBuilder().compare(0, 0, "r", 0).range(true, {.key = "r"})), Failure::none);
}

TEST_F(AuthorizeTest, a_lease_without_keys_still_needs_a_user) {
  EXPECT_EQ(erase({.key = "a"}), Failure::none);
  EXPECT_EQ(world.revoke(7).failure, failure_of(AuthError::user_name_empty));
  EXPECT_EQ(put({.key = "a", .lease = 7}), Failure::none);
}

TEST_F(AuthorizeTest, root_may_use_a_lease_with_an_older_token) {
  const auth::Caller root{.kind = auth::Caller::Kind::user, .user = "root", .revision = 1};
  EXPECT_EQ(world.store->may_use_lease(root, 8, auth::Access::write), Failure::none);
}

/// A client without a user, and a command that was written when authentication was off.
TEST_F(AuthorizeTest, refuses_requests_without_a_user) {
  const Failure failure = failure_of(AuthError::user_name_empty);
  EXPECT_EQ(world.put("a", "1").failure, failure);
  EXPECT_EQ(world.erase("a").failure, failure);
  EXPECT_EQ(world.compact(2).failure, failure);
  EXPECT_EQ(world.grant(9, 100).failure, failure);
  EXPECT_EQ(world.revoke(7).failure, failure);
  EXPECT_EQ(world.run(CommandKind::txn, {}).failure, Failure::none) << "an empty transaction needs no right";
}

TEST_F(AuthorizeTest, an_expired_lease_needs_no_user) {
  EXPECT_EQ(world.revoke(8, Term(4)).failure, Failure::none);
  EXPECT_EQ(world.store->leases().size(), 1U);
}

TEST_F(AuthorizeTest, a_grant_with_the_leaders_ttl_is_no_expiry) {
  const Buffer grant = wire::encode_request(wire::LeaseGrantRequest{.ttl = 1, .id = 9});
  EXPECT_EQ(world.run(CommandKind::lease_grant, grant.view(), 50).failure, failure_of(AuthError::user_name_empty));
  EXPECT_EQ(manage(Operation::disable), Failure::none);
  world.run(CommandKind::lease_grant, grant.view(), 50);
  EXPECT_EQ(world.store->leases().back().id, 9);
  EXPECT_EQ(world.store->leases().back().granted_ttl, 50);
}

/// Permissions are checked against the state at apply time, not at proposal time.
TEST_F(AuthorizeTest, a_command_loses_against_an_earlier_withdrawal) {
  const auth::Caller before{.kind = auth::Caller::Kind::user, .user = "u", .revision = world.store->auth().revision()};
  const Buffer proposed = auth::encode({.caller = before,
                                        .kind = std::to_underlying(CommandKind::put),
                                        .request = wire::encode_request(wire::PutRequest{.key = "a"}).view()});
  EXPECT_EQ(manage(Operation::user_revoke_role, {.name = "u", .role = "role"}), Failure::none);
  EXPECT_EQ(world.run(CommandKind::as_caller, proposed.view()).failure, failure_of(AuthError::old_revision));
  EXPECT_EQ(put({.key = "a"}), kDenied);
}

/// CVE-2026-33343: nested transactions were not checked.
TEST_F(AuthorizeTest, checks_nested_transactions_in_both_branches) {
  const TxnBuilder secret = TxnBuilder().range(true, {.key = "secret"});
  const TxnBuilder write = TxnBuilder().put(true, {.key = "secret"});
  const TxnBuilder compare = TxnBuilder().compare(0, 0, "secret", 1);
  for (const TxnBuilder& inner : {secret, write, compare, TxnBuilder().erase(false, {.key = "secret"})}) {
    EXPECT_EQ(txn(inner), kDenied);
    EXPECT_EQ(txn(TxnBuilder().txn(true, inner)), kDenied);
    EXPECT_EQ(txn(TxnBuilder().txn(false, TxnBuilder().txn(false, inner))), kDenied);
  }
  EXPECT_EQ(txn(TxnBuilder().compare(0, 0, "a", 0, "c").txn(false, TxnBuilder().put(true, {.key = "a"}))),
            Failure::none);
  EXPECT_EQ(txn(TxnBuilder().compare(0, 0, "a", 0, "d")), kDenied);
}

/// CVE-2026-44283: puts of a transaction were checked neither for prev_kv nor for the keys of their lease.
TEST_F(AuthorizeTest, puts_of_transactions_need_all_rights_of_a_put) {
  EXPECT_EQ(txn(TxnBuilder().put(true, {.key = "w", .prev_kv = true})), kDenied);
  EXPECT_EQ(txn(TxnBuilder().put(true, {.key = "a", .lease = 8})), kDenied);
  EXPECT_EQ(txn(TxnBuilder().erase(true, {.key = "w", .prev_kv = true})), kDenied);
  EXPECT_EQ(txn(TxnBuilder().put(true, {.key = "a", .lease = 7})), Failure::none);
}

TEST_F(AuthorizeTest, a_lease_is_as_protected_as_its_keys) {
  EXPECT_EQ(put({.key = "b", .lease = 7}), Failure::none);
  EXPECT_EQ(put({.key = "b", .lease = 8}), kDenied) << "its end would delete a key that u may not delete";
  const auto revoke = [&](std::int64_t lease) {
    return as("u", CommandKind::lease_revoke, wire::encode_request(wire::LeaseRevokeRequest{.id = lease}).view());
  };
  EXPECT_EQ(revoke(8), kDenied);
  EXPECT_EQ(revoke(7), Failure::none);
  const auth::Caller caller{.kind = auth::Caller::Kind::user, .user = "u", .revision = world.store->auth().revision()};
  EXPECT_EQ(world.store->may_use_lease(caller, 8, auth::Access::read), kDenied);
  EXPECT_EQ(
      as("u", CommandKind::lease_grant, wire::encode_request(wire::LeaseGrantRequest{.ttl = 100, .id = 9}).view()),
      Failure::none);
}

/// CVE-2026-33413: compaction, alarms and others could be used without permission.
TEST_F(AuthorizeTest, only_root_compacts_and_raises_alarms) {
  const Buffer compaction = wire::encode_request(wire::CompactionRequest{.revision = 2});
  EXPECT_EQ(as("u", CommandKind::compact, compaction.view()), kDenied);
  EXPECT_EQ(as("u", CommandKind::alarm,
               wire::encode_request(wire::AlarmRequest{.action = wire::AlarmRequest::activate, .alarm = 1}).view()),
            kDenied);
  EXPECT_TRUE(world.store->alarms().empty());
  EXPECT_EQ(as("root", CommandKind::compact, compaction.view()), Failure::none);
}

TEST_F(AuthorizeTest, only_root_changes_users) {
  const std::string add = "\x03" + test::to_bytes(auth::encode_request({.name = "x"}));
  EXPECT_EQ(as("u", CommandKind::auth, add), kDenied);
  EXPECT_EQ(world.run(CommandKind::auth, add).failure, failure_of(AuthError::user_name_empty));
  EXPECT_EQ(world.store->auth().find_user("x"), nullptr);
}

TEST_F(AuthorizeTest, users_survive_a_restart) {
  world.collect_all();
  const std::uint64_t hash = world.state_hash();
  world.start();
  EXPECT_EQ(world.state_hash(), hash);
  EXPECT_TRUE(world.store->auth().is_enabled());
  EXPECT_EQ(put({.key = "c"}), kDenied);
  EXPECT_EQ(manage(Operation::user_delete, {.name = "u"}), Failure::none);
  world.collect_all();
  world.start();
  EXPECT_EQ(world.store->auth().find_user("u"), nullptr);
}

TEST_F(AuthorizeTest, a_token_is_given_only_at_the_revision_of_the_password_check) {
  const auto login = [&](std::uint64_t revision, ByteView name) {
    auth::Caller node = auth::Caller::node();
    node.revision = revision;
    const std::string request = static_cast<char>(Operation::authenticate) +
                                test::to_bytes(auth::encode_request({.name = std::string(name), .token = "random"}));
    return world.run(
        CommandKind::as_caller,
        auth::encode({.caller = node, .kind = std::to_underlying(CommandKind::auth), .request = request}).view());
  };
  const std::uint64_t revision = world.store->auth().revision();
  EXPECT_EQ(login(revision - 1, "u").failure, failure_of(AuthError::old_revision));
  EXPECT_EQ(login(revision, "x").failure, failure_of(AuthError::authentication_failed));
  const Reply reply = login(revision, "u");
  EXPECT_EQ(reply.failure, Failure::none);
  const std::string token = "random." + std::to_string(world.store->applied().value());
  EXPECT_EQ(reply.body.view(), auth::token_reply(token).view());
  EXPECT_EQ(manage(Operation::disable), Failure::none);
  EXPECT_TRUE(login(revision + 1, "u").body.empty()) << "no token while authentication is off";
}

TEST_F(AuthorizeTest, a_malformed_request_fails_as_such_whoever_sends_it) {
  const struct {
    CommandKind kind;
    std::string forbidden;
  } rows[] = {
      {CommandKind::put, test::field(1, "secret")},
      {CommandKind::delete_range, test::field(1, "secret")},
      {CommandKind::txn, TxnBuilder().compare(0, 0, "secret", 1).bytes},
      {CommandKind::lease_revoke, test::number_field(1, 8)},
      {CommandKind::auth, {static_cast<char>(Operation::disable)}},
  };
  for (const auto& row : rows) {
    SCOPED_TRACE(static_cast<int>(row.kind));
    EXPECT_EQ(as("u", row.kind, row.forbidden), kDenied);
    EXPECT_EQ(as("u", row.kind, row.forbidden + "\x12"), Failure::malformed);
  }
  EXPECT_EQ(world.store->check_permission({}, CommandKind::auth, ""), Failure::none);
}

TEST_F(AuthorizeTest, the_keys_of_a_lease_may_have_separate_permissions) {
  EXPECT_EQ(put({.key = "w", .lease = 7}), Failure::none);
  EXPECT_EQ(put({.key = "b", .lease = 7}), Failure::none);
  EXPECT_EQ(put({.key = "b", .lease = 7, .prev_kv = true}), Failure::none);
  EXPECT_EQ(put({.key = "w", .lease = 7, .prev_kv = true}), kDenied);
  EXPECT_EQ(txn(TxnBuilder().put(true, {.key = "a", .lease = 7}).put(true, {.key = "b", .lease = 8})), kDenied);
}

TEST_F(AuthorizeTest, only_a_new_password_or_a_deletion_logs_a_user_out) {
  world.observer.logged_out.clear();
  manage(Operation::user_revoke_role, {.name = "u", .role = "role"});
  manage(Operation::user_change_password, {.name = "root"});
  manage(Operation::user_delete, {.name = "u"});
  EXPECT_NE(manage(Operation::user_delete, {.name = "root"}), Failure::none);
  EXPECT_EQ(world.observer.logged_out, (std::vector<std::string>{"", "root", "u"}));
}

}  // namespace
}  // namespace quorate::etcd::store
