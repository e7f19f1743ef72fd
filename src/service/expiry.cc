#include "service/expiry.h"

#include <algorithm>
#include <utility>

#include "base/injected_bug.h"

namespace quorate::service {
namespace {

/// A read round waits until the committed commands are applied, and one command may take longer than a TTL. A client
/// may send nothing more until it has its answer. So each check renews the ids whose renewals wait, also forwarded
/// ones. If such a renewal times out, its client has nearly a full TTL to send another one.
///
/// This needs no confirmed leadership: it answers nobody, and only gives more time.
void renew_waiting(const RequestTable& requests, const ServiceState& state, ExpiryTimes& times, Instant now) {
  for (const Ticket number : requests.all()) {
    const Request& request = *requests.find(number);
    if (request.kind != RequestKind::renew || request.stage != Stage::reading) {
      continue;
    }
    if (const std::optional<std::int64_t> id = state.id_in(request.bytes.view())) {
      times.renew(*id, now);
    }
  }
}

}  // namespace

// ---- renewals and questions -----------------------------------------------------------------------------------

Ticket Expiry::ask(RequestKind kind, Buffer bytes, Instant deadline, AnswerTo to) {
  const Instant now = parts_.clock.now();
  const bool must_catch_up = !parts_.catch_up.is_done();
  if (must_catch_up && now >= parts_.catch_up.waits_until()) {
    return parts_.answer(to, Answer{.outcome = parts_.catch_up_state()});
  }
  Request* added =
      parts_.requests.add(kind, std::move(bytes), now, parts_.latest_answer(deadline, must_catch_up), false);
  if (added == nullptr) {
    return parts_.answer(to, Answer{.outcome = Outcome::too_many_requests});
  }
  added->to = to;
  const Ticket ticket = added->number;
  route(*added);
  return ticket;
}

void Expiry::route(Request& request) {
  const NodeId leader = parts_.leadership.leader();
  if (request.origin.is_none()) {
    if (!parts_.catch_up.is_done()) {
      leave_outside(request, Stage::waiting);  // the response header has this member's revision
      return;
    }
    if (parts_.refuse_without_right(request)) {
      return;
    }
    request.revision = parts_.state.revision();
  }
  if (is_keeping_) {
    request.term = keeping_in_;
    if (QUORATE_INJECTED_BUG(keepalive_by_deposed_leader)) {
      on_confirmed(request);
      return;
    }
    reads_.add(request);
    return;
  }
  if (!request.origin.is_none()) {
    parts_.finish(request, Outcome::no_leader);  // a question is forwarded only once
    return;
  }
  if (leader.is_none() || leader == parts_.self || !forwarder_.can_send(leader)) {
    leave_outside(request, Stage::waiting);
    return;
  }
  request.asked = leader;
  request.tried = parts_.clock.now();
  request.attempt = parts_.requests.new_attempt();
  request.term = parts_.leadership.term();
  const Question question = request.kind == RequestKind::renew ? Question::renew : Question::look;
  forwarder_.send(leader, {.kind = ItemKind::ask,
                           .detail = static_cast<std::uint8_t>(question),
                           .number = request.number,
                           .attempt = request.attempt,
                           .bytes = request.bytes.view()});
  parts_.trace(TracePoint::question_forwarded, leader.value());
  leave_outside(request, Stage::forwarded);
}

void Expiry::leave_outside(Request& request, Stage stage) {
  request.stage = stage;
  if (!std::exchange(request.is_queued, true)) {
    outside_.push_back(request.number);
  }
}

void Expiry::retry() {
  // Asking twice is harmless: a late renewal only gives more time.
  const Instant now = parts_.clock.now();
  const Instant old = now - parts_.config.election_timeout / 2;
  for (const Ticket number : std::exchange(outside_, {})) {
    Request* request = parts_.requests.find(number);
    if (request == nullptr || (request->stage != Stage::waiting && request->stage != Stage::forwarded)) {
      if (request != nullptr) {
        request->is_queued = false;
      }
      continue;
    }
    request->is_queued = false;
    const bool is_fresh = request->stage == Stage::forwarded && request->asked == parts_.leadership.leader() &&
                          request->term == parts_.leadership.term() && request->tried > old;
    if (is_fresh) {
      leave_outside(*request, Stage::forwarded);
    } else {
      route(*request);
    }
  }
}

void Expiry::on_confirmed(Request& request) {
  if (!is_keeping_ || request.term != keeping_in_) {
    parts_.trace(TracePoint::question_after_term, request.number);
    route(request);
    return;
  }
  if (!QUORATE_INJECTED_BUG(renewal_checked_on_old_state) && parts_.refuse_without_right(request)) {
    return;
  }
  const std::optional<std::int64_t> id = parts_.state.id_in(request.bytes.view());
  QUORATE_ASSERT(id.has_value(), "the request was decoded when it arrived", request.number);
  const Instant now = parts_.clock.now();
  const bool renews = request.kind == RequestKind::renew;
  const ExpiryTimes::View times = renews ? times_.renew(*id, now) : times_.look(*id, now);
  if (renews && times.state == ExpiryTimes::State::expiring) {
    parts_.trace(TracePoint::renewal_waits, static_cast<std::uint64_t>(*id));
    leave_outside(request, Stage::waiting);
    return;
  }
  parts_.stats.renewals += renews && times.state == ExpiryTimes::State::live ? 1 : 0;
  parts_.finish(request, Answer{.revision = request.revision, .body = parts_.state.describe(request, *id, times)});
}

void Expiry::on_deadline(Request& request) {
  if (!parts_.catch_up.is_done()) {
    parts_.finish(request, parts_.catch_up_state());
    return;
  }
  parts_.finish(request, parts_.leadership.has_leader() ? Outcome::timed_out : Outcome::no_leader);
}

void Expiry::on_question(NodeId from, Incarnation incarnation, const Item& item, const Buffer& message) {
  if (!is_keeping_) {
    parts_.refuse_question(from, incarnation, item, Refusal::not_leader);
    return;
  }
  const bool renews = item.detail == static_cast<std::uint8_t>(Question::renew);
  Request* added = nullptr;
  if (parts_.state.id_in(item.bytes)) {
    added = parts_.take_question(renews ? RequestKind::renew : RequestKind::look, from, incarnation, item, message);
  }
  if (added == nullptr) {
    parts_.refuse_question(from, incarnation, item, Refusal::busy);
    return;
  }
  route(*added);
}

void Expiry::on_answer(Request& request, const Item& item, const Buffer& message) {
  if (request.stage == Stage::forwarded && request.attempt == item.attempt) {
    parts_.finish(request, Answer{.revision = request.revision, .body = message.slice_of(item.bytes)});
  }
}

void Expiry::on_refused(Request& request, const Item& item) {
  if (request.stage == Stage::forwarded && request.attempt == item.attempt) {
    leave_outside(request, Stage::waiting);
  }
}

std::optional<std::vector<std::int64_t>> Expiry::by_expiry() const {
  return is_keeping_ ? std::optional(times_.by_expiry()) : std::nullopt;
}

std::optional<std::chrono::milliseconds> Expiry::remaining(std::int64_t id) const {
  return is_keeping_ ? std::optional(times_.look(id, parts_.clock.now()).remaining) : std::nullopt;
}

// ---- expiry -------------------------------------------------------------------------------------------------

void Expiry::on_role_changed() {
  const bool leads = parts_.leadership.is_leader();
  if (leads && (!is_keeping_ || keeping_in_ != parts_.leadership.term())) {
    is_keeping_ = true;
    keeping_in_ = parts_.leadership.term();
    const std::vector<Expiring> things = parts_.state.expiring();
    parts_.trace(TracePoint::expiry_begins, things.size());
    times_.start(things, parts_.clock.now(), parts_.config.election_timeout);
    arm_check();
  } else if (!leads && is_keeping_ && !QUORATE_INJECTED_BUG(keepalive_by_deposed_leader)) {
    is_keeping_ = false;
    times_.stop();
    check_timer_.cancel();
  }
  if (parts_.leadership.has_leader()) {
    retry();
  }
}

void Expiry::on_created(const Expiring& thing) {
  if (is_keeping_) {
    times_.add(thing, parts_.clock.now());
    arm_check();
  }
}

void Expiry::arm_check() {
  if (!check_timer_.is_armed() && times_.size() > 0 && !parts_.is_stopped) {
    check_timer_.arm(parts_.clock.now() + parts_.config.expiry_check_interval);
  }
}

void Expiry::check(std::uint64_t) {
  const Instant now = parts_.clock.now();
  const Duration late = now - check_timer_.deadline();
  if (late > parts_.config.expiry_check_interval) {
    // This process was suspended, and has not read the renewals that came meanwhile.
    parts_.trace(TracePoint::expiry_check_late, static_cast<std::uint64_t>(late.count()));
    times_.forgive(now, late);
  }
  if (!ending_.empty()) {
    writes_.retry_waiting();  // the replica may have been busy, and without clients no other timer runs
  }
  renew_waiting(parts_.requests, parts_.state, times_, now);
  const std::size_t limit = parts_.config.expiries_per_check;
  std::vector<std::int64_t> expired;
  times_.take_expired(now, limit - std::min(limit, ending_.size()), expired);
  for (const std::int64_t id : expired) {
    end(id);
  }
  arm_check();
}

void Expiry::end(std::int64_t id) {
  if (QUORATE_INJECTED_BUG(lost_lease_revoke) && !ending_.empty()) {
    return;  // as if commands above a limit were dropped instead of waiting
  }
  if (!ending_.insert(id).second) {
    times_.give_back(id);  // a command from an earlier term is still in progress
    return;
  }
  parts_.trace(TracePoint::expired, static_cast<std::uint64_t>(id));
  ++parts_.stats.expired;
  ServiceState::OwnCommand command = parts_.state.end_of(id);
  writes_.submit_internal(command.kind, std::move(command.request), Instant::max(), keeping_in_,
                          AnswerTo::to<&Expiry::on_end_done>(this, static_cast<std::uint64_t>(id)));
}

void Expiry::on_end_done(std::uint64_t number, const Answer& answer) {
  const auto id = static_cast<std::int64_t>(number);
  ending_.erase(id);
  if (answer.outcome != Outcome::ok) {
    parts_.trace(TracePoint::expiry_failed, number);
  }
  times_.give_back(id);  // no effect if it was removed
}

}  // namespace quorate::service
