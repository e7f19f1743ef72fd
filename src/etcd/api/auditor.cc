#include "etcd/api/auditor.h"

#include <utility>

#include "codec/proto_fields.h"
#include "etcd/wire/field_numbers.h"

namespace quorate::etcd {
namespace {

using service::AuditKind;

constexpr Duration kPollRecordInterval = std::chrono::minutes(1);
constexpr std::size_t kMaxRecentPolls = 1024;

bool is_operator_call(Audit audit) { return audit == Audit::inspection || audit == Audit::command; }

/// True for the calls that users other than root can make, and that have no effect without a command.
bool needs_command(Audit audit) {
  return audit == Audit::put || audit == Audit::delete_range || audit == Audit::txn || audit == Audit::lease_grant ||
         audit == Audit::lease_revoke;
}

/// The user of a login, or the name of an operator call.
ByteView requested_name(const Buffer& request) {
  ByteView name;
  static_cast<void>(codec::read_fields<wire::numbers::AuthenticateRequest::kName>(request.view(), name));
  return name;
}

/// An operator call has its error in the response. The text is not recorded, because it may quote the request.
AuditResult::Verdict verdict_of_operator(ByteView response) {
  const Result<std::string> result = service::decode_operator_response(response);
  if (result) {
    return AuditResult::success;
  }
  switch (result.error().code) {
    case ErrorCode::permission_denied: return AuditResult::denied;
    case ErrorCode::invalid:
    case ErrorCode::foreign: return AuditResult::failure;
    default: return AuditResult::unknown;
  }
}

}  // namespace

Auditor::Auditor(const ApiConfig& config, const env::Clock& clock, env::Loop& loop, const Methods& methods,
                 KvService& service)
    : config_(config),
      clock_(clock),
      methods_(methods),
      service_(service),
      commands_(config.on_audit, service.store(), clock, loop) {
  service_.set_write_observer(this);
}

void Auditor::on_request(const rpc::Call& call, const Client& client, const Buffer& request) {
  OpenCall& open = calls_[id_of(call)];
  open.call = &call;
  open.audit = methods_.of(call).audit;
  // A stream keeps the name of its user when its token expires.
  if (!client.user.empty()) {
    open.client = client;
  }
  // Calls that may stay open for long must not hold a request that no record needs.
  if (open.audit != Audit::denials && open.audit != Audit::snapshot) {
    open.request = request;
  }
}

void Auditor::on_submitted(std::uintptr_t audited_call, Ticket ticket) {
  if (OpenCall* const open = find(audited_call); open != nullptr) {
    open->command = ticket;
    commands_.on_submitted(ticket, {.head = audit_head(*open->call, open->client.user.view()),
                                    .audit = open->audit,
                                    .client = open->client,
                                    .request = std::move(open->request)});
  }
}

void Auditor::on_response(const rpc::Call& call, const service::Response& response) {
  OpenCall* const open = find(id_of(call));
  if (open == nullptr) {
    return;
  }
  if (response.outcome == service::Outcome::ok) {
    if (open->audit == Audit::member_add) {
      open->response = response.body;
    }
  } else if (open->command != 0 && response.outcome != service::Outcome::failed) {
    open->verdict = response.may_be_appended ? AuditResult::unknown : AuditResult::failure;
  }
}

void Auditor::on_send(const rpc::Call& call, std::span<const Buffer> parts) {
  OpenCall* const open = find(id_of(call));
  if (open == nullptr || std::exchange(open->has_sent, true)) {
    return;
  }
  if (open->audit == Audit::snapshot) {
    record(*open, {AuditResult::started});  // data leaves the member from now on, and the end may be hours away
  } else if (is_operator_call(open->audit)) {
    open->verdict = verdict_of_operator(parts.front().view());
  }
}

void Auditor::on_end(const rpc::Call& call, RpcStatus status) {
  const auto ended = calls_.extract(id_of(call));
  if (!ended) {
    return;  // it has ended before its authentication, for example in a queue, and so has had no effect
  }
  const OpenCall& open = ended.mapped();
  AuditResult result = AuditResult::of(status);
  result.verdict = open.verdict.value_or(result.verdict);
  if (open.command != 0) {
    commands_.on_call_ended(open.command, result);
  } else if (!needs_command(open.audit)) {
    record(open, result);
  } else if (result.verdict != AuditResult::success) {  // a transaction that only reads succeeds without a command
    record(open, result.as_refusal());
  }
}

void Auditor::on_watcher_denied(const rpc::Call& call, ByteView key, ByteView range_end, RpcStatus status) {
  if (const OpenCall* const open = find(id_of(call)); open != nullptr) {
    json::Object subject;
    add_audited_keys(key, range_end, AuditKind::refusal, subject);
    config_.on_audit(AuditKind::refusal, audit_record(audit_head(call, open->client.user.view()), subject,
                                                      {AuditResult::denied, status.text}));
  }
}

Auditor::OpenCall* Auditor::find(std::uintptr_t id) {
  const auto found = calls_.find(id);
  return found == calls_.end() ? nullptr : &found->second;
}

bool Auditor::is_routine(const OpenCall& open, Verdict verdict) {
  if (!is_operator_call(open.audit)) {
    return open.audit == Audit::denials || open.audit == Audit::range;
  }
  const auto served = config_.operator_calls.find(requested_name(open.request));
  if (served == config_.operator_calls.end() || !served->second.is_polled) {
    return open.audit == Audit::inspection;
  }
  json::Object poll;
  poll.text("call", served->first).text("remote", open.call->remote()).untrusted("user", open.client.user.view());
  return was_polled_recently(poll.number("result", std::to_underlying(verdict)).done());
}

bool Auditor::was_polled_recently(std::string poll) {
  if (clock_.now() >= polls_expire_ || recent_polls_.size() >= kMaxRecentPolls) {
    recent_polls_.clear();
    polls_expire_ = clock_.now() + kPollRecordInterval;
  }
  return !recent_polls_.insert(std::move(poll)).second;
}

/// Without a command, only root can change something. While authentication is disabled, everybody is root.
AuditKind Auditor::kind_of(const OpenCall& open, Verdict verdict) const {
  const bool is_login = open.audit == Audit::login;
  if (AuditResult{verdict}.is_refusal()) {
    return is_login && verdict == AuditResult::denied ? AuditKind::failed_login : AuditKind::refusal;
  }
  // A call that changes the membership is authorized before it acts. Its user may have lost the role by its end.
  const bool was_authorized = verdict != AuditResult::unknown && !is_operator_call(open.audit);
  const bool is_root = service_.store().auth().check_root(open.client.caller()) == auth::AuthError::none;
  if (!is_login && (was_authorized || is_root)) {
    return AuditKind::effect;
  }
  return verdict == AuditResult::unknown ? AuditKind::refusal : AuditKind::access;
}

void Auditor::record(const OpenCall& open, AuditResult result) {
  const bool is_denied = result.verdict == AuditResult::denied;
  if (!is_denied && is_routine(open, result.verdict)) {
    return;
  }
  const AuditKind kind = kind_of(open, result.verdict);
  AuditSubject subject = audit_subject({.audit = open.audit,
                                        .request = open.request.view(),
                                        .response = open.response.transform(&Buffer::view),
                                        .kind = kind});
  // A name that no user has may be a password that was typed into the wrong field.
  if (open.audit == Audit::login && result.verdict != AuditResult::success &&
      service_.store().auth().find_user(requested_name(open.request)) == nullptr) {
    subject.fields = json::Object().flag("unknown_user", true);
  }
  if (result.verdict == AuditResult::success || result.verdict == AuditResult::started) {
    result.revision = service_.store().revision();
  }
  if (is_denied || !subject.only_reads) {
    config_.on_audit(kind, audit_record(audit_head(*open.call, open.client.user.view()), subject.fields, result));
  }
}

}  // namespace quorate::etcd
