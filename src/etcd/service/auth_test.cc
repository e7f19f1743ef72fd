// Users and permissions in a cluster whose log the test controls.

#include <string>

#include <gtest/gtest.h>

#include "etcd/service/auth_fixture_for_test.h"
#include "etcd/service/read_permissions.h"

namespace quorate::etcd::test {
namespace {

using auth::AuthError;
using auth::Operation;
using std::chrono::seconds;

constexpr store::Failure kDeniedRead = store::failure_of(AuthError::permission_denied);

class AuthTest : public AuthFixture {
 protected:
  AuthTest() { manage(Operation::enable, {}); }
};

TEST_F(AuthTest, a_read_is_checked_against_the_state_that_serves_it) {
  EXPECT_EQ(range(2, "a", client(2, "u")), store::Failure::none);
  EXPECT_EQ(range(2, "b", client(2, "u")), store::failure_of(AuthError::permission_denied));
  EXPECT_EQ(range(2, "a", cluster.loop.now() + seconds(5)), store::failure_of(AuthError::user_name_empty));
  // The user has permission when the read begins, but the ReadIndex completes after the revocation.
  const Client before = client(2, "u");
  manage(Operation::user_revoke_role, {.name = "u", .role = "r"});
  EXPECT_EQ(range(2, "a", before), store::failure_of(AuthError::old_revision));
}

TEST_F(AuthTest, the_nodes_own_requests_need_no_user) {
  cluster[1].service->compact(wire::encode_request(wire::CompactionRequest{.revision = 1}),
                              Client::node(cluster.loop.now() + seconds(5)), to());
  EXPECT_EQ(result(), store::Failure::none);
  cluster[1].service->compact(wire::encode_request(wire::CompactionRequest{.revision = 1}),
                              cluster.loop.now() + seconds(5), to());
  EXPECT_EQ(result(), store::failure_of(AuthError::user_name_empty));
}

TEST_F(AuthTest, a_lease_keeps_the_ttl_that_the_leader_decides) {
  cluster[2].service->lease_grant(wire::encode_request(wire::LeaseGrantRequest{.ttl = 1, .id = 5}), client(2, "u"),
                                  to());
  EXPECT_EQ(result(), store::Failure::none);
  EXPECT_EQ(cluster[2].store->leases().at(0).id, 5);
  EXPECT_EQ(cluster[2].store->leases().at(0).granted_ttl, 2);
}

TEST_F(AuthTest, waits_until_all_members_have_published_that_they_know_it) {
  const int before = responses;
  cluster[1].known_cluster_version = 0;
  cluster[1].service->auth(Operation::disable, {}, client(1, "root"), to());
  cluster.pass(seconds(1));
  EXPECT_EQ(responses, before);
  cluster[1].known_cluster_version = 1;
  EXPECT_EQ(result(), store::Failure::none);
}

TEST_F(AuthTest, fails_if_a_member_does_not_know_it) {
  const int before = responses;
  cluster[1].known_cluster_version = 0;
  cluster[1].service->auth(Operation::disable, {}, client(1, "root"), to());
  cluster.pass(seconds(4));
  EXPECT_EQ(responses, before + 1);
  EXPECT_EQ(last.failure, store::failure_of(AuthError::members_too_old));
}

TEST_F(AuthTest, every_member_knows_a_token_until_the_password_changes) {
  Client node = Client::node(cluster.loop.now() + seconds(5));
  node.auth_revision = cluster[1].store->auth().revision();
  cluster[1].service->auth(Operation::authenticate, {.name = "u", .token = "random"}, node, to());
  EXPECT_EQ(result(), store::Failure::none);
  const std::string token(last.body.view().substr(2));
  for (int i = 1; i <= 3; ++i) {
    const std::optional<Buffer> user = cluster[i].service->tokens().use(token, cluster.loop.now());
    ASSERT_TRUE(user);
    EXPECT_EQ(user->view(), "u");
  }
  manage(Operation::user_change_password, {.name = "u", .password = "new"});
  EXPECT_FALSE(cluster[3].service->tokens().use(token, cluster.loop.now()));
}

TEST_F(AuthTest, a_range_needs_the_right_to_read_all_its_keys) {
  permit("w", auth::Permission::write);
  EXPECT_EQ(range(2, "w", client(2, "u")), kDeniedRead);
  cluster[2].service->range(wire::encode_request(wire::RangeRequest{.key = "a", .range_end = "c"}), client(2, "u"),
                            to());
  EXPECT_EQ(result(), kDeniedRead);
  // success { request_range { key "b" } }
  cluster[2].service->txn(Buffer::copy_of("\x12\x05\x0A\x03\x0A\x01"
                                          "b"),
                          client(2, "u"), to());
  EXPECT_EQ(result(), kDeniedRead);
}

TEST_F(AuthTest, hashes_and_lists_need_their_rights) {
  KvService& service = *cluster[2].service;
  const Client nobody = Instant::max();
  service.hash_kv({}, client(2, "u"), to());
  EXPECT_EQ(result(), kDeniedRead);
  service.auth(Operation::user_list, {}, client(2, "u"), to());
  EXPECT_EQ(result(), kDeniedRead);
  service.alarm({}, nobody, to());
  EXPECT_EQ(result(), store::failure_of(AuthError::user_name_empty));
  service.lease_leases({}, nobody, to());
  EXPECT_EQ(result(), store::failure_of(AuthError::user_name_empty));
}

TEST_F(AuthTest, the_list_of_leases_needs_the_right_to_read_all_their_keys) {
  permit("r", auth::Permission::read);
  const auto list_with = [this](std::int64_t lease, std::string_view key) {
    KvService& service = *cluster[1].service;
    service.lease_grant(wire::encode_request(wire::LeaseGrantRequest{.ttl = 100, .id = lease}), client(1, "root"),
                        to());
    EXPECT_EQ(result(), store::Failure::none);
    service.put(wire::encode_request(wire::PutRequest{.key = key, .lease = lease}), client(1, "root"), to());
    EXPECT_EQ(result(), store::Failure::none);
    service.lease_leases({}, client(1, "u"), to());
    return result();
  };
  EXPECT_EQ(list_with(2, "r"), store::Failure::none);
  EXPECT_EQ(list_with(1, "secret"), kDeniedRead);
}

TEST_F(AuthTest, a_large_read_is_checked_again_when_its_scan_starts) {
  const std::string value(600'000, 'x');
  for (const char* key : {"a", "b", "c"}) {
    cluster[1].service->put(wire::encode_request(wire::PutRequest{.key = key, .value = value}), client(1, "root"),
                            to());
    EXPECT_EQ(result(), store::Failure::none);
  }
  manage(Operation::user_grant_role, {.name = "u", .role = "root"});
  const Buffer request = wire::encode_request(wire::RangeRequest{.key = "a", .range_end = "x", .serializable = true});
  cluster[1].service->auth(Operation::user_revoke_role, {.name = "u", .role = "root"}, client(1, "root"), to());
  cluster.loop.end_iteration();
  cluster[1].service->range(request, client(1, "u"), to());
  cluster.commit();
  cluster.pass(seconds(1));
  EXPECT_EQ(last.failure, store::failure_of(AuthError::old_revision));
}

TEST_F(AuthTest, tokens_end_with_their_user_with_a_snapshot_and_with_authentication) {
  KvService& service = *cluster[1].service;
  const auto give = [&](std::string_view user) { service.on_token(user, user, cluster.loop.wall()); };
  const auto is_valid = [&](std::string_view user) {
    return service.tokens().use(user, cluster.loop.now()).has_value();
  };
  give("u");
  give("root");
  manage(Operation::user_delete, {.name = "u"});
  EXPECT_FALSE(is_valid("u"));
  EXPECT_TRUE(is_valid("root"));
  service.on_replaced(service.store().revision());
  EXPECT_FALSE(is_valid("root")) << "the snapshot may have another password";
  service.on_token("root", "root", {cluster.loop.wall().unix_ms - 3'600'000});
  EXPECT_FALSE(is_valid("root")) << "its entry is executed again after a restart";
  give("root");
  manage(Operation::disable, {});
  EXPECT_FALSE(is_valid("root"));
}

TEST_F(AuthTest, a_hash_needs_a_user) {
  service::Request request;
  request.operation = stored(ReadKind::hash_kv, {}, {}).operation;
  EXPECT_EQ(check_read(*cluster[1].store, read_of(request)), store::failure_of(AuthError::user_name_empty));
}

TEST_F(AuthTest, a_malformed_range_is_left_to_the_store_to_refuse) {
  EXPECT_EQ(check_read(*cluster[1].store, {.kind = ReadKind::range, .bytes = "\x0A"}), store::Failure::none);
}

TEST(SimpleTokens, get_neither_more_nor_less_than_their_time) {
  SimpleTokens tokens(seconds(10));
  const Instant now = Instant() + seconds(100);
  tokens.add("u", "aged", seconds(4), now);
  tokens.add("u", "of a leader whose clock is ahead", seconds(-50), now);
  tokens.add("u", "first", {}, now);
  for (int i = 0; i < 100; ++i) {
    tokens.add("u", std::to_string(i), {}, now);
  }
  EXPECT_TRUE(tokens.use("first", now));
  EXPECT_FALSE(tokens.use("aged", now + seconds(6)));
  EXPECT_FALSE(tokens.use("of a leader whose clock is ahead", now + seconds(10)));
}

TEST(SimpleTokens, live_as_long_as_they_are_used) {
  SimpleTokens tokens(seconds(10));
  Instant now = Instant() + seconds(100);
  tokens.add("u", "t.1", seconds(4), now);
  tokens.add("old", "t.2", seconds(10), now);
  EXPECT_EQ(tokens.size(), 1U) << "given out before a restart";
  now += seconds(5);
  EXPECT_TRUE(tokens.use("t.1", now));
  now += seconds(9);
  EXPECT_TRUE(tokens.use("t.1", now));
  now += seconds(10);
  EXPECT_FALSE(tokens.use("t.1", now));
  for (int i = 0; i < 1000; ++i) {
    tokens.add("u", "t." + std::to_string(i), {}, now += seconds(1));
  }
  EXPECT_LT(tokens.size(), 200U) << "expired tokens are removed";
  tokens.invalidate_tokens_of("u");
  EXPECT_EQ(tokens.size(), 0U);
  EXPECT_EQ(index_of_token("abc.17"), 17U);
  EXPECT_FALSE(index_of_token("abc.17x"));
  EXPECT_FALSE(index_of_token("abc"));
  EXPECT_FALSE(index_of_token("abc."));
  EXPECT_FALSE(index_of_token("17"));
}

}  // namespace
}  // namespace quorate::etcd::test
