#include "etcd/api/operator_check.h"

#include "base/text.h"
#include "etcd/api/authentication.h"

namespace quorate::etcd {
namespace {

constexpr std::string_view kOperatorTokenPrefix = "login:";

}  // namespace

std::string operator_login_of(const rpc::Call& call) {
  const std::string_view login = call.metadata("quorate-login");
  return login.empty() ? login_in_token(token_of(call)) : bytes_from_hex(login);
}

service::OperatorCaller operator_caller_of(const Request& request) {
  const rpc::Call& call = request.call;
  const auth::AuthState& users = request.group.service->store().auth();
  const bool is_direct = !is_from_gateway(call);
  return {.is_local_root = users.check_root(request.client.caller()) == auth::AuthError::none,
          .user = users.is_enabled() ? request.client.user.view() : "",
          .remote = is_direct ? call.remote() : "",
          .certificates = is_direct ? call.peer_certificates() : "",
          .login = operator_login_of(call)};
}

bool admit_operator(Request& request) {
  const ApiConfig& config = request.api.config;
  const Status allowed = config.check_operator ? config.check_operator(operator_caller_of(request)) : Status();
  if (allowed) {
    return true;
  }
  // With authentication, clients know what to do about etcd's own errors.
  const auth::AuthError refusal = request.group.service->store().auth().check_root(request.client.caller());
  request.finish(refusal != auth::AuthError::none ? status_of(refusal)
                                                  : RpcStatus{rpc::Code::permission_denied, allowed.error().text});
  return false;
}

std::optional<std::string> token_of_operator(const ApiConfig& config, const std::string& login) {
  const bool is_needed = config.check_operator && !config.check_operator({});
  if (!is_needed || !config.check_operator({.login = login})) {
    return std::nullopt;
  }
  return std::string(kOperatorTokenPrefix) + bytes_to_hex(login);
}

std::string login_in_token(std::string_view token) {
  return token.starts_with(kOperatorTokenPrefix) ? bytes_from_hex(token.substr(kOperatorTokenPrefix.size())) : "";
}

}  // namespace quorate::etcd
