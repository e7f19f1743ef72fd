#include "service/engine/lessor.h"

#include <algorithm>
#include <utility>

namespace quorate::service {
namespace {

/// Renews the leases whose renewal requests, local or forwarded, are still waiting for a ReadIndex round. Called at
/// each expiry check. A round waits until the committed commands are applied, which may take longer than a TTL, and the
/// client may send nothing more until it has its response. If such a request times out, its client still has nearly a
/// full TTL to send another one.
///
/// This needs no confirmed leadership: it sends no response and only extends the TTL.
void renew_waiting(const RequestTable& requests, const ServiceState& state, LeaseExpiryTimes& times, Instant now) {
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

// ---- renewals and TTL queries ---------------------------------------------------------------------------------

Ticket Lessor::submit(RequestKind kind, Buffer bytes, Instant deadline, ResponseCallback to) {
  const Instant now = context_.clock.now();
  const bool must_catch_up = !context_.serving().has_caught_up();
  if (must_catch_up && now >= context_.serving().waits_until()) {
    return context_.respond(to, Response{.outcome = context_.serving().catch_up_state()});
  }
  Request* added =
      context_.requests.add(kind, std::move(bytes), now, context_.response_deadline(deadline, must_catch_up), false);
  if (added == nullptr) {
    return context_.respond(to, Response{.outcome = Outcome::too_many_requests});
  }
  added->to = to;
  const Ticket ticket = added->number;
  route(*added);
  return ticket;
}

void Lessor::route(Request& request) {
  const NodeId leader = context_.leadership.leader();
  if (request.origin.is_none()) {
    if (!context_.serving().has_caught_up()) {
      // Wait until this member has caught up after its restart, or the response header would show a stale revision.
      leave_outside(request, Stage::waiting);
      return;
    }
    if (context_.refuse_if_unauthorized(request)) {
      return;
    }
    request.revision = context_.state.revision();
  }
  if (is_primary_) {
    request.term = primary_term_;
    reads_.add(request);
    return;
  }
  if (!request.origin.is_none()) {
    context_.finish(request, Outcome::no_leader);  // a query is forwarded only once
    return;
  }
  if (leader.is_none() || leader == context_.self || !transport_.can_send(leader)) {
    leave_outside(request, Stage::waiting);
    return;
  }
  request.sent_to = leader;
  request.tried = context_.clock.now();
  request.attempt = context_.requests.new_attempt();
  request.term = context_.leadership.term();
  const QueryKind query = request.kind == RequestKind::renew ? QueryKind::renew : QueryKind::time_to_live;
  transport_.send(leader, {.kind = ItemKind::query,
                           .detail = static_cast<std::uint8_t>(query),
                           .number = request.number,
                           .attempt = request.attempt,
                           .bytes = request.bytes.view()});
  context_.trace(TracePoint::question_forwarded, leader.value());
  leave_outside(request, Stage::forwarded);
}

void Lessor::leave_outside(Request& request, Stage stage) {
  request.stage = stage;
  if (!std::exchange(request.is_queued, true)) {
    outside_.push_back(request.number);
  }
}

void Lessor::retry() {
  // Duplicate queries are harmless: a late renewal only extends the TTL.
  const Instant now = context_.clock.now();
  const Instant old = now - context_.config.election_timeout / 2;
  for (const Ticket number : std::exchange(outside_, {})) {
    Request* request = context_.requests.find(number);
    if (request == nullptr || (request->stage != Stage::waiting && request->stage != Stage::forwarded)) {
      if (request != nullptr) {
        request->is_queued = false;
      }
      continue;
    }
    request->is_queued = false;
    const bool is_fresh = request->stage == Stage::forwarded && request->sent_to == context_.leadership.leader() &&
                          request->term == context_.leadership.term() && request->tried > old;
    if (is_fresh) {
      leave_outside(*request, Stage::forwarded);
    } else {
      route(*request);
    }
  }
}

void Lessor::on_confirmed(Request& request) {
  if (!is_primary_ || request.term != primary_term_) {
    context_.trace(TracePoint::question_after_term, request.number);
    route(request);
    return;
  }
  if (context_.refuse_if_unauthorized(request)) {
    return;
  }
  const std::optional<std::int64_t> id = context_.state.id_in(request.bytes.view());
  QUORATE_ASSERT(id.has_value(), "the request was decoded when it arrived", request.number);
  const Instant now = context_.clock.now();
  const bool renews = request.kind == RequestKind::renew;
  checkpoints_.load();
  const LeaseExpiryTimes::View times = renews ? times_.renew(*id, now) : times_.time_to_live(*id, now);
  const auto must_wait = [&] {
    return times.state == LeaseExpiryTimes::State::expiring ||
           (times.state == LeaseExpiryTimes::State::live && !checkpoints_.admit_renewal(*id));
  };
  if (renews && must_wait()) {
    context_.trace(TracePoint::renewal_waits, static_cast<std::uint64_t>(*id));
    leave_outside(request, Stage::waiting);
    return;
  }
  context_.stats.renewals += renews && times.state == LeaseExpiryTimes::State::live ? 1 : 0;
  context_.finish(request,
                  Response{.revision = request.revision, .body = context_.state.describe(request, *id, times)});
}

void Lessor::on_deadline(Request& request) {
  if (!context_.serving().has_caught_up()) {
    context_.finish(request, context_.serving().catch_up_state());
    return;
  }
  context_.finish(request, context_.leadership.has_leader() ? Outcome::timed_out : Outcome::no_leader);
}

void Lessor::on_query(NodeId from, Incarnation incarnation, const Item& item, const Buffer& message) {
  if (!is_primary_) {
    context_.refuse_query(from, incarnation, item, Refusal::not_leader);
    return;
  }
  const bool renews = item.detail == static_cast<std::uint8_t>(QueryKind::renew);
  Request* added = nullptr;
  if (context_.state.id_in(item.bytes)) {
    added = context_.accept_query(renews ? RequestKind::renew : RequestKind::time_to_live, from, incarnation, item,
                                  message);
  }
  if (added == nullptr) {
    context_.refuse_query(from, incarnation, item, Refusal::busy);
    return;
  }
  route(*added);
}

/// The response to any attempt will do. Over a slow link, each one arrives after the next attempt has begun.
void Lessor::on_response(Request& request, const Item& item, const Buffer& message) {
  if (request.stage == Stage::forwarded) {
    context_.finish(request, Response{.revision = request.revision, .body = message.slice_of(item.bytes)});
  }
}

void Lessor::on_refused(Request& request, const Item& item) {
  if (request.stage == Stage::forwarded && request.attempt == item.attempt) {
    leave_outside(request, Stage::waiting);
  }
}

std::optional<std::vector<std::int64_t>> Lessor::by_expiry() const {
  return is_primary_ ? std::optional(times_.by_expiry()) : std::nullopt;
}

std::optional<std::chrono::milliseconds> Lessor::remaining(std::int64_t id) const {
  return is_primary_ ? std::optional(times_.time_to_live(id, context_.clock.now()).remaining) : std::nullopt;
}

// ---- expiry -------------------------------------------------------------------------------------------------

void Lessor::on_role_changed() {
  const bool leads = context_.leadership.is_leader();
  if (leads && (!is_primary_ || primary_term_ != context_.leadership.term())) {
    is_primary_ = true;
    primary_term_ = context_.leadership.term();
    restart();
  } else if (!leads && is_primary_) {
    is_primary_ = false;
    times_.stop();
    checkpoints_.stop();
    check_timer_.cancel();
  }
  if (context_.leadership.has_leader()) {
    retry();
  }
}

void Lessor::restart() {
  if (is_primary_) {
    const std::vector<Expiring> leases = context_.state.expiring();
    context_.trace(TracePoint::expiry_begins, leases.size());
    times_.start(leases, context_.clock.now(), context_.config.election_timeout);
    checkpoints_.start(leases);
    check_timer_.cancel();
    arm_check();
  }
}

void Lessor::on_created(const Expiring& lease) {
  if (is_primary_) {
    const Duration grace = checkpoints_.on_created(lease.id) ? context_.config.election_timeout : Duration();
    times_.add(lease, context_.clock.now() + grace);
    arm_check();
  }
}

void Lessor::arm_check() {
  if (!check_timer_.is_armed() && times_.size() > 0 && !context_.is_stopped) {
    check_interval_ = checkpoints_.interval();
    check_timer_.arm(context_.clock.now() + check_interval_);
  }
}

void Lessor::check(std::uint64_t) {
  const Instant now = context_.clock.now();
  const Duration late = now - check_timer_.deadline();
  if (late > context_.config.expiry_check_interval) {
    // This process was suspended, and has not read the renewals that arrived meanwhile.
    context_.trace(TracePoint::expiry_check_late, static_cast<std::uint64_t>(late.count()));
    times_.extend_after_pause(now, late);
  }
  checkpoints_.tick(check_interval_);
  if (!revoking_.empty() || checkpoints_.is_writing()) {
    // Retry writes that the replica was too busy to accept. Without client requests, no other timer would retry them.
    writes_.retry_waiting();
  }
  renew_waiting(context_.requests, context_.state, times_, now);
  const std::size_t limit = context_.config.expiries_per_check;
  std::vector<std::int64_t> expired;
  times_.take_expired(now, limit - std::min(limit, revoking_.size()), expired);
  for (const std::int64_t id : expired) {
    end(id);
  }
  arm_check();
}

void Lessor::end(std::int64_t id) {
  if (!revoking_.insert(id).second) {
    times_.requeue(id);  // a revoke from an earlier term is still in progress
    return;
  }
  context_.trace(TracePoint::expired, static_cast<std::uint64_t>(id));
  ++context_.stats.expired;
  ServiceState::InternalCommand command = context_.state.revoke_command(id);
  writes_.submit_internal(command.kind, std::move(command.request), Instant::max(), primary_term_,
                          ResponseCallback::to<&Lessor::on_revoked>(this, static_cast<std::uint64_t>(id)));
}

void Lessor::on_revoked(std::uint64_t number, const Response& response) {
  const auto id = static_cast<std::int64_t>(number);
  revoking_.erase(id);
  if (response.outcome != Outcome::ok) {
    context_.trace(TracePoint::expiry_failed, number);
  }
  times_.requeue(id);  // no effect if the revoke succeeded and removed the lease
}

}  // namespace quorate::service
