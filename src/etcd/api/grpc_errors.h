#pragma once
// gRPC statuses with etcd's error messages. Clients match on the exact messages. Pure.

#include <string_view>

#include "etcd/service/kv_service.h"
#include "net/rpc/server.h"

namespace quorate::etcd {

struct RpcStatus {
  rpc::Code code = rpc::Code::ok;
  std::string_view text;  ///< not owned; usually a literal

  friend bool operator==(const RpcStatus&, const RpcStatus&) = default;
};

inline constexpr RpcStatus kNoLeader = {rpc::Code::unavailable, "etcdserver: no leader"};
inline constexpr RpcStatus kWaitsForLeader = {rpc::Code::unavailable,
                                              "quorate: this member has restarted and its state may be stale; it is "
                                              "waiting for a leader, which requires a majority "
                                              "of the members to be running"};
inline constexpr RpcStatus kCatchingUp = {rpc::Code::unavailable,
                                          "quorate: this member is still catching up with what the cluster has "
                                          "committed; use another member, or try again"};
inline constexpr RpcStatus kNotForLearners = {rpc::Code::failed_precondition,
                                              "etcdserver: rpc not supported for learner"};
inline constexpr RpcStatus kStopped = {rpc::Code::unavailable, "etcdserver: server stopped"};
inline constexpr RpcStatus kTooManyRequests = {rpc::Code::resource_exhausted, "etcdserver: too many requests"};
inline constexpr RpcStatus kDeadlinePassed = {rpc::Code::deadline_exceeded, "context deadline exceeded"};
inline constexpr RpcStatus kInvalidApiVersion = {rpc::Code::invalid_argument, "etcdserver: invalid client api version"};
inline constexpr RpcStatus kMalformed = {rpc::Code::internal, "grpc: error unmarshalling request: not a valid message"};

[[nodiscard]] RpcStatus status_of(store::Failure failure);
[[nodiscard]] RpcStatus status_of(auth::AuthError auth_error);
[[nodiscard]] RpcStatus status_of(service::Outcome outcome, store::Failure failure);

/// Returns the code's name as it appears in gRPC metrics: "OK", "NotFound", and so on.
[[nodiscard]] std::string_view name_of(rpc::Code code);

}  // namespace quorate::etcd
