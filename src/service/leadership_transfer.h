#pragma once
// Leadership transfers that an operator requested (MoveLeader). Only the leader can do one, and it answers when the
// transfer has happened.
//
// Invariants:
//   1. A request is answered with success only when its target leads.
//   2. A leader asks its core once for each request. Whether the transfer succeeds in time is not known before (thesis
//      3.10).
// Owned by the group's service, on the loop.

#include <vector>

#include "service/engine_context.h"

namespace quorate::service {

class LeadershipTransfer {
 public:
  explicit LeadershipTransfer(EngineContext& context) : context_(context) {}

  Ticket submit(NodeId to, Instant deadline, ResponseCallback to_whom);
  void on_role_changed();

 private:
  EngineContext& context_;
  std::vector<Ticket> waiting_;  ///< the target is in each request's `sent_to`
};

}  // namespace quorate::service
