#pragma once
// An HTTP/2 connection of a client: nghttp2's session, the calls on it, and the limits of both.
//
// Invariants:
//   1. The limits of ServerLimits are checked before anything is allocated for a request.
//   2. Handlers are called from receive(), flush(), on_drained(), check_timeouts() and the destructor, never after
//      their call ended.
//   3. flush() stops pulling frames from nghttp2 while the socket is slow. The rest stays queued in the calls, where it
//      counts toward their unsent_bytes().
//   4. In the steady state, a unary call allocates only its message and its response on the heap.
//   5. A message that is larger than the stream window is read only after its memory is reserved. The socket is never
//      paused, so pings and small messages pass meanwhile.
// Owned by its Connection, on the loop. Sources: RFC 9113 (HTTP/2); the public description of gRPC over HTTP/2.

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include <nghttp2/nghttp2.h>

#include "base/bytes.h"
#include "base/time.h"
#include "net/rpc/client_memory.h"
#include "net/rpc/http2/bandwidth_probes.h"
#include "net/rpc/http2/exchange.h"
#include "net/rpc/http2/frame_rate_limits.h"
#include "net/rpc/http2/output_blocks.h"
#include "net/rpc/http2/server_call.h"
#include "net/rpc/server.h"

namespace quorate::rpc {

class Http2Session {
 public:
  Http2Session(const ServerLimits& limits, Handler& handler, HttpHandler& http, Output& output, Instant now);
  ~Http2Session();
  Http2Session(const Http2Session&) = delete;
  Http2Session& operator=(const Http2Session&) = delete;

  [[nodiscard]] bool receive(ByteView bytes, Instant now);
  [[nodiscard]] bool flush();
  void on_drained();
  [[nodiscard]] bool check_timeouts(Instant now);
  void hold_handshake(bool holds);
  void shut_down();
  [[nodiscard]] bool wants_flush() const;
  [[nodiscard]] MemoryUse memory_use() const;
  void on_reserved();
  [[nodiscard]] std::string_view peer_common_name() const { return output_.peer_common_name(); }

 private:
  friend class ServerCall;
  friend class Http2Exchange;
  friend nghttp2_session* make_server_session(Http2Session& owner);
  struct Callbacks;  // nghttp2's C functions

  /// Decompressed bytes per loop iteration, about a millisecond of work.
  static constexpr std::ptrdiff_t kDecompressionBudget = 512 << 10;

  // ---- events of nghttp2
  void begin_frame(std::uint8_t type);
  void begin_headers(const nghttp2_frame& frame);
  int handle_header(const nghttp2_frame& frame, std::string_view name, std::string_view value);
  void headers_complete(ServerCall& call);
  void reset_malformed(const ServerCall& call);
  void handle_data(ServerCall& call, ByteView bytes);
  /// Passes messages to the handler until the call is paused. Returns the remaining bytes.
  [[nodiscard]] ByteView deliver_messages(ServerCall& call, ByteView bytes);
  [[nodiscard]] MessageReader::Event read_message(ServerCall& call, ByteView& bytes, Buffer& message);
  void request_ended(ServerCall& call);
  void frame_received(const nghttp2_frame& frame);
  void frame_sent(const nghttp2_frame& frame);
  void stream_closed(std::int32_t stream);
  void remove_call(ServerCall& call);
  ssize_t read_response(ServerCall& call, std::size_t room, std::uint32_t& flags);
  [[nodiscard]] ServerCall* call_of(std::int32_t stream) const;

  // ---- requests that are not gRPC calls
  void begin_exchange(ServerCall& call);
  void handle_body(ServerCall& call, ByteView bytes);
  void exchange_ended(ServerCall& call);
  void pass_request(ServerCall& call);
  void begin_http_response(ServerCall& call, const HttpResponse& head);
  void add_to_http_response(ServerCall& call, std::string chunk);
  void end_http_response(ServerCall& call, bool is_complete);

