#include "register/sim/client.h"

#include <utility>

#include "base/assert.h"
#include "register/service/register_service.h"
#include "register/sim/cells_service.h"

namespace quorate::sim {
namespace {

using Outcome = CellOperation::Outcome;

constexpr std::uint64_t kKeysAtOnce = 3;

Outcome outcome_of(const CellOperation& operation, write_once::RegisterResponse::Outcome outcome) {
  switch (outcome) {
    case write_once::RegisterResponse::Outcome::decided: return Outcome::decided;
    case write_once::RegisterResponse::Outcome::not_decided: return Outcome::not_decided;
    case write_once::RegisterResponse::Outcome::timed_out:
      return operation.proposal ? Outcome::unknown : Outcome::refused;
    case write_once::RegisterResponse::Outcome::busy:
    case write_once::RegisterResponse::Outcome::refused: return Outcome::refused;
  }
  return Outcome::unknown;
}

}  // namespace

CellClient::CellClient(std::uint32_t number, std::uint64_t value_bytes_max, Cluster& cluster, Random random,
                       std::map<GroupId, SharedCells>& fields, std::uint32_t groups)
    : number_(number),
      value_bytes_max_(value_bytes_max),
      cluster_(cluster),
      random_(random.split("client")),
      fields_(fields),
      groups_(groups) {}

void CellClient::think() {
  cluster_.schedule(std::chrono::microseconds(random_.between(500, 11'000)), Callback<>::to<&CellClient::next>(this));
}

std::string CellClient::random_key(const SharedCells& field) {
  const bool looks_back = field.first_key > 1 && random_.chance(1, 8);
  return "k" + std::to_string(looks_back ? random_.between(1, field.first_key - 1)
                                         : field.first_key + random_.between(0, kKeysAtOnce - 1));
}

void CellClient::next(std::uint64_t) {
  if (stopping_ || current_) {
    return;
  }
  const auto node = static_cast<std::uint32_t>(random_.between(1, cluster_.settings().node_count));
  if (!cluster_.server(node).is_member()) {
    think();
    return;
  }
  const GroupId group(random_.between(1, groups_));
  std::string key = random_key(fields_[group]);
  std::optional<std::string> proposal;
  if (random_.chance(2, 3)) {
    proposal = "v" + std::to_string(number_) + "." + std::to_string(sequence_ + 1);
    if (value_bytes_max_ > 0) {
      proposal->append(random_.between(0, value_bytes_max_), 'x');
    }
  }
  send_request(node, group, std::move(key), std::move(proposal));
}

void CellClient::send_request(std::uint32_t node, GroupId group, std::string key, std::optional<std::string> proposal) {
  QUORATE_ASSERT(!current_, "one operation at a time", number_);
  group_ = group;
  current_ = CellOperation{.client = number_,
                           .node = node,
                           .proposal = std::move(proposal),
                           .key = std::move(key),
                           .invoked = cluster_.now(),
                           .outcome = Outcome::unknown,
                           .value = {}};
  ++sequence_;
  if (!cluster_.server(node).is_member()) {
    finish(Outcome::refused);
    return;
  }
  submit();
}

void CellClient::submit() {
  const Server& server = cluster_.server(current_->node);
  const Instant deadline = server.now() + cluster_.settings().service.request_timeout;
  const auto to = write_once::RegisterCallback::to<&CellClient::on_response>(this, sequence_);
  write_once::RegisterService& keys = cells_of(server, group_).service;
  if (current_->proposal) {
    keys.propose(Buffer::copy_of(current_->key), Buffer::copy_of(*current_->proposal), deadline, to);
  } else {
    keys.learn(Buffer::copy_of(current_->key), deadline, to);
  }
}

void CellClient::on_response(std::uint64_t number, const write_once::RegisterResponse& response) {
  if (!current_ || number != sequence_) {
    return;
  }
  current_->value = std::string(response.value.view());
  finish(outcome_of(*current_, response.outcome));
}

void CellClient::on_process_ended(std::uint32_t node) {
  if (current_ && current_->node == node) {
    finish(current_->proposal ? Outcome::unknown : Outcome::refused);
  }
}

void CellClient::finish(Outcome outcome) {
  current_->outcome = outcome;
  current_->returned = cluster_.now();
  last_outcome_ = outcome;
  acknowledged_ += outcome == Outcome::decided || outcome == Outcome::not_decided ? 1 : 0;
  SharedCells& field = fields_[group_];
  if (outcome == Outcome::decided && current_->key == "k" + std::to_string(field.first_key) && !stopping_) {
    ++field.first_key;
  }
  if (cluster_.is_verbose()) {
    cluster_.log_event("group " + std::to_string(group_.value()) + ": " + describe_operation(*current_));
  }
  field.history.push_back(std::move(*current_));
  current_.reset();
  if (!stopping_) {
    think();
  }
}

}  // namespace quorate::sim
