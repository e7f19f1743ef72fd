#pragma once
// Identifies the user of a call, and performs the checks that the method's AuthPolicy requires before the handler runs.
// The service and its Authorizer decide what this user may do.
//
// While authentication is disabled, a call without credentials costs only a few branches.

#include "etcd/api/request.h"

namespace quorate::etcd {

struct Authentication {
  enum class Wait : std::uint8_t {
    none,
    catch_up,      ///< this member has not caught up, so it does not know the users yet
    linearizable,  ///< a ReadIndex: this member may have missed that the token was assigned or invalidated
  };

  Client client;
  RpcStatus refusal;  ///< the error for an invalid token
  /// After the wait, the client must be identified again.
  Wait wait = Wait::none;
};

[[nodiscard]] Authentication identify(const ApiContext& api, const rpc::Call& call, Group& group);
[[nodiscard]] Ticket wait_for_state(Group& group, Authentication::Wait wait, Instant deadline,
                                    service::ResponseCallback to);

/// Identifies the client, and calls the handler or rejects the request. It waits first if it needs a newer state.
/// `waited` is the wait that the request has already completed.
void authenticate_and_dispatch(Request& request, Authentication::Wait waited = Authentication::Wait::none);

}  // namespace quorate::etcd
