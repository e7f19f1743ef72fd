#pragma once
// The part of an HTTP/2 connection that concerns no single call: nghttp2's session, the handshake, pings, the limits on
// frames, and the connection's end (RFC 9113).
//
// Invariants:
//   1. The phase only advances: open, draining, closing, broken.
//   2. Streams after the final GOAWAY are refused, so that the client can retry them on another server.
//   3. No flush is requested while the connection's owner is calling it, because one follows anyway.
// Owned by its Http2Session.

#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>
#include <string_view>

#include <nghttp2/nghttp2.h>

#include "base/bytes.h"
#include "base/time.h"
#include "net/rpc/http2/bandwidth_probes.h"
#include "net/rpc/http2/frame_rate_limits.h"
#include "net/rpc/server.h"

namespace quorate::rpc {

class ServerCall;

class Framing {
 public:
  /// Takes over `session`, and queues the first SETTINGS. `limits` and `output` must outlive this object.
  Framing(nghttp2_session* session, const ServerLimits& limits, Output& output, Instant now);
  ~Framing() { nghttp2_session_del(session_); }
  Framing(const Framing&) = delete;
  Framing& operator=(const Framing&) = delete;

  [[nodiscard]] nghttp2_session* nghttp2() const { return session_; }
  /// Null if the stream has no call.
  [[nodiscard]] ServerCall* call_of(std::int32_t stream) const {
    return static_cast<ServerCall*>(nghttp2_session_get_stream_user_data(session_, stream));
  }
  /// The time of the last read, or check of the timeouts.
  [[nodiscard]] Instant now() const { return now_; }

  // ---- bytes
  /// Parses bytes, and so runs nghttp2's callbacks. False if the connection is over.
  [[nodiscard]] bool receive(ByteView bytes, Instant now);
  /// The next bytes to send, which are valid until the next call. Empty if there are none.
  [[nodiscard]] ByteView next_bytes();
  void set_flushing(bool is_flushing) { is_calling_ = is_flushing; }
  void request_flush() {
    if (!is_calling_ && !is_broken()) {
      output_.request_flush();
    }
  }
  void reset(std::int32_t stream, std::uint32_t error) {
    nghttp2_submit_rst_stream(session_, NGHTTP2_FLAG_NONE, stream, error);
  }

  // ---- frames
  void begin_frame(std::uint8_t type);
  void begin_headers();
  /// Call it first for each frame. `waited`: how long the frame's call has existed, if the frame resets one.
  void frame_received(const nghttp2_frame& frame, Duration waited, bool has_calls);
  void frame_sent(const nghttp2_frame& frame, Duration waited);
  /// `queued_bytes`: those of all responses.
  void acknowledge_due_probe(std::size_t queued_bytes);

  // ---- the beginning and the end
  /// See Connection::hold_handshake().
  void hold_handshake(bool holds);
  [[nodiscard]] bool is_handshake_held() const;
  /// See Connection::shut_down().
  void shut_down();
  /// Nothing is sent from now on.
  void set_broken() { advance(Phase::broken); }
  [[nodiscard]] bool is_broken() const { return phase_ == Phase::broken; }
  [[nodiscard]] bool is_draining() const { return phase_ == Phase::draining; }
  /// True if the connection must be closed once its queued bytes are written.
  [[nodiscard]] bool is_over() const;
  [[nodiscard]] bool is_after_goaway(std::int32_t stream) const { return last_stream_ && stream > *last_stream_; }
  /// Returns why the connection has timed out; empty if it has not.
  [[nodiscard]] std::string_view check_timeouts(Instant now);
  void check_drain(bool has_calls);

 private:
  enum class Phase : std::uint8_t {
    open,
    draining,  ///< GOAWAY was sent; the client closes the connection when its last call has ended
    closing,   ///< closes when the queued bytes are written
    broken,    ///< nothing more can be sent
  };

  void advance(Phase phase);
  /// `error`: nghttp2's negative result.
  void fail(ssize_t error);
  /// Sends GOAWAY with the last stream that was dispatched.
  void go_away(std::uint32_t error, std::string_view text);
  void on_ping(std::span<const std::uint8_t, 8> payload, bool has_calls);
  void acknowledge_ping(std::span<const std::uint8_t, 8> payload);
  void enhance_your_calm(std::string_view reason);
  void count_control_frame();
  void count_reset(Duration waited);
  void notice_stall(Instant now);
  [[nodiscard]] bool check_keepalive();

  nghttp2_session* const session_;
  const ServerLimits& limits_;
  Output& output_;
  FrameRateLimits guard_;
  BandwidthProbes probes_;
  Phase phase_ = Phase::open;
  bool is_calling_ = false;       ///< true inside receive() or a flush
  bool holds_handshake_ = false;  ///< the last hold_handshake()
  bool has_sent_ = false;
  Instant now_;
  Instant checked_;                       ///< when check_timeouts() was last called, or a stall was noticed
  Instant heard_;                         ///< when the client last sent something
  std::optional<Instant> preface_began_;  ///< set until the client's first SETTINGS
  std::optional<Instant> headers_began_;  ///< set inside a header block
  std::optional<Instant> pinged_;         ///< set if a keepalive PING was sent since heard_
  Instant drain_began_;
  std::optional<std::int32_t> last_stream_;  ///< the last stream id in the final GOAWAY
  std::string_view end_reason_;              ///< why the connection is being closed with ENHANCE_YOUR_CALM
};

}  // namespace quorate::rpc
