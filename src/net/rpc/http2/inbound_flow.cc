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
  const bool is_full = call.queue.size_bytes() > 0 && !outbound_.has_room();
  if (!call.method().client_streams ||
      (!is_full && output_.unsent_bytes() + call.queue.size_bytes() <= kMaxUnreadBytes)) {
    return false;
  }
  call.delivery.holds.add(Hold::unread_responses);
  outbound_.note_congestion(call);
  return true;
}

void InboundFlow::on_responses_read(ServerCall& call) {
  if (call.delivery.holds.remove(Hold::unread_responses)) {
    deliver_later(call);
  }
}

void InboundFlow::on_writable(ServerCall& call) {
  on_responses_read(call);
  if (call.http != nullptr) {
    call.http->on_writable();
  } else if (call.delivery.is_dispatched() && !call.is_finished()) {
    handler_.on_writable(call);
  }
}

void InboundFlow::consume(ServerCall& call, std::size_t size) {
  const std::size_t lent = std::min(size, call.delivery.lent_bytes);
  call.delivery.lent_bytes -= lent;
  if (call.charge.wanted_bytes > 0) {
    call.charge.withheld_bytes += size;
  } else {
    nghttp2_session_consume_stream(framing_.nghttp2(), call.stream(), size);
  }
  nghttp2_session_consume_connection(framing_.nghttp2(), size - lent);
}

// Returns to the connection's flow-control window the bytes buffered for a call that is waiting to begin, because the
// running calls may need that window to receive their messages. The bytes still count against the call's stream window.
void InboundFlow::lend_window(ServerCall& call) {
  const std::size_t more = call.held.size() - call.delivery.lent_bytes;
  call.delivery.lent_bytes += more;
  nghttp2_session_consume_connection(framing_.nghttp2(), more);
}

void InboundFlow::deliver_later(ServerCall& call) {
  if (!call.delivery.holds.has(Hold::next_flush)) {
    call.delivery.holds.add(Hold::next_flush);
    resumed_.insert(call.stream());
    framing_.request_flush();
  }
}

