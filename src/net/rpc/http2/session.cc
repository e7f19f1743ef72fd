#include "net/rpc/http2/session.h"

#include <algorithm>
#include <memory>
#include <utility>

#include "net/rpc/http2/callbacks.h"

namespace quorate::rpc {
namespace {

// A client can fill the window of each stream without asking. It is sized so that this many streams fit into memory,
// but is not smaller than HTTP/2's initial window, which a client may use anyway.
constexpr std::size_t kWindowsInMemory = 4096;
constexpr std::size_t kResumedAtATime = 256;  // maximum number of producers resumed per loop iteration

ServerLimits fit_to_memory(ServerLimits limits, const ClientMemory* memory) {
  if (memory != nullptr) {
    const auto fitting = std::max<std::size_t>(memory->limit_bytes() / kWindowsInMemory, NGHTTP2_INITIAL_WINDOW_SIZE);
    limits.stream_window_bytes = static_cast<std::uint32_t>(std::min<std::size_t>(fitting, limits.stream_window_bytes));
  }
  return limits;
}

}  // namespace

Http2Session::Http2Session(const ServerLimits& limits, Handler& handler, HttpHandler& http, Output& output, Instant now)
    : limits_(fit_to_memory(limits, output.memory())),
      output_(output),
      framing_(make_server_session(*this), limits_, output, now),
      outbound_(framing_, limits_, output),
      inbound_(framing_, outbound_, limits_, handler, http, output) {}

Http2Session::~Http2Session() {
  framing_.set_broken();  // so that nothing is sent if a handler ends its call during the removals below
  while (!calls_.empty()) {
    remove_call(*calls_.back());
  }
}

MemoryUse Http2Session::memory_use() const {
  MemoryUse use = inbound_.memory().memory_use();
  use.responses = outbound_.queued_bytes();
  use.shared = outbound_.shared_bytes();
  return use;
}

// ---- bytes in and out

bool Http2Session::receive(ByteView bytes, Instant now) { return framing_.receive(bytes, now); }

bool Http2Session::flush() {
  if (framing_.is_broken()) {
    return false;
  }
  if (framing_.is_handshake_held()) {
    return !framing_.is_draining();  // the client has no calls to complete
  }
  framing_.set_flushing(true);
  inbound_.continue_calls();
  framing_.acknowledge_due_probe(outbound_.queued_bytes());
  const bool has_written_all = outbound_.write();
  framing_.set_flushing(false);
  resume_producers();
  if (inbound_.can_continue() && inbound_.has_decompressed()) {
    // Each flush gets a new decompression budget. Wait for the next loop iteration, so that other connections can run.
    output_.request_later_flush();
  } else if (inbound_.can_continue()) {
    framing_.request_flush();
  }
  const bool is_finished = framing_.is_over() && has_written_all && output_.unsent_bytes() == 0;
  return !framing_.is_broken() && !is_finished;
}

bool Http2Session::wants_flush() const {
  return !framing_.is_broken() && !framing_.is_handshake_held() &&
         (nghttp2_session_want_write(framing_.nghttp2()) != 0 || inbound_.can_continue());
}

void Http2Session::on_drained() {
  resume_producers();
  if (wants_flush()) {
    framing_.request_flush();
  }
}

void Http2Session::resume_producers() {
  for (std::size_t left = kResumedAtATime; left > 0 && outbound_.can_resume_producers(); --left) {
    if (ServerCall* const call = outbound_.take_writable(); call != nullptr) {
      inbound_.on_writable(*call);
    }
  }
  if (outbound_.can_resume_producers()) {
    output_.request_later_flush();
  }
}

bool Http2Session::check_timeouts(Instant now) {
  if (framing_.is_broken()) {
    return false;
  }
  std::string_view reason = framing_.check_timeouts(now);
  if (reason.empty() && !outbound_.check_stall()) {
    reason = "answers_not_read";
  }
  if (!reason.empty()) {
    output_.on_connection_ended(reason);
    return false;
  }
  for (const std::unique_ptr<ServerCall>& call : calls_) {  // only nghttp2's callbacks add and remove calls
    outbound_.check_call(*call);
    inbound_.check_call(*call);
  }
  outbound_.check_totals(calls_);
  inbound_.check_totals(calls_);
  inbound_.memory().survey(calls_);
  if (inbound_.can_continue() || outbound_.can_resume_producers()) {
    framing_.request_flush();  // other connections have freed memory
  }
  framing_.acknowledge_due_probe(outbound_.queued_bytes());
  framing_.check_drain(!calls_.empty());
  return true;
}

// ---- events of nghttp2

void Http2Session::begin_headers(const nghttp2_frame& frame) {
  framing_.begin_headers();
  if (frame.headers.cat != NGHTTP2_HCAT_REQUEST) {
    return;
  }
  std::unique_ptr<ServerCall> call = ServerCall::take(inbound_, outbound_, output_, frame.hd.stream_id, framing_.now());
  call->index = calls_.size();
  nghttp2_session_set_stream_user_data(framing_.nghttp2(), frame.hd.stream_id, call.get());
  calls_.push_back(std::move(call));
}

int Http2Session::handle_header(const nghttp2_frame& frame, std::string_view name, std::string_view value) {
  ServerCall* const call = framing_.call_of(frame.hd.stream_id);
  const bool is_trailer = frame.headers.cat != NGHTTP2_HCAT_REQUEST;
  const bool fits = call == nullptr || inbound_.handle_header(*call, is_trailer, name, value);
  return fits ? 0 : NGHTTP2_ERR_TEMPORAL_CALLBACK_FAILURE;  // nghttp2 then resets the stream
}

Duration Http2Session::age_of_reset_call(const nghttp2_frame& frame) const {
  const ServerCall* const call = frame.hd.type == NGHTTP2_RST_STREAM ? framing_.call_of(frame.hd.stream_id) : nullptr;
  return call == nullptr ? Duration::zero() : framing_.now() - call->began();
}

void Http2Session::frame_received(const nghttp2_frame& frame) {
  framing_.frame_received(frame, age_of_reset_call(frame), !calls_.empty());
  if (frame.hd.type == NGHTTP2_PING) {
    framing_.acknowledge_due_probe(outbound_.queued_bytes());
  } else if (frame.hd.type == NGHTTP2_HEADERS || frame.hd.type == NGHTTP2_DATA) {
    if (ServerCall* const call = framing_.call_of(frame.hd.stream_id); call != nullptr) {
      inbound_.frame_received(*call, frame);
    }
  }
}

void Http2Session::frame_sent(const nghttp2_frame& frame) {
  framing_.frame_sent(frame, age_of_reset_call(frame));
  const bool is_response = frame.hd.type == NGHTTP2_HEADERS || frame.hd.type == NGHTTP2_DATA;
  if (is_response && (frame.hd.flags & NGHTTP2_FLAG_END_STREAM) != 0) {
    if (const ServerCall* call = framing_.call_of(frame.hd.stream_id);
        call != nullptr && !call->delivery.is_half_closed) {
      // RFC 9113, 8.1: the response is complete before the request is, so the client need not send the rest.
      framing_.reset(frame.hd.stream_id, NGHTTP2_NO_ERROR);
    }
  }
}

int Http2Session::send_data(ServerCall& call, const std::uint8_t* frame_head, std::size_t size) {
  if (!outbound_.send_data(call, frame_head, size)) {
    return NGHTTP2_ERR_WOULDBLOCK;
  }
  if (call.queue.size_bytes() == 0) {
    inbound_.on_responses_read(call);
  }
  return 0;
}

void Http2Session::stream_closed(std::int32_t stream) {
  if (ServerCall* call = framing_.call_of(stream); call != nullptr) {
    nghttp2_session_set_stream_user_data(framing_.nghttp2(), stream, nullptr);
    remove_call(*call);
  }
}

void Http2Session::remove_call(ServerCall& call) {
  inbound_.forget(call);
  outbound_.forget(call);
  std::unique_ptr<ServerCall> removed = std::move(calls_[call.index]);
  if (call.index + 1 != calls_.size()) {
    calls_[call.index] = std::move(calls_.back());
    calls_[call.index]->index = call.index;
  }
  calls_.pop_back();
  ServerCall::give_back(std::move(removed));
}

}  // namespace quorate::rpc
