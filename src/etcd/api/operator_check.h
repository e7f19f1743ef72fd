#pragma once
// Keeps strangers from the private data of the node's other services (service::OperatorRights). All routes to etcd's
// API pass this check: gRPC, the gateway, WebSockets, the web UI and TiKV's ports.
//
// Invariants:
//   1. The member that receives a call checks it, before etcd's own checks and before it forwards anything.
//   2. Only operators change users and roles. So no stranger can become root, and root counts as an operator.
//   3. The check only refuses. An operator still needs whatever etcd's authentication demands.
// Pure functions, on the loop.

#include <optional>
#include <string>
#include <string_view>

#include "etcd/api/pending_requests.h"
#include "service/operator_call.h"

namespace quorate::etcd {

/// See OperatorCaller::login.
[[nodiscard]] std::string operator_login_of(const rpc::Call& call);
/// The sender of a request that has been identified. OperatorCaller::is_root is not set.
[[nodiscard]] service::OperatorCaller operator_caller_of(const Request& request);

/// Returns false, and ends the call, if the cluster has private data and the sender is no operator.
[[nodiscard]] bool admit_operator(Request& request);

/// Lets clients such as etcdctl use an operator's login as --user while authentication is disabled. Returns a token
/// that every member accepts, because it contains the login. Returns nullopt unless this login is needed and valid.
[[nodiscard]] std::optional<std::string> token_of_operator(const ApiConfig& config, const std::string& login);
/// The login in such a token, which is not verified. Empty for any other token.
[[nodiscard]] std::string login_in_token(std::string_view token);

}  // namespace quorate::etcd
