// Backpressure: calls, messages and producers wait while the client has too many unread responses or too many
// concurrent calls. This bounds the memory of a connection.

#include <algorithm>
#include <utility>

#include "net/rpc/http2/session.h"

namespace quorate::rpc {
namespace {

// A call's queue and the socket's queue are each considered short up to this size. If both are short, their sum is at
// most kResumeBelowBytes.
constexpr std::size_t kShortQueue = kResumeBelowBytes / 2;
constexpr std::size_t kResumedAtATime = 256;  // maximum number of producers resumed per loop iteration
// Compressed stream messages larger than this are charged to the call's memory usage, because the handler may keep them
// indefinitely, for example as the key of a watch.
constexpr std::size_t kSmallStreamMessage = 4U << 10;
constexpr std::size_t kMaxDecompressedBytes = 16U << 20;  // of the unary calls that a connection serves at a time

}  // namespace

// ---- producers

bool Http2Session::is_memory_short() const {
  return memory_ != nullptr && memory_->is_short(ClientMemory::Account::responses);
}

bool Http2Session::has_room() const {
  const std::size_t unsent = queued_total_ + output_.unsent_bytes();
  return unsent <= limits_.max_unsent_bytes && (unsent <= kResumeBelowBytes || !is_memory_short());
}

// Many small queues can add up to a lot of memory, so max_unsent_bytes applies to the whole connection. But a call with
// an empty queue may send above the limit, because the client may be waiting for that response before it reads the
// others. Long-lived streams, such as watches, may do so only up to twice the limit, because a connection can have
// thousands of them.
bool Http2Session::has_room_for(const ServerCall& call) const {
  const bool lasts = call.method_->server_streams && !call.is_counted_;
  const bool may_pass = !lasts || queued_total_ + output_.unsent_bytes() <= 2 * limits_.max_unsent_bytes;
  return has_room() || (call.queued_bytes_ == 0 && may_pass);
}

std::size_t Http2Session::unsent_bytes_of(const ServerCall& call) const {
  return output_.unsent_bytes() + (has_room_for(call) ? call.queued_bytes_ : queued_total_);
}

void Http2Session::note_congestion(const ServerCall& call) {
  if (call.congestion_ == 0) {
    call.congestion_ = ++last_congestion_;
    await_connection(call);
  }
}

void Http2Session::await_connection(const ServerCall& call) {
  if (call.queued_bytes_ <= kShortQueue) {
    (has_room_for(call) ? await_output_ : await_room_).emplace(call.congestion_, call.stream_);
  }
}

void Http2Session::forget_congestion(ServerCall& call) {
  if (const std::uint64_t number = std::exchange(call.congestion_, 0); number != 0) {
    await_output_.erase(number);
    await_room_.erase(number);
  }
}

bool Http2Session::can_resume_producers() const {
  const bool has_next = !await_output_.empty() || (!await_room_.empty() && has_room());
  return has_next && !is_broken_ && output_.unsent_bytes() <= kShortQueue;
}

void Http2Session::resume_producers() {
  for (std::size_t left = kResumedAtATime; left > 0 && can_resume_producers(); --left) {
    auto& waiting = !await_room_.empty() && has_room() ? await_room_ : await_output_;
    const auto first = waiting.begin();
    ServerCall& call = *call_of(first->second);
    // The call must wait again if it has queued more data while waiting, or if the connection has filled up.
    if (unsent_bytes_of(call) > kResumeBelowBytes) {
      waiting.erase(first);
      await_connection(call);
      continue;
    }
    forget_congestion(call);
    if (std::exchange(call.must_read_first_, false)) {
      deliver_later(call);
    }
    if (call.http_ != nullptr) {
      call.http_->on_writable();
    } else if (call.is_dispatched_ && !call.is_finished_) {
      handler_.on_writable(call);
    }
  }
  if (can_resume_producers()) {
    output_.request_later_flush();
  }
}

// ---- messages

// Stops delivering a stream's messages while too many of its responses are unread. Each message may produce a response,
// so a client that does not read could otherwise exhaust memory with small requests on one stream.
bool Http2Session::hold_back_unread(ServerCall& call) {
  const bool is_full = call.queued_bytes_ > 0 && !has_room();
  if (!call.method_->client_streams || (!is_full && output_.unsent_bytes() + call.queued_bytes_ <= kMaxUnreadBytes)) {
    return false;
  }
  call.must_read_first_ = true;
  note_congestion(call);
  return true;
}

void Http2Session::consume(ServerCall& call, std::size_t size) {
  const std::size_t lent = std::min(size, call.lent_bytes_);
  call.lent_bytes_ -= lent;
  if (call.wanted_bytes_ > 0) {
    call.withheld_bytes_ += size;
  } else {
    nghttp2_session_consume_stream(session_, call.stream_, size);
  }
  nghttp2_session_consume_connection(session_, size - lent);
}

// Returns to the connection's flow-control window the bytes buffered for a call that is waiting to begin, because the
// running calls may need that window to receive their messages. The bytes still count against the call's stream window.
void Http2Session::lend_window(ServerCall& call) {
  const std::size_t more = call.held_.size() - call.lent_bytes_;
  call.lent_bytes_ += more;
  nghttp2_session_consume_connection(session_, more);
}

void Http2Session::deliver_later(ServerCall& call) {
  if (!std::exchange(call.is_resumed_, true)) {
    resumed_.insert(call.stream_);
    request_flush();
  }
}

void Http2Session::deliver_held() {
  while (!resumed_.empty()) {
    ServerCall& call = *call_of(*resumed_.begin());
    resumed_.erase(resumed_.begin());
    call.is_resumed_ = false;
    if (call.holds_messages()) {
      continue;  // the call was paused again
    }
    call.waits_since_ = now_;
    handle_data(call, std::exchange(call.held_, {}));
    if (call.is_half_closed_ && !call.holds_messages()) {
      request_ended(call);
    }
  }
}

// ---- compressed messages
// Decompression can expand the input a thousandfold, so both its memory and its work per loop iteration are limited.

bool Http2Session::has_room_to_decompress() const {
  const std::size_t allowed =
      memory_ != nullptr ? memory_->share_bytes(ClientMemory::Account::reserved) : limits_.max_buffered_bytes / 2;
  return decompressed_bytes_ < std::min(kMaxDecompressedBytes, allowed);
}

bool Http2Session::may_decompress() const { return decompression_budget_ > 0 && has_room_to_decompress(); }

bool Http2Session::hold_back_compressed(ServerCall& call) {
  if (may_decompress()) {
    return false;
  }
  call.waits_to_decompress_ = true;
  compressed_.insert(call.stream_);
  return true;
}

void Http2Session::count_decompressed(ServerCall& call, std::size_t size) {
  if (call.is_short_lived()) {
    call.decompressed_bytes_ = size;
    decompressed_bytes_ += size;
  } else if (call.method_->client_streams && size > kSmallStreamMessage) {
    call.kept_bytes_ += size;
  }
}

// Resumes the calls that wait for decompression, oldest first, so that few messages are incomplete at a time.
void Http2Session::continue_decompressing() {
  decompression_budget_ = kDecompressionBudget;
  while (!compressed_.empty() && may_decompress()) {
    ServerCall& call = *call_of(compressed_.extract(compressed_.begin()).value());
    call.waits_to_decompress_ = false;
    deliver_later(call);
    deliver_held();
  }
}

// ---- calls

bool Http2Session::may_begin(const ServerCall& call) const {
  if (!call.is_short_lived()) {
    // A stream of lease renewals must not wait because of other clients.
    return queued_total_ + output_.unsent_bytes() <= limits_.max_unsent_bytes;
  }
  return has_room() && served_calls_ < limits_.max_served_calls;
}

void Http2Session::begin_or_wait(ServerCall& call) {
  const bool is_overtaking = call.is_short_lived() && !waiting_.empty();
  if (may_begin(call) && !is_overtaking) {
    begin_call(call);
  } else {
    call.waits_for_slot_ = true;
    waiting_.insert(call.stream_);
  }
}

void Http2Session::begin_call(ServerCall& call) {
  if (call.is_short_lived()) {
    call.is_counted_ = true;
    ++served_calls_;
  }
  if (call.http_ != nullptr) {
    pass_request(call);
  } else {
    call.is_dispatched_ = true;
    handler_.on_call(call);
  }
}

void Http2Session::release_slot(ServerCall& call) {
  end_reservation(call);
  served_calls_ -= std::exchange(call.is_counted_, false) ? 1 : 0;
  decompressed_bytes_ -= std::exchange(call.decompressed_bytes_, 0);
}

// Starts waiting calls in the order of their arrival, as far as the limits allow.
void Http2Session::begin_waiting_calls() {
  while (!waiting_.empty()) {
    ServerCall& call = *call_of(*waiting_.begin());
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

bool Http2Session::can_continue() const {
  return !resumed_.empty() || (!compressed_.empty() && has_room_to_decompress()) ||
         (!waiting_.empty() && may_begin(*call_of(*waiting_.begin())));
}

}  // namespace quorate::rpc
