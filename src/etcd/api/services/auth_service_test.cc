// Tests which user may make which call. The test responds in place of the service. Published bugs of etcd are named.

#include <array>
#include <string>
#include <utility>
#include <vector>

#include "etcd/api/auth_interfaces.h"
#include "etcd/api/protobuf_arena.h"
#include "etcd/api/server/api_fixture_for_test.h"

namespace quorate::etcd {
namespace {

using auth::Operation;

/// Completes when the test says so. The hash of a password is "hash of " and the password.
class FakePasswordHasher final : public PasswordHasher {
 public:
  bool hash(std::string password, Callback<std::string> done) override {
    hashes.emplace_back(std::move(password), done);
    return has_room;
  }
  bool check(std::string password, std::string hash, Callback<bool> done) override {
    checks.emplace_back("hash of " + password == hash, done);
    checked_hashes.push_back(std::move(hash));
    return has_room;
  }
  void respond() {
    for (auto& [password, done] : std::exchange(hashes, {})) {
      done("hash of " + password);
    }
    for (auto& [fits, done] : std::exchange(checks, {})) {
      done(fits);
    }
  }
  std::vector<std::pair<std::string, Callback<std::string>>> hashes;
  std::vector<std::pair<bool, Callback<bool>>> checks;
  std::vector<std::string> checked_hashes;
  bool has_room = true;
};

class FakeEntropy final : public env::Entropy {
 public:
  std::uint64_t next() override { return 0; }
};

class AuthApiTest : public ::testing::Test {
 protected:
  AuthApiTest()
      : api({.cluster = ClusterId(0xC1),
             .self = NodeId(7),
             .passwords = &passwords,
             .entropy = &entropy,
             .has_certificate_users = true},
            service, time, time) {
    service.core.leader = NodeId(7);
    for (const auto& [operation, request] : std::vector<std::pair<Operation, auth::Request>>{
             {Operation::user_add, {.name = "root", .password = "hash of secret"}},
             {Operation::user_grant_role, {.name = "root", .role = "root"}},
             {Operation::user_add, {.name = "u", .password = "hash of pw"}},
             {Operation::user_add, {.name = "certificate", .no_password = true}},
             {Operation::enable, {}}}) {
      change(operation, request);
    }
    service.known_tokens.add("root", "root.1", {}, time.now());
    service.known_tokens.add("u", "u.1", {}, time.now());
    wire = std::make_unique<rpc::testing::Wire>(api, http);
    run();
  }
  void change(Operation operation, const auth::Request& request) {
    std::vector<auth::ChangedRecord> records;
    EXPECT_EQ(service.fake_store.auth_now.apply(operation, request, records), auth::AuthError::none);
  }
  void run() {
    wire->now = time.instant;
    wire->run();
  }
  template <class Message>
  std::int32_t unary(std::string_view path, const Message& request, const rpc::testing::Headers& extra = {}) {
    const std::int32_t stream = wire->client.unary(path, request.SerializeAsString(), extra);
    run();
    return stream;
  }
  /// The status message of a finished call, "OK" on success, or "waits" if it is pending.
  std::string outcome(std::int32_t stream) {
    run();
    const rpc::testing::Response& response = wire->client.response(stream);
    return !response.is_closed                     ? "waits"
           : response.header("grpc-status") == "0" ? "OK"
                                                   : response.header("grpc-message");
  }
  void respond_to_last(const service::Response& response) {
    service.respond(service.submitted.size() - 1, response);
    run();
  }