  // ---- responses
  void choose_priority(ServerCall& call);
  void keep_kernel_queue_short(const ServerCall& call);
  void begin_response(ServerCall& call);
  void submit_with_body(ServerCall& call, std::span<const nghttp2_nv> headers);
  void submit_trailers_only(ServerCall& call);
  void submit_trailers(ServerCall& call);
  void submit_http_error(ServerCall& call, std::string_view status, Code code, std::string_view text);
  void message_queued(ServerCall& call);
  void part_queued(ServerCall& call);
  void call_finished(ServerCall& call);
  void refuse(ServerCall& call, Code code, std::string_view text);
  void refuse_message(ServerCall& call, MessageReader::Event reason);
  void refuse_unknown(ServerCall& call);

  // ---- backpressure
  // False if the connection has more than max_unsent_bytes of unread responses, or more than a few while the node is
  // short of memory for responses.
  [[nodiscard]] bool has_room() const;
  [[nodiscard]] bool is_memory_short() const;
  [[nodiscard]] bool has_room_for(const ServerCall& call) const;
  [[nodiscard]] std::size_t unsent_bytes_of(const ServerCall& call) const;
  /// Marks the call as congested. It gets on_writable() once the client has read most of its responses.
  void note_congestion(const ServerCall& call);
  /// Adds a congested call to await_output_ or await_room_ if its own output queue is short, so that it is waiting only
  /// for the connection to drain.
  void await_connection(const ServerCall& call);
  void forget_congestion(ServerCall& call);
  [[nodiscard]] bool can_resume_producers() const;
  void resume_producers();
  /// Pauses message delivery, and returns true, if the client must first read the call's pending responses.
  [[nodiscard]] bool hold_back_unread(ServerCall& call);
  /// Reopens the flow-control windows for `size` bytes that were consumed.
  void consume(ServerCall& call, std::size_t size);
  /// Reopens the connection's flow-control window for the bytes that a waiting call has buffered.
  void lend_window(ServerCall& call);
  /// Schedules the delivery of the call's buffered messages for the next flush.
  void deliver_later(ServerCall& call);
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
  void begin_or_wait(ServerCall& call);
  void begin_call(ServerCall& call);
  void release_slot(ServerCall& call);
  void begin_waiting_calls();
  /// True if a waiting or paused call can make progress in the next flush.
  [[nodiscard]] bool can_continue() const;

  // ---- the memory of requests
  // Updates buffered_bytes_ after the call's headers, request or reservation have changed.
  void recount(ServerCall& call);
  /// The error text if the connection must not buffer more; otherwise empty. `lasts`: for a new long-lived call.
  [[nodiscard]] std::string memory_refusal(bool lasts) const;
  /// Refuses the call, and returns true, if the connection must not buffer more.
  bool refuse_if_full(ServerCall& call, bool lasts = false);
  /// The same, but only if the call buffers more than a small message.
  bool refuse_large_if_full(ServerCall& call);
  /// Reserves the memory of the call's incomplete message if that needs more than the stream window, or waits for it.
  void reserve_if_large(ServerCall& call);
  void request_reservations();
  void grant_first_reservation();
  void end_reservation(ServerCall& call);
  [[nodiscard]] static bool waits_for_client(const ServerCall& call);

  // ---- pings
  void on_ping(std::span<const std::uint8_t, 8> payload);
  void acknowledge_ping(std::span<const std::uint8_t, 8> payload);
  void acknowledge_due_probe();

  // ---- connection shutdown
  // Sends GOAWAY with the last stream that was dispatched. Later streams are refused, so that the client can retry them
  // on another server.
  void go_away(std::uint32_t error, std::string_view text);
  void check_drain(Instant now);

  // ---- abuse and timeouts
  void enhance_your_calm(std::string_view reason);
  void count_control_frame();
  void count_reset(const ServerCall* call);
  void notice_stall(Instant now);
  void check_call(ServerCall& call, Instant now);
  [[nodiscard]] bool check_stall(Instant now);
  [[nodiscard]] bool check_keepalive(Instant now);
  [[nodiscard]] bool is_over() const;
  [[nodiscard]] bool is_handshake_held() const;
  int send_data(ServerCall& call, const std::uint8_t* frame_head, std::size_t size);
  void pull_frames(OutputBlocks& output);
  void request_flush();

