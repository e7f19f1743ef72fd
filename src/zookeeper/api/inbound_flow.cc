#include "zookeeper/api/inbound_flow.h"

#include <algorithm>
#include <chrono>
#include <utility>

#include "admission/memory_waiter.h"
#include "base/assert.h"
#include "zookeeper/tree/write_request.h"

namespace quorate::zookeeper {
namespace {

constexpr std::size_t kMaxInFlightBytes = 16U << 20;
constexpr std::size_t kCopiesOfRequest = 2;       // the frame, and the command
constexpr std::size_t kBytesBesideRequest = 256;  // its entries in the queues of the connection and the service

// Less than in the other APIs, because requests are pipelined and batched.
constexpr Duration kCostOfZnodeRead = std::chrono::microseconds(1);
constexpr Duration kCostOfZnodeWrite = std::chrono::microseconds(3);

/// True for pings and session closes, which bypass the admission and the request throttle. A delayed ping could let a
/// live session expire, and a delayed close would keep a session open after its client has gone.
bool is_about_session(std::int32_t operation) {
  return operation == std::to_underlying(tree::Operation::ping) ||
         operation == std::to_underlying(tree::Operation::close_session);
}

/// True if the request throttle may reject this operation. `set_watches` is exempt, because clients do not retry it
/// after an error and would lose their watches.
bool may_be_refused(std::int32_t operation) {
  return !is_about_session(operation) && operation != std::to_underlying(tree::Operation::set_watches) &&
         operation != std::to_underlying(tree::Operation::set_watches2);
}

/// The bytes of a request that need a reservation: all or none.
std::size_t large_part_of(std::size_t bytes) { return bytes > admission::kSmallMessageBytes ? bytes : 0; }

}  // namespace

void InboundFlow::close() {
  if (wait_ == Wait::throttle) {
    front_end_.request_throttle_.leave(output_);
    ++front_end_.traffic_.dropped_requests;
  }
  service_ = nullptr;
  frames_ = {};
  wait_ = Wait::none;
  waiter_.cancel();
  waiting_ = {};
  in_flight_ = {};
  in_flight_bytes_ = large_in_flight_bytes_ = reserved_frame_bytes_ = 0;
  count_requests(0);
}

void InboundFlow::begin_wait(Wait wait) {
  QUORATE_ASSERT(wait_ == Wait::none, "only one request waits", std::to_underlying(wait_));
  wait_ = wait;
}

InboundFlow::Request InboundFlow::end_wait(Wait wait) {
  QUORATE_ASSERT(wait_ == wait, "a wait ends once", std::to_underlying(wait_));
  wait_ = Wait::none;
  return std::exchange(waiting_, {});
}

// ---- reading

void InboundFlow::add(Buffer bytes, Instant now) {
  read_at_ = now;
  if (wait_ != Wait::throttle) {
    throttled_for_ = {};
  }
  frames_.add(std::move(bytes));
}

bool InboundFlow::takes_frames() const {
  const bool is_full = in_flight_bytes_ >= kMaxInFlightBytes || (service_ != nullptr && service_->is_full());
  return wait_ == Wait::none && !is_full && outbound_.accepts_responses() && !must_wait_for_responses();
}

bool InboundFlow::must_wait_for_responses() const {
  if (in_flight_.empty()) {
    return false;
  }
  const std::size_t limit = front_end_.config_.max_outstanding_requests;
  const bool lacks_memory = memory_ != nullptr && !memory_->may_keep(in_flight_bytes_ - large_in_flight_bytes_);
  return lacks_memory || (limit != 0 && outstanding_requests() > limit);
}

std::optional<Buffer> InboundFlow::next_frame(std::size_t max_bytes) {
  const std::size_t length = large_part_of(frames_.next_length());
  if (length != 0 && length <= max_bytes && reserved_frame_bytes_ == 0) {
    if (!output_.reserve(kCopiesOfRequest * length)) {
      begin_wait(Wait::reservation);
      return std::nullopt;
    }
    reserved_frame_bytes_ = length;
  }
  std::optional<Buffer> frame = frames_.next(max_bytes);
  if (frame) {
    QUORATE_ASSERT(reserved_frame_bytes_ == large_part_of(frame->size()), "it was reserved whole", frame->size());
    reserved_frame_bytes_ = 0;
  }
  return frame;
}

/// After hurry(), the reservation may arrive when no frame waits for it.
void InboundFlow::on_reserved() {
  if (wait_ == Wait::reservation) {
    wait_ = Wait::none;
    reserved_frame_bytes_ = frames_.next_length();
  }
}

bool InboundFlow::hurry() {
  const bool is_oldest = wait_ == Wait::reservation && in_flight_.empty();
  if (!is_oldest || memory_ == nullptr ||
      admission::MemoryWaiter::overdraft_bytes(*memory_, rpc::ClientMemory::Account::reserved) == 0) {
    return false;
  }
  on_reserved();
  return true;
}

void InboundFlow::set_reading(bool reads) {
  count_requests(held_requests());
  if (reads != std::exchange(is_reading_, reads)) {
    output_.set_reading(reads);
  }
}

std::size_t InboundFlow::outstanding_requests() const {
  return front_end_.outstanding_requests_ - counted_requests_ + held_requests();
}

void InboundFlow::count_requests(std::size_t requests) {
  QUORATE_ASSERT(counted_requests_ <= front_end_.outstanding_requests_, "the total includes them", counted_requests_);
  front_end_.outstanding_requests_ += requests - std::exchange(counted_requests_, requests);
  front_end_.request_throttle_.wake(front_end_.outstanding_requests_);
}

// ---- requests

void InboundFlow::admit(Request&& request, const admission::Admission::Share& share) {
  if (share != nullptr && !is_about_session(request.operation)) {
    admission::Admission& admission = *front_end_.config_.admission;
    const Duration estimate = (tree::is_write(request.operation) ? kCostOfZnodeWrite : kCostOfZnodeRead) +
                              admission::cost_of({.written_bytes = request.body.size()});
    request.permit = admission.try_admit(share, estimate).permit;
    if (!request.permit) {
      begin_wait(Wait::admission);
      waiting_ = std::move(request);
      admission.enqueue(share, estimate, waiter_,
                        Callback<admission::Admission::Grant>::to<&InboundFlow::on_grant>(this));
      return;
    }
  }
  throttle(std::move(request));
}

void InboundFlow::on_grant(std::uint64_t, admission::Admission::Grant grant) {
  Request request = end_wait(Wait::admission);
  request.permit = std::move(grant.permit);
  throttle(std::move(request));
  on_admitted_();
}

void InboundFlow::throttle(Request&& request) {
  if (front_end_.config_.request_throttle.max_requests == 0 || is_about_session(request.operation) ||
      front_end_.request_throttle_.admits(output_, outstanding_requests())) {
    submit(std::move(request));
    return;
  }
  begin_wait(Wait::throttle);
  waiting_ = std::move(request);
  throttled_since_ = front_end_.clock_.now();
  front_end_.request_throttle_.enter(output_);
  ++front_end_.traffic_.throttle_waits;
}

void InboundFlow::retry_throttled() {
  if (wait_ == Wait::throttle && front_end_.request_throttle_.admits(output_, outstanding_requests())) {
    front_end_.request_throttle_.leave(output_);
    throttled_for_ += front_end_.clock_.now() - throttled_since_;
    submit(end_wait(Wait::throttle));
  }
}

/// True if the request must fail because it has waited too long in the throttle. The connection's waiting time
/// (throttled_for_) is not enough to decide that, because this request may have arrived partway through the wait.
bool InboundFlow::has_waited_too_long(const Request& request) const {
  const Duration limit = front_end_.config_.request_throttle.wait_time;
  if (limit == Duration() || throttled_for_ <= limit) {
    return false;
  }
  return front_end_.clock_.now() - request.since > limit && may_be_refused(request.operation);
}

void InboundFlow::submit(Request&& request) {
  QUORATE_ASSERT(service_ != nullptr && wait_ == Wait::none, "the session is open, and no earlier request waits");
  const std::int32_t xid = request.xid;
  const std::int32_t operation = request.operation;
  const bool is_refused = has_waited_too_long(request);
  Buffer body = request.body;
  in_flight_bytes_ += request.bytes();
  large_in_flight_bytes_ += large_part_of(request.bytes());
  in_flight_.push_back(std::move(request));
  if (is_refused) {
    ++front_end_.traffic_.throttled_requests;
    service_->refuse(xid, tree::ErrorCode::throttled);
  } else {
    service_->submit(xid, operation, std::move(body));
  }
}

InboundFlow::Request InboundFlow::complete(std::int32_t xid) {
  QUORATE_ASSERT(!in_flight_.empty() && in_flight_.front().xid == xid, "the response is for the oldest request", xid);
  Request request = std::move(in_flight_.front());
  in_flight_.pop_front();
  in_flight_bytes_ -= request.bytes();
  large_in_flight_bytes_ -= large_part_of(request.bytes());
  return request;
}

std::optional<Instant> InboundFlow::oldest_since() const {
  if (!in_flight_.empty()) {
    return in_flight_.front().since;
  }
  return wait_ == Wait::none ? std::nullopt : std::optional(read_at_);
}

rpc::MemoryUse InboundFlow::memory_use() const {
  const std::size_t large = large_in_flight_bytes_ + large_part_of(waiting_.body.size());
  const std::size_t small = in_flight_bytes_ + waiting_.body.size() - large;
  const std::size_t unparsed = frames_.held_bytes() - std::min(frames_.held_bytes(), reserved_frame_bytes_);
  return {.kept = unparsed + kCopiesOfRequest * small + in_flight_.size() * kBytesBesideRequest,
          .reserved = kCopiesOfRequest * (reserved_frame_bytes_ + large),
          .incomplete = is_reading_ ? kCopiesOfRequest * reserved_frame_bytes_ : 0};
}

}  // namespace quorate::zookeeper