  testing::FakeTime time;
  testing::FakeService service;
  FakePasswordHasher passwords;
  FakeEntropy entropy;
  Api api;
  rpc::testing::TestHttp http;
  std::unique_ptr<rpc::testing::Wire> wire;
};

constexpr std::string_view kStatus = "/etcdserverpb.Maintenance/Status";
constexpr std::string_view kDefragment = "/etcdserverpb.Maintenance/Defragment";
constexpr std::string_view kLogin = "/etcdserverpb.Auth/Authenticate";

TEST_F(AuthApiTest, a_token_says_who_a_client_is) {
  EXPECT_EQ(outcome(unary(kStatus, pb::StatusRequest())), "etcdserver: user name is empty");
  EXPECT_EQ(outcome(unary(kStatus, pb::StatusRequest(), {{"token", "u.1"}})), "OK");
  EXPECT_EQ(outcome(unary(kStatus, pb::StatusRequest(), {{"authorization", "Bearer u.1"}})), "OK");
  EXPECT_EQ(outcome(unary(kStatus, pb::StatusRequest(), {{"token", "u.2"}})), "etcdserver: invalid auth token");
  EXPECT_EQ(outcome(unary(kDefragment, pb::DefragmentRequest(), {{"token", "u.1"}})), "etcdserver: permission denied");
  EXPECT_EQ(outcome(unary(kDefragment, pb::DefragmentRequest(), {{"token", "root.1"}})), "OK");
}

/// Another member has assigned the token, and this one has not applied that entry yet.
TEST_F(AuthApiTest, waits_for_a_token_that_it_may_not_know_yet) {
  const std::int32_t stream = unary(kStatus, pb::StatusRequest(), {{"token", "late.99"}});
  EXPECT_EQ(outcome(stream), "waits");
  EXPECT_EQ(service.submitted.back().what, "barrier_read");
  service.known_tokens.add("u", "late.99", {}, time.now());
  respond_to_last({});
  EXPECT_EQ(outcome(stream), "OK");
  const std::int32_t forged = unary(kStatus, pb::StatusRequest(), {{"token", "forged.99"}});
  respond_to_last({});
  EXPECT_EQ(outcome(forged), "etcdserver: invalid auth token");
}

/// Permission to change the members is checked against linearizable state, not this member's local state.
TEST_F(AuthApiTest, members_are_changed_after_a_read_round) {
  change(Operation::user_grant_role, {.name = "u", .role = "root"});
  pb::MemberRemoveRequest request;
  request.set_id(8);
  const std::int32_t stream = unary("/etcdserverpb.Cluster/MemberRemove", request, {{"token", "u.1"}});
  respond_to_last({});  // the ReadIndex for the token
  EXPECT_EQ(service.submitted.back().what, "barrier_read");
  change(Operation::user_revoke_role, {.name = "u", .role = "root"});
  respond_to_last({});
  EXPECT_EQ(outcome(stream), "etcdserver: permission denied");
  const std::int32_t ended = unary("/etcdserverpb.Cluster/MemberRemove", request, {{"token", "root.1"}});
  service.known_tokens.invalidate_tokens_of("root");
  respond_to_last({});
  EXPECT_EQ(outcome(ended), "etcdserver: invalid auth token");
}

TEST_F(AuthApiTest, a_client_that_lost_its_rights_during_its_change_sees_no_members) {
  service.core.membership.voters = {NodeId(7)};
  change(Operation::disable, {});
  pb::MemberRemoveRequest request;
  request.set_id(8);
  const std::int32_t stream = unary("/etcdserverpb.Cluster/MemberRemove", request);
  respond_to_last({});
  change(Operation::enable, {});
  respond_to_last({});
  EXPECT_EQ(outcome(stream), "OK");
  pb::MemberRemoveResponse response;
  ASSERT_TRUE(response.ParseFromString(wire->client.response(stream).messages.at(0)));
  EXPECT_EQ(response.members_size(), 0);
}

TEST_F(AuthApiTest, a_member_that_catches_up_identifies_its_client_afterwards) {
  change(Operation::disable, {});
  service.catch_up = service::Outcome::catching_up;
  wire->output.common_name = "root";
  const std::int32_t stream = unary(kDefragment, pb::DefragmentRequest());
  change(Operation::enable, {});
  service.catch_up = service::Outcome::ok;
  respond_to_last({});
  EXPECT_EQ(outcome(stream), "OK");
}

TEST_F(AuthApiTest, an_ended_token_has_no_effect_at_a_member_that_was_behind) {
  for (const char* path :
       {"/etcdserverpb.Maintenance/MoveLeader", "/etcdserverpb.Lease/LeaseTimeToLive", "/etcdserverpb.Auth/AuthDisable",
        "/etcdserverpb.Auth/UserChangePassword", "/etcdserverpb.Auth/RoleRevokePermission", "/etcdserverpb.KV/Compact",
        "/etcdserverpb.Maintenance/Alarm", "/etcdserverpb.Lease/LeaseGrant", "/etcdserverpb.Lease/LeaseRevoke",
        "/etcdserverpb.Lease/LeaseLeases"}) {
    service.known_tokens.add("root", "root.1", {}, time.now());
    const std::int32_t stream = unary(path, pb::StatusRequest(), {{"token", "root.1"}});
    service.known_tokens.invalidate_tokens_of("root");
    respond_to_last({});
    EXPECT_EQ(outcome(stream), "etcdserver: invalid auth token") << path;
  }
}

TEST_F(AuthApiTest, an_invalid_token_does_no_harm_where_none_is_needed) {
  const std::int32_t login = unary(kLogin, pb::AuthenticateRequest(), {{"token", "ended.1"}});
  respond_to_last({});
  EXPECT_EQ(outcome(login), "waits") << "for the check of its password";
  change(Operation::disable, {});
  EXPECT_EQ(outcome(unary(kStatus, pb::StatusRequest(), {{"token", "ended.1"}})), "OK");
}

TEST_F(AuthApiTest, a_watch_knows_its_certificate_before_authentication_is_on) {
  change(Operation::disable, {});
  wire->output.common_name = "root";
  pb::WatchRequest request;
  request.mutable_create_request()->set_key("a");
  unary("/etcdserverpb.Watch/Watch", request);
  EXPECT_EQ(service.hub.watchers.at(0).spec.client.user.view(), "root");
}

TEST_F(AuthApiTest, a_member_that_catches_up_says_so_at_once) {
  service.catch_up = service::Outcome::catching_up;
  EXPECT_EQ(outcome(unary("/quorate.v1.Membership/Describe", pb::StatusRequest(), {{"token", "u.1"}})), "OK");
}

TEST_F(AuthApiTest, a_certificate_is_no_user_without_client_cert_auth) {
  Api other({.cluster = ClusterId(0xC1), .self = NodeId(7)}, service, time, time);
  wire = std::make_unique<rpc::testing::Wire>(other, http);
  wire->output.common_name = "root";
  EXPECT_EQ(outcome(unary(kDefragment, pb::DefragmentRequest())), "etcdserver: user name is empty");
  wire.reset();
}

/// CVE-2018-16886: requests through the gateway had the permissions of the gateway's own certificate.
TEST_F(AuthApiTest, the_certificate_of_a_gateway_is_not_its_clients) {
  wire->output.common_name = "root";
  EXPECT_EQ(outcome(unary(kDefragment, pb::DefragmentRequest())), "OK");
  EXPECT_EQ(outcome(unary(kDefragment, pb::DefragmentRequest(), {{"grpcgateway-accept", "*/*"}})),
            "etcdserver: user name is empty");
  EXPECT_EQ(outcome(unary(kDefragment, pb::DefragmentRequest(), {{"token", "u.1"}})), "etcdserver: permission denied")
      << "a token comes first";
}

TEST_F(AuthApiTest, gives_a_token_for_a_password) {
  pb::AuthenticateRequest request;
  request.set_name("u");
  request.set_password("pw");
  const std::int32_t stream = unary(kLogin, request);
  EXPECT_EQ(service.submitted.back().what, "barrier_read");
  respond_to_last({});
  passwords.respond();
  EXPECT_EQ(service.submitted.back().what, "auth 12");
  EXPECT_EQ(service.submitted.back().request.find("pw"), std::string::npos) << "CVE-2021-28235";
  // Users have changed since the password was checked
  change(Operation::user_add, {.name = "x"});
  respond_to_last({.outcome = service::Outcome::failed, .failure = store::failure_of(auth::AuthError::old_revision)});
  passwords.respond();
  EXPECT_EQ(outcome(stream), "waits");
  respond_to_last({.body = auth::token_reply("new.5")});
  EXPECT_EQ(outcome(stream), "OK");
  pb::AuthenticateResponse response;
  ASSERT_TRUE(response.ParseFromString(wire->client.response(stream).messages.at(0)));
  EXPECT_EQ(response.token(), "new.5");
}

TEST_F(AuthApiTest, refuses_a_wrong_password_and_an_unknown_user_alike) {
  const std::array<std::pair<std::string, std::string>, 3> cases{{
      {"u", "etcdserver: authentication failed, invalid user ID or password"},
      {"nobody", "etcdserver: authentication failed, invalid user ID or password"},
      {"certificate", "auth: authentication failed, password was given for no password user"},
  }};
  for (const auto& [name, text] : cases) {
    pb::AuthenticateRequest request;
    request.set_name(name);
    request.set_password("wrong");
    const std::int32_t stream = unary(kLogin, request);
    respond_to_last({});
    EXPECT_EQ(passwords.checks.size(), 1U) << "the same work for each";
    passwords.respond();
    EXPECT_EQ(outcome(stream), text);
  }
  passwords.has_room = false;
  const std::int32_t stream = unary(kLogin, pb::AuthenticateRequest());
  respond_to_last({});
  EXPECT_EQ(outcome(stream), "etcdserver: too many requests");
}

TEST_F(AuthApiTest, only_the_hash_of_a_new_password_is_replicated) {
  pb::AuthUserAddRequest request;
  request.set_name("x");
  request.set_password("plain");
  const std::string_view path = "/etcdserverpb.Auth/UserAdd";
  const auto call_as = [&](const char* token) {
    const std::int32_t stream = unary(path, request, {{"token", token}});
    respond_to_last({});  // the ReadIndex for the token
    return stream;
  };
  EXPECT_EQ(outcome(call_as("u.1")), "etcdserver: permission denied");
  EXPECT_TRUE(passwords.hashes.empty()) << "others do not cost the time of a hash";
  const std::int32_t stream = call_as("root.1");
  passwords.respond();
  EXPECT_EQ(service.submitted.back().what, "auth 3");
  EXPECT_EQ(auth::read_request(service.submitted.back().request)->password, "hash of plain");
  respond_to_last({});
  EXPECT_EQ(outcome(stream), "OK");
  request.set_password(std::string(73, 'x'));
  EXPECT_EQ(outcome(call_as("root.1")), "bcrypt: password length exceeds 72 bytes");
}

TEST_F(AuthApiTest, a_client_may_leave_while_its_password_is_checked) {
  const std::int32_t stream = unary(kLogin, pb::AuthenticateRequest());
  respond_to_last({});
  wire->client.reset(stream);
  run();
  passwords.respond();
  EXPECT_EQ(api.waiting_calls(), 0U);
}

}  // namespace
}  // namespace quorate::etcd
