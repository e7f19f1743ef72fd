#include "library/service/member/member_changes.h"

#include <algorithm>
#include <utility>

#include "consensus/contract/membership_codec.h"
#include "library/service/member_options.h"
#include "service/change_safety_checks.h"

namespace quorate::library {
namespace {

std::string failure_reason(const service::Response& response) {
  using service::Outcome;
  switch (response.outcome) {
    case Outcome::not_enough_started: return "too few of the members would have started";
    case Outcome::unhealthy_cluster: return "the cluster or a group would lack a reachable majority";
    case Outcome::member_is_needed: return std::string(response.body.view());
    case Outcome::catching_up: return "this member has not caught up with the cluster";
    case Outcome::too_many_requests: return "too many pending calls";
    case Outcome::learner_not_ready: return "the learner has not caught up";
    case Outcome::not_a_learner:
    case Outcome::peer_url_exists:
    case Outcome::member_not_found: return "the membership changed concurrently";
    default: return "no leader has responded";
  }
}

v1::Error unknown_member(const std::string& name) {
  return {v1::ErrorCode::refused, "the cluster has no member '" + name + "'"};
}

v1::Error conflict_with(const v1::Member& member) {
  return {v1::ErrorCode::refused, "the cluster has the member '" + member.name + "' at " + member.address +
                                      "; each needs its own name and address"};
}

}  // namespace

MemberChanges::MemberChanges(node::Node& node, Duration timeout, std::function<bool(NodeId)> demote)
    : node_(node),
      demote_(std::move(demote)),
      changes_({.clock = node.context().clock,
                .loop = node.context().loop,
                .timeout = timeout,
                .sweep_interval = node.options().core.heartbeat_interval,
                .max_calls = kMaxAtOnce},
               Table::OnSweep::to<&MemberChanges::on_sweep>(this)) {}

void MemberChanges::add(v1::Member member, Done<void> done, NodeId id) {
  begin({Kind::add, std::move(member), id}, std::move(done));
}

void MemberChanges::add_learner(v1::Member member, Done<void> done, NodeId id) {
  begin({Kind::add_learner, std::move(member), id}, std::move(done));
}

void MemberChanges::promote(std::string name, Done<void> done) {
  begin({Kind::promote, {std::move(name), ""}}, std::move(done));
}

void MemberChanges::demote(std::string name, Done<void> done) {
  begin({Kind::demote, {std::move(name), ""}}, std::move(done));
}

void MemberChanges::update(v1::Member member, Done<void> done) {
  begin({Kind::update, std::move(member)}, std::move(done));
}

void MemberChanges::remove(std::string name, Done<void> done) {
  begin({Kind::remove, {std::move(name), ""}}, std::move(done));
}

void MemberChanges::check_stop(const std::string& name, Done<void> done) {
  const std::map<NodeId, v1::Member> members = committed_members();
  const auto found = std::ranges::find_if(members, [&name](const auto& one) { return one.second.name == name; });
  if (node_.is_stopping()) {
    done(v1::Error{v1::ErrorCode::stopped, "the node has stopped"});
  } else if (found == members.end()) {
    done(v1::Error{v1::ErrorCode::not_done, "this member knows no member '" + name + "'"});
  } else {
    stop_checks_.emplace(++last_id_, std::move(done));
    node_.check_stop(found->first, [this, id = last_id_](const std::string& blocker) {
      if (auto check = stop_checks_.extract(id)) {
        check.mapped()(blocker.empty() ? v1::Result<void>() : v1::Error{v1::ErrorCode::not_done, blocker});
      }
    });
  }
}

void MemberChanges::begin(State state, Done<void> done) {
  const bool has_address = state.kind == Kind::add || state.kind == Kind::add_learner || state.kind == Kind::update;
  if (const Status checked = check_member(state.member, "member"); has_address && !checked) {
    done(public_error(checked.error()));
  } else if (node_.is_stopping()) {
    done(v1::Error{v1::ErrorCode::stopped, "the node has stopped"});
  } else if (Change* change = changes_.add(std::move(state), Instant::max(), std::move(done)).call; change != nullptr) {
    attempt(*change);
  }
}

void MemberChanges::attempt(Change& change) {
  const auto comes_first = [&change](const Change& other) {
    const bool is_other_kind = (other.kind == Kind::remove) != (change.kind == Kind::remove);
    return other.ticket < change.ticket && (other.member.name == change.member.name || is_other_kind);
  };
  if (changes_.any_of(comes_first)) {
    try_again(change, "an earlier membership change is still in progress");
    return;
  }
  node_.member_sync().members().confirm(
      change.deadline, service::ResponseCallback::to<&MemberChanges::on_confirmed>(this, change.ticket));
}

void MemberChanges::on_confirmed(std::uint64_t ticket, const service::Response& response) {
  Change* change = changes_.find(ticket);
  if (change == nullptr) {
    return;
  }
  const service::ClusterMembers& members = node_.member_sync().members();
  if (response.outcome != service::Outcome::ok) {
    try_again(*change, failure_reason(response));
  } else if (!members.published_name(node_.identity().self)) {  // so the member table may still be incomplete
    try_again(*change, "the cluster does not know yet that this member is running");
  } else if (change->kind == Kind::remove) {
    try_to_remove(*change);
  } else if (change->kind == Kind::update) {
    try_to_update(*change);
  } else if (change->kind == Kind::promote || change->kind == Kind::demote) {
    try_to_change_role(*change);
  } else {
    try_to_add(*change);
  }
}

std::map<NodeId, v1::Member> MemberChanges::committed_members() const {
  std::map<NodeId, v1::Member> members;
  for (const auto& [node, text] : node_.member_sync().members().stored_urls()) {
    if (const std::string urls = consensus::member_urls_from_text(node, text.view()).urls; !urls.empty()) {
      members.emplace(node, member_at(urls));
    }
  }
  return members;
}

void MemberChanges::try_to_add(Change& change) {
  const v1::Member& wanted = change.member;
  for (const auto& [node, member] : committed_members()) {
    if (member.name == wanted.name && member.address == wanted.address) {
      ensure_role(change, node);
      return;
    }
    if (member.name == wanted.name || member.address == wanted.address) {
      changes_.pass(change.ticket, conflict_with(member));
      return;
    }
  }
  send_to_leader(change, {.kind = change.kind, .node = change.joining, .urls = urls_of(wanted)});
}

void MemberChanges::try_to_change_role(Change& change) {
  for (const auto& [node, member] : committed_members()) {
    if (member.name == change.member.name) {
      ensure_role(change, node);
      return;
    }
  }
  changes_.pass(change.ticket, unknown_member(change.member.name));
}

void MemberChanges::ensure_role(Change& change, NodeId member) {
  const service::ClusterMembers& members = node_.member_sync().members();
  const consensus::CoreStatus cluster = members.status();
  const bool is_voter = cluster.membership.is_voter(member);
  const bool will_vote =
      is_voter || consensus::member_urls_from_text(member, members.stored_urls().at(member).view()).will_vote;
  const bool wants_vote = change.kind == Kind::add || change.kind == Kind::promote;
  const bool has_role = change.kind == Kind::promote ? is_voter : will_vote == wants_vote;
  if (cluster.is_changing_members) {
    try_again(change, "another membership change is in progress");
  } else if (has_role) {
    changes_.pass(change.ticket, {});
  } else if (!wants_vote && cluster.membership.voters == std::vector{member}) {
    changes_.pass(change.ticket, v1::Error{v1::ErrorCode::refused, "'" + change.member.name + "' is the last voter"});
  } else {
    change.changes_role = true;
    send_to_leader(change, {.kind = wants_vote ? Kind::promote : Kind::demote, .node = member});
  }
}

void MemberChanges::try_to_update(Change& change) {
  const v1::Member& wanted = change.member;
  NodeId moving;
  for (const auto& [node, member] : committed_members()) {
    if (member.address == wanted.address) {
      changes_.pass(change.ticket, member.name == wanted.name ? v1::Result<void>() : conflict_with(member));
      return;
    }
    moving = member.name == wanted.name ? node : moving;
  }
  if (moving.is_none()) {
    changes_.pass(change.ticket, unknown_member(wanted.name));
  } else {
    send_to_leader(change, {.kind = Kind::update, .node = moving, .urls = urls_of(wanted)});
  }
}

void MemberChanges::try_to_remove(Change& change) {
  const std::map<NodeId, v1::Member> members = committed_members();
  for (const auto& [node, member] : members) {
    change.leaving = change.leaving.is_none() && member.name == change.member.name ? node : change.leaving;
  }
  if (!members.contains(change.leaving) && do_groups_need_former_members()) {
    change.may_have_happened = true;
    try_again(change, "a group still needs a removed member for its majority");
  } else if (!members.contains(change.leaving)) {
    changes_.pass(change.ticket, {});
  } else if (members.size() == 1) {
    changes_.pass(change.ticket, v1::Error{v1::ErrorCode::refused, "'" + change.member.name + "' is the last member"});
  } else if (demote_(change.leaving)) {
    change.may_have_happened = true;
    try_again(change, "it still votes in a placed group");
  } else {
    send_to_leader(change, {.kind = Kind::remove, .node = change.leaving});
  }
}

bool MemberChanges::do_groups_need_former_members() const {
  const service::ClusterMembers& members = node_.member_sync().members();
  const consensus::Membership cluster = members.status().membership;
  const auto counts = [&](NodeId node) { return cluster.contains(node) && members.is_linked(node); };
  return std::ranges::any_of(node_.member_sync().following(), [&](const service::FollowingGroup& group) {
    if (group.status.is_changing_members || group.status.membership.voters.empty()) {
      return true;
    }
    return !(service::is_in_step(group.status, cluster) || service::has_quorum(group, counts));
  });
}

void MemberChanges::send_to_leader(Change& change, service::MemberChange wanted) {
  change.is_with_leader = true;
  node_.member_sync().members().change(std::move(wanted), change.deadline,
                                       service::ResponseCallback::to<&MemberChanges::on_response>(this, change.ticket));
}

void MemberChanges::on_response(std::uint64_t ticket, const service::Response& response) {
  using service::Outcome;
  if (changes_.find(ticket) == nullptr) {
    return;
  }
  Change& change = changes_.at(ticket);
  change.is_with_leader = false;
  switch (response.outcome) {
    case Outcome::ok:
      change.may_have_happened = true;
      change.changes_role ? attempt(change) : changes_.pass(change.ticket, {});
      return;
    case Outcome::too_many_members:
      changes_.pass(change.ticket,
                    v1::Error{v1::ErrorCode::refused,
                              "a cluster has at most " + std::to_string(consensus::kMaxMembers) + " members"});
      return;
    case Outcome::no_leader:
    case Outcome::catching_up:
    case Outcome::too_many_requests:
    case Outcome::peer_url_exists:
    case Outcome::member_not_found:
    case Outcome::learner_not_ready:
    case Outcome::not_a_learner:
    case Outcome::not_enough_started:
    case Outcome::unhealthy_cluster:
    case Outcome::member_is_needed: break;
    default: change.may_have_happened = true;
  }
  try_again(change, failure_reason(response));
}

void MemberChanges::try_again(Change& change, const std::string& reason) {
  change.is_paused = node_.context().clock.now() + node_.options().core.heartbeat_interval < change.deadline;
  if (!change.is_paused) {
    changes_.pass(change.ticket,
                  v1::Error{change.may_have_happened ? v1::ErrorCode::unknown : v1::ErrorCode::not_done,
                            "the change of member '" + change.member.name + "' did not complete in time: " + reason});
  }
}

/// Ends a rejected or stopped change, or retries a paused one. A timeout is ignored here: the current attempt has the
/// same deadline, and when it ends, try_again() fails the change with a more specific reason.
void MemberChanges::on_sweep(std::uint64_t, Change& change, service::CallStatus status) {
  if (status == service::CallStatus::rejected) {
    changes_.pass(change.ticket, v1::Error{v1::ErrorCode::not_done,
                                           std::to_string(kMaxAtOnce) + " membership changes are already pending"});
  } else if (status == service::CallStatus::stopped) {
    const bool is_done =
        is_removed_ && change.kind == Kind::remove && change.member.name == node_.options().published.name;
    const bool is_unknown = change.is_with_leader || change.may_have_happened;
    const v1::Error stopped{is_unknown ? v1::ErrorCode::unknown : v1::ErrorCode::stopped, "the node has stopped"};
    changes_.pass(change.ticket, is_done ? v1::Result<void>() : stopped);
  } else if (std::exchange(change.is_paused, false)) {
    attempt(change);
  }
}

void MemberChanges::shut_down(bool is_removed) {
  for (auto& [id, done] : std::exchange(stop_checks_, {})) {
    done(v1::Error{v1::ErrorCode::stopped, "the node has stopped"});
  }
  is_removed_ = is_removed;
  changes_.shut_down();
}

}  // namespace quorate::library
