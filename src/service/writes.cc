#include "service/writes.h"

#include <algorithm>
#include <utility>

#include "base/injected_bug.h"
#include "group/machine/command.h"

namespace quorate::service {

using consensus::Dropped;

Ticket Writes::submit(std::uint8_t kind, Buffer request, Instant deadline, AnswerTo to) {
  Outcome refused = parts_.state.check_write(kind, request.view());
  if (refused == Outcome::ok && request.size() > parts_.config.max_request_bytes) {
    refused = Outcome::request_too_large;
  }
  if (refused == Outcome::ok && !parts_.state.slows_clients() && is_behind()) {
    refused = Outcome::too_many_requests;
  }
  const Instant now = parts_.clock.now();
  Request* added = nullptr;
  if (refused == Outcome::ok) {
    added = parts_.requests.add(RequestKind::write, std::move(request), now,
                                std::min(deadline, now + parts_.config.request_timeout), false);
    refused = added == nullptr ? Outcome::too_many_requests : Outcome::ok;
  }
  if (added == nullptr) {
    parts_.trace(TracePoint::write_refused, static_cast<std::uint64_t>(refused));
    return parts_.answer(to, Answer{.outcome = refused});
  }
  added->operation = kind;
  added->to = to;
  const Ticket ticket = added->number;
  place(*added);
  return ticket;
}

void Writes::submit_internal(std::uint8_t kind, Buffer request, Instant deadline, Term term, AnswerTo to) {
  Request* added = parts_.requests.add(RequestKind::write, std::move(request), parts_.clock.now(), deadline, true);
  if (added == nullptr) {
    parts_.answer(to, Answer{.outcome = Outcome::too_many_requests});
    return;
  }
  added->operation = kind;
  added->to = to;
  added->is_own = true;
  added->local_only = !term.is_none();
  added->term = term;
  place(*added);
}

bool Writes::is_behind() const {
  const group::Replica& replica = *parts_.replica;
  return replica.committed().value() > replica.applied().value() + parts_.config.max_unapplied_entries;
}

/// New kinds of commands are used only when all members know them (docs/internals/decisions/rolling-upgrades.md).
bool Writes::is_too_early(const Request& request) const {
  return !request.is_own &&
         !parts_.knows_command(request.operation, request.bytes.view(), parts_.replica->cluster_version());
}

// ---- to a leader --------------------------------------------------------------------------------------------

void Writes::place(Request& request) {
  if (request.local_only && (!parts_.leadership.is_leader() || parts_.leadership.term() != request.term)) {
    parts_.finish(request, Outcome::no_leader);
    return;
  }
  const NodeId leader = parts_.leadership.leader();
  if (is_too_early(request)) {
    parts_.trace(TracePoint::write_waits, leader.value());
    wait(request);
  } else if (parts_.leadership.is_leader()) {
    propose(request);
  } else if (!leader.is_none() && leader != parts_.self && forwarder_.can_send(leader)) {
    forward(request, leader);
  } else {
    parts_.trace(TracePoint::write_waits, leader.value());
    wait(request);
  }
}

void Writes::propose(Request& request) {
  const std::uint64_t decided =
      request.local_only ? request.term.value() : parts_.state.decide(request.operation, request.bytes.view());
  const state::CommandHeader header{.kind = request.operation,
                                    .request = {parts_.self, parts_.incarnation, request.number},
                                    .time = parts_.clock.wall(),
                                    .decided = decided};
  request.request_id = parts_.requests.new_request_id(request);
  if (!parts_.replica->propose(request.request_id, state::encode_command(header, request.bytes.view()), {})) {
    parts_.trace(TracePoint::pushed_back);
    request.was_busy = true;
    wait(request);
    return;
  }
  request.stage = Stage::proposed;
  if (QUORATE_INJECTED_BUG(reply_before_execution) && request.operation == 1) {  // a put
    parts_.finish(request, Answer{.revision = parts_.state.revision() + 1});
  }
}

void Writes::forward(Request& request, NodeId leader) {
  request.stage = Stage::forwarded;
  request.asked = leader;
  request.attempt = parts_.requests.new_attempt();
  request.forwarded_in = forwarder_.knows_terms(leader) ? parts_.leadership.term() : Term();
  parts_.trace(TracePoint::write_forwarded, leader.value());
  forwarder_.send(leader, {.kind = request.forwarded_in.is_none() ? ItemKind::propose : ItemKind::propose_in_term,
                           .detail = request.operation,
                           .number = request.number,
                           .attempt = request.attempt,
                           .term = request.forwarded_in,
                           .bytes = request.bytes.view()});
}

void Writes::wait(Request& request) {
  request.stage = Stage::waiting;
  if (!std::exchange(request.is_queued, true)) {
    waiting_.push_back(request.number);
  }
}

void Writes::retry_waiting() {
  if (!parts_.leadership.has_leader()) {
    // Removes requests that timed out, so that a long time without a leader costs no memory.
    std::erase_if(waiting_, [this](Ticket number) { return parts_.requests.find(number) == nullptr; });
    return;
  }
  const std::vector<Ticket> waiting = std::exchange(waiting_, {});
  for (const Ticket number : waiting) {
    if (Request* request = parts_.requests.find(number); request != nullptr) {
      request->is_queued = false;
      if (request->stage == Stage::waiting) {
        place(*request);
      }
    }
  }
}

void Writes::on_role_changed() {
  if (QUORATE_INJECTED_BUG(retry_after_unknown) && parts_.leadership.has_leader()) {
    for (const Ticket number : parts_.requests.all()) {
      Request* request = parts_.requests.find(number);
      if (request->kind == RequestKind::write && !request->local_only &&
          (request->stage == Stage::unknown || request->stage == Stage::forwarded)) {
        wait(*request);
      }
    }
  }
  retry_waiting();
}

void Writes::on_term_applied(Term term) {
  bool is_any_free = false;
  for (const Ticket number : parts_.requests.all()) {
    Request* request = parts_.requests.find(number);
    if (request->kind == RequestKind::write && request->stage == Stage::forwarded && !request->forwarded_in.is_none() &&
        request->forwarded_in < term) {
      parts_.trace(TracePoint::forwarded_write_void, number, request->forwarded_in.value());
      wait(*request);
      is_any_free = true;
    }
  }
  if (is_any_free) {
    retry_waiting();
  }
}

void Writes::on_state_replaced() {
  for (const Ticket number : parts_.requests.all()) {
    parts_.requests.find(number)->forwarded_in = Term();
  }
}

// ---- results ------------------------------------------------------------------------------------------------

void Writes::on_applied(Request& request, Answer answer) {
  if (request.stage == Stage::unknown) {
    parts_.trace(TracePoint::unknown_executed, request.number);
  }
  parts_.finish(request, std::move(answer));
}

bool Writes::on_dropped(RequestId request_id, Dropped::Outcome outcome) {
  if (Request* request = parts_.requests.find_proposal(request_id);
      request != nullptr && request->kind == RequestKind::write) {
    if (request->stage != Stage::proposed) {
      return true;
    }
    if (outcome == Dropped::Outcome::unknown) {
      parts_.trace(TracePoint::write_unknown, request_id.value());
      request->stage = Stage::unknown;
      if (request->local_only) {
        parts_.finish(*request, Outcome::timed_out);
      }
      return true;
    }
    parts_.trace(TracePoint::write_dropped, request_id.value());
    request->stage = Stage::waiting;
    // Does not propose it again at once: the core might drop it again immediately, for the same reason.
    request->local_only ? parts_.finish(*request, Outcome::no_leader) : wait(*request);
    return true;
  }
  const auto found = std::ranges::lower_bound(foreign_, request_id, {}, &Foreign::request_id);
  if (found == foreign_.end() || found->request_id != request_id) {
    return false;
  }
  if (outcome == Dropped::Outcome::never) {
    parts_.trace(TracePoint::foreign_write_dropped, request_id.value());
    refuse(found->origin, found->incarnation, {.number = found->number, .attempt = found->attempt},
           Refusal::not_leader);
  }
  return true;
}

void Writes::on_deadline(Request& request) {
  const bool was_busy = request.stage == Stage::waiting && request.was_busy;
  parts_.trace(request.stage == Stage::waiting ? TracePoint::write_never_appended : TracePoint::write_timed_out,
               request.number);
  if (request.stage == Stage::waiting && is_too_early(request)) {
    parts_.finish(request, Answer{.outcome = Outcome::failed, .failure = parts_.state.members_too_old()});
    return;
  }
  parts_.finish(request, was_busy ? Outcome::too_many_requests : parts_.leadership.choose_time_out(request.began));
}

// ---- between services ---------------------------------------------------------------------------------------

void Writes::on_forwarded(NodeId from, Incarnation incarnation, const Item& item) {
  const bool is_of_other_term = !item.term.is_none() && item.term != parts_.leadership.term();
  if (!parts_.leadership.is_leader() || is_of_other_term) {
    refuse(from, incarnation, item, Refusal::not_leader);
    return;
  }
  if (!parts_.knows_command(item.detail, item.bytes, parts_.replica->version())) {
    refuse(from, incarnation, item,
           Refusal::busy);  // the sender is newer, and waits for a leader that knows the command
    return;
  }
  const state::CommandHeader header{.kind = item.detail,
                                    .request = {from, incarnation, item.number},
                                    .time = parts_.clock.wall(),
                                    .decided = parts_.state.decide(item.detail, item.bytes)};
  const RequestId request_id = parts_.requests.new_request_id();
  if (!parts_.replica->propose(request_id, state::encode_command(header, item.bytes), from)) {
    refuse(from, incarnation, item, Refusal::busy);
    return;
  }
  const Instant now = parts_.clock.now();
  drop_old_foreign(now);
  foreign_.push_back({request_id, from, incarnation, item.number, item.attempt, now});
  parts_.trace(TracePoint::foreign_write_proposed, from.value(), item.number);
}

void Writes::drop_old_foreign(Instant now) {
  // Forgets old forwarded writes. If one is dropped later, no refusal is sent. By then its origin has answered the
  // client.
  const Instant old = now - parts_.config.request_timeout;
  while (!foreign_.empty() && (foreign_.size() >= kMaxForeign || foreign_.front().proposed < old)) {
    foreign_.pop_front();
  }
}

void Writes::refuse(NodeId to, Incarnation incarnation, const Item& item, Refusal why) {
  parts_.trace(TracePoint::write_refused_to_origin, to.value(), static_cast<std::uint64_t>(why));
  forwarder_.reply(to, incarnation,
                   {.kind = ItemKind::refuse,
                    .detail = static_cast<std::uint8_t>(why),
                    .number = item.number,
                    .attempt = item.attempt});
}

void Writes::on_refused(Request& request, const Item& item) {
  if (request.stage == Stage::forwarded && request.attempt == item.attempt) {
    parts_.trace(TracePoint::forward_refused, request.number, item.detail);
    request.was_busy = item.detail == static_cast<std::uint8_t>(Refusal::busy);
    parts_.leadership.on_term(parts_.replica->status());
    wait(request);
    if (parts_.leadership.has_leader() && parts_.leadership.leader() != request.asked) {
      retry_waiting();  // a former leader refused it; the current one was not asked yet
    }
  }
}

void Writes::on_not_sent(Request& request, const Item& item) {
  if (request.stage == Stage::forwarded && request.attempt == item.attempt) {
    wait(request);
  }
}

}  // namespace quorate::service
