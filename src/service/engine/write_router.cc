#include "service/engine/write_router.h"

#include <algorithm>
#include <utility>

#include "group/state_machine/command.h"

namespace quorate::service {

using consensus::Dropped;

Ticket WriteRouter::submit(std::uint8_t kind, Buffer request, Instant deadline, ResponseCallback to) {
  // The size comes first, because check_write() may raise an alarm.
  const bool is_too_large = request.size() > context_.config.max_request_bytes;
  Outcome refused = is_too_large ? Outcome::request_too_large : context_.state.check_write(kind, request.view());
  if (refused == Outcome::ok && !context_.state.slows_clients() && is_behind()) {
    refused = Outcome::too_many_requests;
  }
  // Only here is a write charged to the ration, however often it is retried or forwarded.
  if (refused == Outcome::ok && lacks_space(kind, request.view(), group::WriteKind::growth)) {
    refused = Outcome::no_space;
  }
  const Instant now = context_.clock.now();
  Request* added = nullptr;
  if (refused == Outcome::ok) {
    added = context_.requests.add(RequestKind::write, std::move(request), now,
                                  context_.response_deadline(deadline, /*waits_for_catch_up=*/false), false);
    refused = added == nullptr ? Outcome::too_many_requests : Outcome::ok;
  }
  if (added == nullptr) {
    context_.trace(TracePoint::write_refused, static_cast<std::uint64_t>(refused));
    return context_.respond(to, Response{.outcome = refused});
  }
  added->operation = kind;
  added->to = to;
  const Ticket ticket = added->number;
  route(*added);
  return ticket;
}

void WriteRouter::submit_internal(std::uint8_t kind, Buffer request, Instant deadline, Term term, ResponseCallback to) {
  Request* added = context_.requests.add(RequestKind::write, std::move(request), context_.clock.now(), deadline, true);
  if (added == nullptr) {
    context_.respond(to, Response{.outcome = Outcome::too_many_requests});
    return;
  }
  added->operation = kind;
  added->to = to;
  added->is_internal = true;
  added->local_only = !term.is_none();
  added->term = term;
  route(*added);
}

bool WriteRouter::is_behind() const {
  const group::Replica& replica = *context_.replica;
  return replica.committed().value() > replica.applied().value() + context_.config.max_unapplied_entries;
}

/// True if a client's command needs a newer cluster version, so that some member might not understand it
/// (docs/internals/design/membership.md#the-cluster-version).
bool WriteRouter::is_too_early(const Request& request) const {
  return !request.is_internal &&
         !context_.knows_command(request.operation, request.bytes.view(), context_.replica->cluster_version());
}

bool WriteRouter::lacks_space(std::uint8_t kind, ByteView request, group::WriteKind growth) const {
  if (!context_.replica->has_pressure()) {
    return false;
  }
  const std::size_t bytes = context_.state.growth_of(kind, request);
  return bytes > 0 && !context_.replica->admit_write(growth, bytes);
}

/// True from the start of a member's removal. It would never learn the result of a write that is appended after that.
bool WriteRouter::is_leaving(NodeId member) const {
  return !std::ranges::binary_search(members_.voters, member) && !std::ranges::binary_search(members_.learners, member);
}

// ---- to a leader --------------------------------------------------------------------------------------------

void WriteRouter::route(Request& request) {
  if (request.local_only && (!context_.leadership.is_leader() || context_.leadership.term() != request.term)) {
    context_.finish(request, Outcome::no_leader);
    return;
  }
  const NodeId leader = context_.leadership.leader();
  const Outcome refused = request.was_busy && !request.is_internal
                              ? context_.state.check_write(request.operation, request.bytes.view())
                              : Outcome::ok;
  if (refused != Outcome::ok) {
    context_.finish(request, refused);
  } else if (!request.is_internal && context_.serving().is_removed()) {
    context_.finish(request, Outcome::catching_up);  // it has had no effect, so its client can repeat it elsewhere
  } else if (is_too_early(request)) {
    context_.trace(TracePoint::write_waits, leader.value());
    wait(request);
  } else if (!request.is_internal &&
             lacks_space(request.operation, request.bytes.view(), group::WriteKind::admitted_growth)) {
    context_.finish(request, Outcome::no_space);
  } else if (context_.leadership.is_leader()) {
    propose(request);
  } else if (!leader.is_none() && leader != context_.self && transport_.can_send(leader)) {
    forward(request, leader);
  } else {
    context_.trace(TracePoint::write_waits, leader.value());
    wait(request);
  }
}

bool WriteRouter::try_propose(RequestId request_id, const group::CommandHeader& header, ByteView request, NodeId from,
                              bool is_internal) {
  group::Replica& replica = *context_.replica;
  if (const Term term = context_.leadership.term(); std::exchange(counted_term_, term) != term) {
    in_flight_ = GrowthInFlight(replica.status().last);
    costly_ = CostlyCommandGate(in_flight_.last());
    members_ = replica.status().membership;
  }
  if (!is_internal && is_leaving(header.request.origin)) {
    return false;
  }
  in_flight_.release(replica.applied());
  const bool is_costly = !is_internal && context_.state.work_of(header.kind, request) >= CostlyCommandGate::kMinWork;
  if (is_costly && !costly_.admits(header.request, replica.applied(), in_flight_.last(), context_.clock.now())) {
    return false;
  }
  const std::optional<Growth> growth = is_internal ? Growth() : context_.state.admit(header.kind, request, in_flight_);
  if (!growth || (growth->copied_bytes > 0 && replica.must_delay(growth->bytes()))) {
    return false;
  }
  if (!replica.propose(request_id, group::encode_command(header, request), from)) {
    return false;
  }
  in_flight_.add(*growth);
  if (is_costly) {
    costly_.on_proposed(in_flight_.last(), context_.clock.now());
  }
  return true;
}

void WriteRouter::propose(Request& request) {
  const std::uint64_t decided =
      request.local_only ? request.term.value() : context_.state.decide(request.operation, request.bytes.view());
  const group::CommandHeader header{.kind = request.operation,
                                    .request = {context_.self, context_.incarnation, request.number},
                                    .time = context_.state.command_time(context_.clock.majority_time()),
                                    .decided = decided};
  request.request_id = context_.requests.new_request_id(request);
  if (!try_propose(request.request_id, header, request.bytes.view(), {}, request.is_internal)) {
    context_.trace(TracePoint::pushed_back);
    request.was_busy = true;
    wait(request);
    return;
  }
  request.stage = Stage::proposed;
}

void WriteRouter::forward(Request& request, NodeId leader) {
  request.stage = Stage::forwarded;
  request.sent_to = leader;
  request.attempt = context_.requests.new_attempt();
  request.forwarded_in = context_.leadership.term();
  context_.trace(TracePoint::write_forwarded, leader.value());
  transport_.send(leader, {.kind = ItemKind::propose_in_term,
                           .detail = request.operation,
                           .number = request.number,
                           .attempt = request.attempt,
                           .term = request.forwarded_in,
                           .bytes = request.bytes.view()});
}

void WriteRouter::wait(Request& request) {
  request.stage = Stage::waiting;
  if (!std::exchange(request.is_queued, true)) {
    waiting_.push_back(request.number);
  }
}

void WriteRouter::retry_waiting() {
  if (!context_.leadership.has_leader() && !context_.serving().is_removed()) {
    // Removes requests that timed out, so that the list does not grow while there is no leader.
    std::erase_if(waiting_, [this](Ticket number) { return context_.requests.find(number) == nullptr; });
    return;
  }
  for (const Ticket number : std::exchange(waiting_, {})) {
    if (Request* request = context_.requests.find(number); request != nullptr) {
      request->is_queued = false;
      if (request->stage == Stage::waiting) {
        route(*request);
      }
    }
  }
}

void WriteRouter::on_role_changed() { retry_waiting(); }

void WriteRouter::on_term_applied(Term term) {
  bool is_any_free = false;
  for (const Ticket number : context_.requests.all()) {
    Request* request = context_.requests.find(number);
    const bool is_forwarded_write = request->kind == RequestKind::write && request->stage == Stage::forwarded;
    if (is_forwarded_write && !request->forwarded_in.is_none() && request->forwarded_in < term) {
      context_.trace(TracePoint::forwarded_write_void, number, request->forwarded_in.value());
      wait(*request);
      is_any_free = true;
    }
  }
  if (is_any_free) {
    retry_waiting();
  }
}

void WriteRouter::on_state_replaced() {
  for (const Ticket number : context_.requests.all()) {
    context_.requests.find(number)->forwarded_in = Term();
  }
}

// ---- results ------------------------------------------------------------------------------------------------

void WriteRouter::on_applied(Request& request, Response response) {
  if (request.stage == Stage::unknown) {
    context_.trace(TracePoint::unknown_applied, request.number);
  }
  context_.finish(request, std::move(response));
}

bool WriteRouter::on_dropped(RequestId request_id, Dropped::Outcome outcome) {
  counted_term_ = Term();
  if (Request* request = context_.requests.find_proposal(request_id);
      request != nullptr && request->kind == RequestKind::write) {
    if (request->stage != Stage::proposed) {
      return true;
    }
    if (outcome == Dropped::Outcome::unknown) {
      context_.trace(TracePoint::write_unknown, request_id.value());
      request->stage = Stage::unknown;
      if (request->local_only) {
        context_.finish(*request, Outcome::timed_out);
      }
      return true;
    }
    context_.trace(TracePoint::write_dropped, request_id.value());
    request->stage = Stage::waiting;
    // Does not retry immediately: the core might drop the proposal again for the same reason.
    request->local_only ? context_.finish(*request, Outcome::no_leader) : wait(*request);
    return true;
  }
  const auto found = std::ranges::lower_bound(forwarded_writes_, request_id, {}, &ForwardedWrite::request_id);
  if (found == forwarded_writes_.end() || found->request_id != request_id) {
    return false;
  }
  if (outcome == Dropped::Outcome::never) {
    context_.trace(TracePoint::foreign_write_dropped, request_id.value());
    refuse(found->origin, found->incarnation, {.number = found->number, .attempt = found->attempt},
           Refusal::not_leader);
  }
  return true;
}

void WriteRouter::on_deadline(Request& request) {
  const bool was_busy = request.stage == Stage::waiting && request.was_busy;
  context_.trace(request.stage == Stage::waiting ? TracePoint::write_never_appended : TracePoint::write_timed_out,
                 request.number);
  if (request.stage == Stage::waiting && is_too_early(request)) {
    context_.finish(request, Response{.outcome = Outcome::failed, .failure = context_.state.members_too_old()});
    return;
  }
  context_.finish(request, was_busy ? Outcome::too_many_requests : context_.leadership.choose_time_out(request.began));
}

// ---- between services ---------------------------------------------------------------------------------------

void WriteRouter::on_forwarded(NodeId from, Incarnation incarnation, const Item& item) {
  const bool is_of_other_term = !item.term.is_none() && item.term != context_.leadership.term();
  if (!context_.leadership.is_leader() || is_of_other_term) {
    refuse(from, incarnation, item, Refusal::not_leader);
    return;
  }
  if (!context_.knows_command(item.detail, item.bytes, context_.replica->version())) {
    refuse(from, incarnation, item,
           Refusal::busy);  // the sender runs a newer version; it retries until a leader knows the command
    return;
  }
  if (lacks_space(item.detail, item.bytes, group::WriteKind::admitted_growth)) {
    refuse(from, incarnation, item, Refusal::busy);  // the sender refuses it at its next attempt, unless it is older
    return;
  }
  const group::CommandHeader header{.kind = item.detail,
                                    .request = {from, incarnation, item.number},
                                    .time = context_.state.command_time(context_.clock.majority_time()),
                                    .decided = context_.state.decide(item.detail, item.bytes)};
  const RequestId request_id = context_.requests.new_request_id();
  if (!try_propose(request_id, header, item.bytes, from, /*is_internal=*/false)) {
    refuse(from, incarnation, item, Refusal::busy);
    return;
  }
  const Instant now = context_.clock.now();
  drop_old_forwarded_writes(now);
  forwarded_writes_.push_back({request_id, from, incarnation, item.number, item.attempt, now});
  context_.trace(TracePoint::foreign_write_proposed, from.value(), item.number);
}

void WriteRouter::drop_old_forwarded_writes(Instant now) {
  // Forgets old forwarded writes. If the core drops such a write later, no refusal is sent, because its origin has
  // already responded to the client.
  const Instant old = now - context_.config.request_timeout;
  while (!forwarded_writes_.empty() &&
         (forwarded_writes_.size() >= kMaxForwardedWrites || forwarded_writes_.front().proposed < old)) {
    forwarded_writes_.pop_front();
  }
}

void WriteRouter::refuse(NodeId to, Incarnation incarnation, const Item& item, Refusal reason) {
  context_.trace(TracePoint::write_refused_to_origin, to.value(), static_cast<std::uint64_t>(reason));
  transport_.reply(to, incarnation,
                   {.kind = ItemKind::refuse,
                    .detail = static_cast<std::uint8_t>(reason),
                    .number = item.number,
                    .attempt = item.attempt});
}

void WriteRouter::on_refused(Request& request, const Item& item) {
  if (request.stage == Stage::forwarded && request.attempt == item.attempt) {
    context_.trace(TracePoint::forward_refused, request.number, item.detail);
    request.was_busy = item.detail == static_cast<std::uint8_t>(Refusal::busy);
    context_.leadership.on_term(context_.replica->status());
    wait(request);
    if (context_.leadership.has_leader() && context_.leadership.leader() != request.sent_to) {
      retry_waiting();  // a former leader refused the write; try the current leader
    }
  }
}

void WriteRouter::on_not_sent(Request& request, const Item& item) {
  if (request.stage == Stage::forwarded && request.attempt == item.attempt) {
    wait(request);
  }
}

}  // namespace quorate::service
