// Tests which user may make which call. The test responds in place of the service. Published bugs of etcd are named.

#include <algorithm>
#include <array>
#include <functional>
#include <string>
#include <utility>
#include <vector>

#include "admission/admission.h"
#include "etcd/api/auth_interfaces.h"
#include "etcd/api/protobuf_arena.h"
#include "etcd/api/server/api_fixture_for_test.h"

namespace quorate::etcd {
namespace {

using auth::Operation;

/// Completes when the test says so. The hash of a password is "hash of " and the password.
class FakePasswordHasher final : public PasswordHasher {
 public:
  void hash(std::string password, Callback<std::string> done) override {
    hashes.emplace_back(std::move(password), done);
  }
  void check(std::string password, std::string hash, Callback<bool> done) override {
    checks.emplace_back("hash of " + password == hash, done);
    checked_hashes.push_back(std::move(hash));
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
};

class FakeEntropy final : public env::Entropy {
 public:
  std::uint64_t next() override { return 0; }
};

/// The token of a user is its name and ".99", which looks like a simple token from a later log entry.
class FakeTokenSigner final : public TokenSigner {
 public:
  Result<std::string> sign(std::string_view user, std::uint64_t) override {
    if (!has_private_key) {
      return fail(ErrorCode::invalid, "no private key");
    }
    return std::string(user) + ".99";
  }
  std::optional<Claims> verify(std::string_view token) override {
    return token == "u.99" ? std::optional(Claims{Buffer::copy_of("u")}) : std::nullopt;
  }
  bool has_private_key = true;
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
    if (!response.is_closed) {
      return "waits";
    }
    if (response.header("grpc-status") == "0") {
      return "OK";
    }
    return response.header("grpc-message");
  }
  /// Connects to a second Api over the same service.
  void reconnect(const ApiConfig& config) {
    other_api = std::make_unique<Api>(config, service, time, time);
    wire = std::make_unique<rpc::testing::Wire>(*other_api, http);
  }
  /// Calls a method of the Auth service as root, and completes the ReadIndex that precedes it.
  std::int32_t call_auth(const std::string& method, const std::string& request) {
    const std::int32_t stream = wire->client.unary("/etcdserverpb.Auth/" + method, request, {{"token", "root.1"}});
    run();
    respond_to_last({});
    return stream;
  }
  /// Runs a login of u until its correct password is being checked.
  std::int32_t begin_login() {
    pb::AuthenticateRequest request;
    request.set_name("u");
    request.set_password("pw");
    return call_auth("Authenticate", request.SerializeAsString());
  }
  void respond_to_last(const service::Response& response) {
    service.respond(service.submitted.size() - 1, response);
    run();
  }

