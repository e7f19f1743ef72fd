#pragma once
// Answers that wait for the end of the loop iteration. They are never given inside the call that made them.
//
// Invariants:
//   1. Answers leave in the order in which they were made.
//   2. An abandoned request is not answered.
//   3. If giving an answer makes further answers, those leave in the same delivery.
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

  /// `request` holds its answer. Its slot is freed when the answer was given or the request abandoned.
  void add(Request& request);
  /// Gives all answers now: at the end of the loop iteration, and when the service shuts down.
  void deliver(std::uint64_t);

 private:
  const env::Clock& clock_;
  env::Loop& loop_;
  RequestTable& requests_;
  RequestStats& stats_;
  std::vector<Ticket> leaving_;
  std::vector<Ticket> spare_;  ///< kept for its memory
  bool is_scheduled_ = false;
};

}  // namespace quorate::service
