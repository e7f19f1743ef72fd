#include "register/service/register_service.h"

#include <chrono>
#include <optional>
#include <utility>
#include <vector>

#include "base/assert.h"

namespace quorate::write_once {

using RegisterOutcome = RegisterResponse::Outcome;

RegisterService::RegisterService(RegisterConfig config, const env::Clock& clock, env::Loop& loop)
    : config_(config),
      requests_({.clock = clock,
                 .loop = loop,
                 .sweep_interval = std::chrono::milliseconds(10),
                 .max_calls = config.max_pending_requests},
                Table::OnSweep::to<&RegisterService::on_sweep>(this)) {}

void RegisterService::attach(group::CellReplica& replica, const Register& keys) {
  replica_ = &replica;
  keys_ = &keys;
}

// ---- requests -------------------------------------------------------------------------------------------

void RegisterService::propose(Buffer key, Buffer value, Instant deadline, RegisterCallback to) {
  Table::Call* request = add({.key = key, .is_proposal = true}, value.size(), deadline, to);
  if (request == nullptr) {
    return;
  }
  const Ticket ticket = request->ticket;
  if (replica_->propose(RequestId(ticket), key, std::move(value))) {
    proposals_.emplace(key.view(), ticket);
  } else {
    requests_.finish(*request, {RegisterOutcome::busy, {}});
  }
}

void RegisterService::learn(Buffer key, Instant deadline, RegisterCallback to) {
  if (const Table::Call* request = add({.key = key}, 0, deadline, to); request != nullptr) {
    replica_->read(RequestId(request->ticket), std::move(key));
  }
}

RegisterService::Table::Call* RegisterService::add(State request, std::size_t value_bytes, Instant deadline,
                                                   RegisterCallback to) {
  QUORATE_ASSERT(replica_ != nullptr, "a service is attached before its first request", request.key.size());
  if (request.key.empty() || request.key.size() > config_.max_key_bytes || value_bytes > config_.max_value_bytes) {
    requests_.refuse(to, {RegisterOutcome::refused, {}});
    return nullptr;
  }
  return requests_.add(std::move(request), deadline, to).call;
}

void RegisterService::respond(Ticket ticket, const RegisterResponse& response) {
  if (const State* request = requests_.find(ticket); request != nullptr && request->is_proposal) {
    proposals_.erase({std::string(request->key.view()), ticket});
  }
  requests_.pass(ticket, response);
}

void RegisterService::on_sweep(std::uint64_t, Table::Call& request, service::CallStatus status) {
  if (status == service::CallStatus::timed_out) {
    respond(request.ticket, {RegisterOutcome::timed_out, {}});
  } else if (status != service::CallStatus::pending) {
    requests_.finish(request, {RegisterOutcome::busy, {}});
  }
}

// ---- events of the replica --------------------------------------------------------------------------------

void RegisterService::on_decided(const Buffer& key, const Buffer& value) {
  std::vector<Ticket> waiting;
  for (auto one = proposals_.lower_bound({std::string(key.view()), 0});
       one != proposals_.end() && one->first == key.view(); ++one) {
    waiting.push_back(one->second);
  }
  for (const Ticket ticket : waiting) {
    respond(ticket, {RegisterOutcome::decided, value});
  }
}

void RegisterService::on_read_ready(RequestId request_id) {
  if (const State* request = requests_.find(request_id.value()); request != nullptr) {
    const std::optional<Buffer> value = keys_->find(request->key.view());
    respond(request_id.value(),
            {value ? RegisterOutcome::decided : RegisterOutcome::not_decided, value.value_or(Buffer())});
  }
}

void RegisterService::on_refused(RequestId request_id) { respond(request_id.value(), {RegisterOutcome::busy, {}}); }

}  // namespace quorate::write_once
