#pragma once
// Finds out which user makes a call, and makes the checks that the method's AuthPolicy require before the handler runs. The
// service and its Authorizer decide what this user may do.
//
// While authentication is off, a call without credentials costs a few branches.

#include "etcd/api/request.h"

namespace quorate::etcd {

struct Authentication {
  enum class Wait : std::uint8_t {
    none,
    catch_up,  ///< this member does not know the users yet
    linearizable,    ///< waits for a read round: this member may not know that the token was issued or has ended
  };

  Client client;
  RpcStatus refusal;  ///< the error for an invalid token
  /// After the wait, the client must be identified again.
  Wait wait = Wait::none;
};

[[nodiscard]] Authentication identify(const ApiContext& api, const rpc::Call& call, Group& group);
[[nodiscard]] Ticket wait_for_state(Group& group, Authentication::Wait wait, Instant deadline,
                                             service::ResponseCallback to);

/// Identifies the client, and calls the handler or refuses the request. It waits first if it needs a newer state.
/// `waited`: the wait that the request has already finished.
void authenticate_and_dispatch(Request& request, Authentication::Wait waited = Authentication::Wait::none);

}  // namespace quorate::etcd
