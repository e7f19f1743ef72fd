#include "etcd/api/admission.h"

#include "etcd/api/api.h"
#include "etcd/api/token_user.h"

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

/// These calls are checked on the newest state, so their token must be valid in that state. Calls with keys need no
/// read round for that: they carry the revision of their token's state, and are refused if it is old.
bool needs_newest_token(MethodId method) {
  using enum MethodId;
  const bool is_about_users = method >= auth_enable && method <= role_revoke_permission;
  return is_about_users || is_member_change(method) || method == move_leader || method == compact || method == alarm ||
         method == lease_grant || method == lease_revoke || method == lease_time_to_live || method == lease_leases;
}

/// These calls tell why a member does not serve, so they never wait for it.
bool is_diagnosis(MethodId method) {
  return method == MethodId::membership_describe || method == MethodId::health_check ||
         method == MethodId::health_watch || method == MethodId::health_list;
}

}  // namespace

/// A token decides; otherwise the client's certificate, but not that of a gateway, which many clients use
/// (CVE-2018-16886).
Admission Api::identify(const rpc::Call& call, Group& group, MethodId method) {
  Admission out{.client = call.deadline()};
  const std::string_view token = token_of(call);
  const bool has_certificate =
      config_.has_certificate_users && !call.peer_common_name().empty() && call.metadata("grpcgateway-accept").empty();
  if ((token.empty() && !has_certificate) || method == MethodId::authenticate) {
    return out;
  }
  const auth::AuthState& state = group.service->store().auth();
  if (!token.empty()) {
    out.client = client_of_token(token, *group.service, config_.signed_tokens, clock_.now(), call.deadline());
    const bool is_known = out.client.kind != auth::Caller::Kind::anonymous;
    const bool is_ahead = service::index_of_token(token).value_or(0) > group.service->store().executed().value();
    if (config_.signed_tokens == nullptr && (is_known ? needs_newest_token(method) : is_ahead)) {
      out.wait = Admission::Wait::newest;
    }
  } else if (state.is_enabled() || method == MethodId::watch || needs_newest_token(method)) {
    // These calls may go on when authentication is turned on. For others, the copy of the name is not worth its time.
    out.client = {call.deadline(), Buffer::copy_of(call.peer_common_name()), state.revision()};
  }
  if (!token.empty() && out.client.kind == auth::Caller::Kind::anonymous && state.is_enabled()) {
    out.refusal = status_of(auth::Refusal::invalid_token);
  }
  if (out.wait == Admission::Wait::none && group.service->catch_up_state() != service::Outcome::ok &&
      !is_diagnosis(method)) {
    out.wait = Admission::Wait::catch_up;
  }
  return out;
}

service::Ticket Group::wait_for(Admission::Wait wait, Instant deadline, service::AnswerTo to) {
  return wait == Admission::Wait::newest ? service->barrier_read(deadline, to) : service->await_catch_up(deadline, to);
}

StreamAdmission::StreamAdmission(Api& api, rpc::Call& call, Group& group) : call_(call), group_(group) {
  const Admission::Wait wait = api.identify(call, group, Methods::id_of(call.method())).wait;
  if (wait != Admission::Wait::none) {
    call.pause_messages();
    ticket_ = group.wait_for(wait, call.deadline(), service::AnswerTo::to<&StreamAdmission::on_newest>(this));
  }
}

StreamAdmission::~StreamAdmission() {
  if (ticket_ != 0) {
    group_.service->abandon(ticket_);
  }
}

void StreamAdmission::on_newest(std::uint64_t, const service::Answer&) {
  ticket_ = 0;
  call_.resume_messages();
}

}  // namespace quorate::etcd
