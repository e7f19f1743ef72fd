#pragma once
// Sends one connection's long responses in slices (zookeeper/tree/long_response.h), and queues the output between them.
//
// Invariants:
//   1. Frames are sent whole and in order: later responses and events wait for the last slice.
//   2. A slice is built only after the socket has accepted most or all of the previous one.
//   3. The connections of a port wait in one queue, and each slice gets its own loop iteration, so a ping waits for at
//      most one slice.
// Owned by an OutboundFlow, on the loop.

#include <cstddef>
#include <cstdint>
#include <list>
#include <memory>
#include <optional>
#include <vector>

#include "base/bytes.h"
#include "net/rpc/server.h"
#include "zookeeper/api/queue_slot.h"
#include "zookeeper/service/connection_interface.h"

namespace quorate::zookeeper {

class LongResponses {
 public:
  /// `queue`: the connections of the port that are waiting to build a slice.
  LongResponses(rpc::Output& output, QueueSlot::Queue& queue) : output_(output), slot_(output, queue) {}

  [[nodiscard]] bool empty() const { return responses_.empty(); }
  /// The total size of the ordinary output that is queued between the long responses.
  [[nodiscard]] std::size_t waiting_bytes() const { return waiting_bytes_; }
  /// The memory of the responses' point-in-time views.
  [[nodiscard]] std::size_t view_bytes() const;
  /// True if the first queued response was invalidated and can never be completed.
  [[nodiscard]] bool is_lost() const;

  /// Queues a long response. `before`: the connection's unwritten output, which must be sent ahead of it.
  void add(std::vector<Buffer> before, const ZnodeResponse& response);
  /// Builds and sends a slice. Requires may_make_slice(). Returns the size of the frame if this was its last slice.
  [[nodiscard]] std::optional<std::size_t> make_slice();
  /// Arranges for the connection to be flushed again as soon as it is allowed to build the next slice of a long
  /// response. Call it at the end of each flush.
  void request_slice();
  [[nodiscard]] bool may_make_slice() const { return slot_.is_first(); }
  /// Lets other connections go first, until the next request_slice().
  void give_way() { slot_.end(); }

 private:
  struct Response {
    std::vector<Buffer> before;
    ZnodeResponse response;
  };

  void write_before_first();

  rpc::Output& output_;
  QueueSlot slot_;
  std::list<Response> responses_;
  std::size_t waiting_bytes_ = 0;
};

}  // namespace quorate::zookeeper
