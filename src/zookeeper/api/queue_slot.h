#pragma once
// A connection's slot in a FIFO queue. The queued connections run one at a time, each in a separate loop iteration.
//
// Owned by a connection, on the loop. The queue outlives it.

#include <list>
#include <optional>
#include <utility>

#include "net/rpc/server.h"

namespace quorate::zookeeper {

class QueueSlot {
 public:
  using Queue = std::list<rpc::Output*>;

  QueueSlot(rpc::Output& output, Queue& queue) : output_(output), queue_(queue) {}
  ~QueueSlot() { end(); }
  QueueSlot(const QueueSlot&) = delete;
  QueueSlot& operator=(const QueueSlot&) = delete;

  /// Adds the connection to the queue, unless it is already queued. When it reaches the front, it is woken by a flush
  /// request.
  void enqueue() {
    if (!position_) {
      position_ = queue_.insert(queue_.end(), &output_);
    }
    if (is_first()) {
      output_.request_later_flush();
    }
  }
  [[nodiscard]] bool is_first() const { return position_ && *position_ == queue_.begin(); }
  void end() {
    const bool was_first = is_first();
    if (position_) {
      queue_.erase(*std::exchange(position_, std::nullopt));
    }
    if (was_first && !queue_.empty()) {
      queue_.front()->request_later_flush();
    }
  }

 private:
  rpc::Output& output_;
  Queue& queue_;
  std::optional<Queue::iterator> position_;
};

}  // namespace quorate::zookeeper
