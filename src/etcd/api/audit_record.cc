#include "etcd/api/audit_record.h"

#include <algorithm>
#include <array>
#include <string>

#include "base/text.h"
#include "etcd/api/operator_check.h"

namespace quorate::etcd {
namespace {

/// etcd gives most of these errors a code that it also uses for others, so the whole status identifies them.
bool is_denial(RpcStatus status) {
  using enum auth::AuthError;
  constexpr std::array kDenials = {permission_denied, invalid_token,         user_name_empty,
                                   old_revision,      authentication_failed, no_password_user};
  return std::ranges::any_of(kDenials, [status](auth::AuthError error) { return status_of(error) == status; });
}

void add_if_set(std::string_view name, ByteView value, json::Object& to) {
  if (!value.empty()) {
    to.untrusted(name, value);
  }
}

}  // namespace

AuditResult AuditResult::of(RpcStatus status) {
  if (status.code == rpc::Code::permission_denied || is_denial(status)) {
    return {denied, status.text};
  }
  switch (status.code) {
    case rpc::Code::ok: return {};
    case rpc::Code::cancelled:
    case rpc::Code::deadline_exceeded:
    case rpc::Code::unavailable:
    case rpc::Code::unknown: return {unknown, status.text};
    default: return {failure, status.text};
  }
}

json::Object audit_head(const rpc::Call& call, ByteView user) {
  const std::string_view path = call.method().path;
  json::Object head;
  add_if_set("user", user, head);
  add_if_set("certificate", call.certificate_name(), head);
  add_if_set("remote", call.remote(), head);
  // The remaining fields are only what the client says. They are short, so that nobody can inflate the log with them.
  constexpr std::size_t kMaxClaimBytes = 128;
  const std::string login = operator_login_of(call);
  add_if_set("login", login.substr(0, login.contains(':') ? std::min(login.find(':'), kMaxClaimBytes) : 0), head);
  add_if_set("forwarded_for", call.metadata("quorate-forwarded-for").substr(0, kMaxClaimBytes), head);
  add_if_set("forwarded_certificate",
             bytes_from_hex(call.metadata("quorate-forwarded-certificate")).substr(0, kMaxClaimBytes), head);
  return head.text("operation", path.substr(path.rfind('.') + 1));
}

json::Object audit_record(json::Object head, const json::Object& subject, const AuditResult& result) {
  constexpr std::array kVerdictNames = {"success", "denied", "failure", "unknown", "started"};
  head.add_all(subject).text("result", kVerdictNames[result.verdict]);
  add_if_set("error", result.error, head);
  if (result.revision != 0) {
    head.number("revision", result.revision);
  }
  return head;
}

}  // namespace quorate::etcd
