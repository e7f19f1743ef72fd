#pragma once
// Holds responses until the end of the loop iteration, so that callbacks never run reentrantly.
//
// Invariants:
//   1. Responses are delivered in the order in which they were added.
//   2. An abandoned request gets no response.
//   3. Responses that a callback adds are delivered in the same loop iteration.
// Owned by the group's service, on the loop.

#include <vector>

#include "env/clock.h"
#include "env/loop.h"
#include "service/request_stats.h"

namespace quorate::service {

class ResponseQueue {
 public:
  ResponseQueue(const env::Clock& clock, env::Loop& loop, RequestTable& requests, RequestStats& stats)
      : clock_(clock), loop_(loop), requests_(requests), stats_(stats) {}

  /// Queues the response that is stored in `request`. The request's slot is freed when the response is delivered or the
  /// request is abandoned.
  void add(Request& request);
  /// Delivers all responses now. Called at the end of the loop iteration, and when the service shuts down.
  void deliver(std::uint64_t);

 private:
  const env::Clock& clock_;
  env::Loop& loop_;
  RequestTable& requests_;
  RequestStats& stats_;
  std::vector<Ticket> leaving_;
  std::vector<Ticket> spare_;  ///< kept to reuse its allocation
  bool is_scheduled_ = false;
};

}  // namespace quorate::service
