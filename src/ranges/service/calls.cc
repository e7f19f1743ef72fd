#include "ranges/service/calls.h"

#include <algorithm>
#include <string>
#include <utility>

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
      outgoing_({.clock = context.clock,
                 .loop = context.loop,
                 .timeout = context.request_timeout,
                 .registry = &context.pending_calls},
                Table::OnSweep::to<&Calls::on_sweep>(this)) {}

Ticket Calls::route(const Request& request, Instant deadline, ReplyTo to) {
  Outgoing call{.range = request.range, .request = encode_request(request), .is_write = !request.is_read()};
  const Ticket ticket = outgoing_.add(std::move(call), deadline, to).ticket;
  outgoing_.sweep_at(context_.now());
  return ticket;
}

void Calls::on_sweep(std::uint64_t, Table::Call& call, CallStatus status) {
  const bool is_gone = directory_.directory().gone.contains(call.range);
  if (is_gone || status != CallStatus::pending) {
    const bool is_unknown = call.is_write && (call.may_be_executed || !call.asked.is_none());
    const std::string why = is_gone ? " no longer exists" : " has not answered; a majority of its replicas may be down";
    const Verdict verdict = is_gone ? Verdict::no_replica : Verdict::unavailable;
    outgoing_.finish(call, {.verdict = is_unknown ? Verdict::unknown : verdict,
                            .why = "range " + std::to_string(call.range.value()) + why});
    return;
  }
  if (context_.now() >= call.send_at) {
    send(call);
  }
  outgoing_.sweep_at(std::min(call.send_at, call.deadline));
}

void Calls::send(Table::Call& call) {
  call.may_be_executed |= !call.asked.is_none();
  const NodeId leader = call.hint.is_none() ? cluster_.leader_of(call.range) : std::exchange(call.hint, NodeId());
  const bool is_sent = directory_.send(leader, Call{context_.incarnation, call.ticket, call.request});
  call.asked = is_sent ? leader : NodeId();
  call.send_at = context_.now() + (is_sent ? kElectionTimeoutsForAnAnswer * context_.election_timeout
                                           : context_.election_timeout / kCallsPerElectionTimeout);
}

void Calls::on_reply(const CallReply& answer) {
  Outgoing* const found = outgoing_.find(answer.number);
  const std::optional<Reply> reply = decode_reply(answer.reply);
  if (answer.incarnation != context_.incarnation || found == nullptr || !reply) {
    return;
  }
  Outgoing& call = *found;
  switch (reply->verdict) {
    case Verdict::unknown: call.may_be_executed = true; [[fallthrough]];
    case Verdict::not_leader:
    case Verdict::no_replica:
    case Verdict::unavailable:
      call.asked = NodeId();
      call.hint = reply->leader;
      call.send_at = context_.now() + context_.election_timeout / kCallsPerElectionTimeout;
      outgoing_.sweep_at(call.send_at);
      break;
    default: outgoing_.pass(answer.number, *reply);
  }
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
