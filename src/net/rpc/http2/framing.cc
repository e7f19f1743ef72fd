#include "net/rpc/http2/framing.h"

#include <algorithm>
#include <array>

#include "base/assert.h"

namespace quorate::rpc {
namespace {

// The timeout for each step of a graceful shutdown: waiting for the PING acknowledgement, and then for the client to
// close the connection.
constexpr Duration kDrainTimeout = std::chrono::seconds(1);
constexpr Duration kCheckInterval = std::chrono::seconds(1);  // the interval of check_timeouts()
// If a check is overdue by more than this, the loop is assumed to have been suspended.
constexpr Duration kCheckLateness = std::chrono::milliseconds(100);

}  // namespace

Framing::Framing(nghttp2_session* session, const ServerLimits& limits, Output& output, Instant now)
    : session_(session),
      limits_(limits),
      output_(output),
      guard_(limits),
      now_(now),
      checked_(now),
      heard_(now),
      preface_began_(now) {
  const std::array<nghttp2_settings_entry, 4> settings = {{
      {NGHTTP2_SETTINGS_MAX_CONCURRENT_STREAMS, limits_.max_concurrent_streams},
      {NGHTTP2_SETTINGS_INITIAL_WINDOW_SIZE, limits_.stream_window_bytes},
      {NGHTTP2_SETTINGS_MAX_HEADER_LIST_SIZE, static_cast<std::uint32_t>(limits_.max_header_bytes)},
      {NGHTTP2_SETTINGS_NO_RFC7540_PRIORITIES, 1},  // so that nghttp2 keeps no dependency tree
  }};
  nghttp2_submit_settings(session_, NGHTTP2_FLAG_NONE, settings.data(), settings.size());
  nghttp2_session_set_local_window_size(session_, NGHTTP2_FLAG_NONE, 0,
                                        static_cast<std::int32_t>(limits_.connection_window_bytes));
}

// ---- bytes

bool Framing::receive(ByteView bytes, Instant now) {
  QUORATE_ASSERT(!is_calling_, "nghttp2 is not called from its own callbacks", bytes.size());
  notice_stall(now);
  now_ = now;
  heard_ = now;
  pinged_.reset();
  if (phase_ >= Phase::closing) {
    return false;
  }
  is_calling_ = true;
  const ssize_t taken =
      nghttp2_session_mem_recv(session_, reinterpret_cast<const std::uint8_t*>(bytes.data()), bytes.size());
  is_calling_ = false;
  if (taken < 0) {
    fail(taken);
  }
  return !is_over();
}

ByteView Framing::next_bytes() {
  const std::uint8_t* bytes = nullptr;
  const ssize_t size = nghttp2_session_mem_send(session_, &bytes);
  if (size < 0) {
    fail(size);
    return {};
  }
  has_sent_ = has_sent_ || size > 0;
  return {reinterpret_cast<const char*>(bytes), static_cast<std::size_t>(size)};
}

// ---- frames

void Framing::begin_frame(std::uint8_t type) {
  // PRIORITY frames are ignored. Count them as control frames here, because no later callback sees them.
  if (type == NGHTTP2_PRIORITY) {
    count_control_frame();
  }
}

void Framing::begin_headers() { headers_began_ = now_; }

void Framing::frame_received(const nghttp2_frame& frame, Duration waited, bool has_calls) {
  const bool is_ack = (frame.hd.flags & NGHTTP2_FLAG_ACK) != 0;
  switch (frame.hd.type) {
    case NGHTTP2_HEADERS: headers_began_.reset(); break;
    case NGHTTP2_DATA:
      if (frame.hd.length == frame.data.padlen && (frame.hd.flags & NGHTTP2_FLAG_END_STREAM) == 0) {
        count_control_frame();
      }
      break;
    case NGHTTP2_SETTINGS:
      preface_began_.reset();
      if (!is_ack) {
        count_control_frame();
      }
      break;
    case NGHTTP2_PING:
      if (!is_ack) {
        on_ping(frame.ping.opaque_data, has_calls);
      } else if (is_draining() && !last_stream_) {
        go_away(NGHTTP2_NO_ERROR, {});
      }
      break;
    case NGHTTP2_PRIORITY: count_control_frame(); break;
    case NGHTTP2_RST_STREAM: count_reset(waited); break;
    default: break;
  }
}

void Framing::frame_sent(const nghttp2_frame& frame, Duration waited) {
  if (frame.hd.type == NGHTTP2_GOAWAY) {
    output_.on_connection_ended(end_reason_.empty() ? nghttp2_http2_strerror(frame.goaway.error_code) : end_reason_);
    return;
  }
  if (frame.hd.type == NGHTTP2_RST_STREAM) {
    output_.on_stream_reset(nghttp2_http2_strerror(frame.rst_stream.error_code));
    if (frame.rst_stream.error_code == NGHTTP2_REFUSED_STREAM) {
      count_control_frame();  // not counted as a reset: the call was over the concurrency limit, so it caused no work
    } else if (frame.rst_stream.error_code != NGHTTP2_NO_ERROR) {
      count_reset(waited);
    }
    return;
  }
  if (frame.hd.type != NGHTTP2_HEADERS && frame.hd.type != NGHTTP2_DATA) {
    return;
  }
  guard_.on_response_sent();
  if ((frame.hd.flags & NGHTTP2_FLAG_END_STREAM) != 0) {
    guard_.on_call_completed();
  }
}

// ---- pings

void Framing::on_ping(std::span<const std::uint8_t, 8> payload, bool has_calls) {
  const bool is_held_probe = std::ranges::equal(payload, BandwidthProbes::kPayload) && probes_.hold();
  if (!is_held_probe) {
    acknowledge_ping(payload);
  }
  count_control_frame();
  if (!guard_.allows_ping(now_, has_calls)) {
    enhance_your_calm("too_many_pings");
  }
}

void Framing::acknowledge_ping(std::span<const std::uint8_t, 8> payload) {
  if (nghttp2_submit_ping(session_, NGHTTP2_FLAG_ACK, payload.data()) != 0) {
    enhance_your_calm("too_many_pings");  // the client does not read the acknowledgements
  }
  request_flush();
}

void Framing::acknowledge_due_probe(std::size_t queued_bytes) {
  if (probes_.take_due(now_, queued_bytes)) {
    acknowledge_ping(BandwidthProbes::kPayload);
  }
}

// ---- the beginning and the end

void Framing::hold_handshake(bool holds) {
  holds_handshake_ = holds;
  request_flush();
}

bool Framing::is_handshake_held() const {
  return holds_handshake_ && !has_sent_ && nghttp2_session_get_last_proc_stream_id(session_) == 0 &&
         phase_ < Phase::closing;
}

void Framing::advance(Phase phase) {
  QUORATE_ASSERT(phase >= phase_, "the phase only advances", static_cast<int>(phase), static_cast<int>(phase_));
  phase_ = phase;
}

void Framing::fail(ssize_t error) {
  advance(Phase::broken);
  output_.on_connection_ended(nghttp2_strerror(static_cast<int>(error)));
}

bool Framing::is_over() const {
  if (phase_ == Phase::open) {
    return nghttp2_session_want_read(session_) == 0 && nghttp2_session_want_write(session_) == 0;
  }
  // Closing while draining could lose a response that is still being sent: see check_drain().
  return phase_ != Phase::draining;
}

void Framing::shut_down() {
  if (phase_ != Phase::open) {
    return;
  }
  advance(Phase::draining);
  drain_began_ = now_;
  // Requests may still be in flight, so send a preliminary GOAWAY and a PING. All requests that the client sent before
  // it read the GOAWAY arrive before its PING acknowledgement.
  nghttp2_submit_shutdown_notice(session_);
  nghttp2_submit_ping(session_, NGHTTP2_FLAG_NONE, nullptr);
  request_flush();
}

void Framing::go_away(std::uint32_t error, std::string_view text) {
  last_stream_ = nghttp2_session_get_last_proc_stream_id(session_);
  nghttp2_submit_goaway(session_, NGHTTP2_FLAG_NONE, *last_stream_, error,
                        reinterpret_cast<const std::uint8_t*>(text.data()), text.size());
}

void Framing::check_drain(bool has_calls) {
  if (!is_draining() || now_ - drain_began_ <= kDrainTimeout) {
    return;
  }
  if (!last_stream_) {
    go_away(NGHTTP2_NO_ERROR, {});
    request_flush();
  } else if (!has_calls) {
    advance(Phase::closing);
    request_flush();
  }
}

// ---- abuse and timeouts

void Framing::enhance_your_calm(std::string_view reason) {
  if (phase_ >= Phase::closing) {
    return;
  }
  advance(Phase::closing);
  end_reason_ = reason;
  go_away(NGHTTP2_ENHANCE_YOUR_CALM, reason);
}

void Framing::count_reset(Duration waited) {
  if (!guard_.allows_reset(now_, waited)) {
    enhance_your_calm("too_many_resets");
  }
}

void Framing::count_control_frame() {
  if (!guard_.allows_control_frame(now_)) {
    enhance_your_calm("too_many_control_frames");
  }
}

// Detects that the loop was suspended, from the fact that check_timeouts() is overdue. A loop iteration reads sockets
// before it fires timers, so after a suspension this function runs before the overdue check_timeouts().
void Framing::notice_stall(Instant now) {
  if (now - checked_ > kCheckInterval + kCheckLateness) {
    guard_.on_stall(now - checked_);
    checked_ = now;
  }
}

std::string_view Framing::check_timeouts(Instant now) {
  now_ = now;
  checked_ = now;
  const auto is_late = [this](std::optional<Instant> began) { return began && now_ - *began > limits_.header_timeout; };
  if (is_late(preface_began_) || is_late(headers_began_)) {
    return "headers_timeout";
  }
  return check_keepalive() ? "" : "keepalive_timeout";
}

bool Framing::check_keepalive() {
  if (pinged_) {
    return now_ - *pinged_ <= limits_.keepalive_timeout;
  }
  if (now_ - heard_ > limits_.keepalive_interval) {
    pinged_ = now_;
    nghttp2_submit_ping(session_, NGHTTP2_FLAG_NONE, nullptr);
    request_flush();
  }
  return true;
}

}  // namespace quorate::rpc
