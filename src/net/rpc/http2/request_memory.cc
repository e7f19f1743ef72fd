#include "net/rpc/http2/request_memory.h"

#include <algorithm>
#include <utility>

#include "base/assert.h"
#include "env/address.h"

namespace quorate::rpc {
namespace {

constexpr std::size_t kCallBytes = 704;  // a ServerCall and its nghttp2 stream
constexpr std::size_t kMaxWindowBytes = 1U << 30;

}  // namespace

MemoryUse RequestMemory::memory_use() const {
  return {.kept = buffered_bytes_,
          .reserved = reserved_bytes_,
          .incomplete = std::min(incomplete_bytes_, buffered_bytes_ + reserved_bytes_)};
}

void RequestMemory::recount(ServerCall& call) {
  const std::size_t unreserved =
      std::max(call.request_bytes(), call.charge.reserved_bytes) - call.charge.reserved_bytes;
  const std::size_t bytes = kCallBytes + call.headers.size_bytes() + unreserved;
  buffered_bytes_ += bytes - std::exchange(call.charge.buffered_bytes, bytes);
  count_transient();
}

std::string RequestMemory::memory_refusal(bool lasts) const {
  if (memory_ == nullptr && buffered_bytes_ > limits_.max_buffered_bytes) {
    return "quorate: the calls of this connection hold more than " + std::to_string(limits_.max_buffered_bytes) +
           " bytes";
  }
  if (memory_ == nullptr || buffered_bytes_ <= admission::kGuaranteedBytes) {
    return {};
  }
  const std::string_view host = env::host_of(output_.remote());
  const bool fits = memory_->may_buffer(buffered_bytes_, host) && (!lasts || memory_->may_keep(buffered_bytes_, host));
  return fits ? std::string() : std::string(admission::kNoMemoryForRequest);
}

void RequestMemory::forget(const ServerCall& call) {
  QUORATE_ASSERT(
      call.charge.wanted_bytes == 0 && call.charge.reserved_bytes == 0 && call.charge.buffered_bytes <= buffered_bytes_,
      "an ended call holds only its own bytes", call.charge.wanted_bytes, call.charge.reserved_bytes,
      call.charge.buffered_bytes);
  buffered_bytes_ -= call.charge.buffered_bytes;
  count_transient();
}

void RequestMemory::survey(std::span<const std::unique_ptr<ServerCall>> calls) {
  std::size_t buffered = 0;
  std::size_t reserved = 0;
  lasting_bytes_ = 0;
  incomplete_bytes_ = 0;
  for (const std::unique_ptr<ServerCall>& call : calls) {
    buffered += call->charge.buffered_bytes;
    reserved += call->charge.reserved_bytes;
    const bool lasts = call->headers.method() != nullptr && !call->is_short_lived();
    lasting_bytes_ += lasts ? kCallBytes + call->headers.size_bytes() + call->charge.kept_bytes : 0;
    QUORATE_ASSERT((call->charge.wanted_bytes > 0) == unreserved_.contains(call->stream()),
                   "a call with a closed window waits for its reservation", call->stream(), call->charge.wanted_bytes);
    if (call->waits_for_client()) {
      incomplete_bytes_ += std::max(call->partial_bytes(), call->charge.reserved_bytes);
    } else if (call->is_finished()) {
      incomplete_bytes_ += call->charge.buffered_bytes;  // even a refused call stays until its client reads
    }
  }
  QUORATE_ASSERT(buffered == buffered_bytes_ && reserved == reserved_bytes_, "the totals are the sums over the calls",
                 buffered, buffered_bytes_, reserved, reserved_bytes_);
  count_transient();
}

// The common counter changes in steps, so that threads rarely write to it.
void RequestMemory::count_transient() {
  const std::size_t bytes = buffered_bytes_ - std::min(buffered_bytes_, lasting_bytes_);
  set_transient_bytes(bytes / admission::kGuaranteedBytes * admission::kGuaranteedBytes);
}

void RequestMemory::set_transient_bytes(std::size_t bytes) {
  const std::size_t change = bytes - std::exchange(transient_bytes_, bytes);  // may wrap around
  if (memory_ != nullptr && change != 0) {
    memory_->transient_bytes().fetch_add(change, std::memory_order_relaxed);
  }
}

void RequestMemory::set_waiting_calls(std::size_t count) {
  const std::size_t change = count - std::exchange(waiting_calls_, count);  // may wrap around
  if (memory_ != nullptr && change != 0) {
    memory_->backlog.waiting_calls.fetch_add(change, std::memory_order_relaxed);
  }
}

void RequestMemory::count_late_call() {
  if (memory_ != nullptr) {
    memory_->backlog.late_calls.fetch_add(1, std::memory_order_relaxed);
  }
}

// ---- reservations

void RequestMemory::reserve_if_large(ServerCall& call) {
  if (memory_ == nullptr || call.charge.wanted_bytes > 0 || call.charge.reserved_bytes > 0) {
    return;
  }
  if (call.partial_bytes() <= admission::kSmallMessageBytes) {
    return;  // a length prefix alone blocks nobody
  }
  if (call.reader.announced_bytes() > limits_.stream_window_bytes) {
    call.charge.wanted_bytes = call.reader.announced_bytes();
  } else if (call.http != nullptr && call.partial_bytes() > limits_.stream_window_bytes / 4) {
    call.charge.wanted_bytes = limits_.max_http_body_bytes;  // a body need not announce its length
  } else {
    return;
  }
  unreserved_.insert(call.stream());
  request_reservations();
}

// A connection asks for one reservation at a time, so connections take turns.
void RequestMemory::request_reservations() {
  while (!unreserved_.empty() && !awaits_reservation_) {
    awaits_reservation_ = !output_.reserve(framing_.call_of(*unreserved_.begin())->charge.wanted_bytes);
    if (!awaits_reservation_) {
      grant_first_reservation();
    }
  }
}

void RequestMemory::on_reserved() {
  awaits_reservation_ = false;
  if (!unreserved_.empty() && !framing_.is_broken()) {  // the call that asked may have ended
    grant_first_reservation();
    request_reservations();
  }
}

void RequestMemory::grant_first_reservation() {
  ServerCall& call = *framing_.call_of(unreserved_.extract(unreserved_.begin()).value());
  call.charge.reserved_bytes = std::exchange(call.charge.wanted_bytes, 0);
  reserved_bytes_ += call.charge.reserved_bytes;
  recount(call);
  call.delivery.waits_since = framing_.now();
  nghttp2_session_consume_stream(framing_.nghttp2(), call.stream(), std::exchange(call.charge.withheld_bytes, 0));
  // A single message gets all its window at once. On a stream, a larger window would also admit later messages.
  if (!call.method().client_streams && call.charge.reserved_bytes > limits_.stream_window_bytes) {
    const std::size_t window = std::min<std::size_t>(call.charge.reserved_bytes + kMessagePrefixBytes, kMaxWindowBytes);
    nghttp2_session_set_local_window_size(framing_.nghttp2(), NGHTTP2_FLAG_NONE, call.stream(),
                                          static_cast<std::int32_t>(window));
  }
}

void RequestMemory::end_reservation(ServerCall& call) {
  if (std::exchange(call.charge.wanted_bytes, 0) > 0) {
    unreserved_.erase(call.stream());
    nghttp2_session_consume_stream(framing_.nghttp2(), call.stream(), std::exchange(call.charge.withheld_bytes, 0));
  }
  if (call.is_finished()) {
    call.charge.passed_bytes = 0;
  }
  reserved_bytes_ -= std::exchange(call.charge.reserved_bytes, 0);
  recount(call);
}

}  // namespace quorate::rpc
