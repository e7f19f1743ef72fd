#pragma once
// Finds out which user makes a call, and makes the checks that the method's Rights require before the handler runs. The
// service and its Authorizer decide what this user may do.
//
// While authentication is off, a call without credentials costs a few branches.

#include "etcd/api/request.h"

namespace quorate::etcd {

struct Admission {
  enum class Wait : std::uint8_t {
    none,
    catch_up,  ///< this member does not know the users yet
    newest,    ///< waits for a read round: this member may not know that the token was issued or has ended
  };

  service::Client client;
  RpcStatus refusal;  ///< the error for an invalid token
  /// After the wait, the client must be identified again.
  Wait wait = Wait::none;
};

[[nodiscard]] Admission identify(const ApiContext& api, const rpc::Call& call, Group& group);
[[nodiscard]] service::Ticket wait_for_state(Group& group, Admission::Wait wait, Instant deadline,
                                             service::AnswerTo to);

/// Identifies the client, and calls the handler or refuses the request. It waits first if it needs a newer state.
/// `waited`: the wait that the request has already finished.
void admit(Request& request, Admission::Wait waited = Admission::Wait::none);

}  // namespace quorate::etcd
