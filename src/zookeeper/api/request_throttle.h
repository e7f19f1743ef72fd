#pragma once
// ZooKeeper's request throttle: limits how many requests a server processes concurrently, across all clients.
//
// Above the limit, connections wait in a queue. Each submits one request when it reaches the front.
// Invariant: if the limit allows another request, the first connection in the queue has been woken (by a flush
// request).
// Owned by the frontend, on the loop.

#include <chrono>
#include <cstddef>
#include <deque>

#include "net/rpc/server.h"

namespace quorate::zookeeper {

struct RequestThrottleConfig {
  std::size_t max_requests = 0;  ///< ZooKeeper's `request_throttle_max_requests`; 0: no limit
  /// ZooKeeper's `throttled_op_wait_time`: a request that has waited longer fails with ThrottledOp. 0: no limit
  std::chrono::milliseconds wait_time{0};
};

/// Limits the number of concurrent requests. In all methods, a connection is represented by its rpc::Output, and
/// `outstanding` is the number of pending requests of all clients.
class RequestThrottle {
 public:
  explicit RequestThrottle(std::size_t max_requests) : max_requests_(max_requests) {}

  /// True if the connection may submit a request: the limit allows it, and no other connection is ahead in the queue.
  [[nodiscard]] bool admits(const rpc::Output& connection, std::size_t outstanding) const {
    return has_room(outstanding) && (queue_.empty() || queue_.front() == &connection);
  }
  void enter(rpc::Output& connection) { queue_.push_back(&connection); }
  /// Removes the connection, which must be queued, from the queue. Call wake() afterwards.
  void leave(const rpc::Output& connection);
  /// Wakes the first queued connection if the limit allows another request. Call it whenever `outstanding` may have
  /// decreased.
  void wake(std::size_t outstanding);

 private:
  [[nodiscard]] bool has_room(std::size_t outstanding) const {
    return max_requests_ == 0 || outstanding < max_requests_;
  }

  const std::size_t max_requests_;
  std::deque<rpc::Output*> queue_;
};

}  // namespace quorate::zookeeper
