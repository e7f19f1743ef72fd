#pragma once
// The output of one connection: holds it until the socket takes it, and says when the next response may be built.
//
// Invariants:
//   1. It sends only what it is given, in that order. Output that follows a long response waits for its last slice.
//   2. Unsent output is bounded: above a limit, the connection's reads and requests wait.
//   3. A large response is built only when the admission has memory for it.
// Owned by a Connection, on the loop.

#include <cstddef>
#include <optional>

#include "admission/memory_waiter.h"
#include "base/callback.h"
#include "net/rpc/client_memory.h"
#include "zookeeper/api/frame_writer.h"
#include "zookeeper/api/long_responses.h"

namespace quorate::zookeeper {

class OutboundFlow {
 public:
  /// `on_room` is called when a response that had to wait for memory may be built.
  OutboundFlow(rpc::Output& output, QueueSlot::Queue& slices, Callback<> on_room)
      : output_(output),
        long_responses_(output, slices),
        waiter_(memory_, rpc::ClientMemory::Account::responses, on_room, output.remote()) {}

  // ---- adding output
  /// See FrameWriter.
  void add_response(const ReplyHeader& header, const Buffer& body, std::size_t more);
  void add_bytes(const Buffer& bytes);
  void add_long_response(const ZnodeResponse& response);

  // ---- admitting responses; see ZnodeClient
  [[nodiscard]] bool accepts_responses() const;
  [[nodiscard]] bool is_short_of_memory() const;
  [[nodiscard]] bool admit_response(std::size_t bytes);
  [[nodiscard]] bool waits_for_memory() const { return waiter_.is_waiting(); }
  /// Call it once a second. Overdue: the client reads, and will soon give up on its oldest request. May call `on_room`.
  void set_overdue(bool is_overdue) { waiter_.set_overdue(is_overdue); }

  // ---- sending. A flush calls these in this order.
  /// Sends the next slice of a long response, if may_make_slice(). Returns the size of the frame if that
  /// has ended. Requires !is_lost().
  [[nodiscard]] std::optional<std::size_t> continue_long_response();
  void write();

  [[nodiscard]] bool has_long_response() const { return !long_responses_.empty(); }
  [[nodiscard]] bool may_make_slice() const { return long_responses_.may_make_slice(); }
  /// True if a long response can never be completed, so the connection must close.
  [[nodiscard]] bool is_lost() const { return long_responses_.is_lost(); }
  [[nodiscard]] bool has_unwritten() const { return frames_.size_bytes() > 0; }
  [[nodiscard]] std::size_t unsent_bytes() const {
    return frames_.size_bytes() + long_responses_.waiting_bytes() + output_.unsent_bytes();
  }
  /// The limit for the point-in-time views of all long responses.
  [[nodiscard]] std::size_t max_view_bytes() const;
  [[nodiscard]] rpc::MemoryUse memory_use() const;

 private:
  void note_added(std::size_t bytes);

  rpc::Output& output_;
  rpc::ClientMemory* const memory_ = output_.memory();  ///< may be null
  LongResponses long_responses_;                        ///< sent before `frames_`
  FrameWriter frames_;
  admission::MemoryWaiter waiter_;
  std::size_t largest_chunk_bytes_ = 0;  ///< since all output was last sent
};

}  // namespace quorate::zookeeper
