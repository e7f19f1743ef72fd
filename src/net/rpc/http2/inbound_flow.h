#pragma once
// The requests of an HTTP/2 connection: it validates them, decides when they may go on, and delivers them to the
// handlers. A request that must wait keeps its flow-control window closed.
//
// Invariants:
//   1. The limits of ServerLimits are checked before anything is allocated for a request.
//   2. A handler never sees a call after its end.
//   3. Calls begin in the order of their arrival, except that a long-lived one overtakes.
//   4. A stream is in a set of waiters exactly while its call has the matching stage or hold.
// Owned by its Http2Session.

#include <cstddef>
#include <cstdint>
#include <memory>
#include <set>
#include <span>
#include <string_view>

#include "env/overload.h"
#include "net/rpc/http2/framing.h"
#include "net/rpc/http2/outbound_flow.h"
#include "net/rpc/http2/request_memory.h"
#include "net/rpc/http2/server_call.h"

namespace quorate::rpc {

class InboundFlow {
 public:
  InboundFlow(Framing& framing, OutboundFlow& outbound, const ServerLimits& limits, Handler& handler, HttpHandler& http,
              Output& output)
      : framing_(framing),
        outbound_(outbound),
        limits_(limits),
        handler_(handler),
        http_(http),
        output_(output),
        memory_(framing, limits, output) {}

  // ---- the frames of a request (requests.cc)
  /// Returns false if the call's headers are too large.
  [[nodiscard]] bool handle_header(ServerCall& call, bool is_trailer, std::string_view name, std::string_view value);
  void handle_data(ServerCall& call, ByteView bytes);
  /// A HEADERS or DATA frame is complete.
  void frame_received(ServerCall& call, const nghttp2_frame& frame);
  /// Ends the call if its deadline has passed, or its request is late.
  void check_call(ServerCall& call);

  // ---- waiting
  /// Continues the calls that have waited, as far as they may. Call it once in each flush.
  void continue_calls();
  /// True if a waiting or paused call can make progress in the next flush.
  [[nodiscard]] bool can_continue() const;
  [[nodiscard]] bool has_decompressed() const { return decompression_budget_ < kDecompressionBudget; }
  /// Schedules the delivery of the call's buffered messages for the next flush.
  void deliver_later(ServerCall& call);
  /// The client has read the call's responses, so its messages may go on.
  void on_responses_read(ServerCall& call);
  /// Tells the producer of a congested call that it may continue.
  void on_writable(ServerCall& call);

  // ---- the end of a call
  /// The call no longer counts as being served, and needs no reservation.
  void release_slot(ServerCall& call);
  /// See HttpResponder::set_long_lived().
  void set_long_lived(ServerCall& call);
  /// The call's stream has closed. Tells its handler, unless that has finished it.
  void forget(ServerCall& call);

  [[nodiscard]] RequestMemory& memory() { return memory_; }
  [[nodiscard]] const RequestMemory& memory() const { return memory_; }
  void check_totals(std::span<const std::unique_ptr<ServerCall>> calls) const;

 private:
  /// Decompressed bytes per loop iteration, about a millisecond of work.
  static constexpr std::ptrdiff_t kDecompressionBudget = 512 << 10;

  void headers_complete(ServerCall& call);
  /// Passes messages to the handler until the call is paused. Returns the remaining bytes.
  [[nodiscard]] ByteView deliver_messages(ServerCall& call, ByteView bytes);
  [[nodiscard]] MessageReader::Event read_message(ServerCall& call, ByteView& bytes, Buffer& message);
  void request_ended(ServerCall& call);
  void refuse(ServerCall& call, Code code, std::string_view text);
  void refuse_message(ServerCall& call, MessageReader::Event reason);
  void refuse_unknown(ServerCall& call);
  /// Refuses the call, and returns true, if the connection must not buffer more.
  bool refuse_if_full(ServerCall& call, bool lasts = false);
  /// The same, but only if the call buffers more than a small message.
  bool refuse_large_if_full(ServerCall& call);

  // ---- requests that are not gRPC calls
  void begin_exchange(ServerCall& call);
  void handle_body(ServerCall& call, ByteView bytes);
  void exchange_ended(ServerCall& call);
  void pass_request(ServerCall& call);

  // ---- flow control
  /// Pauses message delivery, and returns true, if the client must first read the call's pending responses.
  [[nodiscard]] bool hold_back_unread(ServerCall& call);
  /// Reopens the flow-control windows for `size` bytes that were consumed.
  void consume(ServerCall& call, std::size_t size);
  /// Reopens the connection's flow-control window for the bytes that a waiting call has buffered.
  void lend_window(ServerCall& call);
  void deliver_held();
  /// False if this loop iteration has used up its decompression budget, or the handler holds too many decompressed
  /// bytes.
  [[nodiscard]] bool may_decompress() const;
  /// Pauses the call, and returns true, if its compressed message cannot be decompressed now.
  [[nodiscard]] bool hold_back_compressed(ServerCall& call);
  void count_decompressed(ServerCall& call, std::size_t size);
  void continue_decompressing();
  [[nodiscard]] bool has_room_to_decompress() const;
  [[nodiscard]] bool may_begin(const ServerCall& call) const;
  [[nodiscard]] bool would_wait_too_long(const ServerCall& call) const;
  void begin_or_wait(ServerCall& call);
  void begin_call(ServerCall& call);
  void begin_waiting_calls();

  Framing& framing_;
  OutboundFlow& outbound_;
  const ServerLimits& limits_;
  Handler& handler_;
  HttpHandler& http_;
  Output& output_;
  RequestMemory memory_;
  std::size_t served_calls_ = 0;        ///< running calls, without the long-lived ones
  std::size_t decompressed_bytes_ = 0;  ///< sum of Delivery::decompressed_bytes over all calls
  env::LatencySampler sampler_;         ///< for how long a call is served, unless it is refused
  std::int32_t sampled_stream_ = 0;
  /// The work that MessageReader::decompress() may still do; each flush renews it.
  std::ptrdiff_t decompression_budget_ = 0;
  // The next three sets hold stream ids, which sort in order of arrival.
  std::set<std::int32_t> compressed_;  ///< streams that wait for decompression
  std::set<std::int32_t> resumed_;     ///< streams whose buffered messages the next flush delivers
  std::set<std::int32_t> waiting_;     ///< streams whose calls are waiting to begin
};

}  // namespace quorate::rpc
