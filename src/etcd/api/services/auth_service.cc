#include "etcd/api/services/auth_service.h"

#include <array>
#include <optional>
#include <set>
#include <utility>
#include <vector>

#include "codec/base64.h"
#include "env/address.h"
#include "etcd/api/auth_interfaces.h"
#include "etcd/api/operator_check.h"
#include "etcd/api/protobuf_arena.h"
#include "etcd/rpc.pb.h"

namespace quorate::etcd {
namespace {

namespace pb = etcdserverpb;
using auth::AuthError;
using auth::Operation;

/// A hash is shared past fewer wrong passwords than this. Some are normal: clients may still have an old one.
constexpr std::size_t kMaxGuessesPerHash = 4;

/// Overwrites a password that is no longer needed.
void wipe(std::string& secret) {
  volatile char* at = secret.data();
  for (std::size_t i = 0; i < secret.size(); ++i) {
    at[i] = '\0';
  }
  secret.clear();
}

/// The first part of a simple token: 16 letters, as in etcd, so about 91 random bits.
std::string new_token(env::Entropy& entropy) {
  constexpr std::string_view kLetters = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ";
  std::string token(16, ' ');
  for (char& letter : token) {
    letter = kLetters[entropy.between(0, kLetters.size() - 1)];
  }
  return token;
}

/// Parses `bytes` as a `Message`, and calls `fill` to copy its fields into the AuthRequest. Returns nullopt if the
/// bytes are malformed.
template <class Message, class Fill>
std::optional<AuthRequest> read(Operation operation, ByteView bytes, Fill fill) {
  google::protobuf::Arena arena;
  auto& message = make<Message>(arena);
  if (!parse(message, bytes)) {
    return std::nullopt;
  }
  AuthRequest request{.operation = operation, .fields = {}, .password = {}};
  fill(message, request);
  return request;
}

template <class Message>
std::optional<AuthRequest> read_empty(Operation operation, ByteView bytes) {
  return read<Message>(operation, bytes, [](const Message&, AuthRequest&) {});
}

template <class Message>
std::optional<AuthRequest> read_named(Operation operation, ByteView bytes) {
  return read<Message>(operation, bytes,
                       [](const Message& message, AuthRequest& to) { to.fields.name = message.name(); });
}

template <class Message>
std::optional<AuthRequest> read_role(Operation operation, ByteView bytes) {
  return read<Message>(operation, bytes,
                       [](const Message& message, AuthRequest& to) { to.fields.name = message.role(); });
}

/// Decodes the request of an Auth call. Returns nullopt if it is malformed.
std::optional<AuthRequest> read_auth_request(Operation operation, ByteView message) {
  switch (operation) {
    case Operation::enable: return read_empty<pb::AuthEnableRequest>(operation, message);
    case Operation::disable: return read_empty<pb::AuthDisableRequest>(operation, message);
    case Operation::status: return read_empty<pb::AuthStatusRequest>(operation, message);
    case Operation::user_list: return read_empty<pb::AuthUserListRequest>(operation, message);
    case Operation::role_list: return read_empty<pb::AuthRoleListRequest>(operation, message);
    case Operation::user_get: return read_named<pb::AuthUserGetRequest>(operation, message);
    case Operation::user_delete: return read_named<pb::AuthUserDeleteRequest>(operation, message);
    case Operation::role_add: return read_named<pb::AuthRoleAddRequest>(operation, message);
    case Operation::role_get: return read_role<pb::AuthRoleGetRequest>(operation, message);
    case Operation::role_delete: return read_role<pb::AuthRoleDeleteRequest>(operation, message);
    case Operation::authenticate:
      return read<pb::AuthenticateRequest>(operation, message, [](auto& from, AuthRequest& to) {
        to.fields.name = from.name();
        to.password = from.password();
      });
    case Operation::user_add:
      return read<pb::AuthUserAddRequest>(operation, message, [](auto& from, AuthRequest& to) {
        to.fields.name = from.name();
        to.fields.no_password = from.options().no_password();
        to.password = from.password();
      });
    case Operation::user_change_password:
      return read<pb::AuthUserChangePasswordRequest>(operation, message, [](auto& from, AuthRequest& to) {
        to.fields.name = from.name();
        // A client may send a hash that it computed itself. If the hash is malformed, no password matches it.
        to.fields.password = from.password().empty() ? codec::from_base64(from.hashedpassword()).value_or("") : "";
        to.password = from.password();
      });
    case Operation::user_grant_role:
      return read<pb::AuthUserGrantRoleRequest>(operation, message, [](auto& from, AuthRequest& to) {
        to.fields.name = from.user();
        to.fields.role = from.role();
      });
    case Operation::user_revoke_role:
      return read<pb::AuthUserRevokeRoleRequest>(operation, message, [](auto& from, AuthRequest& to) {
        to.fields.name = from.name();
        to.fields.role = from.role();
      });
    case Operation::role_grant_permission:
      return read<pb::AuthRoleGrantPermissionRequest>(operation, message, [](auto& from, AuthRequest& to) {
        to.fields.name = from.name();
        to.fields.has_permission = from.has_perm();
        to.fields.permission = {from.perm().permtype(), from.perm().key(), from.perm().range_end()};
      });
    case Operation::role_revoke_permission:
      return read<pb::AuthRoleRevokePermissionRequest>(operation, message, [](auto& from, AuthRequest& to) {
        to.fields.name = from.role();
        to.fields.has_permission = true;
        to.fields.permission = {auth::Permission::read, from.key(), from.range_end()};
      });
  }
  return std::nullopt;
}

/// Responds, and returns true, if this is the login of an operator while authentication is disabled.
bool log_in_operator(Request& request, const AuthRequest& decoded) {
  const store::Store& store = request.group.service->store();
  if (decoded.operation != Operation::authenticate || store.auth().is_enabled()) {
    return false;
  }
  const auto token = token_of_operator(request.api.config, decoded.fields.name + ":" + decoded.password);
  if (token) {
    google::protobuf::Arena arena;
    auto& response = make<pb::AuthenticateResponse>(arena);
    response.set_token(*token);
    request.reply(store.revision(), encode(response));
  }
  return token.has_value();
}

}  // namespace

void AuthService::serve(Operation operation, Request& request, TokenScope scope) {
  // A larger request may have a reservation. It would keep that from others while it waits for its hash.
  if (operation == Operation::authenticate && request.message.size() > admission::kSmallMessageBytes) {
    request.finish({rpc::Code::invalid_argument, "quorate: a login may have at most 4 KiB"});
    return;
  }
  std::optional<AuthRequest> decoded = read_auth_request(operation, request.message.view());
  if (operation != Operation::authenticate && operation != Operation::user_add &&
      operation != Operation::user_change_password) {
    request.call_service(reply_with_body, [&](Request& pending, service::ResponseCallback to) {
      return decoded ? pending.group.service->auth(operation, decoded->fields, pending.client, to)
                     : pending.group.service->auth(Operation(), {}, pending.client, to);  // rejected as malformed
    });
  } else if (!decoded) {
    request.finish(kMalformed);
  } else if (!log_in_operator(request, *decoded)) {
    Waiting& waiting = waiting_[++last_number_];
    waiting.owner = this;
    waiting.number = last_number_;
    waiting.call = &request.call;
    waiting.group = &request.group;
    waiting.client = request.client;
    waiting.request = std::move(*decoded);
    waiting.scope = scope;
    request.call.owner = &waiting;
    begin_with_password(waiting);
  }
}

AuthService::Waiting* AuthService::find(std::uint64_t number) {
  const auto found = waiting_.find(number);
  return found == waiting_.end() ? nullptr : &found->second;
}

void AuthService::begin_with_password(Waiting& waiting) {
  const Operation operation = waiting.request.operation;
  const auth::AuthState& state = waiting.group->service->store().auth();
  if (operation == Operation::authenticate) {
    state.is_enabled() ? queue_password(waiting) : finish(waiting, status_of(AuthError::not_enabled));
    return;
  }
  // While authentication is enabled, reject non-root clients here, before spending time on a hash.
  if (const AuthError refusal = state.check_root(waiting.client.caller()); refusal != AuthError::none) {
    finish(waiting, status_of(refusal));
    return;
  }
  const bool has_password =
      operation == Operation::user_add ? !waiting.request.fields.no_password : !waiting.request.password.empty();
  if (!has_password) {
    call_service(waiting);
  } else if (waiting.request.password.size() > kMaxPasswordBytes) {
    finish(waiting, status_of(AuthError::password_too_long));
  } else {
    queue_password(waiting);
  }
}

void AuthService::queue_password(Waiting& waiting) {
  using admission::Admission;
  waiting.awaits_check = waiting.request.operation == Operation::authenticate;
  Admission* const admission = api_.config.admission;
  if (admission == nullptr) {
    begin_job(waiting.number, {});
    return;
  }
  constexpr Admission::Demand kPassword{Admission::Kind::password, Admission::kCostOfPassword};
  // The name in a login is not verified yet, so it earns no share.
  const Admission::Client client{user_name_of(waiting.client, *waiting.call), waiting.call->remote()};
  if (Admission::Grant grant = admission->try_admit(client, kPassword)) {
    begin_job(waiting.number, std::move(grant));
  } else {
    admission->enqueue(client, kPassword, waiting.turn,
                       Callback<Admission::Grant>::to<&AuthService::begin_job>(this, waiting.number));
  }
}

void AuthService::begin_job(std::uint64_t number, admission::Admission::Grant grant) {
  Waiting& waiting = waiting_.at(number);
  Job& job = jobs_[++last_number_] = {.grant = std::move(grant), .call = number};
  if (!waiting.awaits_check) {
    api_.config.passwords->hash(std::exchange(waiting.request.password, {}),
                                Callback<std::string>::to<&AuthService::on_hashed>(this, last_number_));
    return;
  }
  const auth::AuthState& state = waiting.group->service->store().auth();
  job.name = waiting.request.fields.name;
  job.password = waiting.request.password;
  job.revision = state.revision();
  const auth::User* user = state.find_user(job.name);
  api_.config.passwords->check(job.password, user == nullptr ? std::string() : user->password,
                               Callback<bool>::to<&AuthService::on_checked>(this, last_number_));
}

void AuthService::on_hashed(std::uint64_t job_number, std::string hash) {
  if (Waiting* waiting = find(jobs_.extract(job_number).mapped().call); waiting != nullptr) {
    waiting->request.fields.password = std::move(hash);
    call_service(*waiting);
  }
}

// A login that is compared with the job's password learns whether it is right, even by getting no answer. If all were
// compared, a stranger could queue thousands of guesses, and each login of the real user would test them for free.
std::vector<std::uint64_t> AuthService::sharers_of(const Job& job) const {
  std::vector<std::uint64_t> sharers;
  std::set<std::string_view> guesses;
  std::set<std::string_view> guessing_hosts;
  for (const auto& [number, waiting] : waiting_) {
    if (!waiting.awaits_check || waiting.request.fields.name != job.name) {
      continue;
    }
    const std::string_view host = env::host_of(waiting.call->remote());
    const bool may_compare = guesses.size() < kMaxGuessesPerHash && !guessing_hosts.contains(host);
    if (number == job.call || (may_compare && waiting.request.password == job.password)) {
      sharers.push_back(number);
    } else if (may_compare) {
      guesses.insert(waiting.request.password);
      guessing_hosts.insert(host);
    }
  }
  return sharers;
}

void AuthService::on_checked(std::uint64_t job_number, bool fits) {
  Job job = std::move(jobs_.extract(job_number).mapped());
  const std::vector<std::uint64_t> sharers = sharers_of(job);
  wipe(job.password);
  for (const std::uint64_t number : sharers) {
    if (Waiting* waiting = find(number); waiting != nullptr) {
      waiting->turn.cancel();
      waiting->awaits_check = false;
      waiting->checked_revision = job.revision;
      conclude_login(*waiting, fits);
    }
  }
}

void AuthService::conclude_login(Waiting& waiting, bool fits) {
  const auth::AuthState& state = waiting.group->service->store().auth();
  if (!state.is_enabled()) {
    finish(waiting, status_of(AuthError::not_enabled));
  } else if (state.revision() != waiting.checked_revision) {
    queue_password(waiting);
  } else if (fits) {
    assign_token(waiting);
  } else {
    const auth::User* user = state.find_user(waiting.request.fields.name);
    finish(waiting, status_of(user != nullptr && user->no_password ? AuthError::no_password_user
                                                                   : AuthError::authentication_failed));
  }
}

void AuthService::assign_token(Waiting& waiting) {
  const KvService& service = *waiting.group->service;
  if (waiting.scope == TokenScope::member) {
    const std::string token = waiting.group->local_tokens.issue(
        new_token(*api_.config.entropy), waiting.request.fields.name, waiting.checked_revision, api_.clock.now());
    respond(waiting, service.store().revision(), auth::token_reply(token));
    return;
  }
  if (TokenSigner* tokens = api_.config.token_signer; tokens != nullptr) {
    const Result<std::string> token = tokens->sign(waiting.request.fields.name, waiting.checked_revision);
    if (!token) {
      finish(waiting, {rpc::Code::unknown, token.error().text});
      return;
    }
    respond(waiting, service.store().revision(), auth::token_reply(*token));
    return;
  }
  waiting.request.fields.token = new_token(*api_.config.entropy);
  waiting.client = Client::node(waiting.call->deadline());
  waiting.client.auth_revision = waiting.checked_revision;
  call_service(waiting);
}

void AuthService::call_service(Waiting& waiting) {
  waiting.ticket =
      waiting.group->service->auth(waiting.request.operation, waiting.request.fields, waiting.client,
                                   service::ResponseCallback::to<&AuthService::on_response>(this, waiting.number));
}

void AuthService::on_response(std::uint64_t number, const service::Response& service_response) {
  Waiting* waiting = find(number);
  if (waiting == nullptr) {
    return;
  }
  waiting->ticket = 0;
  if (service_response.outcome == service::Outcome::ok) {
    respond(*waiting, service_response.revision, service_response.body);
  } else if (waiting->request.operation == Operation::authenticate &&
             service_response.failure == store::failure_of(AuthError::old_revision)) {
    queue_password(*waiting);
  } else {
    finish(*waiting, api_.responder.status_for(*waiting->call, service_response));
  }
}

void AuthService::respond(Waiting& waiting, std::int64_t revision, Buffer body) {
  const std::array<Buffer, 2> parts = {waiting.group->header(revision), std::move(body)};
  api_.responder.send(*waiting.call, parts);
  finish(waiting, {});
}

void AuthService::finish(Waiting& waiting, RpcStatus status) {
  rpc::Call& call = *waiting.call;
  call.owner = nullptr;
  remove(waiting);
  api_.responder.finish(call, status);
}

void AuthService::abandon(Waiting& waiting) {
  if (waiting.ticket != 0) {
    waiting.group->service->abandon(waiting.ticket);
  }
  remove(waiting);
}

void AuthService::remove(Waiting& waiting) {
  wipe(waiting.request.password);
  const std::uint64_t number = waiting.number;
  waiting_.erase(number);
}

void AuthService::shut_down() {
  while (!waiting_.empty()) {
    finish(waiting_.begin()->second, kStopped);
  }
}

}  // namespace quorate::etcd
