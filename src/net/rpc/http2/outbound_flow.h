#pragma once
// The responses of an HTTP/2 connection: their queues, their order on the wire, and the producers that wait for the
// client to read.
//
// Invariants:
//   1. write() stops pulling frames from nghttp2 while the socket is slow. The rest stays queued in the calls, where it
//      counts toward their unsent_bytes().
//   2. The totals are the sums over all calls.
//   3. Producers resume in the order in which they became congested.
// Owned by its Http2Session. It calls no handler.

#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <span>
#include <string>
#include <string_view>

#include "net/rpc/client_memory.h"
#include "net/rpc/http2/framing.h"
#include "net/rpc/http2/output_blocks.h"
#include "net/rpc/http2/server_call.h"

namespace quorate::rpc {

class OutboundFlow {
 public:
  OutboundFlow(Framing& framing, const ServerLimits& limits, Output& output)
      : framing_(framing), limits_(limits), output_(output), memory_(output.memory()), taken_at_(framing.now()) {}

  // ---- the response of a call (responses.cc)
  void enqueue(ServerCall& call, ResponseQueue::Piece piece);
  void message_queued(ServerCall& call);
  void part_queued(ServerCall& call);
  void call_finished(ServerCall& call);
  /// Ends a gRPC call with an HTTP status other than 200.
  void submit_http_error(ServerCall& call, std::string_view status, Code code, std::string_view text);
  void begin_http_response(ServerCall& call, const HttpResponse& head);
  void add_to_http_response(ServerCall& call, std::string chunk);
  /// Ends an HTTP response that cannot be completed.
  void abort(ServerCall& call);

  // ---- the socket
  /// Writes frames until the socket is slow. Returns false if some are left.
  [[nodiscard]] bool write();
  /// Writes one DATA frame for nghttp2. Returns false if this flush has no room for it.
  [[nodiscard]] bool send_data(ServerCall& call, const std::uint8_t* frame_head, std::size_t size);
  /// False if the socket has accepted nothing for too long.
  [[nodiscard]] bool check_stall();
  /// Resets a finished call whose client has stopped reading it.
  void check_call(const ServerCall& call);

  // ---- backpressure
  /// False if the connection has more than max_unsent_bytes of unread responses, or more than a few while the node is
  /// short of memory for responses.
  [[nodiscard]] bool has_room() const;
  /// See Call::unsent_bytes().
  [[nodiscard]] std::size_t unsent_bytes_of(const ServerCall& call) const;
  [[nodiscard]] std::size_t unsent_bytes() const { return queued_total_ + output_.unsent_bytes(); }
  /// Marks the call as congested. take_writable() returns it once the client has read most of its responses.
  void note_congestion(const ServerCall& call);
  [[nodiscard]] bool can_resume_producers() const;
  /// Looks at the next congested call, and returns it if it may continue. Needs can_resume_producers().
  [[nodiscard]] ServerCall* take_writable();

  void forget(ServerCall& call);
  [[nodiscard]] std::size_t queued_bytes() const { return queued_total_; }
  [[nodiscard]] std::size_t shared_bytes() const { return shared_total_; }
  void check_totals(std::span<const std::unique_ptr<ServerCall>> calls) const;

 private:
  void choose_priority(ServerCall& call);
  void keep_kernel_queue_short(const ServerCall& call);
  void begin_response(ServerCall& call);
  void resume_if_deferred(ServerCall& call);
  void submit_with_body(ServerCall& call, std::span<const nghttp2_nv> headers);
  void submit_trailers_only(ServerCall& call);
  void submit_trailers(ServerCall& call);
  ssize_t read_response(ServerCall& call, std::size_t room, std::uint32_t& flags);

  void pull_frames(OutputBlocks& output);
  [[nodiscard]] bool is_memory_short() const;
  [[nodiscard]] bool has_room_for(const ServerCall& call) const;
  /// Adds a congested call to await_output_ or await_room_ if its own output queue is short, so that it is waiting only
  /// for the connection to drain.
  void await_connection(const ServerCall& call);
  void forget_congestion(ServerCall& call);

  Framing& framing_;
  const ServerLimits& limits_;
  Output& output_;
  ClientMemory* const memory_;    ///< may be null
  std::size_t queued_total_ = 0;  ///< response bytes queued in the calls
  std::size_t shared_total_ = 0;  ///< the part of them that is in shared pieces
  // These two maps hold the streams whose producer has paused because of unsent output, keyed by
  // ResponseState::congestion. A stream is added only once send_data() has drained enough of that stream's queue, so
  // finding the calls that can resume needs no search. Streams in await_output_ wait for the socket to drain.
  std::map<std::uint64_t, std::int32_t> await_output_;
  std::map<std::uint64_t, std::int32_t> await_room_;  ///< congested streams that also wait until has_room() is true
  std::uint64_t last_congestion_ = 0;
  std::size_t flush_bytes_ = 0;  ///< the byte limit of the current flush
  bool is_flush_full_ = false;   ///< the current flush has reached its byte limit
  std::uint64_t written_bytes_ = 0;
  bool has_served_bidi_stream_ = false;
  bool is_kernel_queue_limited_ = false;
  std::uint64_t taken_bytes_ = 0;  ///< the part of written_bytes_ that the socket had accepted at the last check
  Instant taken_at_;               ///< the last check at which taken_bytes_ had grown or no output was pending
};

}  // namespace quorate::rpc
