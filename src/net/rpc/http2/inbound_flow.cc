#include "net/rpc/http2/inbound_flow.h"

#include <algorithm>
#include <utility>

#include "base/assert.h"

namespace quorate::rpc {
namespace {

// Compressed stream messages larger than this are charged to the call's memory usage, because the handler may keep them
// indefinitely, for example as the key of a watch.
constexpr std::size_t kSmallStreamMessage = 4U << 10;
constexpr std::size_t kMaxDecompressedBytes = 16U << 20;  // of the unary calls that a connection serves at a time

}  // namespace

void InboundFlow::continue_calls() {
  continue_decompressing();
  begin_waiting_calls();
  deliver_held();
  memory_.set_waiting_calls(waiting_.size());
}

bool InboundFlow::can_continue() const {
  return !resumed_.empty() || (!compressed_.empty() && has_room_to_decompress()) ||
         (!waiting_.empty() && may_begin(*framing_.call_of(*waiting_.begin())));
}

// ---- messages

// Stops delivering a stream's messages while too many of its responses are unread. Each message may produce a response,
// so a client that does not read could otherwise exhaust memory with small requests on one stream.
bool InboundFlow::hold_back_unread(ServerCall& call) {
  const bool is_full = call.queued_bytes_ > 0 && !outbound_.has_room();
  if (!call.method_->client_streams || (!is_full && output_.unsent_bytes() + call.queued_bytes_ <= kMaxUnreadBytes)) {
    return false;
  }
  call.must_read_first_ = true;
  outbound_.note_congestion(call);
  return true;
}

void InboundFlow::on_responses_read(ServerCall& call) {
  if (std::exchange(call.must_read_first_, false)) {
    deliver_later(call);
  }
}

void InboundFlow::on_writable(ServerCall& call) {
  on_responses_read(call);
  if (call.http_ != nullptr) {
    call.http_->on_writable();
  } else if (call.is_dispatched_ && !call.is_finished_) {
    handler_.on_writable(call);
  }
}

void InboundFlow::consume(ServerCall& call, std::size_t size) {
  const std::size_t lent = std::min(size, call.lent_bytes_);
  call.lent_bytes_ -= lent;
  if (call.wanted_bytes_ > 0) {
    call.withheld_bytes_ += size;
  } else {
    nghttp2_session_consume_stream(framing_.nghttp2(), call.stream_, size);
  }
  nghttp2_session_consume_connection(framing_.nghttp2(), size - lent);
}

// Returns to the connection's flow-control window the bytes buffered for a call that is waiting to begin, because the
// running calls may need that window to receive their messages. The bytes still count against the call's stream window.
void InboundFlow::lend_window(ServerCall& call) {
  const std::size_t more = call.held_.size() - call.lent_bytes_;
  call.lent_bytes_ += more;
  nghttp2_session_consume_connection(framing_.nghttp2(), more);
}

void InboundFlow::deliver_later(ServerCall& call) {
  if (!std::exchange(call.is_resumed_, true)) {
    resumed_.insert(call.stream_);
    framing_.request_flush();
  }
}

void InboundFlow::deliver_held() {
  while (!resumed_.empty()) {
    ServerCall& call = *framing_.call_of(*resumed_.begin());
    resumed_.erase(resumed_.begin());
    call.is_resumed_ = false;
    if (call.holds_messages()) {
      continue;  // the call was paused again
    }
    call.waits_since_ = framing_.now();
    handle_data(call, std::exchange(call.held_, {}));
    if (call.is_half_closed_ && !call.holds_messages()) {
      request_ended(call);
    }
  }
}

// ---- compressed messages
// Decompression can expand the input a thousandfold, so both its memory and its work per loop iteration are limited.

bool InboundFlow::has_room_to_decompress() const {
  const ClientMemory* const memory = output_.memory();
  const std::size_t allowed =
      memory != nullptr ? memory->share_bytes(ClientMemory::Account::reserved) : limits_.max_buffered_bytes / 2;
  return decompressed_bytes_ < std::min(kMaxDecompressedBytes, allowed);
}

bool InboundFlow::may_decompress() const { return decompression_budget_ > 0 && has_room_to_decompress(); }

bool InboundFlow::hold_back_compressed(ServerCall& call) {
  if (may_decompress()) {
    return false;
  }
  call.waits_to_decompress_ = true;
  compressed_.insert(call.stream_);
  return true;
}

void InboundFlow::count_decompressed(ServerCall& call, std::size_t size) {
  if (call.is_short_lived()) {
    call.decompressed_bytes_ = size;
    decompressed_bytes_ += size;
  } else if (call.method_->client_streams && size > kSmallStreamMessage) {
    call.kept_bytes_ += size;
  }
}

// Resumes the calls that wait for decompression, oldest first, so that few messages are incomplete at a time.
void InboundFlow::continue_decompressing() {
  decompression_budget_ = kDecompressionBudget;
  while (!compressed_.empty() && may_decompress()) {
    ServerCall& call = *framing_.call_of(compressed_.extract(compressed_.begin()).value());
    call.waits_to_decompress_ = false;
    deliver_later(call);
    deliver_held();
  }
}

// ---- calls

bool InboundFlow::may_begin(const ServerCall& call) const {
  if (!call.is_short_lived()) {
    // A stream of lease renewals must not wait because of other clients.
    return outbound_.unsent_bytes() <= limits_.max_unsent_bytes;
  }
  return outbound_.has_room() && served_calls_ < limits_.max_served_calls;
}

bool InboundFlow::would_wait_too_long(const ServerCall& call) const {
  if (call.method_->overload_text.empty() || served_calls_ < limits_.max_served_calls) {
    return false;
  }
  // The served calls are replaced once in each latency.
  const auto calls = static_cast<std::int64_t>(waiting_.size() + served_calls_);
  const Duration expected = sampler_.latency() * calls / limits_.max_served_calls;
  return env::misses_deadline(call.began_, call.deadline_, framing_.now(), expected);
}

void InboundFlow::begin_or_wait(ServerCall& call) {
  const bool is_overtaking = call.is_short_lived() && !waiting_.empty();
  if (may_begin(call) && !is_overtaking) {
    begin_call(call);
  } else if (would_wait_too_long(call)) {
    memory_.count_late_call();
    refuse(call, Code::resource_exhausted, call.method_->overload_text);
  } else {
    call.waits_for_slot_ = true;
    waiting_.insert(call.stream_);
    memory_.set_waiting_calls(waiting_.size());
  }
}

void InboundFlow::begin_call(ServerCall& call) {
  QUORATE_ASSERT(!call.is_finished_ && !framing_.is_after_goaway(call.stream_), "a refused call does not begin",
                 call.stream_);
  if (call.is_short_lived()) {
    QUORATE_ASSERT(served_calls_ < limits_.max_served_calls && (waiting_.empty() || call.stream_ < *waiting_.begin()),
                   "calls begin in order, and within their limit", served_calls_, call.stream_);
    call.is_counted_ = true;
    ++served_calls_;
    if (sampler_.is_idle()) {
      sampler_.begin(framing_.now());
      sampled_stream_ = call.stream_;
    }
  }
  if (call.http_ != nullptr) {
    pass_request(call);
  } else {
    call.is_dispatched_ = true;
    handler_.on_call(call);
  }
}

// Starts waiting calls in the order of their arrival, as far as the limits allow.
void InboundFlow::begin_waiting_calls() {
  while (!waiting_.empty()) {
    ServerCall& call = *framing_.call_of(*waiting_.begin());
    if (!may_begin(call)) {
      return;
    }
    waiting_.erase(waiting_.begin());
    call.waits_for_slot_ = false;
    begin_call(call);
    if (call.http_ == nullptr) {
      deliver_later(call);
    }
  }
}

void InboundFlow::release_slot(ServerCall& call) {
  memory_.end_reservation(call);
  if (call.stream_ == sampled_stream_) {
    sampled_stream_ = 0;
    call.code_ == Code::resource_exhausted ? sampler_.discard() : sampler_.end(framing_.now());
  }
  served_calls_ -= std::exchange(call.is_counted_, false) ? 1 : 0;
  decompressed_bytes_ -= std::exchange(call.decompressed_bytes_, 0);
}

void InboundFlow::set_long_lived(ServerCall& call) {
  release_slot(call);
  framing_.request_flush();
}

void InboundFlow::forget(ServerCall& call) {
  if (call.stream_ == sampled_stream_) {
    sampled_stream_ = 0;
    sampler_.abandon(framing_.now());
  }
  if (call.is_dispatched_ && !call.is_finished_) {
    call.is_finished_ = true;
    handler_.on_call_gone(call);
  }
  if (const std::shared_ptr<Http2Exchange> exchange = std::move(call.http_); exchange != nullptr) {
    exchange->forget();
  }
  if (!call.held_.empty() && !framing_.is_broken()) {
    nghttp2_session_consume_connection(framing_.nghttp2(), call.held_.size() - call.lent_bytes_);
  }
  release_slot(call);
  memory_.forget(call);
  if (call.is_resumed_) {
    resumed_.erase(call.stream_);
  }
  if (call.waits_for_slot_) {
    waiting_.erase(call.stream_);
    memory_.set_waiting_calls(waiting_.size());
  }
  if (call.waits_to_decompress_) {
    compressed_.erase(call.stream_);
  }
}

void InboundFlow::check_totals(std::span<const std::unique_ptr<ServerCall>> calls) const {
  const auto count = [calls](bool ServerCall::* flag) {
    return static_cast<std::size_t>(std::ranges::count(calls, true, flag));
  };
  QUORATE_ASSERT(count(&ServerCall::is_counted_) == served_calls_, "the served calls are counted", served_calls_);
  QUORATE_ASSERT(count(&ServerCall::waits_for_slot_) == waiting_.size() &&
                     count(&ServerCall::is_resumed_) == resumed_.size() &&
                     count(&ServerCall::waits_to_decompress_) == compressed_.size(),
                 "the sets of waiters match the flags", waiting_.size(), resumed_.size(), compressed_.size());
}

}  // namespace quorate::rpc
