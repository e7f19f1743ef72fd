#include "service/request_engine.h"

#include <algorithm>
#include <utility>

#include "service/node_groups.h"

namespace quorate::service {
namespace {

/// The interval at which requests without a leader, link or room are tried again, if no event triggers it earlier.
Duration retry_interval(const ServiceConfig& config) { return config.election_timeout / 20; }

}  // namespace

RequestEngine::RequestEngine(Parts& parts)
    : parts_(parts),
      forwarder_(parts_, *this),
      writes_(parts_, forwarder_),
      reads_(parts_, Callback<Request&>::to<&RequestEngine::on_confirmed>(this)),
      expiry_(parts_, forwarder_, reads_, writes_),
      transfer_(parts_),
      members_(parts_, forwarder_, reads_) {
  parts_.forwarder = &forwarder_;
}

void RequestEngine::attach(group::Replica& replica) {
  QUORATE_ASSERT(parts_.replica == nullptr, "a service is attached once", parts_.group);
  parts_.replica = &replica;
  parts_.leadership.on_status(replica.status(), parts_.clock.now());
  begin_catch_up();
}

/// The answer itself is not needed. It matters only that the read was served.
void RequestEngine::begin_catch_up() {
  if (parts_.catch_up.must_ask(parts_.leadership.has_leader())) {
    Request* request =
        parts_.requests.add(RequestKind::barrier, Buffer(), parts_.clock.now(), Instant::max(), /*is_internal=*/true);
    QUORATE_ASSERT(request != nullptr, "there is always room for the service's own", parts_.group);
    reads_.add(*request);
    keep_timers();
  }
}

// ---- requests -----------------------------------------------------------------------------------------------

Ticket RequestEngine::refuse(Outcome outcome, FailureCode failure, AnswerTo to) {
  return parts_.answer(to, Answer{.outcome = outcome, .failure = failure});
}

Ticket RequestEngine::write(std::uint8_t kind, Buffer request, Instant deadline, AnswerTo to, bool while_behind) {
  if (parts_.is_stopped) {
    return refuse(Outcome::stopped, {}, to);
  }
  if (!while_behind && parts_.is_far_behind()) {
    parts_.trace(TracePoint::refused_before_caught_up, static_cast<std::uint64_t>(RequestKind::write));
    return refuse(Outcome::catching_up, {}, to);
  }
  const Ticket ticket = writes_.submit(kind, std::move(request), deadline, to);
  keep_timers();
  return ticket;
}

void RequestEngine::write_own(std::uint8_t kind, Buffer request, AnswerTo to) {
  writes_.submit_internal(kind, std::move(request), parts_.clock.now() + parts_.config.request_timeout, Term(), to);
  keep_timers();
}

Ticket RequestEngine::add_read(RequestKind kind, std::uint8_t operation, Buffer request, ReadFrom from,
                               Instant deadline, AnswerTo to) {
  if (parts_.is_stopped) {
    return refuse(Outcome::stopped, {}, to);
  }
  const Instant now = parts_.clock.now();
  const bool is_local = from == ReadFrom::here;
  const bool must_catch_up = is_local && !parts_.catch_up.is_done();
  if (must_catch_up && now >= parts_.catch_up.waits_until()) {
    parts_.trace(TracePoint::refused_before_caught_up, static_cast<std::uint64_t>(kind));
    return refuse(parts_.catch_up_state(), {}, to);
  }
  if (!is_local && parts_.is_far_behind()) {
    parts_.trace(TracePoint::refused_before_caught_up, static_cast<std::uint64_t>(kind));
    return refuse(Outcome::catching_up, {}, to);
  }
  Request* added =
      parts_.requests.add(kind, std::move(request), now, parts_.latest_answer(deadline, must_catch_up), false);
  if (added == nullptr) {
    return refuse(Outcome::too_many_requests, {}, to);
  }
  added->operation = operation;
  added->to = to;
  added->is_local = is_local;
  const Ticket ticket = added->number;
  reads_.add(*added);
  keep_timers();
  return ticket;
}

/// A new member serves no linearizable read before it has its votes. Health checks are such reads, and after a
/// successful one an operator may stop the next member.
Ticket RequestEngine::read(std::uint8_t kind, Buffer request, ReadFrom from, Instant deadline, AnswerTo to) {
  if (from == ReadFrom::newest && parts_.config.node_groups != nullptr && parts_.config.node_groups->is_joining()) {
    return refuse(Outcome::catching_up, {}, to);
  }
  if (from == ReadFrom::here && !parts_.is_stopped) {
    parts_.replica->note_local_read();
  }
  return add_read(RequestKind::read, kind, std::move(request), from, deadline, to);
}

Ticket RequestEngine::barrier_read(ReadFrom from, Instant deadline, AnswerTo to) {
  return add_read(RequestKind::barrier, 0, Buffer(), from, deadline, to);
}

Ticket RequestEngine::ask_expiry(RequestKind how, Buffer question, Instant deadline, AnswerTo to) {
  if (parts_.is_stopped) {
    return refuse(Outcome::stopped, {}, to);
  }
  const Ticket ticket = expiry_.ask(how, std::move(question), deadline, to);
  keep_timers();
  return ticket;
}

Ticket RequestEngine::ask_member(NodeId member, Buffer question, Instant deadline, AnswerTo to) {
  const bool can_all_read_it = parts_.replica->cluster_version() >= 1;  // version 1 has added the question
  if (parts_.is_stopped || !can_all_read_it || !forwarder_.can_send(member)) {
    return refuse(Outcome::timed_out_connection, {}, to);
  }
  Request* added =
      parts_.requests.add(RequestKind::read, std::move(question), parts_.clock.now(), deadline, /*is_internal=*/true);
  QUORATE_ASSERT(added != nullptr, "there is always room for the service's own", parts_.group);
  added->to = to;
  added->is_local = true;
  added->stage = Stage::forwarded;
  added->asked = member;
  added->attempt = parts_.requests.new_attempt();
  forwarder_.send(member, {.kind = ItemKind::ask,
                           .detail = static_cast<std::uint8_t>(Question::own_state),
                           .number = added->number,
                           .attempt = added->attempt,
                           .bytes = added->bytes.view()});
  const Ticket ticket = added->number;
  keep_timers();
  return ticket;
}

/// A member that is still catching up shows its state to nobody.
void RequestEngine::on_member_question(NodeId from, Incarnation incarnation, const Item& item, const Buffer& message) {
  Request* added =
      parts_.catch_up.is_done() ? parts_.take_question(RequestKind::read, from, incarnation, item, message) : nullptr;
  if (added == nullptr) {
    parts_.refuse_question(from, incarnation, item, Refusal::busy);
    return;
  }
  added->is_local = true;
  added->stage = Stage::reading;
  if (!parts_.state.answer_member(*added)) {
    parts_.finish(*added, Outcome::failed);
  }
}

Ticket RequestEngine::move_leader(NodeId to, Instant deadline, AnswerTo to_whom) {
  if (parts_.is_stopped) {
    return refuse(Outcome::stopped, {}, to_whom);
  }
  const Ticket ticket = transfer_.ask(to, deadline, to_whom);
  keep_timers();
  return ticket;
}

Ticket RequestEngine::change_members(MemberChange change, Instant deadline, AnswerTo to) {
  if (parts_.is_stopped) {
    return refuse(Outcome::stopped, {}, to);
  }
  const Ticket ticket = members_.ask(std::move(change), deadline, to);
  keep_timers();
  return ticket;
}

bool RequestEngine::is_learner() const {
  if (!parts_.leadership.is_learner() || !parts_.replica->status().membership.contains(parts_.self)) {
    return false;
  }
  const std::vector<consensus::MemberUrls> member_urls = parts_.replica->member_urls();
  const auto own = std::ranges::find(member_urls, parts_.self, &consensus::MemberUrls::node);
  return own == member_urls.end() || !own->will_vote;
}

bool RequestEngine::abandon(Ticket ticket) {
  Request* request = parts_.requests.find(ticket);
  if (request == nullptr) {
    return false;
  }
  const bool may_be_appended = request->may_be_appended();
  parts_.trace(TracePoint::abandoned, static_cast<std::uint64_t>(request->stage));
  parts_.stats.on_abandoned(*request);
  parts_.requests.release(*request);
  return may_be_appended;
}

bool RequestEngine::may_be_lost(Ticket ticket) const {
  const Request* request = parts_.requests.find(ticket);
  return request != nullptr && request->may_be_appended() &&
         !(request->stage == Stage::proposed && parts_.leadership.is_leader());
}

void RequestEngine::shut_down() {
  if (parts_.is_stopped) {
    return;
  }
  for (const Ticket number : parts_.requests.all()) {
    if (Request* request = parts_.requests.find_waiting(number); request != nullptr) {
      parts_.finish(*request, Outcome::stopped);
    }
  }
  parts_.is_stopped = true;
  deadline_timer_.cancel();
  retry_timer_.cancel();
  expiry_.shut_down();
  parts_.answers.deliver(0);
}

RequestStats RequestEngine::stats() const {
  RequestStats stats = parts_.stats;
  for (const Ticket number : parts_.requests.all()) {
    const Request* request = parts_.requests.find(number);
    stats.pending_writes += request->kind == RequestKind::write && request->stage != Stage::answered ? 1 : 0;
  }
  return stats;
}

// ---- execution ----------------------------------------------------------------------------------------------

bool RequestEngine::wants_reply(const state::RequestOrigin& origin) const {
  if (origin.origin != parts_.self || origin.incarnation != parts_.incarnation) {
    return false;
  }
  const Request* waiting = parts_.requests.find(origin.number);
  return waiting != nullptr && waiting->stage != Stage::answered;
}

Request* RequestEngine::on_applied(const state::RequestOrigin& origin) {
  if (!wants_reply(origin)) {
    return nullptr;
  }
  parts_.catch_up.finish();  // this write's entry comes after everything that was shown before the restart
  Request* waiting = parts_.requests.find_waiting(origin.number);
  return waiting != nullptr && waiting->kind == RequestKind::write ? waiting : nullptr;
}

// ---- events of the replica ----------------------------------------------------------------------------------

void RequestEngine::on_role_changed(const consensus::RoleChanged& change) {
  if (parts_.replica == nullptr || parts_.is_stopped) {
    return;  // attach() reads the status later
  }
  parts_.leadership.on_role_changed(change, parts_.clock.now());
  if (parts_.leadership.has_leader() && !parts_.leadership.is_leader()) {
    static_cast<void>(forwarder_.can_send(parts_.leadership.leader()));  // greets the leader before the first write
  }
  begin_catch_up();
  writes_.on_role_changed();
  expiry_.on_role_changed();
  transfer_.on_role_changed();
  members_.on_role_changed();
  parts_.state.on_group_changed();
  reads_.retry();
  keep_timers();
}

void RequestEngine::on_dropped(RequestId request_id, consensus::Dropped::Outcome outcome) {
  if (!parts_.is_stopped && !writes_.on_dropped(request_id, outcome) && !members_.on_dropped(request_id, outcome)) {
    reads_.on_dropped(request_id);
  }
  keep_timers();
}

void RequestEngine::on_term_applied(Term term) {
  if (!parts_.is_stopped && parts_.replica != nullptr) {
    parts_.leadership.on_term(parts_.replica->status());
    writes_.on_term_applied(term);
    keep_timers();
  }
}

void RequestEngine::on_configuration_changed(const consensus::ConfigurationChanged& change) {
  if (!parts_.is_stopped) {
    members_.on_configuration_changed(change);
    parts_.state.on_group_changed();
    keep_timers();
  }
}

void RequestEngine::on_reconfiguration_refused(RequestId request_id, consensus::ReconfigureRefusal why) {
  if (!parts_.is_stopped) {
    members_.on_refused_by_core(request_id, why);
    keep_timers();
  }
}

void RequestEngine::on_read_ready(RequestId request_id) {
  if (!parts_.is_stopped) {
    parts_.catch_up.finish();  // also if no request waits for this round any more
    reads_.on_ready(request_id);
    keep_timers();
  }
}

void RequestEngine::on_service_message(NodeId from, Buffer message) {
  if (!parts_.is_stopped && parts_.replica != nullptr) {
    forwarder_.on_message(from, message);
    keep_timers();
  }
}

void RequestEngine::on_peer_down(NodeId node) {
  if (!parts_.is_stopped && parts_.replica != nullptr) {
    parts_.leadership.on_link_down(node, parts_.clock.now());
    forwarder_.on_peer_down(node);
    keep_timers();
  }
}

// ---- events between services --------------------------------------------------------------------------------

void RequestEngine::on_item(NodeId from, Incarnation incarnation, const Item& item, const Buffer& message) {
  if (item.kind == ItemKind::propose || item.kind == ItemKind::propose_in_term) {
    writes_.on_forwarded(from, incarnation, item);
    return;
  }
  if (item.kind == ItemKind::ask && item.detail == static_cast<std::uint8_t>(Question::own_state)) {
    on_member_question(from, incarnation, item, message);
    return;
  }
  if (item.kind == ItemKind::ask) {
    const bool is_change = item.detail == static_cast<std::uint8_t>(Question::member_change);
    is_change ? members_.on_question(from, incarnation, item, message)
              : expiry_.on_question(from, incarnation, item, message);
    return;
  }
  Request* request = parts_.requests.find_waiting(item.number);
  if (request == nullptr || request->asked != from) {
    return;
  }
  if (request->kind == RequestKind::member_change) {
    item.kind == ItemKind::refuse ? members_.on_refused(*request, item) : members_.on_answer(*request, item);
    return;
  }
  if (request->kind == RequestKind::read) {  // a question to this one member
    if (request->attempt == item.attempt) {
      parts_.finish(*request, item.kind == ItemKind::refuse ? Answer{.outcome = Outcome::failed}
                                                            : Answer{.body = message.slice_of(item.bytes)});
    }
    return;
  }
  const bool is_write = request->kind == RequestKind::write;
  if (item.kind == ItemKind::refuse) {
    is_write ? writes_.on_refused(*request, item) : expiry_.on_refused(*request, item);
  } else if (!is_write) {
    expiry_.on_answer(*request, item, message);
  }
}

void RequestEngine::on_reachable(NodeId node) {
  if (node == parts_.leadership.leader()) {
    writes_.retry_waiting();
    expiry_.retry();
    members_.retry();
  }
}

void RequestEngine::on_not_sent(NodeId to, const Item& item) {
  Request* request = parts_.requests.find_waiting(item.number);
  if (request == nullptr || request->asked != to || (item.kind == ItemKind::refuse || item.kind == ItemKind::answer)) {
    return;
  }
  if (request->kind == RequestKind::member_change) {
    members_.on_refused(*request, item);
    keep_timers();
    return;
  }
  if (request->kind == RequestKind::read) {
    parts_.finish(*request, Outcome::timed_out_connection);
    return;
  }
  request->kind == RequestKind::write ? writes_.on_not_sent(*request, item) : expiry_.on_refused(*request, item);
  keep_timers();
}

// ---- timers -------------------------------------------------------------------------------------------------

void RequestEngine::keep_timers() {
  if (parts_.is_stopped) {
    return;
  }
  if (!retry_timer_.is_armed() && (writes_.has_waiting() || reads_.has_waiting() || expiry_.has_waiting() ||
                                   members_.has_waiting() || forwarder_.has_waiting())) {
    retry_timer_.arm(parts_.clock.now() + retry_interval(parts_.config));
  }
  if (const std::optional<Instant> due = parts_.requests.next_due()) {
    deadline_timer_.arm_no_later_than(*due);
  }
}

void RequestEngine::on_deadline_timer(std::uint64_t) {
  due_.clear();
  parts_.requests.take_due(parts_.clock.now(), due_);
  for (const Ticket number : due_) {
    Request* request = parts_.requests.find_waiting(number);
    if (request == nullptr) {
      continue;
    }
    switch (request->kind) {
      case RequestKind::write: writes_.on_deadline(*request); break;
      case RequestKind::renew:
      case RequestKind::look: expiry_.on_deadline(*request); break;
      case RequestKind::member_change: members_.on_deadline(*request); break;
      case RequestKind::transfer_leadership: parts_.finish(*request, Outcome::timed_out_transfer); break;
      case RequestKind::read:
      case RequestKind::barrier:
        parts_.trace(TracePoint::read_timed_out, number);
        parts_.finish(*request,
                      request->is_local && !parts_.catch_up.is_done() ? parts_.catch_up_state() : Outcome::timed_out);
    }
  }
  keep_timers();
}

void RequestEngine::on_retry_timer(std::uint64_t) {
  forwarder_.retry();
  writes_.retry_waiting();
  expiry_.retry();
  members_.retry();
  reads_.retry();
  keep_timers();
}

void RequestEngine::on_confirmed(std::uint64_t, Request& request) {
  request.kind == RequestKind::member_change ? members_.on_confirmed(request) : expiry_.on_confirmed(request);
  keep_timers();
}

}  // namespace quorate::service
