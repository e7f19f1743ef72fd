#include "register/service/register_service.h"

#include <utility>

#include "base/assert.h"

namespace quorate::service {

using RegisterOutcome = RegisterAnswer::Outcome;

RegisterService::~RegisterService() { loop_.cancel(timer_); }

void RegisterService::attach(group::CellReplica& replica, const write_once::Register& keys) {
  replica_ = &replica;
  keys_ = &keys;
}

// ---- requests -------------------------------------------------------------------------------------------

void RegisterService::propose(Buffer key, Buffer value, Instant deadline, RegisterAnswerTo to) {
  const std::optional<RegisterOutcome> objection = objection_to(key.view(), value.size());
  const RequestId request_id = add({.key = key, .is_proposal = true, .deadline = deadline, .to = to, .refusal = {}});
  if (objection) {
    refuse(request_id, *objection);
  } else if (replica_->propose(request_id, key, std::move(value))) {
    proposals_[std::string(key.view())].insert(request_id);
  } else {
    refuse(request_id, RegisterOutcome::busy);
  }
}

void RegisterService::learn(Buffer key, Instant deadline, RegisterAnswerTo to) {
  const std::optional<RegisterOutcome> objection = objection_to(key.view(), 0);
  const RequestId request_id = add({.key = key, .is_proposal = false, .deadline = deadline, .to = to, .refusal = {}});
  if (objection) {
    refuse(request_id, *objection);
  } else {
    replica_->read(request_id, std::move(key));
  }
}

std::optional<RegisterOutcome> RegisterService::objection_to(ByteView key, std::size_t value_bytes) const {
  if (key.empty() || key.size() > config_.max_key_bytes || value_bytes > config_.max_value_bytes) {
    return RegisterOutcome::refused;
  }
  return requests_.size() >= config_.max_pending_requests ? std::optional(RegisterOutcome::busy) : std::nullopt;
}

RequestId RegisterService::add(Request request) {
  QUORATE_ASSERT(replica_ != nullptr, "a service is attached before it is asked", request.key.size());
  const RequestId request_id(++last_request_id_);
  deadlines_.insert({request.deadline, request_id});
  requests_.emplace(request_id, std::move(request));
  arm();
  return request_id;
}

/// Answers later, because the caller may not be ready for an answer inside its call.
void RegisterService::refuse(RequestId request_id, RegisterOutcome why) {
  requests_.at(request_id).refusal = why;
  loop_.defer(Callback<>::to<&RegisterService::tell_refused>(this, request_id.value()));
}

void RegisterService::tell_refused(std::uint64_t request_id) {
  if (const auto request = requests_.find(RequestId(request_id)); request != requests_.end()) {
    answer(RequestId(request_id), {*request->second.refusal, {}});
  }
}

void RegisterService::answer(RequestId request_id, const RegisterAnswer& answer) {
  const auto found = requests_.find(request_id);
  if (found == requests_.end()) {
    return;
  }
  const Request request = std::move(found->second);
  requests_.erase(found);
  deadlines_.erase({request.deadline, request_id});
  if (const auto waiting = proposals_.find(request.key.view()); request.is_proposal && waiting != proposals_.end()) {
    waiting->second.erase(request_id);
    if (waiting->second.empty()) {
      proposals_.erase(waiting);
    }
  }
  request.to(answer);
}

// ---- events of the replica --------------------------------------------------------------------------------

void RegisterService::on_decided(const Buffer& key, const Buffer& value) {
  const auto waiting = proposals_.find(key.view());
  if (waiting == proposals_.end()) {
    return;
  }
  for (const RequestId request_id : std::exchange(waiting->second, {})) {
    answer(request_id, {RegisterOutcome::decided, value});
  }
  if (const auto left = proposals_.find(key.view()); left != proposals_.end() && left->second.empty()) {
    proposals_.erase(left);
  }
}

void RegisterService::on_read_ready(RequestId request_id) {
  const auto request = requests_.find(request_id);
  if (request == requests_.end()) {
    return;
  }
  const std::optional<Buffer> value = keys_->find(request->second.key.view());
  answer(request_id,
         value ? RegisterAnswer{RegisterOutcome::decided, *value} : RegisterAnswer{RegisterOutcome::not_decided, {}});
}

void RegisterService::on_refused(RequestId request_id) { answer(request_id, {RegisterOutcome::busy, {}}); }

// ---- deadlines --------------------------------------------------------------------------------------------

void RegisterService::arm() {
  if (deadlines_.empty() || (timer_ != 0 && armed_for_ <= deadlines_.begin()->first)) {
    return;
  }
  loop_.cancel(timer_);
  armed_for_ = deadlines_.begin()->first;
  timer_ = loop_.arm(armed_for_, Callback<>::to<&RegisterService::on_deadline>(this));
}

void RegisterService::on_deadline(std::uint64_t) {
  timer_ = 0;
  while (!deadlines_.empty() && deadlines_.begin()->first <= clock_.now()) {
    answer(deadlines_.begin()->second, {RegisterOutcome::timed_out, {}});
  }
  arm();
}

}  // namespace quorate::service
