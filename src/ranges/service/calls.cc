#include "ranges/service/calls.h"

#include <algorithm>
#include <string>
#include <utility>
#include <vector>

#include "ranges/service/extension.h"

namespace quorate::ranges {
namespace {

constexpr int kCallsPerElectionTimeout = 50;  // at most, for one request
constexpr int kElectionTimeoutsForAnAnswer = 2;

}  // namespace

Calls::Calls(Context& context, DirectoryService& directory, const ClusterView& cluster, Requests& requests)
    : context_(context),
      directory_(directory),
      cluster_(cluster),
      requests_(requests),
      timer_(context.loop, Callback<>::to<&Calls::send_due>(this)) {}

Ticket Calls::route(const Request& request, Instant deadline, ReplyTo to) {
  const Ticket ticket = context_.new_ticket();
  const Instant now = context_.now();
  outgoing_.emplace(ticket, Outgoing{.range = request.range,
                                     .request = encode_request(request),
                                     .to = to,
                                     .deadline = std::min(deadline, now + context_.request_timeout),
                                     .send_at = now,
                                     .is_write = !request.is_read()});
  timer_.arm_no_later_than(now);
  return ticket;
}

void Calls::send_due(std::uint64_t) {
  const Instant now = context_.now();
  std::vector<std::pair<Ticket, Reply>> ended;
  for (auto& [ticket, call] : outgoing_) {
    const bool is_gone = directory_.directory().gone.contains(call.range);
    if (is_gone || is_stopped_ || now >= call.deadline) {
      const bool is_unknown = call.is_write && (call.may_be_executed || !call.asked.is_none());
      const std::string why =
          is_gone ? " no longer exists" : " has not answered; a majority of its replicas may be down";
      const Verdict verdict = is_gone ? Verdict::no_replica : Verdict::unavailable;
      ended.emplace_back(ticket, Reply{.verdict = is_unknown ? Verdict::unknown : verdict,
                                       .why = "range " + std::to_string(call.range.value()) + why});
      continue;
    }
    if (now >= call.send_at) {
      send(ticket, call);
    }
    timer_.arm_no_later_than(std::min(call.send_at, call.deadline));
  }
  for (const auto& [ticket, reply] : ended) {
    finish(ticket, reply);
  }
}

void Calls::send(Ticket ticket, Outgoing& call) {
  call.may_be_executed |= !call.asked.is_none();
  const NodeId leader = call.hint.is_none() ? cluster_.leader_of(call.range) : std::exchange(call.hint, NodeId());
  const bool is_sent = directory_.send(leader, Call{context_.incarnation, ticket, call.request});
  call.asked = is_sent ? leader : NodeId();
  call.send_at = context_.now() + (is_sent ? kElectionTimeoutsForAnAnswer * context_.election_timeout
                                           : context_.election_timeout / kCallsPerElectionTimeout);
}

void Calls::on_reply(const CallReply& answer) {
  const auto found = outgoing_.find(answer.number);
  const std::optional<Reply> reply = decode_reply(answer.reply);
  if (answer.incarnation != context_.incarnation || found == outgoing_.end() || !reply) {
    return;
  }
  Outgoing& call = found->second;
  switch (reply->verdict) {
    case Verdict::unknown: call.may_be_executed = true; [[fallthrough]];
    case Verdict::not_leader:
    case Verdict::no_replica:
    case Verdict::unavailable:
      call.asked = NodeId();
      call.hint = reply->leader;
      call.send_at = context_.now() + context_.election_timeout / kCallsPerElectionTimeout;
      timer_.arm_no_later_than(call.send_at);
      break;
    default: finish(answer.number, *reply);
  }
}

void Calls::finish(Ticket ticket, const Reply& reply) {
  if (const auto call = outgoing_.extract(ticket)) {
    call.mapped().to(reply);
  }
}

void Calls::shut_down() {
  is_stopped_ = true;
  send_due(0);
}

void Calls::on_call(NodeId from, const Call& call) {
  if (std::optional<Request> request = decode_request(call.request)) {
    const std::uint64_t key = context_.new_ticket();
    incoming_[key] = {from, call.incarnation, call.number};
    const ReplyTo to = ReplyTo::to<&Calls::on_served>(this, key);
    if (context_.extension != nullptr) {
      context_.extension->submit(std::move(*request), Instant::max(), to);
    } else {
      requests_.submit(std::move(*request), Instant::max(), to);
    }
  }
}

void Calls::on_served(std::uint64_t key, const Reply& reply) {
  const Incoming call = incoming_.extract(key).mapped();
  directory_.send(call.from, CallReply{call.incarnation, call.number, encode_reply(reply)});
}

}  // namespace quorate::ranges
