#include "etcd/api/auditor.h"

#include <algorithm>
#include <array>
#include <utility>

#include "codec/proto_fields.h"

namespace quorate::etcd {
namespace {

constexpr Duration kPollRecordInterval = std::chrono::minutes(1);
constexpr Duration kExemptLoginInterval = std::chrono::milliseconds(10);
constexpr std::size_t kMaxRecentPolls = 1024;

bool is_operator_call(Audit audit) { return audit == Audit::inspection || audit == Audit::command; }

bool is_key_call(Audit audit) {
  constexpr std::array kKeyCalls = {Audit::range, Audit::put, Audit::delete_range, Audit::txn};
  return std::ranges::find(kKeyCalls, audit) != kKeyCalls.end();
}

/// The user of a login, or the name of an operator call.
ByteView requested_name(const Buffer& request) {
  ByteView name;
  static_cast<void>(codec::read_fields<1>(request.view(), name));
  return name;
}

/// etcd gives most of these errors a code that it also uses for others, so the whole status identifies them.
bool is_denial(RpcStatus status) {
  using enum auth::AuthError;
  constexpr std::array kDenials = {permission_denied, invalid_token,         user_name_empty,
                                   old_revision,      authentication_failed, no_password_user};
  return std::ranges::any_of(kDenials, [status](auth::AuthError error) { return status_of(error) == status; });
}

}  // namespace

void Auditor::on_request(const rpc::Call& call, const Client& client, const Buffer& request) {
  OpenCall& open = calls_[&call];
  open.audit = methods_.of(call).audit;
  // A stream keeps the name of its user when its token expires.
  if (!client.user.empty()) {
    open.user = client.user;
  }
  // Calls that may stay open for long must not hold a request that no record needs.
  if (open.audit != Audit::denials && open.audit != Audit::snapshot) {
    open.request = request;
  }
}

void Auditor::on_response(const rpc::Call& call, const service::Response& response) {
  OpenCall* const open = find(call);
  if (open == nullptr) {
    return;
  }
  const bool is_ok = response.outcome == service::Outcome::ok;
  const bool is_refused = response.outcome == service::Outcome::failed;
  const bool has_lost_reply = is_refused && response.failure == store::Failure::reply_dropped;
  open->revision = response.revision;
  if (is_ok && response.streamed_reply == nullptr) {
    open->response = response.body;
  }
  if (is_key_call(open->audit) && (is_ok || has_lost_reply)) {
    on_end(call, {});  // the write has taken effect, whether or not the client ever reads its response
  } else if (!is_ok && !is_refused && response.may_be_appended) {
    open->verdict = Verdict::unknown;
  }
}

void Auditor::on_send(const rpc::Call& call, std::span<const Buffer> parts) {
  OpenCall* const open = find(call);
  if (open == nullptr || std::exchange(open->has_sent, true)) {
    return;
  }
  if (open->audit == Audit::snapshot) {
    record(call, *open, Verdict::started, {});  // data leaves the member from now on, and the end may be hours away
  } else if (is_operator_call(open->audit)) {
    open->verdict = verdict_of_operator(parts.front().view());
  }
}

void Auditor::on_end(const rpc::Call& call, RpcStatus status) {
  // A call that ends before its authentication, for example in a queue, has had no effect.
  if (const auto ended = calls_.extract(&call)) {
    record(call, ended.mapped(), ended.mapped().verdict.value_or(verdict_of(status)), status.text);
  }
}

void Auditor::on_watcher_denied(const rpc::Call& call, ByteView key, ByteView range_end, RpcStatus status) {
  if (const OpenCall* const open = find(call); open != nullptr) {
    json::Object subject;
    add_audited_keys(key, range_end, subject);
    emit(call, *open, subject, Verdict::denied, status.text);
  }
}

Auditor::Verdict Auditor::verdict_of(RpcStatus status) {
  if (status.code == rpc::Code::ok) {
    return Verdict::success;
  }
  if (is_denial(status)) {
    return Verdict::denied;
  }
  switch (status.code) {
    case rpc::Code::cancelled:
    case rpc::Code::deadline_exceeded:
    case rpc::Code::unavailable:
    case rpc::Code::unknown: return Verdict::unknown;
    default: return Verdict::failure;
  }
}

/// An operator call has its error in the response. The text is not recorded, because it may quote the request.
Auditor::Verdict Auditor::verdict_of_operator(ByteView response) {
  const Result<std::string> result = service::decode_operator_response(response);
  if (result) {
    return Verdict::success;
  }
  switch (result.error().code) {
    case ErrorCode::permission_denied: return Verdict::denied;
    case ErrorCode::invalid:
    case ErrorCode::foreign: return Verdict::failure;
    default: return Verdict::unknown;
  }
}

Auditor::OpenCall* Auditor::find(const rpc::Call& call) {
  const auto found = calls_.find(&call);
  return found == calls_.end() ? nullptr : &found->second;
}

bool Auditor::is_routine(const rpc::Call& call, const OpenCall& open, Verdict verdict) {
  if (!is_operator_call(open.audit)) {
    return open.audit == Audit::denials || open.audit == Audit::range;
  }
  const auto served = config_.operator_calls.find(requested_name(open.request));
  if (served == config_.operator_calls.end() || !served->second.is_polled) {
    return open.audit == Audit::inspection;
  }
  json::Object poll;
  poll.text("call", served->first).text("remote", call.remote()).untrusted("user", open.user.view());
  return was_polled_recently(poll.number("result", std::to_underlying(verdict)).done());
}

bool Auditor::had_no_effect(const OpenCall& open, Verdict verdict) const {
  if (verdict == Verdict::unknown) {
    return open.user.empty() && service_.store().auth().is_enabled();  // the service denies such a call
  }
  return verdict == Verdict::denied || verdict == Verdict::failure;
}

bool Auditor::is_rate_limited(const OpenCall& open, Verdict verdict) {
  // Wrong passwords have an allowance of their own, so that a flood of other denials cannot hide password guessing.
  const bool is_wrong_password = open.audit == Audit::login && verdict == Verdict::denied;
  if (is_wrong_password && clock_.now() >= next_exempt_login_) {
    next_exempt_login_ = clock_.now() + kExemptLoginInterval;
    return false;
  }
  return had_no_effect(open, verdict);
}

bool Auditor::was_polled_recently(std::string poll) {
  if (clock_.now() >= polls_expire_ || recent_polls_.size() >= kMaxRecentPolls) {
    recent_polls_.clear();
    polls_expire_ = clock_.now() + kPollRecordInterval;
  }
  return !recent_polls_.insert(std::move(poll)).second;
}

void Auditor::record(const rpc::Call& call, const OpenCall& open, Verdict verdict, std::string_view error) {
  const bool is_denied = verdict == Verdict::denied;
  if (!is_denied && is_routine(call, open, verdict)) {
    return;
  }
  // A name that no user has may be a password that was typed into the wrong field.
  if (open.audit == Audit::login && service_.store().auth().find_user(requested_name(open.request)) == nullptr) {
    emit(call, open, json::Object().flag("unknown_user", true), verdict, error);
    return;
  }
  AuditedRequest audited{
      .audit = open.audit, .request = open.request.view(), .had_no_effect = had_no_effect(open, verdict)};
  if (open.response && verdict == Verdict::success) {
    audited.response = open.response->view();
  }
  if (const AuditSubject subject = audit_subject(audited); is_denied || !subject.only_reads) {
    emit(call, open, subject.fields, verdict, error);
  }
}

void Auditor::emit(const rpc::Call& call, const OpenCall& open, const json::Object& subject, Verdict verdict,
                   std::string_view error) {
  constexpr std::array kVerdictNames = {"success", "denied", "failure", "unknown", "started"};
  json::Object line;
  const auto add_if_set = [&line](std::string_view name, ByteView value) {
    if (!value.empty()) {
      line.untrusted(name, value);
    }
  };
  const std::string_view path = call.method().path;
  add_if_set("user", open.user.view());
  add_if_set("certificate", call.peer_common_name());
  add_if_set("remote", call.remote());
  line.text("operation", path.substr(path.rfind('.') + 1)).add_all(subject);
  line.text("result", kVerdictNames[std::to_underlying(verdict)]);
  add_if_set("error", error);
  const bool was_served = verdict == Verdict::success || verdict == Verdict::started;
  if (was_served) {
    line.number("revision", open.revision != 0 ? open.revision : service_.store().revision());
  }
  config_.on_audit(line, is_rate_limited(open, verdict));
}

}  // namespace quorate::etcd