  testing::FakeTime time;
  testing::FakeService service;
  FakePasswordHasher passwords;
  FakeEntropy entropy;
  FakeTokenSigner signer;
  admission::Admission admission{time, time};
  Api api;
  std::unique_ptr<Api> other_api;
  rpc::testing::TestHttp http;
  std::unique_ptr<rpc::testing::Wire> wire;
};

constexpr std::string_view kStatus = "/etcdserverpb.Maintenance/Status";
constexpr std::string_view kDefragment = "/etcdserverpb.Maintenance/Defragment";
constexpr std::string_view kLogin = "/etcdserverpb.Auth/Authenticate";

class LocalLoginTest : public AuthApiTest {
 protected:
  std::int32_t log_in(const std::string& user, const std::string& password) {
    pb::AuthenticateRequest request;
    request.set_name(user);
    request.set_password(password);
    const std::int32_t stream = unary("/quorate.v1.Operator/Login", request);
    passwords.respond();
    return stream;
  }
  /// FakeEntropy always yields this token.
  std::string call(std::string_view path = service::kInspectMethod) {
    return outcome(unary(path, pb::StatusRequest(), {{"token", "local-aaaaaaaaaaaaaaaa"}}));
  }
  static constexpr const char* kInvalid = "etcdserver: invalid auth token";
};

TEST_F(LocalLoginTest, NeedsThePasswordButNoQuorumAndOnlyReads) {
  service.core.leader = {};
  EXPECT_TRUE(outcome(log_in("root", "wrong")).contains("authentication failed"));
  EXPECT_NE(outcome(log_in("certificate", "")), "OK");
  EXPECT_EQ(call(), kInvalid);
  EXPECT_EQ(outcome(log_in("root", "secret")), "OK");
  EXPECT_EQ(call(), "OK");
  for (const char* path : {"/etcdserverpb.KV/Put", "/etcdserverpb.Cluster/MemberAdd", "/quorate.v1.Operator/Command"}) {
    EXPECT_EQ(call(path), kInvalid) << path;
  }
  EXPECT_TRUE(service.submitted.empty());
}

TEST_F(LocalLoginTest, EndsWithTimeAndWithANewPassword) {
  service.core.leader = {};
  log_in("u", "pw");
  time.instant += LocalTokens::kLifetime;
  EXPECT_EQ(call(), kInvalid);
  log_in("u", "pw");
  EXPECT_EQ(call(), "OK");
  change(Operation::user_change_password, {.name = "u", .password = "hash of new"});
  EXPECT_EQ(call(), kInvalid);
}

TEST_F(LocalLoginTest, AMemberWithALeaderCatchesUpFirst) {
  const std::int32_t stream = log_in("u", "pw");
  EXPECT_EQ(outcome(stream), "waits");
  change(Operation::user_change_password, {.name = "u", .password = "hash of new"});
  respond_to_last({});
  passwords.respond();
  EXPECT_TRUE(outcome(stream).contains("authentication failed"));
}

TEST_F(AuthApiTest, a_token_says_who_a_client_is) {
  EXPECT_EQ(outcome(unary(kStatus, pb::StatusRequest())), "etcdserver: user name is empty");
  const std::int32_t allowed = unary(kStatus, pb::StatusRequest(), {{"token", "u.1"}});
  EXPECT_EQ(outcome(allowed), "OK");
  EXPECT_EQ(wire->client.response(allowed).messages.size(), 1U);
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
  reconnect({});
  wire->output.common_name = "root";
  EXPECT_EQ(outcome(unary(kDefragment, pb::DefragmentRequest())), "etcdserver: user name is empty");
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
}

TEST_F(AuthApiTest, a_large_login_does_not_wait_for_a_hash) {
  pb::AuthenticateRequest request;
  request.set_name("u");
  request.set_password(std::string(admission::kSmallMessageBytes, 'p'));
  const std::int32_t stream = unary(kLogin, request);
  respond_to_last({});
  EXPECT_EQ(outcome(stream), "quorate: a login may have at most 4 KiB");
  EXPECT_TRUE(passwords.checks.empty());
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

TEST_F(AuthApiTest, a_client_may_leave_while_its_password_is_hashed_or_replicated) {
  wire->client.reset(call_auth("UserAdd", ""));
  run();
  passwords.respond();
  EXPECT_EQ(service.submitted.back().what, "barrier_read");
  const std::int32_t stream = call_auth("UserAdd", "");
  passwords.respond();
  wire->client.reset(stream);
  run();
  EXPECT_EQ(service.abandoned, std::vector{service.submitted.back().ticket});
}

TEST_F(AuthApiTest, a_login_fails_if_the_password_changes_during_its_check) {
  const std::int32_t stream = begin_login();
  change(Operation::user_change_password, {.name = "u", .password = "hash of new"});
  passwords.respond();
  passwords.respond();
  EXPECT_EQ(outcome(stream), "etcdserver: authentication failed, invalid user ID or password");
}

TEST_F(AuthApiTest, no_token_is_given_while_authentication_is_off) {
  const std::int32_t earlier = begin_login();
  change(Operation::disable, {});
  passwords.respond();
  EXPECT_EQ(outcome(earlier), "etcdserver: authentication is not enabled");
  EXPECT_EQ(outcome(begin_login()), "etcdserver: authentication is not enabled");
}

TEST_F(AuthApiTest, only_a_login_is_retried_and_only_after_a_change_of_users) {
  const auto after = [this](std::int32_t stream, auth::AuthError error) {
    passwords.respond();
    respond_to_last({.outcome = service::Outcome::failed, .failure = store::failure_of(error)});
    return outcome(stream);
  };
  EXPECT_EQ(after(begin_login(), auth::AuthError::not_enabled), "etcdserver: authentication is not enabled");
  EXPECT_EQ(after(call_auth("UserAdd", ""), auth::AuthError::old_revision),
            "etcdserver: revision of auth store is old");
}

TEST_F(AuthApiTest, a_shutdown_ends_logins) {
  const std::int32_t stream = begin_login();
  passwords.respond();
  api.shut_down();
  respond_to_last({});
  EXPECT_EQ(outcome(stream), "etcdserver: server stopped");
}

TEST_F(AuthApiTest, signed_tokens_need_no_log_entry) {
  reconnect({.passwords = &passwords, .token_signer = &signer});
  for (const bool has_key : {true, false}) {
    signer.has_private_key = has_key;
    const std::int32_t stream = begin_login();
    passwords.respond();
    EXPECT_EQ(outcome(stream), has_key ? "OK" : "no private key");
  }
  EXPECT_EQ(outcome(unary(kStatus, pb::StatusRequest(), {{"token", "u.99"}})), "OK");
  EXPECT_EQ(outcome(unary(kStatus, pb::StatusRequest(), {{"token", "forged.99"}})), "etcdserver: invalid auth token");
}

TEST_F(AuthApiTest, a_password_is_hashed_unless_the_client_sends_a_hash_or_wants_none) {
  const auto replicated = [this](const char* method, const google::protobuf::Message& request) {
    call_auth(method, request.SerializeAsString());
    passwords.respond();
    EXPECT_TRUE(service.submitted.back().what.starts_with("auth"));
    return auth::read_request(service.submitted.back().request)->password;
  };
  pb::AuthUserChangePasswordRequest changed;
  changed.set_hashedpassword("b3du");
  EXPECT_EQ(replicated("UserChangePassword", changed), "own");
  changed.set_password(std::string(kMaxPasswordBytes, 'x'));
  EXPECT_EQ(replicated("UserChangePassword", changed), "hash of " + changed.password());
  pb::AuthUserAddRequest added;
  EXPECT_EQ(replicated("UserAdd", added), "hash of ");
  added.mutable_options()->set_no_password(true);
  EXPECT_EQ(replicated("UserAdd", added), "");
}

TEST_F(AuthApiTest, a_malformed_request_is_not_executed) {
  call_auth("AuthDisable", "");
  EXPECT_EQ(service.submitted.back().what, "auth 2");
  call_auth("AuthDisable", "\x0A");
  EXPECT_EQ(service.submitted.back().what, "auth 0");
  EXPECT_NE(outcome(call_auth("UserAdd", "\x0A")), "waits");
  EXPECT_TRUE(passwords.hashes.empty());
}

TEST_F(AuthApiTest, a_call_goes_on_after_a_failed_wait_only_if_it_needs_no_read_index) {
  using service::Outcome;
  service.catch_up = Outcome::catching_up;
  const struct {
    const char* method;
    const char* wait;
    Outcome waited;
    bool goes_on;
  } rows[] = {
      {"Put", "await_catch_up", Outcome::catching_up, true},
      {"Put", "await_catch_up", Outcome::waits_for_leader, true},
      {"Put", "await_catch_up", Outcome::timed_out, false},
      {"Compact", "barrier_read", Outcome::ok, true},
      {"Compact", "barrier_read", Outcome::catching_up, false},
  };
  for (const auto& row : rows) {
    SCOPED_TRACE(&row - rows);
    const std::size_t before = service.submitted.size();
    unary(std::string("/etcdserverpb.KV/") + row.method, pb::StatusRequest(), {{"token", "root.1"}});
    EXPECT_EQ(service.submitted.at(before).what, row.wait);
    respond_to_last({.outcome = row.waited});
    EXPECT_EQ(service.submitted.size(), before + (row.goes_on ? 2U : 1U));
  }
}

TEST_F(AuthApiTest, catching_up_does_not_replace_the_read_index_for_a_token) {
  service.catch_up = service::Outcome::catching_up;
  unary("/etcdserverpb.KV/Compact", pb::CompactionRequest(), {{"token", "late.1"}});
  service.known_tokens.add("root", "late.1", {}, time.now());
  respond_to_last({});
  EXPECT_EQ(service.submitted.back().what, "barrier_read");
}

TEST_F(AuthApiTest, an_unknown_token_of_an_applied_entry_is_refused_at_once) {
  service.fake_store.applied_now = LogIndex(5);
  EXPECT_EQ(outcome(unary(kStatus, pb::StatusRequest(), {{"token", "u.5"}})), "etcdserver: invalid auth token");
}

TEST_F(AuthApiTest, only_a_linearizable_member_list_waits_for_a_read_index) {
  constexpr std::string_view kList = "/etcdserverpb.Cluster/MemberList";
  pb::MemberListRequest request;
  EXPECT_EQ(outcome(unary(kList, request, {{"token", "u.1"}})), "OK");
  request.set_linearizable(true);
  EXPECT_NE(outcome(wire->client.unary(kList, request.SerializeAsString() + "\x12", {{"token", "u.1"}})), "waits")
      << "malformed";
  const std::int32_t stream = unary(kList, request, {{"token", "u.1"}});
  change(Operation::user_delete, {.name = "u"});
  respond_to_last({});
  EXPECT_EQ(outcome(stream), "etcdserver: permission denied");
}

TEST_F(AuthApiTest, a_change_of_members_knows_its_certificate_before_authentication_is_on) {
  change(Operation::disable, {});
  wire->output.common_name = "root";
  pb::MemberRemoveRequest request;
  request.set_id(8);
  unary("/etcdserverpb.Cluster/MemberRemove", request);
  change(Operation::enable, {});
  respond_to_last({});
  EXPECT_EQ(service.submitted.back().what, "change_members");
}

class LoginQueueTest : public AuthApiTest {
 protected:
  LoginQueueTest() {
    service.core.leader = {};  // a local login then needs no ReadIndex
    reconnect({.passwords = &passwords, .entropy = &entropy, .admission = &admission});
  }
  std::int32_t log_in(const std::string& user, const std::string& password) {
    pb::AuthenticateRequest request;
    request.set_name(user);
    request.set_password(password);
    return unary("/quorate.v1.Operator/Login", request);
  }
  void finish_hashes() {
    EXPECT_LE(passwords.checks.size(), 3U) << "the thread has no backlog";
    passwords.respond();
    time.pass(std::chrono::milliseconds(1));
  }
  /// A login of root on a connection of its own. Returns a function that tells whether it has succeeded.
  auto log_in_from(int host, const std::string& password) {
    other_wires.push_back(std::exchange(wire, std::make_unique<rpc::testing::Wire>(*other_api, http)));
    wire->output.address = "10.0.0." + std::to_string(host) + ":" + std::to_string(other_wires.size());
    return [own = wire.get(), stream = log_in("root", password)] {
      own->run();
      return own->client.response(stream).status() == "0";
    };
  }

  std::vector<std::unique_ptr<rpc::testing::Wire>> other_wires;
};

TEST_F(LoginQueueTest, AClientWithManyGuessesDoesNotLockOthersOut) {
  std::int32_t last_guess = 0;
  for (int i = 0; i < 100; ++i) {
    last_guess = log_in("nobody", "guess" + std::to_string(i));
  }
  const std::unique_ptr<rpc::testing::Wire> stranger = std::move(wire);
  wire = std::make_unique<rpc::testing::Wire>(*other_api, http);
  wire->output.address = "10.0.0.2:1";
  const std::int32_t root = log_in("root", "secret");
  finish_hashes();
  EXPECT_EQ(outcome(root), "OK");
  for (int i = 0; i < 100; ++i) {
    finish_hashes();
  }
  stranger->run();
  EXPECT_TRUE(stranger->client.response(last_guess).header("grpc-message").contains("authentication failed"));
}

TEST_F(LoginQueueTest, OnlyEqualLoginsShareAHash) {
  std::vector<std::int32_t> equal;
  for (int i = 0; i < 100; ++i) {
    equal.push_back(log_in("u", "pw"));
  }
  const std::int32_t other_user = log_in("root", "pw");
  const std::int32_t other_password = log_in("u", "secret");
  finish_hashes();
  for (const std::int32_t stream : equal) {
    EXPECT_EQ(outcome(stream), "OK");
  }
  finish_hashes();
  EXPECT_TRUE(outcome(other_user).contains("authentication failed"));
  EXPECT_TRUE(outcome(other_password).contains("authentication failed"));
  EXPECT_EQ(passwords.checked_hashes.size(), 4U);
}

TEST_F(LoginQueueTest, TheHashOfAUserDoesNotTestTheGuessesOfAStranger) {
  for (const int hosts : {1, 100}) {
    const auto user = log_in_from(200, "secret");
    for (int i = 0; i < 50; ++i) {
      log_in_from(i % hosts, "guess" + std::to_string(i));
    }
    const auto right_guess = log_in_from(50 % hosts, "secret");
    finish_hashes();
    EXPECT_TRUE(user());
    EXPECT_FALSE(right_guess()) << hosts;
    for (int i = 0; i < 50; ++i) {
      finish_hashes();
    }
    EXPECT_TRUE(right_guess()) << "each guess has had its own hash";
  }
}

TEST_F(LoginQueueTest, ClientsOnManyHostsShareAHashBesideAGuesserAndAnOldPassword) {
  std::vector<std::function<bool()>> clients = {log_in_from(0, "secret")};
  for (int i = 1; i < 50; ++i) {
    log_in_from(200, "guess" + std::to_string(i));
    log_in_from(100 + i, "old secret");
    clients.emplace_back(log_in_from(i, "secret"));
  }
  passwords.respond();
  EXPECT_TRUE(std::ranges::all_of(clients, [](const auto& has_succeeded) { return has_succeeded(); }));
}

TEST_F(LoginQueueTest, ALoginGetsItsOwnHashAfterOlderGuessesOfItsAddress) {
  log_in_from(1, "first guess");
  const auto user = log_in_from(1, "secret");
  passwords.checks.back().second(true);
  EXPECT_TRUE(user());
}

TEST_F(LoginQueueTest, ALoginThatIsCancelledKeepsTheThreadBusy) {
  for (int i = 0; i < 20; ++i) {
    log_in("nobody", "guess" + std::to_string(i));
    wire = std::make_unique<rpc::testing::Wire>(*other_api, http);
    time.pass(std::chrono::milliseconds(1));
  }
  EXPECT_EQ(passwords.checks.size(), 2U);
}

TEST_F(AuthApiTest, a_queued_request_is_identified_again_when_it_is_admitted) {
  reconnect({.admission = &admission});
  pb::PutRequest request;
  request.set_value(std::string(1U << 20, 'x'));
  std::int32_t queued = 0;
  for (int i = 0; i < 10 && admission.waiting() == 0; ++i) {
    queued = unary("/etcdserverpb.KV/Put", request, {{"token", "u.1"}});
  }
  const std::size_t admitted = service.submitted.size();
  service.known_tokens.invalidate_tokens_of("u");
  for (std::size_t i = 0; i < admitted; ++i) {
    service.respond(i, {});
  }
  time.pass(std::chrono::milliseconds(10));
  EXPECT_EQ(outcome(queued), "etcdserver: invalid auth token");
}

}  // namespace
}  // namespace quorate::etcd
