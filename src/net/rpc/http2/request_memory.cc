// The memory of requests: small ones are counted as they arrive, and large ones are reserved before they are read.

#include <algorithm>
#include <string>
#include <utility>

#include "net/rpc/http2/session.h"

namespace quorate::rpc {
namespace {

constexpr std::size_t kCallBytes = 704;  // a ServerCall and its nghttp2 stream
constexpr std::size_t kMaxWindowBytes = 1U << 30;

}  // namespace

MemoryUse Http2Session::memory_use() const {
  return {.kept = buffered_bytes_,
          .reserved = reserved_bytes_,
          .responses = queued_total_,
          .shared = shared_total_,
          .incomplete = std::min(incomplete_bytes_, buffered_bytes_ + reserved_bytes_)};
}

void Http2Session::recount(ServerCall& call) {
  const std::size_t unreserved = std::max(call.request_bytes(), call.reserved_bytes_) - call.reserved_bytes_;
  const std::size_t bytes = kCallBytes + call.header_bytes_ + unreserved;
  buffered_bytes_ += bytes - std::exchange(call.buffered_bytes_, bytes);
}

bool Http2Session::waits_for_client(const ServerCall& call) {
  if (call.is_finished_ || call.wanted_bytes_ > 0 || call.holds_messages()) {
    return false;
  }
  if (call.http_ != nullptr) {
    return !call.is_half_closed_;
  }
  const bool lacks_request = call.is_dispatched_ && !call.has_message_ && !call.method_->client_streams;
  return lacks_request || !call.reader_.at_boundary();
}

// ---- refusals

std::string Http2Session::memory_refusal(bool lasts) const {
  if (memory_ == nullptr && buffered_bytes_ > limits_.max_buffered_bytes) {
    return "quorate: the calls of this connection hold more than " + std::to_string(limits_.max_buffered_bytes) +
           " bytes";
  }
  if (memory_ == nullptr || buffered_bytes_ <= kGuaranteedBytes) {
    return {};
  }
  const bool fits = lasts ? memory_->may_keep(buffered_bytes_) : memory_->may_buffer(buffered_bytes_);
  return fits ? std::string() : std::string(kNoMemoryForRequest);
}

bool Http2Session::refuse_if_full(ServerCall& call, bool lasts) {
  const std::string text = memory_refusal(lasts);
  if (text.empty()) {
    return false;
  }
  if (call.http_ == nullptr) {
    refuse(call, Code::resource_exhausted, text);
    return true;
  }
  std::string().swap(call.http_->request.body);
  recount(call);
  call.http_->respond({.status = 503, .body = text + "\n"});
  return true;
}

bool Http2Session::refuse_large_if_full(ServerCall& call) {
  recount(call);
  return call.request_bytes() > call.reserved_bytes_ + kSmallMessageBytes && refuse_if_full(call);
}

// ---- reservations

void Http2Session::reserve_if_large(ServerCall& call) {
  if (memory_ == nullptr || call.wanted_bytes_ > 0 || call.reserved_bytes_ > 0) {
    return;
  }
  if (call.partial_bytes() <= kSmallMessageBytes) {
    return;  // a length prefix alone blocks nobody
  }
  if (call.reader_.announced_bytes() > limits_.stream_window_bytes) {
    call.wanted_bytes_ = call.reader_.announced_bytes();
  } else if (call.http_ != nullptr && call.partial_bytes() > limits_.stream_window_bytes / 4) {
    call.wanted_bytes_ = limits_.max_http_body_bytes;  // a body need not announce its length
  } else {
    return;
  }
  unreserved_.insert(call.stream_);
  request_reservations();
}

// A connection asks for one reservation at a time, so connections take turns.
void Http2Session::request_reservations() {
  while (!unreserved_.empty() && !awaits_reservation_) {
    awaits_reservation_ = !output_.reserve(call_of(*unreserved_.begin())->wanted_bytes_);
    if (!awaits_reservation_) {
      grant_first_reservation();
    }
  }
}

void Http2Session::on_reserved() {
  awaits_reservation_ = false;
  if (!unreserved_.empty() && !is_broken_) {  // the call that asked may have ended
    grant_first_reservation();
    request_reservations();
  }
}

void Http2Session::grant_first_reservation() {
  ServerCall& call = *call_of(unreserved_.extract(unreserved_.begin()).value());
  call.reserved_bytes_ = std::exchange(call.wanted_bytes_, 0);
  reserved_bytes_ += call.reserved_bytes_;
  recount(call);
  call.waits_since_ = now_;
  nghttp2_session_consume_stream(session_, call.stream_, std::exchange(call.withheld_bytes_, 0));
  // A single message gets all its window at once. On a stream, a larger window would also admit later messages.
  if (!call.method_->client_streams && call.reserved_bytes_ > limits_.stream_window_bytes) {
    const std::size_t window = std::min<std::size_t>(call.reserved_bytes_ + kMessagePrefixBytes, kMaxWindowBytes);
    nghttp2_session_set_local_window_size(session_, NGHTTP2_FLAG_NONE, call.stream_, static_cast<std::int32_t>(window));
  }
}

void Http2Session::end_reservation(ServerCall& call) {
  if (std::exchange(call.wanted_bytes_, 0) > 0) {
    unreserved_.erase(call.stream_);
    nghttp2_session_consume_stream(session_, call.stream_, std::exchange(call.withheld_bytes_, 0));
  }
  if (call.is_finished_) {
    call.passed_bytes_ = 0;
  }
  reserved_bytes_ -= std::exchange(call.reserved_bytes_, 0);
  recount(call);
}

}  // namespace quorate::rpc
