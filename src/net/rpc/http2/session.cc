#include "net/rpc/http2/session.h"

#include <algorithm>
#include <array>
#include <memory>
#include <utility>

#include "net/rpc/http2/callbacks.h"

namespace quorate::rpc {
namespace {

// The maximum number of bytes pulled from nghttp2 ahead of the socket.
constexpr std::size_t kFlushBytes = 256U << 10;
// The same while memory is short. TLS copies these bytes for each connection, even if the responses are shared.
constexpr std::size_t kShortFlushBytes = 16U << 10;
// A client can fill the window of each stream without asking. It is sized so that this many streams fit into memory,
// but is not smaller than HTTP/2's initial window, which a client may use anyway.
constexpr std::size_t kWindowsInMemory = 4096;
// The timeout for each step of a graceful shutdown: waiting for the PING acknowledgement, and then for the client to
// close the connection.
constexpr Duration kDrainTimeout = std::chrono::seconds(1);

}  // namespace

Http2Session::Http2Session(const ServerLimits& limits, Handler& handler, HttpHandler& http, Output& output, Instant now)
    : limits_(limits),
      handler_(handler),
      http_(http),
      output_(output),
      memory_(output.memory()),
      guard_(limits),
      now_(now),
      checked_(now),
      created_at_(now),
      heard_(now),
      taken_at_(now) {
  if (memory_ != nullptr) {
    const auto fitting = std::max<std::size_t>(memory_->limit_bytes() / kWindowsInMemory, NGHTTP2_INITIAL_WINDOW_SIZE);
    limits_.stream_window_bytes =
        static_cast<std::uint32_t>(std::min<std::size_t>(fitting, limits.stream_window_bytes));
  }
  session_ = make_server_session(*this);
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

Http2Session::~Http2Session() {
  is_broken_ = true;  // so that nothing is sent if a handler ends its call during the removals below
  while (!calls_.empty()) {
    remove_call(*calls_.back());
  }
  nghttp2_session_del(session_);
}

bool Http2Session::is_over() const {
  if (is_draining_ && !is_broken_ && !is_closing_) {
    return false;  // closing now could lose a response that is still being sent: see check_drain()
  }
  if (is_broken_ || is_closing_) {
    return true;
  }
  return nghttp2_session_want_read(session_) == 0 && nghttp2_session_want_write(session_) == 0;
}

void Http2Session::hold_handshake(bool holds) {
  holds_handshake_ = holds;
  request_flush();
}

bool Http2Session::is_handshake_held() const {
  return holds_handshake_ && written_bytes_ == 0 && nghttp2_session_get_last_proc_stream_id(session_) == 0 &&
         !is_closing_;
}

// ---- bytes in and out

bool Http2Session::receive(ByteView bytes, Instant now) {
  notice_stall(now);
  now_ = now;
  heard_ = now;
  has_pinged_ = false;
  if (is_broken_ || is_closing_) {
    return false;
  }
  is_calling_ = true;
  const ssize_t taken =
      nghttp2_session_mem_recv(session_, reinterpret_cast<const std::uint8_t*>(bytes.data()), bytes.size());
  is_calling_ = false;
  if (taken < 0) {
    is_broken_ = true;
    output_.on_connection_ended(nghttp2_strerror(static_cast<int>(taken)));
  }
  return !is_over();
}

bool Http2Session::flush() {
  if (is_broken_) {
    return false;
  }
  if (is_handshake_held()) {
    return !is_draining_;  // the client has no calls to complete
  }
  OutputBlocks& output = OutputBlocks::of_this_thread();
  is_calling_ = true;
  continue_decompressing();
  begin_waiting_calls();
  deliver_held();
  acknowledge_due_probe();
  flush_bytes_ = is_memory_short() ? kShortFlushBytes : kFlushBytes;
  do {
    is_flush_full_ = output_.unsent_bytes() >= flush_bytes_;
    if (!is_flush_full_) {
      pull_frames(output);
    }
    if (output.pending_bytes() > 0) {
      written_bytes_ += output.pending_bytes();
      output_.write(output.take());
      output.release();
    }
  } while (is_flush_full_ && !is_broken_ && output_.unsent_bytes() == 0);
  is_calling_ = false;
  resume_producers();
  if (can_continue() && decompression_budget_ < kDecompressionBudget) {
    // Each flush gets a new decompression budget. Wait for the next loop iteration, so that other connections can run.
    output_.request_later_flush();
  } else if (can_continue()) {
    request_flush();
  }
  if (is_broken_) {
    return false;
  }
  const bool is_finished = is_over() && !is_flush_full_ && output_.unsent_bytes() == 0;
  return !is_finished;
}

void Http2Session::pull_frames(OutputBlocks& output) {
  while (!is_flush_full_) {
    const std::uint8_t* bytes = nullptr;
    const ssize_t size = nghttp2_session_mem_send(session_, &bytes);
    if (size < 0) {
      is_broken_ = true;
      output_.on_connection_ended(nghttp2_strerror(static_cast<int>(size)));
    }
    if (size <= 0) {
      return;
    }
    output.append(ByteView(reinterpret_cast<const char*>(bytes), static_cast<std::size_t>(size)));
    is_flush_full_ = output.pending_bytes() >= flush_bytes_;
  }
}

int Http2Session::send_data(ServerCall& call, const std::uint8_t* frame_head, std::size_t size) {
  constexpr std::size_t kFrameHeadBytes = 9;
  OutputBlocks& output = OutputBlocks::of_this_thread();
  if (output.pending_bytes() >= flush_bytes_) {
    is_flush_full_ = true;
    return NGHTTP2_ERR_WOULDBLOCK;
  }
  output.append(ByteView(reinterpret_cast<const char*>(frame_head), kFrameHeadBytes));
  call.write_queued(size, output);
  call.progressed_ = now_;
  queued_total_ -= size;
  if (call.queued_bytes_ == 0 && std::exchange(call.must_read_first_, false)) {
    deliver_later(call);
  }
  if (call.congestion_ != 0) {
    await_connection(call);
  }
  return 0;
}

bool Http2Session::wants_flush() const {
  return !is_broken_ && !is_handshake_held() && (nghttp2_session_want_write(session_) != 0 || can_continue());
}

void Http2Session::request_flush() {
  if (!is_calling_ && !is_broken_) {
    output_.request_flush();
  }
}

void Http2Session::on_drained() {
  resume_producers();
  if (wants_flush()) {
    request_flush();
  }
}

void Http2Session::shut_down() {
  if (is_draining_ || is_broken_) {
    return;
  }
  is_draining_ = true;
  drain_began_ = now_;
  // Requests may still be in flight, so send a preliminary GOAWAY and a PING. All requests that the client sent before
  // it read the GOAWAY arrive before its PING acknowledgement.
  nghttp2_submit_shutdown_notice(session_);
  nghttp2_submit_ping(session_, NGHTTP2_FLAG_NONE, nullptr);
  request_flush();
}

void Http2Session::go_away(std::uint32_t error, std::string_view text) {
  last_stream_ = nghttp2_session_get_last_proc_stream_id(session_);
  nghttp2_submit_goaway(session_, NGHTTP2_FLAG_NONE, *last_stream_, error,
                        reinterpret_cast<const std::uint8_t*>(text.data()), text.size());
}

void Http2Session::check_drain(Instant now) {
  if (!is_draining_ || now - drain_began_ <= kDrainTimeout) {
    return;
  }
  if (!last_stream_) {
    go_away(NGHTTP2_NO_ERROR, {});
    request_flush();
  } else if (calls_.empty()) {
    is_closing_ = true;
    request_flush();
  }
}

// ---- pings

void Http2Session::on_ping(std::span<const std::uint8_t, 8> payload) {
  if (std::ranges::equal(payload, BandwidthProbes::kPayload) && probes_.hold()) {
    acknowledge_due_probe();
  } else {
    acknowledge_ping(payload);
  }
  count_control_frame();
  if (!guard_.allows_ping(now_, !calls_.empty())) {
    enhance_your_calm("too_many_pings");
  }
}

void Http2Session::acknowledge_ping(std::span<const std::uint8_t, 8> payload) {
  if (nghttp2_submit_ping(session_, NGHTTP2_FLAG_ACK, payload.data()) != 0) {
    enhance_your_calm("too_many_pings");  // the client does not read the acknowledgements
  }
  request_flush();
}

void Http2Session::acknowledge_due_probe() {
  if (probes_.take_due(now_, queued_total_)) {
    acknowledge_ping(BandwidthProbes::kPayload);
  }
}

// ---- ended calls

void Http2Session::stream_closed(std::int32_t stream) {
  if (ServerCall* call = call_of(stream); call != nullptr) {
    nghttp2_session_set_stream_user_data(session_, stream, nullptr);
    remove_call(*call);
  }
}

void Http2Session::remove_call(ServerCall& call) {
  if (call.is_dispatched_ && !call.is_finished_) {
    call.is_finished_ = true;
    handler_.on_call_gone(call);
  }
  if (const std::shared_ptr<Http2Exchange> exchange = std::move(call.http_); exchange != nullptr) {
    exchange->forget();
  }
  if (!call.held_.empty() && !is_broken_) {
    nghttp2_session_consume_connection(session_, call.held_.size() - call.lent_bytes_);
  }
  queued_total_ -= call.queued_bytes_;
  shared_total_ -= call.shared_bytes_;
  release_slot(call);
  buffered_bytes_ -= call.buffered_bytes_;
  forget_congestion(call);
  if (call.is_resumed_) {
    resumed_.erase(call.stream_);
  }
  if (call.waits_for_slot_) {
    waiting_.erase(call.stream_);
  }
  if (call.waits_to_decompress_) {
    compressed_.erase(call.stream_);
  }
  std::unique_ptr<ServerCall> removed = std::move(calls_[call.index_]);
  if (call.index_ + 1 != calls_.size()) {
    calls_[call.index_] = std::move(calls_.back());
    calls_[call.index_]->index_ = call.index_;
  }
  calls_.pop_back();
  ServerCall::give_back(std::move(removed));
}

}  // namespace quorate::rpc
