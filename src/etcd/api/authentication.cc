#include "etcd/api/authentication.h"

#include "etcd/api/operator_check.h"
#include "etcd/api/protobuf_arena.h"
#include "etcd/api/token_user.h"
#include "etcd/rpc.pb.h"
#include "service/operator_call.h"

namespace quorate::etcd {
namespace {

template <Authentication::Wait Waited>
void on_state(Request& request, const service::Response& response) {
  // If Wait::catch_up times out while this member still lags, the request proceeds anyway. The service decides which
  // requests a lagging member can serve.
  const bool lags =
      response.outcome == service::Outcome::waits_for_leader || response.outcome == service::Outcome::catching_up;
  if (response.outcome == service::Outcome::ok || (Waited == Authentication::Wait::catch_up && lags)) {
    request.took = {};
    authenticate_and_dispatch(request, Waited);
  } else {
    request.fail(response);
  }
}

/// True if the MemberListRequest asks for a linearizable read. False if it does not, or cannot be decoded.
bool is_linearizable_member_list(ByteView request) {
  google::protobuf::Arena arena;
  auto& message = make<etcdserverpb::MemberListRequest>(arena);
  return parse(message, request) && message.linearizable();
}

void call_handler(Request& request, const service::Response& /*auth_result*/) {
  request.api.methods.of(request.call).handler(request);
}

/// Checks that the client may see `subject`, then calls the handler immediately, so that the permissions cannot change
/// in between.
void authorize(Request& request, Authorizer::Subject subject) {
  Authorizer& authorizer = *request.group.authorizer;
  if (authorizer.must_wait(subject)) {
    request.call_service(call_handler, [&](Request& pending, service::ResponseCallback to) {
      return authorizer.authorize(subject, pending.client, to);
    });
    return;
  }
  const service::Response auth_result = authorizer.check(subject, request.client);
  auth_result.outcome == service::Outcome::ok ? call_handler(request, auth_result) : request.fail(auth_result);
}

void apply_policy(Request& request) {
  using Subject = Authorizer::Subject;
  switch (const Method& method = request.api.methods.of(request.call); method.auth_policy) {
    case AuthPolicy::status: authorize(request, Subject::status); break;
    case AuthPolicy::members:
      authorize(request,
                is_linearizable_member_list(request.message.view()) ? Subject::linearizable_members : Subject::members);
      break;
    case AuthPolicy::maintenance: authorize(request, Subject::maintenance); break;
    case AuthPolicy::inspection:
      authorize(request, service::is_recovery_request(request.api.config.operator_calls, request.message.view())
                             ? Subject::recovery
                             : Subject::members);
      break;
    case AuthPolicy::service:
    case AuthPolicy::linearizable:
    case AuthPolicy::watch:
    case AuthPolicy::diagnosis:
    case AuthPolicy::login: method.handler(request); break;
  }
}

void apply_policy_if_operator(Request& request, const service::Response& /*caught_up*/) {
  if (admit_operator(request)) {
    apply_policy(request);
  }
}

}  // namespace

std::string_view token_of(const rpc::Call& call) {
  constexpr std::string_view kBearer = "Bearer ";
  std::string_view token = call.metadata("token");
  if (token.empty()) {
    token = call.metadata("authorization");
  }
  if (token.starts_with(kBearer)) {
    token.remove_prefix(kBearer.size());
  }
  return token;
}

/// Identifies the client by its token, or else by its certificate. A gateway's certificate is ignored, because many
/// clients share it (CVE-2018-16886).
Authentication identify(const ApiContext& api, const rpc::Call& call, Group& group) {
  const AuthPolicy auth_policy = api.methods.of(call).auth_policy;
  Authentication out{.client = call.deadline()};
  if (auth_policy == AuthPolicy::login) {
    out.wait = Authentication::Wait::linearizable;
    return out;
  }
  const std::string_view token = token_of(call);
  const bool has_certificate =
      api.config.has_certificate_users && !call.peer_common_name().empty() && !is_from_gateway(call);
  if (token.empty() && !has_certificate) {
    return out;
  }
  const auth::AuthState& state = group.service->store().auth();
  if (api.methods.of(call).traits.takes_local_token && token.starts_with(LocalTokens::kPrefix)) {
    if (std::optional<Buffer> user = group.local_tokens.user_of(token, state.revision(), api.clock.now())) {
      out.client = {call.deadline(), std::move(*user), state.revision()};
    }
  } else if (!token.empty()) {
    out.client = client_of_token(token, *group.service, api.config.token_signer, api.clock.now(), call.deadline());
    const bool is_known = out.client.kind != auth::Caller::Kind::anonymous;
    const bool is_ahead = index_of_token(token).value_or(0) > group.service->store().applied().value();
    if (api.config.token_signer == nullptr && (is_known ? auth_policy == AuthPolicy::linearizable : is_ahead)) {
      out.wait = Authentication::Wait::linearizable;
    }
  } else if (state.is_enabled() || auth_policy == AuthPolicy::watch || auth_policy == AuthPolicy::linearizable) {
    // Watches and linearizable calls may still be running when someone enables authentication, so they always record
    // the certificate's user name. Other calls skip copying the name while authentication is disabled.
    out.client = {call.deadline(), Buffer::copy_of(call.peer_common_name()), state.revision()};
  }
  if (!token.empty() && out.client.kind == auth::Caller::Kind::anonymous && state.is_enabled()) {
    out.refusal = status_of(auth::AuthError::invalid_token);
  }
  if (out.wait == Authentication::Wait::none && group.service->catch_up_state() != service::Outcome::ok &&
      auth_policy != AuthPolicy::diagnosis) {
    out.wait = Authentication::Wait::catch_up;
  }
  return out;
}

Ticket wait_for_state(Group& group, Authentication::Wait wait, Instant deadline, service::ResponseCallback to) {
  return wait == Authentication::Wait::linearizable ? group.service->barrier_read(deadline, to)
                                                    : group.service->await_catch_up(deadline, to);
}

void authenticate_and_dispatch(Request& request, Authentication::Wait waited) {
  using Wait = Authentication::Wait;
  Authentication authentication = identify(request.api, request.call, request.group);
  // A queued request is identified again when it is admitted, because its token may have been revoked meanwhile.
  if (!request.api.requests.admit(request, user_name_of(authentication.client, request.call), &on_state<Wait::none>)) {
    return;
  }
  if (const Wait wait = authentication.wait; wait > waited) {
    Requests& requests = request.api.requests;
    const Continuation then = wait == Wait::linearizable ? &on_state<Wait::linearizable> : &on_state<Wait::catch_up>;
    requests.wait(std::move(request), Requests::Purpose::authentication, then,
                  [wait](Request& pending, service::ResponseCallback to) {
                    return wait_for_state(pending.group, wait, pending.call.deadline(), to);
                  });
    return;
  }
  if (request.api.auditor != nullptr) {
    request.api.auditor->on_request(request.call, authentication.client, request.message);
    authentication.client.audited_call = Auditor::id_of(request.call);
  }
  if (authentication.refusal.code != rpc::Code::ok) {
    request.finish(authentication.refusal);
    return;
  }
  request.client = std::move(authentication.client);
  if (!request.api.methods.needs_operator(request.call)) {
    apply_policy(request);
  } else if (request.api.config.check_operator && request.group.service->catch_up_state() != service::Outcome::ok) {
    // This member may not know yet that others have private data.
    request.call_service(apply_policy_if_operator, [](Request& pending, service::ResponseCallback to) {
      return pending.group.service->await_catch_up(pending.call.deadline(), to);
    });
  } else {
    apply_policy_if_operator(request, {});
  }
}

}  // namespace quorate::etcd
