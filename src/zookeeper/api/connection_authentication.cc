// Client authentication: auth packets, and SASL with DIGEST-MD5 or Kerberos.

#include <algorithm>
#include <iterator>
#include <optional>
#include <utility>

#include "zookeeper/api/auth/credentials.h"
#include "zookeeper/api/connection.h"

namespace quorate::zookeeper {
namespace {

constexpr std::size_t kMaxIdentities = 100;  // the limit for one client
constexpr std::size_t kMaxCredentialBytes = 4096;
// Limit on the total size of a client's identities, because they are included in the log entry of each of its writes.
constexpr std::size_t kMaxIdentityBytes = 16U << 10;
// Twenty steps are at the Kerberos thread. The others wait in the admission, where their order can still change.
constexpr Duration kCostOfKerberosStep = admission::Admission::kCostOfPassword / 10;

}  // namespace

void Connection::begin_login(std::int32_t xid, std::int32_t operation, Buffer body) {
  using admission::Admission;
  constexpr Admission::Demand kOnThread{Admission::Kind::password, kCostOfKerberosStep};
  constexpr Admission::Demand kOnLoop{Admission::Kind::command, admission::kCostOfWrite};
  login_.reset(new Login{xid, operation, std::move(body)});
  admit(is_kerberos_step(operation) ? kOnThread : kOnLoop, login_->waiter,
        Callback<Grant>::to<&Connection::on_login_admitted>(this));
}

bool Connection::is_kerberos_step(std::int32_t operation) const {
  return operation == std::to_underlying(tree::Operation::sasl) && front_end_.config_.kerberos != nullptr;
}

/// The response requests a flush, which reads the requests that have waited.
void Connection::on_login_admitted(std::uint64_t, Grant grant) {
  login_->grant = std::move(grant);
  if (is_kerberos_step(login_->operation)) {
    continue_kerberos();
    return;
  }
  const std::unique_ptr<Login> login = std::move(login_);
  const tree::JuteReader body(login->body.view());
  if (login->operation == std::to_underlying(tree::Operation::auth)) {
    authenticate(login->xid, body);
  } else {
    continue_sasl(login->xid, body);
  }
}

/// Handles an auth packet. The response is sent at once, ahead of the responses to earlier requests, as clients expect.
void Connection::authenticate(std::int32_t xid, tree::JuteReader packet) {
  (void)packet.int32();  // skip the packet's `type` field, which is always 0
  const ByteView scheme = packet.string();
  const ByteView credentials = packet.string();
  if (packet.ok() && scheme == "ensemble" && front_end_.config_.ensemble_names) {
    check_ensemble(xid, credentials);
    return;
  }
  std::optional<tree::Identity> identity = identity_of(scheme, credentials, output_.remote());
  if (scheme == "key" && front_end_.config_.knows_key_scheme) {
    const std::optional<std::string> key = front_end_.service_.data_of("/key");
    if (!key || is_multiple_of_key(credentials, *key)) {
      identity = {.scheme = "key", .id = ""};
    }
  }
  if (scheme == "x509" && !output_.peer_common_name().empty()) {
    identity = {.scheme = "x509", .id = std::string(output_.peer_common_name())};  // verified by the TLS handshake
  }
  const bool is_invalid = !packet.ok() || !identity || credentials.size() > kMaxCredentialBytes;
  if (is_invalid || !has_room_for(*identity)) {
    ++front_end_.traffic_.failed_authentications;
    write_response(xid, 0, tree::ErrorCode::auth_failed, {});
    close_after_output("authentication_failed", true);
    return;
  }
  add_session_identity(std::move(*identity));
  write_response(xid, 0, tree::ErrorCode::ok, {});
}

/// Checks the ensemble name that the client expects. On a mismatch, closes the connection without an error response,
/// which would make the client give up instead of trying its next server.
void Connection::check_ensemble(std::int32_t xid, ByteView name) {
  const FrontEndConfig& config = front_end_.config_;
  if (name.empty() || config.ensemble_names->empty() || std::ranges::count(*config.ensemble_names, name) > 0) {
    write_response(xid, 0, tree::ErrorCode::ok, {});
    return;
  }
  if (config.on_failed_login) {
    config.on_failed_login(identities_.front().id, "the requested ensemble is not listed in ensembleAuthName");
  }
  close_after_output("other_ensemble", false);
}

void Connection::continue_sasl(std::int32_t xid, tree::JuteReader request) {
  const ByteView token = request.string();
  if (front_end_.config_.sasl_users) {
    send_sasl_response(xid, continue_digest_md5(token));
  } else {
    send_sasl_response(xid, {});  // as in ZooKeeper without SASL: the client continues unauthenticated
  }
}

SaslStep Connection::continue_digest_md5(ByteView token) {
  if (sasl_ == nullptr) {
    sasl_ = std::make_unique<DigestMd5>();
  }
  SaslStep step{.response = sasl_->respond(token, *front_end_.config_.sasl_users), .user = sasl_->user()};
  if (!step.response) {
    step = {.failure = "wrong user or password"};
  }
  if (!step.response || !step.user.empty()) {
    sasl_.reset();
  }
  return step;
}

/// Passes the token to the Kerberos thread. Nothing more is read from the client until on_kerberos_step() is called.
void Connection::continue_kerberos() {
  if (kerberos_ == nullptr) {
    kerberos_ = front_end_.config_.kerberos->begin(Callback<SaslStep>::to<&Connection::on_kerberos_step>(this));
  }
  kerberos_->advance(std::string(tree::JuteReader(login_->body.view()).string()));
}

void Connection::on_kerberos_step(std::uint64_t /*unused*/, SaslStep step) {
  const std::int32_t xid = std::exchange(login_, nullptr)->xid;
  if (!step.user.empty() || !step.failure.empty()) {
    kerberos_.reset();
  }
  send_sasl_response(xid, step);
}

/// Sends the result of a SASL step at once, ahead of pending responses to earlier requests (as for an auth packet).
/// Later requests have not been read yet, because reading is paused while `login_` is set.
void Connection::send_sasl_response(std::int32_t xid, const SaslStep& step) {
  const FrontEndConfig& config = front_end_.config_;
  if (tree::Identity identity{.scheme = "sasl", .id = step.user}; !step.user.empty() && has_room_for(identity)) {
    add_session_identity(std::move(identity));
  }
  tree::JuteWriter body;
  body.buffer(step.response);
  if (!step.failure.empty()) {
    ++front_end_.traffic_.failed_authentications;
    if (config.on_failed_login) {
      // Omits the client's port, so that the log can drop repeated lines.
      config.on_failed_login(identities_.front().id, step.failure);
    }
  }
  if (step.failure.empty() || config.keeps_failed_sasl_clients) {
    write_response(xid, 0, tree::ErrorCode::ok, Buffer::adopt(body.take()));
    return;
  }
  const bool is_required = std::ranges::count(config.required_schemes, "sasl") > 0;
  write_response(xid, 0, is_required ? tree::ErrorCode::authentication_required : tree::ErrorCode::auth_failed,
                 Buffer::adopt(body.take()));
  close_after_output("authentication_failed", true);
}

bool Connection::has_room_for(const tree::Identity& identity) const {
  std::size_t bytes = identity.id.size();
  for (const tree::Identity& one : identities_) {
    bytes += one.id.size();
  }
  return identities_.size() < kMaxIdentities && bytes <= kMaxIdentityBytes;
}

void Connection::add_identity(tree::Identity identity) {
  share_.reset();
  std::ranges::move(front_end_.identities_of(std::move(identity)), std::back_inserter(identities_));
}

void Connection::add_session_identity(tree::Identity identity) {
  if (std::ranges::find(identities_, identity) == identities_.end()) {
    add_identity(std::move(identity));
    service_->set_identities(identities_);
  }
}

bool Connection::may_submit() const {
  const std::vector<std::string>& schemes = front_end_.config_.required_schemes;
  return schemes.empty() || std::ranges::any_of(identities_, [&](const tree::Identity& one) {
           return std::ranges::find(schemes, one.scheme) != schemes.end();
         });
}

}  // namespace quorate::zookeeper
