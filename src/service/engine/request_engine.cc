#include "service/engine/request_engine.h"

#include <algorithm>
#include <utility>

#include "service/engine/patient_requests.h"
#include "service/node_groups.h"

namespace quorate::service {
namespace {

/// A write above this size makes room at the leader when it is applied. Refused writes are then sent again at once.
constexpr std::size_t kRoomForRetryBytes = 32U << 10;

/// A member that takes no entries cannot learn the results, so their clients need not wait for the deadline.
void time_out_writes(RequestTable& requests, WriteRouter& writes) {
  for (const Ticket number : requests.all()) {
    Request* const request = requests.find_waiting(number);
    if (request != nullptr && request->kind == RequestKind::write && request->deadline != Instant::max()) {
      writes.on_deadline(*request);
    }
  }
}

/// The interval at which requests without a leader, link or capacity are retried, unless an event triggers a retry
/// earlier.
Duration retry_interval(const ServiceConfig& config) { return config.election_timeout / 20; }

}  // namespace

RequestEngine::RequestEngine(EngineContext& context)
    : context_(context),
      transport_(context_, *this),
      writes_(context_, transport_),
      reads_(context_, Callback<Request&>::to<&RequestEngine::on_confirmed>(this)),
      expiry_(context_, transport_, reads_, writes_),
      transfer_(context_),
      member_changer_(context_, transport_, reads_) {
  context_.transport = &transport_;
}

RequestEngine::~RequestEngine() {
  context_.is_stopped = true;
  unregister();
}

void RequestEngine::attach(group::Replica& replica) {
  QUORATE_ASSERT(context_.replica == nullptr, "a service is attached once", context_.group);
  context_.replica = &replica;
  context_.leadership.on_status(replica.status(), context_.clock.now());
  if (context_.config.served_groups != nullptr) {
    context_.config.served_groups->by_id[context_.group] = this;
  }
  begin_catch_up();
}

/// Another engine may already have replaced this one.
void RequestEngine::unregister() {
  if (ServedGroups* const groups = context_.config.served_groups) {
    if (const auto own = groups->by_id.find(context_.group); own != groups->by_id.end() && own->second == this) {
      groups->by_id.erase(own);
    }
  }
}

// ---- the serving state --------------------------------------------------------------------------------------

/// Starts an internal linearizable read, if one is needed to catch up after a restart. It has no callback, because only
/// its success matters.
void RequestEngine::begin_catch_up() {
  context_.serving_state.on_leader_changed(context_.leadership.has_leader(), context_.clock.now());
  if (context_.leadership.has_leader() && catch_up_read_ == 0) {
    Request* request = context_.requests.add(RequestKind::barrier, Buffer(), context_.clock.now(), Instant::max(),
                                             /*is_internal=*/true);
    QUORATE_ASSERT(request != nullptr, "internal requests are always accepted", context_.group);
    catch_up_read_ = request->number;
    reads_.add(*request);
    arm_timers();
  }
}

void RequestEngine::note_caught_up() {
  if (!serving().has_caught_up()) {
    const LogIndex visible = poll_visible_index().value_or(context_.replica->applied());
    context_.serving_state.on_caught_up(visible, context_.clock.now());
  }
}

void RequestEngine::on_tick(const ServingFacts& facts) {
  const bool was_serving = serving().is_serving();
  context_.serving_state.on_tick(facts, context_.clock.now());
  if (was_serving && !serving().is_serving()) {
    refuse_waiting_reads();
    if (is_full_resource(facts.obstacle)) {
      time_out_writes(context_.requests, writes_);
    }
  }
  context_.state.on_serving_tick();
}

/// Clients retry these reads elsewhere. Writes usually keep waiting, because their outcome would be unknown.
void RequestEngine::refuse_waiting_reads() {
  for (const Ticket number : reads_.waiting()) {
    Request* const request = context_.requests.find_waiting(number);
    if (request != nullptr && request->kind == RequestKind::read) {
      context_.finish(*request, Outcome::catching_up);
    }
  }
}

// ---- requests -----------------------------------------------------------------------------------------------

Ticket RequestEngine::refuse(Outcome outcome, FailureCode failure, ResponseCallback to) {
  return context_.respond(to, Response{.outcome = outcome, .failure = failure});
}

Ticket RequestEngine::write(std::uint8_t kind, Buffer request, Instant deadline, ResponseCallback to,
                            bool while_behind) {
  if (context_.is_stopped) {
    return refuse(Outcome::stopped, {}, to);
  }
  if (!while_behind && context_.is_far_behind()) {
    context_.trace(TracePoint::refused_before_caught_up, static_cast<std::uint64_t>(RequestKind::write));
    return refuse(Outcome::catching_up, {}, to);
  }
  const Ticket ticket = writes_.submit(kind, std::move(request), deadline, to);
  arm_timers();
  return ticket;
}

void RequestEngine::write_internal(std::uint8_t kind, Buffer request, ResponseCallback to) {
  writes_.submit_internal(kind, std::move(request), context_.clock.now() + context_.config.request_timeout, Term(), to);
  arm_timers();
}

Ticket RequestEngine::add_read(RequestKind kind, std::uint8_t operation, Buffer request, ReadConsistency from,
                               Instant deadline, ResponseCallback to) {
  if (context_.is_stopped) {
    return refuse(Outcome::stopped, {}, to);
  }
  const Instant now = context_.clock.now();
  const bool is_local = from == ReadConsistency::serializable;
  const bool must_catch_up = is_local && !context_.serving().has_caught_up();
  if (must_catch_up && now >= context_.serving().waits_until()) {
    context_.trace(TracePoint::refused_before_caught_up, static_cast<std::uint64_t>(kind));
    return refuse(context_.serving().catch_up_state(), {}, to);
  }
  if (!is_local && context_.is_far_behind()) {
    context_.trace(TracePoint::refused_before_caught_up, static_cast<std::uint64_t>(kind));
    return refuse(Outcome::catching_up, {}, to);
  }
  Request* added =
      context_.requests.add(kind, std::move(request), now, context_.response_deadline(deadline, must_catch_up), false);
  if (added == nullptr) {
    return refuse(Outcome::too_many_requests, {}, to);
  }
  added->operation = operation;
  added->to = to;
  added->is_local = is_local;
  const Ticket ticket = added->number;
  reads_.add(*added);
  arm_timers();
  return ticket;
}

/// Starts a read. A new member refuses linearizable reads until it is a voter in all groups. Otherwise health checks,
/// which use such reads, would pass too early, and an operator might stop the next member.
Ticket RequestEngine::read(std::uint8_t kind, Buffer request, ReadConsistency from, Instant deadline,
                           ResponseCallback to) {
  if (from == ReadConsistency::linearizable && context_.config.node_groups != nullptr &&
      context_.config.node_groups->is_joining()) {
    return refuse(Outcome::catching_up, {}, to);
  }
  if (from == ReadConsistency::serializable && !context_.is_stopped) {
    context_.replica->note_local_read();
  }
  return add_read(RequestKind::read, kind, std::move(request), from, deadline, to);
}

Ticket RequestEngine::barrier_read(ReadConsistency from, Instant deadline, ResponseCallback to) {
  return add_read(RequestKind::barrier, 0, Buffer(), from, deadline, to);
}

Ticket RequestEngine::query_expiry(RequestKind how, Buffer query, Instant deadline, ResponseCallback to) {
  if (context_.is_stopped) {
    return refuse(Outcome::stopped, {}, to);
  }
  const Ticket ticket = expiry_.submit(how, std::move(query), deadline, to);
  arm_timers();
  return ticket;
}

Ticket RequestEngine::move_leader(NodeId to, Instant deadline, ResponseCallback to_whom) {
  if (context_.is_stopped) {
    return refuse(Outcome::stopped, {}, to_whom);
  }
  const Ticket ticket = transfer_.submit(to, deadline, to_whom);
  arm_timers();
  return ticket;
}

Ticket RequestEngine::change_members(MemberChange change, Instant deadline, ResponseCallback to) {
  if (context_.is_stopped) {
    return refuse(Outcome::stopped, {}, to);
  }
  const Ticket ticket = member_changer_.submit(std::move(change), deadline, to);
  arm_timers();
  return ticket;
}

bool RequestEngine::is_learner() const {
  if (!context_.leadership.is_learner() || !context_.replica->status().membership.contains(context_.self)) {
    return false;
  }
  const std::vector<consensus::MemberUrls> member_urls = context_.replica->member_urls();
  const auto own = std::ranges::find(member_urls, context_.self, &consensus::MemberUrls::node);
  return own == member_urls.end() || !own->will_vote;
}

bool RequestEngine::abandon(Ticket ticket) {
  Request* request = context_.requests.find(ticket);
  if (request == nullptr) {
    return false;
  }
  const bool may_be_appended = request->may_be_appended();
  context_.trace(TracePoint::abandoned, static_cast<std::uint64_t>(request->stage));
  context_.stats.on_abandoned(*request);
  abandoned_.add(*request);
  context_.requests.release(*request);
  return may_be_appended;
}

bool RequestEngine::may_be_lost(Ticket ticket) const {
  const Request* request = context_.requests.find(ticket);
  if (request == nullptr || !request->may_be_appended()) {
    return false;
  }
  return !(request->stage == Stage::proposed && context_.leadership.is_leader());
}

bool RequestEngine::is_on_its_way(Ticket ticket) const {
  const Request* request = context_.requests.find(ticket);
  if (request == nullptr || request->stage != Stage::forwarded || request->forwarded_in != context_.leadership.term()) {
    return false;
  }
  return context_.replica->linked_since(request->sent_to).value_or(Instant::max()) <= request->began;
}

void RequestEngine::shut_down() {
  if (context_.is_stopped) {
    return;
  }
  for (const Ticket number : context_.requests.all()) {
    if (Request* request = context_.requests.find_waiting(number); request != nullptr) {
      context_.finish(*request, Outcome::stopped);
    }
  }
  context_.is_stopped = true;
  unregister();
  deadline_timer_.cancel();
  retry_timer_.cancel();
  expiry_.shut_down();
  context_.responses.deliver(0);
}

RequestStats RequestEngine::stats() const {
  RequestStats stats = context_.stats;
  for (const Ticket number : context_.requests.all()) {
    const Request* request = context_.requests.find(number);
    stats.pending_writes += request->kind == RequestKind::write && request->stage != Stage::completed ? 1 : 0;
  }
  return stats;
}

// ---- applying -----------------------------------------------------------------------------------------------

bool RequestEngine::wants_reply(const group::RequestOrigin& origin) const {
  if (origin.origin != context_.self || origin.incarnation != context_.incarnation) {
    return false;
  }
  const Request* waiting = context_.requests.find(origin.number);
  return waiting != nullptr && waiting->stage != Stage::completed;
}

ByteView RequestEngine::pending_request(const group::RequestOrigin& origin) const {
  if (origin.origin != context_.self || origin.incarnation != context_.incarnation) {
    return {};
  }
  const Request* request = context_.requests.find(origin.number);
  return request != nullptr ? request->bytes.view() : abandoned_.find(origin.number);
}

Request* RequestEngine::on_applied(const group::RequestOrigin& origin) {
  if (!wants_reply(origin)) {
    return nullptr;
  }
  // This member has now caught up. It submitted this write after its last restart, so it has also applied every entry
  // that it served before that restart.
  note_caught_up();
  Request* waiting = context_.requests.find_waiting(origin.number);
  if (writes_.has_waiting() && !context_.is_stopped && pending_request(origin).size() > kRoomForRetryBytes) {
    retry_timer_.arm_no_later_than(context_.clock.now());
  }
  return waiting != nullptr && waiting->kind == RequestKind::write ? waiting : nullptr;
}

// ---- events of the replica ----------------------------------------------------------------------------------

void RequestEngine::on_role_changed(const consensus::RoleChanged& change) {
  if (context_.replica == nullptr || context_.is_stopped) {
    return;  // attach() reads the status later
  }
  context_.leadership.on_role_changed(change, context_.clock.now());
  if (context_.leadership.has_leader() && !context_.leadership.is_leader()) {
    // Called for its side effect: it starts the handshake with the leader, ahead of the first forwarded write.
    static_cast<void>(transport_.can_send(context_.leadership.leader()));
  }
  begin_catch_up();
  writes_.on_role_changed();
  expiry_.on_role_changed();
  transfer_.on_role_changed();
  member_changer_.on_role_changed();
  context_.state.on_group_changed();
  reads_.retry();
  arm_timers();
}

void RequestEngine::on_dropped(RequestId request_id, consensus::Dropped::Outcome outcome) {
  if (!context_.is_stopped && !writes_.on_dropped(request_id, outcome) &&
      !member_changer_.on_dropped(request_id, outcome)) {
    reads_.on_dropped(request_id);
  }
  arm_timers();
}

void RequestEngine::on_term_applied(Term term) {
  if (!context_.is_stopped && context_.replica != nullptr) {
    context_.leadership.on_term(context_.replica->status());
    writes_.on_term_applied(term);
    expiry_.on_term_applied(term);
    arm_timers();
  }
}

void RequestEngine::on_configuration_changed(const consensus::ConfigurationChanged& change) {
  if (!context_.is_stopped) {
    writes_.on_configuration_changed(change.membership);
    member_changer_.on_configuration_changed(change);
    context_.state.on_group_changed();
    arm_timers();
  }
}

void RequestEngine::on_reconfiguration_refused(RequestId request_id, consensus::ReconfigureRefusal reason) {
  if (!context_.is_stopped) {
    member_changer_.on_refused_by_core(request_id, reason);
    arm_timers();
  }
}

void RequestEngine::on_read_ready(RequestId request_id) {
  if (!context_.is_stopped) {
    note_caught_up();  // any served ReadIndex proves that this member has caught up
    reads_.on_ready(request_id);
    arm_timers();
  }
}

void RequestEngine::on_service_message(NodeId from, Buffer message) {
  if (!context_.is_stopped && context_.replica != nullptr) {
    transport_.on_message(from, message);
    arm_timers();
  }
}

void RequestEngine::on_peer_down(NodeId node) {
  if (!context_.is_stopped && context_.replica != nullptr) {
    context_.leadership.on_link_down(node, context_.clock.now());
    transport_.on_peer_down(node);
    arm_timers();
  }
}

// ---- events between services --------------------------------------------------------------------------------

void RequestEngine::on_item(NodeId from, Incarnation incarnation, const Item& item, const Buffer& message) {
  if (item.kind == ItemKind::propose || item.kind == ItemKind::propose_in_term) {
    writes_.on_forwarded(from, incarnation, item);
    return;
  }
  if (item.kind == ItemKind::query) {
    const bool is_change = item.detail == static_cast<std::uint8_t>(QueryKind::member_change);
    is_change ? member_changer_.on_query(from, incarnation, item, message)
              : expiry_.on_query(from, incarnation, item, message);
    return;
  }
  Request* request = context_.requests.find_waiting(item.number);
  if (request == nullptr || request->sent_to != from) {
    return;
  }
  if (request->kind == RequestKind::member_change) {
    item.kind == ItemKind::refuse ? member_changer_.on_refused(*request, item)
                                  : member_changer_.on_response(*request, item);
    return;
  }
  const bool is_write = request->kind == RequestKind::write;
  if (item.kind == ItemKind::refuse) {
    is_write ? writes_.on_refused(*request, item) : expiry_.on_refused(*request, item);
  } else if (!is_write) {
    expiry_.on_response(*request, item, message);
  }
}

void RequestEngine::on_reachable(NodeId node) {
  if (node == context_.leadership.leader()) {
    writes_.retry_waiting();
    expiry_.retry();
    member_changer_.retry();
  }
}

void RequestEngine::on_not_sent(NodeId to, const Item& item) {
  Request* request = context_.requests.find_waiting(item.number);
  const bool is_reply = item.kind == ItemKind::refuse || item.kind == ItemKind::response;
  if (request == nullptr || request->sent_to != to || is_reply) {
    return;
  }
  if (request->kind == RequestKind::member_change) {
    member_changer_.on_refused(*request, item);
    arm_timers();
    return;
  }
  request->kind == RequestKind::write ? writes_.on_not_sent(*request, item) : expiry_.on_refused(*request, item);
  arm_timers();
}

// ---- timers -------------------------------------------------------------------------------------------------

void RequestEngine::arm_timers() {
  if (context_.is_stopped) {
    return;
  }
  const auto has_waiting_work = [&] {
    return writes_.has_waiting() || reads_.has_waiting() || expiry_.has_waiting() || member_changer_.has_waiting() ||
           transport_.has_waiting();
  };
  if (!retry_timer_.is_armed() && has_waiting_work()) {
    retry_timer_.arm(context_.clock.now() + retry_interval(context_.config));
  }
  if (const std::optional<Instant> due = context_.requests.next_due()) {
    deadline_timer_.arm_no_later_than(*due);
  }
}

void RequestEngine::on_deadline_timer(std::uint64_t) {
  const Instant now = context_.clock.now();
  std::vector<Ticket> overdue = std::exchange(due_, {});  // the patient requests that the last call has left
  context_.requests.take_due(now, due_);
  overdue.insert(overdue.end(), due_.begin(), due_.end());
  due_.clear();
  for (const Ticket number : overdue) {
    Request* request = context_.requests.find_waiting(number);
    if (request == nullptr) {
      continue;
    }
    if (extend_if_patient(context_, *request, now)) {
      due_.push_back(number);
      deadline_timer_.arm_no_later_than(now + recheck_interval(context_.config));
      continue;
    }
    switch (request->kind) {
      case RequestKind::write:
        abandoned_.add(*request);
        writes_.on_deadline(*request);
        break;
      case RequestKind::renew:
      case RequestKind::time_to_live: expiry_.on_deadline(*request); break;
      case RequestKind::member_change: member_changer_.on_deadline(*request); break;
      case RequestKind::transfer_leadership: context_.finish(*request, Outcome::timed_out_transfer); break;
      case RequestKind::read:
      case RequestKind::barrier:
        context_.trace(TracePoint::read_timed_out, number);
        context_.finish(*request, request->is_local && !context_.serving().has_caught_up()
                                      ? context_.serving().catch_up_state()
                                      : Outcome::timed_out);
    }
  }
  arm_timers();
}

void RequestEngine::on_retry_timer(std::uint64_t) {
  transport_.retry();
  writes_.retry_waiting();
  expiry_.retry();
  member_changer_.retry();
  reads_.retry();
  arm_timers();
}

void RequestEngine::on_confirmed(std::uint64_t, Request& request) {
  request.kind == RequestKind::member_change ? member_changer_.on_confirmed(request) : expiry_.on_confirmed(request);
  arm_timers();
}

}  // namespace quorate::service
