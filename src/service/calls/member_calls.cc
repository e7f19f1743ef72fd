#include "service/calls/member_calls.h"

#include "base/assert.h"

namespace quorate::service {

MemberCalls::MemberCalls(CallChannel channel)
    : channel_(std::move(channel)),
      own_timer_(channel_.loop, Callback<>::to<&MemberCalls::deliver_own>(this)),
      deadline_timer_(channel_.loop, Callback<>::to<&MemberCalls::end_overdue>(this)) {}

// ---- sending ------------------------------------------------------------------------------------------------

bool MemberCalls::send_request(NodeId to, std::uint32_t call_id, Version first_version, std::uint64_t number,
                               Buffer body) {
  if (to.is_none() || channel_.cluster_version() < first_version) {
    return false;
  }
  const CallMessage request{
      .call = call_id, .incarnation = channel_.incarnation, .number = number, .body = std::move(body)};
  return send(to, encode_call_request(request));
}

bool MemberCalls::send(NodeId to, Buffer bytes) {
  if (to != channel_.self) {
    return channel_.send(to, std::move(bytes));
  }
  own_.push_back(std::move(bytes));
  own_timer_.arm_no_later_than(channel_.clock.now());
  return true;
}

void MemberCalls::deliver_own(std::uint64_t) {
  for (const Buffer& bytes : std::exchange(own_, {})) {
    on_message(channel_.self, bytes);
  }
}

// ---- receiving ----------------------------------------------------------------------------------------------

void MemberCalls::add_handler(std::uint32_t call_id, RequestHandler handler) {
  const bool is_new = handlers_.emplace(call_id, std::move(handler)).second;
  QUORATE_ASSERT(is_new, "each call has an id of its own, and one handler", call_id);
}

bool MemberCalls::on_message(NodeId from, const Buffer& bytes) {
  const std::optional<CallMessage> message = decode_call_message(bytes);
  if (!message) {
    return false;
  }
  if (message->is_response) {
    on_response(from, *message);
  } else if (const auto handler = handlers_.find(message->call); handler != handlers_.end()) {
    handler->second(from, *message);
  }
  return true;
}

/// The numbers start again after a restart, so a response to an earlier incarnation may have that of a current call.
void MemberCalls::on_response(NodeId from, const CallMessage& response) {
  const auto awaited = awaited_.find(response.number);
  if (response.incarnation == channel_.incarnation && awaited != awaited_.end() && awaited->second.to == from &&
      awaited->second.call == response.call) {
    end(response.number, response.is_refusal ? nullptr : &response.body);
  }
}

// ---- the calls that await a response ------------------------------------------------------------------------

void MemberCalls::await(std::uint64_t number, Awaited awaited) {
  deadlines_.emplace(awaited.deadline, number);
  deadline_timer_.arm_no_later_than(awaited.deadline);
  awaited_.emplace(number, std::move(awaited));
}

void MemberCalls::end(std::uint64_t number, const Buffer* body) {
  const Awaited ended = std::move(awaited_.extract(number).mapped());
  deadlines_.erase({ended.deadline, number});
  if (!ended.scope.expired()) {
    ended.done(body);
  }
}

void MemberCalls::end_overdue(std::uint64_t) {
  const Instant now = channel_.clock.now();
  while (!deadlines_.empty() && deadlines_.begin()->first <= now) {
    end(deadlines_.begin()->second, nullptr);
  }
  if (!deadlines_.empty()) {
    deadline_timer_.arm_no_later_than(deadlines_.begin()->first);
  }
}

}  // namespace quorate::service
