#pragma once
// Leadership transfers that an operator requested (MoveLeader). Only the leader can start one, and it responds when the
// transfer is complete.
//
// Invariants:
//   1. A request succeeds only when its target is the leader.
//   2. The leader starts one transfer for each request, and does not retry. A transfer is not guaranteed to succeed in
//      time (thesis 3.10).
// Owned by the group's service, on the loop.

#include <vector>

#include "service/engine/engine_context.h"

namespace quorate::service {

class LeadershipTransfer {
 public:
  explicit LeadershipTransfer(EngineContext& context) : context_(context) {}

  Ticket submit(NodeId to, Instant deadline, ResponseCallback to_whom);
  void on_role_changed();

 private:
  EngineContext& context_;
  std::vector<Ticket> waiting_;  ///< pending transfer requests; the target of each is its `sent_to`
};

}  // namespace quorate::service
