#include "net/rpc/http2/outbound_flow.h"

#include <algorithm>
#include <utility>

#include "base/assert.h"

namespace quorate::rpc {
namespace {

// The maximum number of bytes pulled from nghttp2 ahead of the socket.
constexpr std::size_t kFlushBytes = 256U << 10;
// The same while memory is short. TLS copies these bytes for each connection, even if the responses are shared.
constexpr std::size_t kShortFlushBytes = 16U << 10;
// A call's queue and the socket's queue are each considered short up to this size. If both are short, their sum is at
// most kResumeBelowBytes.
constexpr std::size_t kShortQueue = kResumeBelowBytes / 2;

}  // namespace

// ---- the socket

bool OutboundFlow::write() {
  OutputBlocks& output = OutputBlocks::of_this_thread();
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
  } while (is_flush_full_ && !framing_.is_broken() && output_.unsent_bytes() == 0);
  return !is_flush_full_;
}

void OutboundFlow::pull_frames(OutputBlocks& output) {
  while (!is_flush_full_) {
    const ByteView bytes = framing_.next_bytes();
    if (bytes.empty()) {
      return;
    }
    output.append(bytes);
    is_flush_full_ = output.pending_bytes() >= flush_bytes_;
  }
}

bool OutboundFlow::send_data(ServerCall& call, const std::uint8_t* frame_head, std::size_t size) {
  constexpr std::size_t kFrameHeadBytes = 9;
  OutputBlocks& output = OutputBlocks::of_this_thread();
  if (output.pending_bytes() >= flush_bytes_) {
    is_flush_full_ = true;
    return false;
  }
  output.append(ByteView(reinterpret_cast<const char*>(frame_head), kFrameHeadBytes));
  const std::size_t shared_before = call.queue.shared_bytes();
  call.queue.write(size, output);
  shared_total_ -= shared_before - call.queue.shared_bytes();
  call.response.progressed = framing_.now();
  queued_total_ -= size;
  if (call.response.congestion != 0) {
    await_connection(call);
  }
  return true;
}

bool OutboundFlow::check_stall() {
  const std::size_t unsent = output_.unsent_bytes();
  const std::uint64_t taken = written_bytes_ - std::min<std::uint64_t>(unsent, written_bytes_);
  if (taken != taken_bytes_ || queued_total_ + unsent == 0) {
    taken_bytes_ = taken;
    taken_at_ = framing_.now();
    return true;
  }
  return unsent == 0 || framing_.now() - taken_at_ <= limits_.stall_timeout;
}

void OutboundFlow::check_call(const ServerCall& call) {
  if (call.is_finished() && call.queue.size_bytes() > 0 &&
      framing_.now() - call.response.progressed > limits_.stall_timeout) {
    framing_.reset(call.stream(), NGHTTP2_CANCEL);
    framing_.request_flush();
  }
}

// ---- backpressure

bool OutboundFlow::is_memory_short() const {
  return memory_ != nullptr && memory_->is_short(ClientMemory::Account::responses);
}

bool OutboundFlow::has_room() const {
  const std::size_t unsent = queued_total_ + output_.unsent_bytes();
  return unsent <= limits_.max_unsent_bytes && (unsent <= kResumeBelowBytes || !is_memory_short());
}

// Many small queues can add up to a lot of memory, so max_unsent_bytes applies to the whole connection. But a call with
// an empty queue may send above the limit, because the client may be waiting for that response before it reads the
// others. Long-lived streams, such as watches, may do so only up to twice the limit, because a connection can have
// thousands of them.
bool OutboundFlow::has_room_for(const ServerCall& call) const {
  const bool lasts = call.method().server_streams && !call.delivery.has_slot;
  const bool may_pass = !lasts || queued_total_ + output_.unsent_bytes() <= 2 * limits_.max_unsent_bytes;
  return has_room() || (call.queue.size_bytes() == 0 && may_pass);
}

std::size_t OutboundFlow::unsent_bytes_of(const ServerCall& call) const {
  return output_.unsent_bytes() + (has_room_for(call) ? call.queue.size_bytes() : queued_total_);
}

void OutboundFlow::note_congestion(const ServerCall& call) {
  if (call.response.congestion == 0) {
    call.response.congestion = ++last_congestion_;
    await_connection(call);
  }
}

void OutboundFlow::await_connection(const ServerCall& call) {
  if (call.queue.size_bytes() <= kShortQueue) {
    (has_room_for(call) ? await_output_ : await_room_).emplace(call.response.congestion, call.stream());
  }
}

void OutboundFlow::forget_congestion(ServerCall& call) {
  if (const std::uint64_t number = std::exchange(call.response.congestion, 0); number != 0) {
    await_output_.erase(number);
    await_room_.erase(number);
  }
}

bool OutboundFlow::can_resume_producers() const {
  const bool has_next = !await_output_.empty() || (!await_room_.empty() && has_room());
  return has_next && !framing_.is_broken() && output_.unsent_bytes() <= kShortQueue;
}

ServerCall* OutboundFlow::take_writable() {
  auto& waiting = !await_room_.empty() && has_room() ? await_room_ : await_output_;
  QUORATE_ASSERT(!waiting.empty(), "a producer can resume", await_room_.size());
  const auto first = waiting.begin();
  ServerCall& call = *framing_.call_of(first->second);
  // The call must wait again if it has queued more data while waiting, or if the connection has filled up.
  if (unsent_bytes_of(call) > kResumeBelowBytes) {
    waiting.erase(first);
    await_connection(call);
    return nullptr;
  }
  forget_congestion(call);
  return &call;
}

// ---- totals

void OutboundFlow::forget(ServerCall& call) {
  QUORATE_ASSERT(call.queue.size_bytes() <= queued_total_ && call.queue.shared_bytes() <= shared_total_,
                 "the totals include the call", call.queue.size_bytes(), queued_total_, call.queue.shared_bytes(),
                 shared_total_);
  queued_total_ -= call.queue.size_bytes();
  shared_total_ -= call.queue.shared_bytes();
  forget_congestion(call);
}

void OutboundFlow::check_totals(std::span<const std::unique_ptr<ServerCall>> calls) const {
  std::size_t queued = 0;
  std::size_t shared = 0;
  for (const std::unique_ptr<ServerCall>& call : calls) {
    queued += call->queue.size_bytes();
    shared += call->queue.shared_bytes();
    const bool awaits_connection = call->response.congestion != 0 && call->queue.size_bytes() <= kShortQueue;
    QUORATE_ASSERT(!awaits_connection || await_output_.contains(call->response.congestion) ||
                       await_room_.contains(call->response.congestion),
                   "a paused producer keeps its place", call->stream(), call->queue.size_bytes());
  }
  QUORATE_ASSERT(queued == queued_total_ && shared == shared_total_, "the totals are the sums over the calls", queued,
                 queued_total_, shared, shared_total_);
}

}  // namespace quorate::rpc