  ServerLimits limits_;
  Handler& handler_;
  HttpHandler& http_;
  Output& output_;
  ClientMemory* const memory_;  ///< may be null
  nghttp2_session* session_ = nullptr;
  FrameRateLimits guard_;
  BandwidthProbes probes_;
  Instant now_;
  std::vector<std::unique_ptr<ServerCall>> calls_;
  std::size_t queued_total_ = 0;        ///< response bytes queued in the calls
  std::size_t shared_total_ = 0;        ///< the part of them that is in shared pieces
  std::size_t buffered_bytes_ = 0;      ///< the memory of the calls, their headers, and requests without a reservation
  std::size_t reserved_bytes_ = 0;      ///< sum of ServerCall::reserved_bytes_ over all calls
  std::size_t incomplete_bytes_ = 0;    ///< MemoryUse::incomplete, at the last check_timeouts()
  std::size_t served_calls_ = 0;        ///< running calls, without the long-lived ones
  std::size_t decompressed_bytes_ = 0;  ///< sum of ServerCall::decompressed_bytes_ over all calls
  /// The work that MessageReader::decompress() may still do; each flush renews it.
  std::ptrdiff_t decompression_budget_ = 0;
  // The next four sets hold stream ids, which sort in order of arrival.
  std::set<std::int32_t> compressed_;  ///< streams that wait for decompression
  std::set<std::int32_t> resumed_;     ///< streams whose buffered messages the next flush delivers
  std::set<std::int32_t> waiting_;     ///< streams whose calls are waiting to begin
  std::set<std::int32_t> unreserved_;  ///< streams that wait for a reservation
  bool awaits_reservation_ = false;    ///< Output::reserve() has returned false, and on_reserved() is due
  // These two maps hold the streams whose producer has paused because of unsent output, keyed by
  // ServerCall::congestion_. A stream is added only once send_data() has drained enough of that stream's queue, so
  // finding the calls that can resume needs no search. Streams in await_output_ wait for the socket to drain.
  std::map<std::uint64_t, std::int32_t> await_output_;
  std::map<std::uint64_t, std::int32_t> await_room_;  ///< congested streams that also wait until has_room() is true
  std::uint64_t last_congestion_ = 0;
  Instant checked_;              ///< when check_timeouts() was last called, or a stall was noticed
  std::string_view end_reason_;  ///< why the connection is being closed with ENHANCE_YOUR_CALM
  bool is_broken_ = false;       ///< fatal nghttp2 error: nothing more can be sent
  bool is_closing_ = false;      ///< closes when the queued bytes are written
  bool is_draining_ = false;     ///< GOAWAY was sent; the client closes the connection when its last call has ended
  Instant drain_began_;
  std::optional<std::int32_t> last_stream_;  ///< the last stream id in the final GOAWAY
  bool is_calling_ = false;                  ///< true inside receive() or flush(), where a flush follows anyway
  bool holds_handshake_ = false;             ///< the last hold_handshake()
  bool has_settings_ = false;                ///< the client's preface is complete
  bool is_in_headers_ = false;               ///< a header block has begun and not ended
  Instant headers_began_;
  Instant created_at_;
  Instant heard_;            ///< when the client last sent something
  bool has_pinged_ = false;  ///< a keepalive PING was sent since heard_
  Instant pinged_;
  std::size_t flush_bytes_ = 0;  ///< the byte limit of the current flush
  bool is_flush_full_ = false;   ///< the current flush has reached its byte limit
  std::uint64_t written_bytes_ = 0;
  bool has_served_bidi_stream_ = false;
  bool is_kernel_queue_limited_ = false;
  std::uint64_t taken_bytes_ = 0;  ///< the part of written_bytes_ that the socket had accepted at the last check
  Instant taken_at_;               ///< the last check at which taken_bytes_ had grown or no output was pending
};

}  // namespace quorate::rpc
