#include "etcd/api/admission.h"

#include "etcd/api/generated.h"
#include "etcd/api/token_user.h"
#include "etcd/rpc.pb.h"

namespace quorate::etcd {
namespace {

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

template <Admission::Wait Waited>
void on_state(Request& request, const service::Answer& answer) {
  // After Wait::catch_up, a member that still lags continues too: the service decides which requests it may answer.
  const bool lags =
      answer.outcome == service::Outcome::waits_for_leader || answer.outcome == service::Outcome::catching_up;
  if (answer.outcome == service::Outcome::ok || (Waited == Admission::Wait::catch_up && lags)) {
    request.took = {};
    admit(request, Waited);
  } else {
    request.fail(answer);
  }
}

/// False if the MemberListRequest cannot be decoded.
bool is_linearizable_member_list(ByteView request) {
  google::protobuf::Arena arena;
  auto& message = make<etcdserverpb::MemberListRequest>(arena);
  return parse(message, request) && message.linearizable();
}

void call_handler(Request& request, const service::Answer& /*verdict*/) {
  request.api.methods.of(request.call).handler(request);
}

/// Calls the handler in the step in which the Authorizer allows the client to see `subject`.
void authorize(Request& request, service::Authorizer::Subject subject) {
  service::Authorizer& authorizer = *request.group.authorizer;
  if (authorizer.must_wait(subject)) {
    request.ask(call_handler,
                [&](Request& kept, service::AnswerTo to) { return authorizer.admit(subject, kept.client, to); });
    return;
  }
  const service::Answer verdict = authorizer.check(subject, request.client);
  verdict.outcome == service::Outcome::ok ? call_handler(request, verdict) : request.fail(verdict);
}

}  // namespace

/// Identifies the client by its token, or else by its certificate. A gateway's certificate does not count, because many
/// clients share it (CVE-2018-16886).
Admission identify(const ApiContext& api, const rpc::Call& call, Group& group) {
  const Rights rights = api.methods.of(call).rights;
  Admission out{.client = call.deadline()};
  if (rights == Rights::login) {
    out.wait = Admission::Wait::newest;
    return out;
  }
  const std::string_view token = token_of(call);
  const bool has_certificate = api.config.has_certificate_users && !call.peer_common_name().empty() &&
                               call.metadata("grpcgateway-accept").empty();
  if (token.empty() && !has_certificate) {
    return out;
  }
  const auth::AuthState& state = group.service->store().auth();
  if (!token.empty()) {
    out.client = client_of_token(token, *group.service, api.config.signed_tokens, api.clock.now(), call.deadline());
    const bool is_known = out.client.kind != auth::Caller::Kind::anonymous;
    const bool is_ahead = service::index_of_token(token).value_or(0) > group.service->store().applied().value();
    if (api.config.signed_tokens == nullptr && (is_known ? rights == Rights::newest : is_ahead)) {
      out.wait = Admission::Wait::newest;
    }
  } else if (state.is_enabled() || rights == Rights::watch || rights == Rights::newest) {
    // These calls may still be running when authentication is turned on, so they always get the name. Other calls skip
    // the copy while it is off.
    out.client = {call.deadline(), Buffer::copy_of(call.peer_common_name()), state.revision()};
  }
  if (!token.empty() && out.client.kind == auth::Caller::Kind::anonymous && state.is_enabled()) {
    out.refusal = status_of(auth::Refusal::invalid_token);
  }
  if (out.wait == Admission::Wait::none && group.service->catch_up_state() != service::Outcome::ok &&
      rights != Rights::diagnosis) {
    out.wait = Admission::Wait::catch_up;
  }
  return out;
}

service::Ticket wait_for_state(Group& group, Admission::Wait wait, Instant deadline, service::AnswerTo to) {
  return wait == Admission::Wait::newest ? group.service->barrier_read(deadline, to)
                                         : group.service->await_catch_up(deadline, to);
}

void admit(Request& request, Admission::Wait waited) {
  using Subject = service::Authorizer::Subject;
  using Wait = Admission::Wait;
  Admission admission = identify(request.api, request.call, request.group);
  if (const Wait wait = admission.wait; wait > waited) {
    Requests& requests = request.api.requests;
    const Then then = wait == Wait::newest ? &on_state<Wait::newest> : &on_state<Wait::catch_up>;
    requests.wait(std::move(request), Requests::Purpose::admission, then, [wait](Request& kept, service::AnswerTo to) {
      return wait_for_state(kept.group, wait, kept.call.deadline(), to);
    });
    return;
  }
  if (admission.refusal.code != rpc::Code::ok) {
    request.finish(admission.refusal);
    return;
  }
  request.client = std::move(admission.client);
  switch (const Method& method = request.api.methods.of(request.call); method.rights) {
    case Rights::status: authorize(request, Subject::status); break;
    case Rights::members:
      authorize(request,
                is_linearizable_member_list(request.message.view()) ? Subject::newest_members : Subject::members);
      break;
    case Rights::maintenance: authorize(request, Subject::maintenance); break;
    case Rights::service:
    case Rights::newest:
    case Rights::watch:
    case Rights::diagnosis:
    case Rights::login: method.handler(request); break;
  }
}

}  // namespace quorate::etcd
