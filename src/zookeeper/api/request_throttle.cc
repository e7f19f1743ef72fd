#include "zookeeper/api/request_throttle.h"

#include <algorithm>

namespace quorate::zookeeper {

void RequestThrottle::leave(const rpc::Output& connection) { queue_.erase(std::ranges::find(queue_, &connection)); }

void RequestThrottle::wake(std::size_t outstanding) {
  if (!queue_.empty() && has_room(outstanding)) {
    queue_.front()->request_flush();
  }
}

}  // namespace quorate::zookeeper
