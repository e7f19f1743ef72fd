#include "ranges/service/request_router.h"

#include <algorithm>
#include <functional>
#include <string>
#include <utility>

#include "ranges/service/key_space_extension.h"

namespace quorate::ranges {
namespace {

constexpr int kCallsPerElectionTimeout = 50;  // maximum retry rate of one request
constexpr int kElectionTimeoutsPerCall = 2;

}  // namespace

RequestRouter::RequestRouter(Context& context, RangeTableService& range_table, const ClusterView& cluster,
                             RequestHandler& requests)
    : context_(context),
      range_table_(range_table),
      cluster_(cluster),
      requests_(requests),
      outgoing_({.clock = context.clock,
                 .loop = context.loop,
                 .timeout = context.request_timeout,
                 .registry = &context.pending_calls},
                Table::OnSweep::to<&RequestRouter::on_sweep>(this)) {}

Ticket RequestRouter::route(const Request& request, Instant deadline, ReplyCallback to) {
  Outgoing call{.range = request.range, .request = encode_request(request), .is_write = !request.is_read()};
  const Ticket ticket = outgoing_.add(std::move(call), deadline, to).ticket;
  outgoing_.sweep_at(context_.now());
  return ticket;
}

void RequestRouter::on_sweep(std::uint64_t, Table::Call& call, CallStatus status) {
  const bool is_gone = range_table_.table().gone.contains(call.range);
  if (is_gone || status != CallStatus::pending) {
    const bool is_unknown = call.is_write && (call.may_be_applied || !call.sent_to.is_none());
    const std::string reason =
        is_gone ? " no longer exists" : " has not responded; a majority of its replicas may be down";
    const ReplyCode code = is_gone ? ReplyCode::no_replica : ReplyCode::unavailable;
    outgoing_.finish(call, {.code = is_unknown ? ReplyCode::unknown : code,
                            .reason = "range " + std::to_string(call.range.value()) + reason});
    return;
  }
  if (context_.now() >= call.send_at && is_on_its_way(call)) {
    call.send_at = context_.now() + context_.election_timeout;
  } else if (context_.now() >= call.send_at) {
    send(call);
  }
  outgoing_.sweep_at(std::min(call.send_at, call.deadline));
}

bool RequestRouter::is_on_its_way(const Outgoing& call) const {
  if (call.sent_to.is_none() || cluster_.leader_of(call.range) != call.known_leader) {
    return false;
  }
  return call.sent_to == context_.self ||
         range_table_.linked_since(call.sent_to).value_or(Instant::max()) <= call.sent_at;
}

void RequestRouter::send(Table::Call& call) {
  call.may_be_applied |= !call.sent_to.is_none();
  call.sent_at = context_.now();
  call.known_leader = cluster_.leader_of(call.range);
  const NodeId leader = call.hint.is_none() ? call.known_leader : std::exchange(call.hint, NodeId());
  const bool is_sent = range_table_.calls().call<RouteCall>(
      attempts_, leader, call.request, call.deadline, std::bind_front(&RequestRouter::on_reply, this, call.ticket));
  call.sent_to = is_sent ? leader : NodeId();
  call.send_at = context_.now() + (is_sent ? kElectionTimeoutsPerCall * context_.election_timeout
                                           : context_.election_timeout / kCallsPerElectionTimeout);
}

void RequestRouter::on_reply(Ticket ticket, const std::optional<Buffer>& encoded) {
  Outgoing* const found = outgoing_.find(ticket);
  const std::optional<Reply> reply = encoded ? decode_reply(*encoded) : std::nullopt;
  if (found == nullptr || !reply) {
    return;
  }
  Outgoing& call = *found;
  switch (reply->code) {
    case ReplyCode::unknown: call.may_be_applied = true; [[fallthrough]];
    case ReplyCode::not_leader:
    case ReplyCode::no_replica:
    case ReplyCode::unavailable:
      call.sent_to = NodeId();
      call.hint = reply->leader;
      call.send_at = context_.now() + context_.election_timeout / kCallsPerElectionTimeout;
      outgoing_.sweep_at(call.send_at);
      break;
    default: outgoing_.pass(ticket, *reply);
  }
}

void RequestRouter::on_routed_request(const service::Caller<RouteCall>& caller, const Buffer& encoded) {
  if (std::optional<Request> request = decode_request(encoded)) {
    const std::uint64_t key = context_.new_ticket();
    incoming_[key] = caller;
    const ReplyCallback to = ReplyCallback::to<&RequestRouter::on_served>(this, key);
    if (context_.extension != nullptr) {
      context_.extension->submit(std::move(*request), Instant::max(), to);
    } else {
      requests_.submit(std::move(*request), Instant::max(), to);
    }
  }
}

void RequestRouter::on_served(std::uint64_t key, const Reply& reply) {
  range_table_.calls().respond(incoming_.extract(key).mapped(), encode_reply(reply));
}

}  // namespace quorate::ranges
