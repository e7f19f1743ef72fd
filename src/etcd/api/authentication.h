#pragma once
// Identifies the user of a call, and performs the checks that the method's AuthPolicy requires before the handler runs.
// The service and its Authorizer decide what this user may do.
//
// While authentication is disabled, a call without credentials costs only a few branches.

#include "etcd/api/pending_requests.h"

namespace quorate::etcd {

struct Authentication {
  enum class Wait : std::uint8_t {
    none,
    catch_up,      ///< this member has not caught up, so it does not know the users yet
    linearizable,  ///< wait for a ReadIndex, because this member may not know yet whether the token is valid
  };

  Client client;
  RpcStatus refusal;  ///< the error for an invalid token
  /// Unless `none`, the client cannot be identified yet: wait as indicated, then call identify() again.
  Wait wait = Wait::none;
};

/// True if the connection says nothing about the client, because a gateway or the web UI calls on its behalf.
[[nodiscard]] inline bool is_from_gateway(const rpc::Call& call) {
  return !call.metadata("grpcgateway-accept").empty();
}

/// Empty if the call has no token.
[[nodiscard]] std::string_view token_of(const rpc::Call& call);
[[nodiscard]] Authentication identify(const ApiContext& api, const rpc::Call& call, Group& group);
[[nodiscard]] Ticket wait_for_state(Group& group, Authentication::Wait wait, Instant deadline,
                                    service::ResponseCallback to);

/// Identifies the client, then calls the handler or rejects the request. If this member's state is too old to identify
/// the client, the request first waits for a newer state. `waited` is the wait that it has already completed.
void authenticate_and_dispatch(Request& request, Authentication::Wait waited = Authentication::Wait::none);

}  // namespace quorate::etcd
