#include "service/members/members.h"

#include <algorithm>
#include <chrono>
#include <string>
#include <utility>

#include "base/injected_bug.h"

namespace quorate::service {
namespace {

/// The most election timeouts that a working group needs to elect a leader or to follow a change.
constexpr int kElectionTimeoutsToFollow = 3;

/// The result of a change, as an answer to another node's service. `text` explains a refusal.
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

Ticket Members::ask(MemberChange change, Instant deadline, AnswerTo to) {
  while (change.adds_member() && change.node.is_none()) {
    // The inputs are unique, and the ids are spread over all numbers. So the id of a former member is not used again.
    Hasher hasher;
    hasher.add(change.urls);
    hasher.add(parts_.self);
    hasher.add(parts_.incarnation);
    hasher.add(parts_.requests.new_attempt());
    hasher.add(static_cast<std::uint64_t>(parts_.clock.wall().unix_ms));
    change.node = NodeId(hasher.value());
  }
  const Buffer bytes = encode_member_change(change);
  if (!decode_member_change(bytes.view())) {
    return parts_.answer(to, {.outcome = Outcome::bad_member_change});
  }
  const Instant now = parts_.clock.now();
  Request* request = parts_.requests.add(RequestKind::member_change, bytes, now,
                                         std::min(deadline, now + parts_.config.request_timeout), false);
  if (request == nullptr) {
    return parts_.answer(to, {.outcome = Outcome::too_many_requests});
  }
  request->to = to;
  const Ticket ticket = request->number;
  route(*request);
  return ticket;
}

void Members::route(Request& request) {
  const NodeId leader = parts_.leadership.leader();
  if (parts_.leadership.is_leader()) {
    plan(request);
    return;
  }
  if (!request.origin.is_none()) {
    give_back(request);  // a change is forwarded only once
    return;
  }
  if (parts_.refuse_without_right(request)) {
    return;
  }
  if (leader.is_none() || leader == parts_.self || !forwarder_.can_send(leader)) {
    wait(request);
    return;
  }
  request.asked = leader;
  request.stage = Stage::forwarded;
  request.attempt = parts_.requests.new_attempt();
  const std::optional<MemberChange> change = decode_member_change(request.bytes.view());
  QUORATE_ASSERT(change.has_value(), "the request was decoded when it arrived", request.number);
  request.had_happened = has_happened(*change, committed_.value_or(parts_.replica->status().membership));
  forwarder_.send(leader, {.kind = ItemKind::ask,
                           .detail = static_cast<std::uint8_t>(Question::member_change),
                           .number = request.number,
                           .attempt = request.attempt,
                           .bytes = request.bytes.view()});
  parts_.trace(TracePoint::member_change_forwarded, leader.value());
}

void Members::wait(Request& request) {
  if (parts_.config.follows_members) {
    // While the request waited, the other group could change its members again. The sender will ask again.
    fail(request, Outcome::no_leader);
    return;
  }
  request.stage = Stage::waiting;
  if (!std::exchange(request.is_queued, true)) {
    waiting_.push_back(request.number);
  }
}

void Members::settle_forwarded() {
  if (!committed_ || committed_->is_joint()) {
    return;
  }
  for (const Ticket number : parts_.requests.all()) {
    Request* request = parts_.requests.find_waiting(number);
    const bool is_left_alone = request != nullptr && request->kind == RequestKind::member_change &&
                               request->stage == Stage::forwarded && request->asked != parts_.leadership.leader();
    if (!is_left_alone || request->had_happened) {
      continue;
    }
    const std::optional<MemberChange> change = decode_member_change(request->bytes.view());
    QUORATE_ASSERT(change.has_value(), "the request was decoded when it arrived", number);
    if (has_happened(*change, *committed_)) {
      parts_.trace(TracePoint::member_change_seen, request->asked.value());
      succeed(*request);
    }
  }
}

/// A new member is also missing from its own membership while it catches up. That does not count as having left.
bool Members::has_left(const consensus::Membership& members) const {
  return !members.contains(parts_.self) && parts_.catch_up.is_done();
}

/// The changes that wait here have succeeded, but this node is no longer a member.
void Members::settle_confirming() {
  if (!has_left(*committed_)) {
    return;
  }
  for (const Ticket number : parts_.requests.all()) {
    Request* request = parts_.requests.find(number);
    if (request->kind == RequestKind::member_change && request->stage == Stage::reading) {
      on_confirmed(*request);
    }
  }
}

void Members::retry() {
  for (const Ticket number : std::exchange(waiting_, {})) {
    Request* request = parts_.requests.find_waiting(number);
    if (request != nullptr) {
      request->is_queued = false;
      if (request->stage == Stage::waiting) {
        route(*request);
      }
    }
  }
  promote_joining();
  answer_done();
}

// ---- on the leader ------------------------------------------------------------------------------------------

MemberView Members::look() const {
  const consensus::CoreStatus status = parts_.replica->status();
  return {.membership = status.membership,
          .quorum_sizes = parts_.config.quorum_sizes,
          .commit = status.commit,
          .member_urls = parts_.replica->member_urls(),
          .progress = parts_.replica->progress(),
          .has_started = [this](NodeId node) { return parts_.state.has_started(node); },
          .is_linked = [this](NodeId node) { return node == parts_.self || parts_.replica->linked_since(node); },
          .is_steady =
              [this](NodeId node) {
                const std::optional<Instant> since = parts_.replica->linked_since(node);
                return node == parts_.self || (since && parts_.clock.now() - *since >= parts_.config.steady_link_after);
              },
          .is_gone =
              [this](NodeId node) {
                return node != parts_.self && !parts_.replica->linked_since(node) &&
                       parts_.leadership.is_quiet_since(node, parts_.clock.now() - 6 * parts_.config.steady_link_after);
              },
          .is_strict = parts_.config.strict_reconfiguration,
          .following = following(),
          .needs =
              [&config = parts_.config](NodeId node) {
                return config.node_groups == nullptr || config.follows_members ? std::nullopt
                                                                               : config.node_groups->needs(node);
              }};
}

std::vector<FollowingGroup> Members::following() const {
  const ServiceConfig& config = parts_.config;
  const bool is_followed = config.node_groups != nullptr && !config.follows_members;
  return is_followed ? config.node_groups->following() : std::vector<FollowingGroup>();
}

void Members::plan(Request& request) {
  const MemberView view = look();
  if (!active_.request_id.is_none() || view.membership.is_joint()) {
    wait(request);
    return;
  }
  const std::optional<MemberChange> change = decode_member_change(request.bytes.view());
  QUORATE_ASSERT(change.has_value(), "the request was decoded when it arrived", request.number);
  if (!change->caller.empty() && parts_.replica->applied() < parts_.replica->committed()) {
    wait(request);  // one of these entries may withdraw the caller's right
    return;
  }
  if (parts_.refuse_without_right(request)) {
    return;
  }
  MemberPlan next = plan_member_change(*change, view);
  if (next.is_unsafe_for_other_group &&
      parts_.clock.now() - request.began < kElectionTimeoutsToFollow * parts_.config.election_timeout) {
    wait(request);
    return;
  }
  if (next.refusal != Outcome::ok) {
    fail(request, next.refusal, next.why);
    return;
  }
  if (next.target == view.membership && change->kind != MemberChange::Kind::update) {
    if (const NodeId successor = successor_of(parts_.self, *change, view); !successor.is_none()) {
      transfer_to(successor);
    }
    succeed(request);
    return;
  }
  request.stage = Stage::proposed;
  place(std::move(next), request.number);
}

/// Does not try again while the last transfer may still succeed: the core accepts no commands during a transfer.
void Members::transfer_to(NodeId successor) {
  constexpr Duration kTransferInterval = std::chrono::seconds(10);
  const Instant now = parts_.clock.now();
  if (!transferred_ || now - *transferred_ >= kTransferInterval) {
    transferred_ = now;
    parts_.replica->transfer_leadership(successor);
  }
}

void Members::place(MemberPlan next, Ticket ticket) {
  parts_.trace(TracePoint::member_change_proposed, ticket);
  active_ = {.ticket = ticket,
             .request_id = parts_.requests.new_request_id(),
             .target = next.target,
             .appended = LogIndex(),
             .term = parts_.leadership.term()};
  parts_.replica->reconfigure(active_.request_id, std::move(next.target), std::move(next.member_urls));
}

void Members::note_joining() {
  joining_.clear();
  if (!parts_.leadership.is_leader() || parts_.config.follows_members) {
    return;
  }
  const consensus::Membership membership = parts_.replica->status().membership;
  for (const consensus::MemberUrls& member : parts_.replica->member_urls()) {
    if (member.will_vote && std::ranges::binary_search(membership.learners, member.node)) {
      joining_.push_back(member.node);
    }
  }
}

void Members::promote_joining() {
  if (joining_.empty() || !active_.request_id.is_none() || !parts_.leadership.is_leader()) {
    return;
  }
  const MemberView view = look();
  for (const NodeId node : joining_) {
    MemberPlan next = plan_member_change({.kind = MemberChange::Kind::promote, .node = node}, view);
    if (!view.membership.is_joint() && next.refusal == Outcome::ok && view.is_linked(node) && view.has_started(node)) {
      place(std::move(next), 0);
      return;
    }
  }
}

Request* Members::end_active() {
  const Ticket ticket = std::exchange(active_, {}).ticket;
  return ticket == 0 ? nullptr : parts_.requests.find_waiting(ticket);
}

void Members::on_configuration_changed(const consensus::ConfigurationChanged& change) {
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
  if (change.committed && !active_.appended.is_none() && !change.membership.is_joint() &&
      change.id.index >= active_.appended) {
    if (Request* request = end_active(); request != nullptr) {
      succeed(*request);
    }
  }
}

void Members::on_refused_by_core(RequestId request_id, consensus::ReconfigureRefusal why) {
  if (request_id != active_.request_id || request_id.is_none()) {
    return;
  }
  Request* request = end_active();
  if (request == nullptr) {
    return;
  }
  switch (why) {
    case consensus::ReconfigureRefusal::learner_behind: fail(*request, Outcome::learner_not_ready); return;
    case consensus::ReconfigureRefusal::voters_in_repair: fail(*request, Outcome::unhealthy_cluster); return;
    case consensus::ReconfigureRefusal::invalid_target: fail(*request, Outcome::bad_member_change); return;
    case consensus::ReconfigureRefusal::quorums_do_not_fit: fail(*request, Outcome::quorums_do_not_fit); return;
    default: wait(*request);  // wait for another leader, for its first own entry, or for the end of another change
  }
}

bool Members::on_dropped(RequestId request_id, consensus::Dropped::Outcome outcome) {
  if (request_id != active_.request_id || request_id.is_none()) {
    return false;
  }
  if (outcome == consensus::Dropped::Outcome::unknown) {
    active_ = {};  // the change may have happened, so it is not tried again; its request ends at its deadline
    return true;
  }
  if (Request* request = end_active(); request != nullptr) {
    wait(*request);
  }
  return true;
}

/// An appended change may still be committed by another leader. This node then learns of it like every other member.
void Members::on_role_changed() {
  if (!parts_.leadership.is_leader() && !active_.request_id.is_none() &&
      (active_.appended.is_none() || active_.ticket == 0)) {
    if (Request* request = end_active(); request != nullptr) {
      wait(*request);
    }
  }
  if (parts_.leadership.is_leader() && active_.term != parts_.leadership.term()) {
    active_ = {};  // the result of a change of an earlier term is unknown here; its request ends at its deadline
  }
  note_joining();
  settle_forwarded();
  retry();
}

void Members::succeed(Request& request) {
  if (!request.origin.is_none()) {
    parts_.finish(request, {.body = encode_outcome(Outcome::ok)});
    return;
  }
  if (has_left(parts_.replica->status().membership)) {
    on_confirmed(request);  // this node removed itself, so no read round can succeed any more
    return;
  }
  reads_.add(request);
}

void Members::on_confirmed(Request& request) {
  if (std::exchange(request.stage, Stage::applied) != Stage::applied) {
    done_.push_back(request.number);
  }
  answer_done();
}

void Members::answer_done() {
  using Kind = MemberChange::Kind;
  std::erase_if(done_, [this](Ticket number) {
    Request* request = parts_.requests.find_waiting(number);
    if (request == nullptr) {
      return true;
    }
    const std::optional<MemberChange> change = decode_member_change(request->bytes.view());
    QUORATE_ASSERT(change.has_value(), "the request was decoded when it arrived", number);
    const bool changes_votes = change->kind == Kind::remove || change->kind == Kind::demote ||
                               change->kind == Kind::promote || change->kind == Kind::set;
    if (changes_votes && !have_groups_followed(request->began)) {
      return false;
    }
    parts_.finish(*request, {.body = encode_member_answer(change->node)});
    return true;
  });
}

/// A group may never follow, for example if a voter does not host it. So after a while it is enough that the present
/// members are a quorum of that group.
bool Members::have_groups_followed(Instant since) const {
  if (!parts_.config.strict_reconfiguration || QUORATE_INJECTED_BUG(members_change_for_one_group)) {
    return true;
  }
  const consensus::Membership members = parts_.replica->status().membership;
  const bool is_late = parts_.clock.now() - since >= kElectionTimeoutsToFollow * parts_.config.election_timeout;
  const auto counts = [&](NodeId node) {
    return members.contains(node) && (node == parts_.self || parts_.replica->linked_since(node));
  };
  return std::ranges::all_of(following(), [&](const FollowingGroup& group) {
    const bool lacks_voter = !std::ranges::includes(group.status.membership.voters, members.voters);
    return is_in_step(group.status, members) || (is_late && lacks_voter && has_quorum(group, counts));
  });
}

void Members::fail(Request& request, Outcome why, std::string_view text) {
  parts_.trace(TracePoint::member_change_refused, static_cast<std::uint64_t>(why));
  if (!request.origin.is_none()) {
    parts_.finish(request, {.body = encode_outcome(why, text)});
    return;
  }
  if (why == Outcome::member_is_needed) {
    parts_.finish(request, {.outcome = why, .body = Buffer::adopt(std::string(text))});
    return;
  }
  parts_.finish(request, why);
}

/// Tells the asking node that nothing was appended here.
void Members::give_back(Request& request) { parts_.finish(request, Outcome::no_leader); }

void Members::on_deadline(Request& request) {
  if (request.number == active_.ticket) {
    active_.ticket = 0;  // the change goes on in the core, but no request waits for it any more
  }
  if (!request.origin.is_none()) {
    // The asking node has its own deadline; a refusal would say, perhaps wrongly, that nothing was appended
    parts_.requests.release(request);
    return;
  }
  const bool is_unappended = request.stage == Stage::waiting && !parts_.leadership.has_leader();
  parts_.finish(request, is_unappended ? Outcome::no_leader : parts_.leadership.choose_time_out(request.began));
}

// ---- between services ---------------------------------------------------------------------------------------

void Members::on_question(NodeId from, Incarnation incarnation, const Item& item, const Buffer& message) {
  if (!parts_.leadership.is_leader()) {
    parts_.refuse_question(from, incarnation, item, Refusal::not_leader);
    return;
  }
  codec::UnknownField unknown;
  const bool is_readable = decode_member_change(item.bytes, &unknown).has_value();
  if (unknown.is_there()) {
    parts_.trace(TracePoint::critical_field_unknown, from.value(), unknown.number);
  }
  Request* added =
      is_readable ? parts_.take_question(RequestKind::member_change, from, incarnation, item, message) : nullptr;
  if (added == nullptr) {
    parts_.refuse_question(from, incarnation, item, Refusal::busy);
    return;
  }
  plan(*added);
}

void Members::on_answer(Request& request, const Item& item) {
  if (request.stage != Stage::forwarded || request.attempt != item.attempt) {
    return;
  }
  const Outcome outcome = decode_outcome(item.bytes);
  outcome == Outcome::ok ? succeed(request) : fail(request, outcome, item.bytes.substr(item.bytes.empty() ? 0 : 1));
}

void Members::on_refused(Request& request, const Item& item) {
  if (request.stage == Stage::forwarded && request.attempt == item.attempt) {
    wait(request);
  }
}

}  // namespace quorate::service
