#include "etcd/api/audit_record.h"

#include <algorithm>
#include <array>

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
  add_if_set("certificate", call.peer_common_name(), head);
  add_if_set("remote", call.remote(), head);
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
