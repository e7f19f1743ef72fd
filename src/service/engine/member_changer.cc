#include "service/engine/member_changer.h"

#include <algorithm>
#include <chrono>
#include <string>
#include <utility>

namespace quorate::service {
namespace {

/// The most election timeouts that a healthy group needs to elect a leader, or to mirror a cluster membership change.
constexpr int kElectionTimeoutsToFollow = 3;
constexpr int kElectionTimeoutsToHearOfNeeds = 2;

/// The result of a change, as a response to another node's service. `text` explains a refusal.
Buffer encode_outcome(Outcome outcome, std::string_view text = {}) {
  codec::Writer writer;
  writer.u8(static_cast<std::uint8_t>(outcome));
  writer.bytes(text);
  return writer.take_buffer();
}

Outcome decode_outcome(ByteView bytes) {
  const auto outcome = !bytes.empty() ? static_cast<std::uint8_t>(bytes.front()) : std::uint8_t{0xFF};
  return outcome <= static_cast<std::uint8_t>(kLastOutcome) ? static_cast<Outcome>(outcome) : Outcome::timed_out;
}

}  // namespace

Ticket MemberChanger::submit(MemberChange change, Instant deadline, ResponseCallback to) {
  while (change.adds_member() && change.node.is_none()) {
    // The new member's id is a 64-bit hash of inputs that are unique, so the id of a former member is not reused.
    Hasher hasher;
    hasher.add(change.urls);
    hasher.add(context_.self);
    hasher.add(context_.incarnation);
    hasher.add(context_.requests.new_attempt());
    hasher.add(static_cast<std::uint64_t>(context_.clock.wall().unix_ms));
    change.node = NodeId(hasher.value());
  }
  const Buffer bytes = encode_member_change(change);
  if (!decode_member_change(bytes.view())) {
    return context_.respond(to, {.outcome = Outcome::bad_member_change});
  }
  const Instant now = context_.clock.now();
  Request* request = context_.requests.add(RequestKind::member_change, bytes, now,
                                           std::min(deadline, now + context_.config.request_timeout), false);
  if (request == nullptr) {
    return context_.respond(to, {.outcome = Outcome::too_many_requests});
  }
  request->to = to;
  const Ticket ticket = request->number;
  route(*request);
  return ticket;
}

void MemberChanger::route(Request& request) {
  const NodeId leader = context_.leadership.leader();
  if (context_.leadership.is_leader()) {
    plan(request);
    return;
  }
  if (!request.origin.is_none()) {
    refuse_no_leader(request);  // a change is forwarded only once
    return;
  }
  if (context_.refuse_if_unauthorized(request)) {
    return;
  }
  if (leader.is_none() || leader == context_.self || !transport_.can_send(leader)) {
    wait(request);
    return;
  }
  request.sent_to = leader;
  request.stage = Stage::forwarded;
  request.attempt = context_.requests.new_attempt();
  const std::optional<MemberChange> change = decode_member_change(request.bytes.view());
  QUORATE_ASSERT(change.has_value(), "the request was decoded when it arrived", request.number);
  request.had_happened = has_happened(*change, committed_.value_or(context_.replica->status().membership));
  transport_.send(leader, {.kind = ItemKind::query,
                           .detail = static_cast<std::uint8_t>(QueryKind::member_change),
                           .number = request.number,
                           .attempt = request.attempt,
                           .bytes = request.bytes.view()});
  context_.trace(TracePoint::member_change_forwarded, leader.value());
}

void MemberChanger::wait(Request& request) {
  if (context_.config.follows_members) {
    // This group mirrors the members of another group, which could change while the request waits. So fail it now; the
    // sender will retry.
    fail(request, Outcome::no_leader);
    return;
  }
  request.stage = Stage::waiting;
  if (!std::exchange(request.is_queued, true)) {
    waiting_.push_back(request.number);
  }
}

void MemberChanger::settle_forwarded() {
  if (!committed_ || committed_->is_joint()) {
    return;
  }
  for (const Ticket number : context_.requests.all()) {
    Request* request = context_.requests.find_waiting(number);
    const bool is_left_alone = request != nullptr && request->kind == RequestKind::member_change &&
                               request->stage == Stage::forwarded && request->sent_to != context_.leadership.leader();
    if (!is_left_alone || request->had_happened) {
      continue;
    }
    const std::optional<MemberChange> change = decode_member_change(request->bytes.view());
    QUORATE_ASSERT(change.has_value(), "the request was decoded when it arrived", number);
    if (has_happened(*change, *committed_)) {
      context_.trace(TracePoint::member_change_seen, request->sent_to.value());
      succeed(*request);
    }
  }
}

/// True if this node was removed. A newly added node is also absent from `members` until it has caught up, so the
/// result is false until then.
bool MemberChanger::has_left(const consensus::Membership& members) const {
  return !members.contains(context_.self) && context_.serving().has_caught_up();
}

/// If this node was removed, completes the membership changes that have succeeded and only wait for their final
/// ReadIndex. A removed node would never get a response to that ReadIndex.
void MemberChanger::settle_confirming() {
  if (!has_left(*committed_)) {
    return;
  }
  for (const Ticket number : context_.requests.all()) {
    Request* request = context_.requests.find(number);
    if (request->kind == RequestKind::member_change && request->stage == Stage::reading) {
      on_confirmed(*request);
    }
  }
}

void MemberChanger::retry() {
  for (const Ticket number : std::exchange(waiting_, {})) {
    Request* request = context_.requests.find_waiting(number);
    if (request != nullptr) {
      request->is_queued = false;
      if (request->stage == Stage::waiting) {
        route(*request);
      }
    }
  }
  promote_joining();
  respond_to_finished();
}

// ---- on the leader ------------------------------------------------------------------------------------------

MemberView MemberChanger::current_view() const {
  const consensus::CoreStatus status = context_.replica->status();
  const bool is_followed = context_.config.node_groups != nullptr && !context_.config.follows_members;
  return {.membership = status.membership,
          .quorum_sizes = context_.config.quorum_sizes,
          .commit = status.commit,
          .member_urls = context_.replica->member_urls(),
          .progress = context_.replica->progress(),
          .has_started = [this](NodeId node) { return context_.state.has_started(node); },
          .is_linked = [this](NodeId node) { return node == context_.self || context_.replica->linked_since(node); },
          .is_steady =
              [this](NodeId node) {
                const std::optional<Instant> since = context_.replica->linked_since(node);
                return node == context_.self ||
                       (since && context_.clock.now() - *since >= context_.config.steady_link_after);
              },
          .is_gone =
              [this](NodeId node) {
                return node != context_.self && !context_.replica->linked_since(node) &&
                       context_.leadership.is_quiet_since(node,
                                                          context_.clock.now() - 6 * context_.config.steady_link_after);
              },
          .is_strict = context_.config.strict_reconfiguration,
          .following = following(),
          .disabled = is_followed ? context_.config.node_groups->disabled() : std::vector<FollowingGroup>(),
          .needs =
              [&config = context_.config](NodeId node) {
                return config.node_groups == nullptr || config.follows_members ? std::nullopt
                                                                               : config.node_groups->needs(node);
              }};
}

std::vector<FollowingGroup> MemberChanger::following() const {
  const ServiceConfig& config = context_.config;
  const bool is_followed = config.node_groups != nullptr && !config.follows_members;
  return is_followed ? config.node_groups->following() : std::vector<FollowingGroup>();
}

void MemberChanger::plan(Request& request) {
  const MemberView view = current_view();
  if (!active_.request_id.is_none() || view.membership.is_joint()) {
    wait(request);
    return;
  }
  const std::optional<MemberChange> change = decode_member_change(request.bytes.view());
  QUORATE_ASSERT(change.has_value(), "the request was decoded when it arrived", request.number);
  if (!change->caller.empty() && context_.replica->applied() < context_.replica->committed()) {
    wait(request);  // an unapplied entry may revoke the caller's permission
    return;
  }
  if (context_.refuse_if_unauthorized(request)) {
    return;
  }
  MemberPlan next = plan_member_change(*change, view);
  // A new leader has yet to hear from the other groups' leaders which members they need.
  const bool is_new_leader = !context_.leadership.is_quiet_since(
      context_.self, context_.clock.now() - kElectionTimeoutsToHearOfNeeds * context_.config.election_timeout);
  if ((next.is_unsafe_for_other_group || (next.refusal == Outcome::member_is_needed && is_new_leader)) &&
      context_.clock.now() - request.began < kElectionTimeoutsToFollow * context_.config.election_timeout) {
    wait(request);
    return;
  }
  if (next.refusal != Outcome::ok) {
    fail(request, next.refusal, next.reason);
    return;
  }
  const bool cancels_promotion =
      change->kind == MemberChange::Kind::demote && std::ranges::count(joining_, change->node) != 0;
  if (next.target == view.membership && change->kind != MemberChange::Kind::update && !cancels_promotion) {
    if (const NodeId successor = successor_of(context_.self, *change, view); !successor.is_none()) {
      transfer_to(successor);
    }
    succeed(request);
    return;
  }
  request.stage = Stage::proposed;
  propose(std::move(next), request.number);
}

/// Transfers leadership to `successor`. Attempts are rate-limited, because the core accepts no commands during a
/// transfer.
void MemberChanger::transfer_to(NodeId successor) {
  constexpr Duration kTransferInterval = std::chrono::seconds(10);
  const Instant now = context_.clock.now();
  if (!transferred_ || now - *transferred_ >= kTransferInterval) {
    transferred_ = now;
    context_.replica->transfer_leadership(successor);
  }
}

void MemberChanger::propose(MemberPlan next, Ticket ticket) {
  context_.trace(TracePoint::member_change_proposed, ticket);
  active_ = {.ticket = ticket,
             .request_id = context_.requests.new_request_id(),
             .target = next.target,
             .appended = LogIndex(),
             .term = context_.leadership.term()};
  context_.replica->reconfigure(active_.request_id, std::move(next.target), std::move(next.member_urls));
}

void MemberChanger::note_joining() {
  joining_.clear();
  if (!context_.leadership.is_leader() || context_.config.follows_members) {
    return;
  }
  const consensus::Membership membership = context_.replica->status().membership;
  for (const consensus::MemberUrls& member : context_.replica->member_urls()) {
    if (member.will_vote && std::ranges::binary_search(membership.learners, member.node)) {
      joining_.push_back(member.node);
    }
  }
}

void MemberChanger::promote_joining() {
  if (joining_.empty() || !active_.request_id.is_none() || !context_.leadership.is_leader()) {
    return;
  }
  const MemberView view = current_view();
  for (const NodeId node : joining_) {
    MemberPlan next = plan_member_change({.kind = MemberChange::Kind::promote, .node = node}, view);
    const bool may_promote = !view.membership.is_joint() && next.refusal == Outcome::ok;
    if (may_promote && view.is_linked(node) && view.has_started(node)) {
      propose(std::move(next), 0);
      return;
    }
  }
}

Request* MemberChanger::end_active() {
  const Ticket ticket = std::exchange(active_, {}).ticket;
  return ticket == 0 ? nullptr : context_.requests.find_waiting(ticket);
}

void MemberChanger::on_configuration_changed(const consensus::ConfigurationChanged& change) {
  note_joining();
  if (change.committed) {
    committed_ = change.membership;
    settle_forwarded();
    settle_confirming();
  }
  if (active_.request_id.is_none()) {
    return;
  }
  const bool is_ours =
      change.membership.voters == active_.target.voters && change.membership.learners == active_.target.learners;
  if (!is_ours) {
    return;
  }
  if (!change.committed && active_.appended.is_none()) {
    active_.appended = change.id.index;
  }
  const bool is_final = change.committed && !change.membership.is_joint();
  const bool includes_own_change = !active_.appended.is_none() && change.id.index >= active_.appended;
  if (is_final && includes_own_change) {
    if (Request* request = end_active(); request != nullptr) {
      succeed(*request);
    }
  }
}

void MemberChanger::on_refused_by_core(RequestId request_id, consensus::ReconfigureRefusal reason) {
  if (request_id != active_.request_id || request_id.is_none()) {
    return;
  }
  Request* request = end_active();
  if (request == nullptr) {
    return;
  }
  switch (reason) {
    case consensus::ReconfigureRefusal::learner_behind: fail(*request, Outcome::learner_not_ready); return;
    case consensus::ReconfigureRefusal::voters_in_repair: fail(*request, Outcome::unhealthy_cluster); return;
    case consensus::ReconfigureRefusal::invalid_target: fail(*request, Outcome::bad_member_change); return;
    case consensus::ReconfigureRefusal::quorums_do_not_fit: fail(*request, Outcome::quorums_do_not_fit); return;
    // Wait for a new leader, for the first entry of its term, or for another change to finish.
    default: wait(*request);
  }
}

bool MemberChanger::on_dropped(RequestId request_id, consensus::Dropped::Outcome outcome) {
  if (request_id != active_.request_id || request_id.is_none()) {
    return false;
  }
  if (outcome == consensus::Dropped::Outcome::unknown) {
    active_ = {};  // the change may have happened, so it is not retried; its request ends at its deadline
    return true;
  }
  if (Request* request = end_active(); request != nullptr) {
    wait(*request);
  }
  return true;
}

/// After losing leadership, this node keeps waiting for a requested change that it has already appended, because the
/// next leader may still commit it. Any other requested change is queued for a retry.
void MemberChanger::on_role_changed() {
  const bool has_nothing_to_await = active_.appended.is_none() || active_.ticket == 0;
  if (!context_.leadership.is_leader() && !active_.request_id.is_none() && has_nothing_to_await) {
    if (Request* request = end_active(); request != nullptr) {
      wait(*request);
    }
  }
  if (context_.leadership.is_leader() && active_.term != context_.leadership.term()) {
    active_ = {};  // the result of a change of an earlier term is unknown here; its request ends at its deadline
  }
  note_joining();
  settle_forwarded();
  retry();
}

void MemberChanger::succeed(Request& request) {
  if (!request.origin.is_none()) {
    context_.finish(request, {.body = encode_outcome(Outcome::ok)});
    return;
  }
  if (has_left(context_.replica->status().membership)) {
    on_confirmed(request);  // skip the usual final ReadIndex: it cannot succeed on a node that has been removed
    return;
  }
  reads_.add(request);
}

void MemberChanger::on_confirmed(Request& request) {
  if (std::exchange(request.stage, Stage::applied) != Stage::applied) {
    done_.push_back(request.number);
  }
  respond_to_finished();
}

void MemberChanger::respond_to_finished() {
  std::erase_if(done_, [this](Ticket number) {
    Request* request = context_.requests.find_waiting(number);
    if (request == nullptr) {
      return true;
    }
    const std::optional<MemberChange> change = decode_member_change(request->bytes.view());
    QUORATE_ASSERT(change.has_value(), "the request was decoded when it arrived", number);
    const bool changes_votes = change->kind == MemberChange::Kind::remove ||
                               change->kind == MemberChange::Kind::demote ||
                               change->kind == MemberChange::Kind::promote || change->kind == MemberChange::Kind::set;
    if (changes_votes && !have_groups_followed(request->began)) {
      return false;
    }
    context_.finish(*request, {.body = encode_member_response(change->node)});
    return true;
  });
}

/// True if the node's other groups have adopted the cluster's membership. A group may never manage that, for example if
/// a new voter does not host the group. So after a timeout, a group that still lacks a voter passes too, provided that
/// the connected cluster members form a quorum of that group.
bool MemberChanger::have_groups_followed(Instant since) const {
  if (!context_.config.strict_reconfiguration) {
    return true;
  }
  const consensus::Membership members = context_.replica->status().membership;
  const bool is_late = context_.clock.now() - since >= kElectionTimeoutsToFollow * context_.config.election_timeout;
  const auto counts = [&](NodeId node) {
    return members.contains(node) && (node == context_.self || context_.replica->linked_since(node));
  };
  return std::ranges::all_of(following(), [&](const FollowingGroup& group) {
    const bool lacks_voter = !std::ranges::includes(group.status.membership.voters, members.voters);
    if (is_in_step(group.status, members)) {
      return true;
    }
    return is_late && lacks_voter && has_quorum(group, counts);
  });
}

void MemberChanger::fail(Request& request, Outcome reason, std::string_view text) {
  context_.trace(TracePoint::member_change_refused, static_cast<std::uint64_t>(reason));
  if (!request.origin.is_none()) {
    context_.finish(request, {.body = encode_outcome(reason, text)});
    return;
  }
  if (reason == Outcome::member_is_needed) {
    context_.finish(request, {.outcome = reason, .body = Buffer::adopt(std::string(text))});
    return;
  }
  context_.finish(request, reason);
}

/// Fails the request with `no_leader`, which tells the node that forwarded it that nothing was appended to the log.
void MemberChanger::refuse_no_leader(Request& request) { context_.finish(request, Outcome::no_leader); }

void MemberChanger::on_deadline(Request& request) {
  if (request.number == active_.ticket) {
    active_.ticket = 0;  // the change continues in the core, but no request waits for it any more
  }
  if (!request.origin.is_none()) {
    // Do not respond: the forwarding node times out by itself, and a refusal could wrongly imply nothing was appended.
    context_.requests.release(request);
    return;
  }
  const bool is_unappended = request.stage == Stage::waiting && !context_.leadership.has_leader();
  context_.finish(request, is_unappended ? Outcome::no_leader : context_.leadership.choose_time_out(request.began));
}

// ---- between services ---------------------------------------------------------------------------------------

void MemberChanger::on_query(NodeId from, Incarnation incarnation, const Item& item, const Buffer& message) {
  if (!context_.leadership.is_leader()) {
    context_.refuse_query(from, incarnation, item, Refusal::not_leader);
    return;
  }
  codec::UnknownField unknown;
  const bool is_readable = decode_member_change(item.bytes, &unknown).has_value();
  if (unknown.is_present()) {
    context_.trace(TracePoint::critical_field_unknown, from.value(), unknown.number);
  }
  Request* added =
      is_readable ? context_.accept_query(RequestKind::member_change, from, incarnation, item, message) : nullptr;
  if (added == nullptr) {
    context_.refuse_query(from, incarnation, item, Refusal::busy);
    return;
  }
  plan(*added);
}

void MemberChanger::on_response(Request& request, const Item& item) {
  if (request.stage != Stage::forwarded || request.attempt != item.attempt) {
    return;
  }
  const Outcome outcome = decode_outcome(item.bytes);
  if (outcome == Outcome::ok) {
    succeed(request);
  } else {
    fail(request, outcome, item.bytes.substr(item.bytes.empty() ? 0 : 1));
  }
}

void MemberChanger::on_refused(Request& request, const Item& item) {
  if (request.stage == Stage::forwarded && request.attempt == item.attempt) {
    wait(request);
  }
}

}  // namespace quorate::service