void InboundFlow::deliver_held() {
  while (!resumed_.empty()) {
    ServerCall& call = *framing_.call_of(*resumed_.begin());
    resumed_.erase(resumed_.begin());
    call.delivery.holds.remove(Hold::next_flush);
    if (call.delivery.is_held()) {
      continue;  // the call was paused again
    }
    call.delivery.waits_since = framing_.now();
    handle_data(call, std::exchange(call.held, {}));
    if (call.delivery.is_half_closed && !call.delivery.is_held()) {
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
  call.delivery.holds.add(Hold::decompression);
  compressed_.insert(call.stream());
  return true;
}

void InboundFlow::count_decompressed(ServerCall& call, std::size_t size) {
  if (call.is_short_lived()) {
    call.delivery.decompressed_bytes = size;
    decompressed_bytes_ += size;
  } else if (call.method().client_streams && size > kSmallStreamMessage) {
    call.charge.kept_bytes += size;
  }
}

// Resumes the calls that wait for decompression, oldest first, so that few messages are incomplete at a time.
void InboundFlow::continue_decompressing() {
  decompression_budget_ = kDecompressionBudget;
  while (!compressed_.empty() && may_decompress()) {
    ServerCall& call = *framing_.call_of(compressed_.extract(compressed_.begin()).value());
    call.delivery.holds.remove(Hold::decompression);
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
  if (call.method().overload_text.empty() || served_calls_ < limits_.max_served_calls) {
    return false;
  }
  // The served calls are replaced once in each latency.
  const auto calls = static_cast<std::int64_t>(waiting_.size() + served_calls_);
  const Duration expected = sampler_.latency() * calls / limits_.max_served_calls;
  return env::misses_deadline(call.began(), call.deadline(), framing_.now(), expected);
}

void InboundFlow::begin_or_wait(ServerCall& call) {
  const bool is_overtaking = call.is_short_lived() && !waiting_.empty();
  if (may_begin(call) && !is_overtaking) {
    begin_call(call);
  } else if (would_wait_too_long(call)) {
    memory_.count_late_call();
    refuse(call, Code::resource_exhausted, call.method().overload_text);
  } else {
    call.delivery.stage = Delivery::Stage::waits_for_slot;
    waiting_.insert(call.stream());
    memory_.set_waiting_calls(waiting_.size());
  }
}

void InboundFlow::begin_call(ServerCall& call) {
  QUORATE_ASSERT(!call.is_finished() && !framing_.is_after_goaway(call.stream()), "a refused call does not begin",
                 call.stream());
  if (call.is_short_lived()) {
    QUORATE_ASSERT(served_calls_ < limits_.max_served_calls && (waiting_.empty() || call.stream() < *waiting_.begin()),
                   "calls begin in order, and within their limit", served_calls_, call.stream());
    call.delivery.has_slot = true;
    ++served_calls_;
    if (sampler_.is_idle()) {
      sampler_.begin(framing_.now());
      sampled_stream_ = call.stream();
    }
  }
  if (call.http != nullptr) {
    pass_request(call);
  } else {
    call.delivery.stage = Delivery::Stage::awaits_message;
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
    call.delivery.stage = Delivery::Stage::unstarted;
    begin_call(call);
    if (call.http == nullptr) {
      deliver_later(call);
    }
  }
}

void InboundFlow::release_slot(ServerCall& call) {
  memory_.end_reservation(call);
  if (call.stream() == sampled_stream_) {
    sampled_stream_ = 0;
    call.response.code == Code::resource_exhausted ? sampler_.discard() : sampler_.end(framing_.now());
  }
  served_calls_ -= std::exchange(call.delivery.has_slot, false) ? 1 : 0;
  decompressed_bytes_ -= std::exchange(call.delivery.decompressed_bytes, 0);
}

void InboundFlow::set_long_lived(ServerCall& call) {
  release_slot(call);
  framing_.request_flush();
}

void InboundFlow::forget(ServerCall& call) {
  if (call.stream() == sampled_stream_) {
    sampled_stream_ = 0;
    sampler_.abandon(framing_.now());
  }
  if (call.delivery.is_dispatched() && !call.is_finished()) {
    call.response.end = ResponseState::End::finished;
    handler_.on_call_gone(call);
  }
  if (const std::shared_ptr<Http2Exchange> exchange = std::move(call.http); exchange != nullptr) {
    exchange->forget();
  }
  if (!call.held.empty() && !framing_.is_broken()) {
    nghttp2_session_consume_connection(framing_.nghttp2(), call.held.size() - call.delivery.lent_bytes);
  }
  release_slot(call);
  memory_.forget(call);
  if (call.delivery.holds.has(Hold::next_flush)) {
    resumed_.erase(call.stream());
  }
  if (call.delivery.waits_for_slot()) {
    waiting_.erase(call.stream());
    memory_.set_waiting_calls(waiting_.size());
  }
  if (call.delivery.holds.has(Hold::decompression)) {
    compressed_.erase(call.stream());
  }
}

void InboundFlow::check_totals(std::span<const std::unique_ptr<ServerCall>> calls) const {
  std::size_t served = 0;
  std::size_t waiting = 0;
  std::size_t resumed = 0;
  std::size_t compressed = 0;
  for (const std::unique_ptr<ServerCall>& call : calls) {
    served += call->delivery.has_slot ? 1 : 0;
    waiting += call->delivery.waits_for_slot() ? 1 : 0;
    resumed += call->delivery.holds.has(Hold::next_flush) ? 1 : 0;
    compressed += call->delivery.holds.has(Hold::decompression) ? 1 : 0;
  }
  QUORATE_ASSERT(served == served_calls_, "the served calls are counted", served_calls_);
  QUORATE_ASSERT(waiting == waiting_.size() && resumed == resumed_.size() && compressed == compressed_.size(),
                 "the sets of waiters match the calls", waiting_.size(), resumed_.size(), compressed_.size());
}

}  // namespace quorate::rpc
