#include "service/change_safety_checks.h"

#include <algorithm>
#include <map>
#include <utility>

#include "base/text.h"
#include "consensus/contract/membership_codec.h"
#include "consensus/quorum/quorum.h"

namespace quorate::service {
namespace {

using consensus::Membership;
using consensus::MemberUrls;
using Kind = MemberChange::Kind;

void insert(std::vector<NodeId>& nodes, NodeId node) {
  const auto at = std::ranges::lower_bound(nodes, node);
  if (at == nodes.end() || *at != node) {
    nodes.insert(at, node);
  }
}

std::size_t count_started(const std::vector<NodeId>& voters, const MemberView& view) {
  return static_cast<std::size_t>(std::ranges::count_if(voters, view.has_started));
}

std::size_t count_linked(const std::vector<NodeId>& voters, const MemberView& view) {
  return static_cast<std::size_t>(std::ranges::count_if(voters, view.is_linked));
}

std::size_t count_steady(const std::vector<NodeId>& voters, const MemberView& view) {
  return static_cast<std::size_t>(std::ranges::count_if(voters, view.is_steady));
}

/// True if one of `urls` belongs to another member.
bool is_taken(std::string_view urls, NodeId node, const MemberView& view) {
  const std::vector<std::string_view> wanted = split(urls, ',');
  return std::ranges::any_of(view.member_urls, [&](const MemberUrls& member) {
    const std::vector<std::string_view> known = split(member.urls, ',');
    return member.node != node && view.membership.contains(member.node) &&
           std::ranges::find_first_of(known, wanted) != known.end();
  });
}

/// The voters, and the learners that will be promoted automatically.
std::vector<NodeId> present_and_future_voters(const MemberView& view) {
  std::vector<NodeId> voters = view.membership.voters;
  for (const MemberUrls& member : view.member_urls) {
    if (member.will_vote && view.membership.contains(member.node)) {
      insert(voters, member.node);
    }
  }
  return voters;
}

/// The first outcome that is not `ok`.
Outcome both(Outcome first, Outcome second) { return first == Outcome::ok ? second : first; }

Outcome check_fit(std::size_t voters, const MemberView& view) {
  return view.quorum_sizes.fit(voters) ? Outcome::ok : Outcome::quorums_do_not_fit;
}

/// Checks that one more voter may be added to `voters`: the voters that have started must form a quorum of the enlarged
/// set. They need not be reachable now (M-13 in docs/internals/scenarios.md). A single-member cluster may always add a
/// second member.
Outcome check_started(const MemberView& view, const std::vector<NodeId>& voters, bool newcomer_has_started) {
  const std::size_t started = count_started(voters, view) + (newcomer_has_started ? 1 : 0);
  const bool is_second_of_one = voters.size() == 1 && started >= 1;
  const std::size_t needed = view.quorum_sizes.larger_of(voters.size() + 1);
  return is_second_of_one || started >= needed ? Outcome::ok : Outcome::not_enough_started;
}

Outcome check_linked(const std::vector<NodeId>& voters, const MemberView& view) {
  return count_linked(voters, view) < view.quorum_sizes.larger_of(voters.size()) ? Outcome::unhealthy_cluster
                                                                                 : Outcome::ok;
}

/// Checks that the steadily connected voters still form a quorum after a member is added, even if it never starts.
/// The check also applies when adding a learner, because a learner may be promoted.
Outcome check_steady_for_addition(const std::vector<NodeId>& voters, const MemberView& view) {
  const bool is_enough =
      voters.size() == 1 || count_steady(voters, view) >= view.quorum_sizes.larger_of(voters.size() + 1);
  return is_enough ? Outcome::ok : Outcome::unhealthy_cluster;
}

/// Checks whether the remaining voters can still form a quorum if the voter `node` is removed. Strict mode counts only
/// voters that have started and, if `node` is reachable, only those that are steadily connected.
Outcome check_removal(NodeId node, const MemberView& view) {
  std::vector<NodeId> rest = view.membership.voters;
  std::erase(rest, node);
  if (rest.empty()) {
    return Outcome::not_enough_started;
  }
  if (check_fit(rest.size(), view) != Outcome::ok) {
    return Outcome::quorums_do_not_fit;
  }
  const std::size_t needed = view.quorum_sizes.larger_of(rest.size());
  if (!view.is_strict) {
    return Outcome::ok;
  }
  if (count_started(rest, view) < needed) {
    return Outcome::not_enough_started;
  }
  return view.is_linked(node) && count_steady(rest, view) < needed ? Outcome::unhealthy_cluster : Outcome::ok;
}

/// etcd's rule: the learner has at least nine tenths of the committed entries.
bool is_in_sync(NodeId node, const MemberView& view) {
  const auto found = std::ranges::find(view.progress, node, &consensus::MemberProgress::node);
  return found != view.progress.end() && found->match.value() * 10 >= view.commit.value() * 9;
}

/// True if a service spreads its data over the members. A learner then exists to store data, not to become a voter. So
/// the usual checks for adding a learner are skipped: a new one may be needed precisely because a voter is dead.
bool has_work_for_learners(const MemberView& view) { return view.needs && view.needs(NodeId()); }

Outcome plan_addition(const MemberChange& change, const MemberView& view, Membership& target) {
  if (view.membership.contains(change.node)) {
    return Outcome::ok;  // a repeated request: the member exists already
  }
  if (is_taken(change.urls, change.node, view)) {
    return Outcome::peer_url_exists;
  }
  if (view.membership.all_nodes().size() >= consensus::kMaxMembers) {
    return Outcome::too_many_members;
  }
  const std::vector<NodeId> voters = present_and_future_voters(view);
  if (change.kind == Kind::add_learner) {
    const std::size_t learners = view.membership.all_nodes().size() - voters.size();
    insert(target.learners, change.node);
    if (has_work_for_learners(view)) {
      return Outcome::ok;
    }
    if (change.max_learners != 0 && learners >= change.max_learners) {
      return Outcome::too_many_learners;
    }
    return view.is_strict ? check_steady_for_addition(voters, view) : Outcome::ok;
  }
  insert(target.learners, change.node);
  const Outcome fits = check_fit(voters.size() + 1, view);
  return view.is_strict ? both(fits, both(check_started(view, voters, false), check_steady_for_addition(voters, view)))
                        : fits;
}

/// Plans the replacement of a lost member by a new learner. The checks for adding a member are skipped, because the
/// cluster does not grow and the lost member was already unavailable for quorums.
Outcome plan_replacement(const MemberChange& change, const MemberView& view, Membership& target) {
  if (view.membership.contains(change.node)) {
    return Outcome::ok;  // a repeated request
  }
  if (!view.membership.contains(change.replaced)) {
    return Outcome::member_not_found;
  }
  if (view.is_linked(change.replaced) || is_taken(change.urls, change.replaced, view)) {
    return Outcome::peer_url_exists;
  }
  std::erase(target.learners, change.replaced);
  insert(target.learners, change.node);
  return std::erase(target.voters, change.replaced) > 0 ? check_removal(change.replaced, view) : Outcome::ok;
}

Outcome plan_promotion(const MemberChange& change, const MemberView& view, Membership& target) {
  if (!std::ranges::binary_search(view.membership.learners, change.node)) {
    return view.membership.contains(change.node) ? Outcome::not_a_learner : Outcome::member_not_found;
  }
  if (check_fit(view.membership.voters.size() + 1, view) != Outcome::ok) {
    return Outcome::quorums_do_not_fit;
  }
  if (!is_in_sync(change.node, view)) {
    return Outcome::learner_not_ready;
  }
  std::erase(target.learners, change.node);
  insert(target.voters, change.node);
  return both(check_started(view, view.membership.voters, view.has_started(change.node)),
              check_linked(target.voters, view));
}

Outcome plan_set(const MemberChange& change, const MemberView& view, Membership& target) {
  if (check_fit(change.voters.size(), view) != Outcome::ok) {
    return Outcome::quorums_do_not_fit;
  }
  for (const NodeId node : change.voters) {
    if (!view.membership.contains(node)) {
      return Outcome::member_not_found;
    }
    if (!view.membership.is_voter(node) && !is_in_sync(node, view)) {
      return Outcome::learner_not_ready;
    }
    std::erase(target.learners, node);
  }
  target.voters = change.voters;
  if (count_started(target.voters, view) < view.quorum_sizes.larger_of(target.voters.size())) {
    return Outcome::not_enough_started;
  }
  return check_linked(target.voters, view);
}

bool has(const std::vector<NodeId>& nodes, NodeId node) { return std::ranges::binary_search(nodes, node); }

/// Plans to make a voter a learner. If `change.successor` is set, that node becomes a voter in the same change, so a
/// crash cannot leave the group with one voter too many or too few.
Outcome plan_demotion(const MemberChange& change, const MemberView& view, Membership& target) {
  if (!view.membership.contains(change.node)) {
    return Outcome::member_not_found;
  }
  std::vector<NodeId> voters = view.membership.voters;
  if (std::erase(voters, change.node) == 0) {
    return Outcome::ok;  // a repeated request
  }
  if (!change.successor.is_none()) {
    if (view.membership.is_voter(change.successor)) {
      return Outcome::not_a_learner;
    }
    insert(voters, change.successor);
  }
  insert(target.learners, change.node);
  return voters.empty() ? Outcome::not_enough_started : plan_set({.kind = Kind::set, .voters = voters}, view, target);
}

/// Returns the nodes in `voters` and `learners` that are not voters of `membership`.
std::vector<NodeId> others(const Membership& membership, const std::vector<NodeId>& voters,
                           const std::vector<NodeId>& learners) {
  std::vector<NodeId> nodes;
  for (const auto* const list : {&voters, &learners}) {
    for (const NodeId node : *list) {
      if (!has(membership.voters, node)) {
        insert(nodes, node);
      }
    }
  }
  return nodes;
}

/// Plans a `follow` change, which mirrors another group's membership, for a group with weighted voters. A new member
/// that has caught up takes the place and the weight of a voter that has left. Until then the old voter keeps its vote,
/// even if it has long been unreachable, because dropping it would change the quorums that the operator chose.
Outcome plan_following_with_weights(const MemberChange& change, const MemberView& view, Membership& target) {
  const Membership& now = view.membership;
  target = now;
  std::erase_if(target.weights, [&now](const auto& one) { return !has(now.voters, one.node); });
  auto next = change.voters.begin();
  for (const NodeId former : now.voters) {
    if (has(change.voters, former)) {
      continue;
    }
    next = std::find_if(next, change.voters.end(), [&](NodeId node) {
      return !has(now.voters, node) && is_in_sync(node, view) && view.is_linked(node);
    });
    if (next == change.voters.end()) {
      break;
    }
    quorum::VoterWeight weight = *quorum::find_weight(now.weights, former);
    weight.node = *next++;
    std::erase(target.voters, former);
    insert(target.voters, weight.node);
    target.weights.insert(std::ranges::upper_bound(target.weights, weight), weight);
  }
  target.learners = others(target, change.voters, change.learners);
  if (target.voters == now.voters) {
    target.weights = now.weights;
    return Outcome::ok;
  }
  const auto vote_of = [&view](NodeId node) {
    return view.is_linked(node) ? quorum::Vote::granted : quorum::Vote::rejected;
  };
  return quorum::outcome_of({target.voters, {}, target.weights}, vote_of) == quorum::Outcome::won
             ? Outcome::ok
             : Outcome::unhealthy_cluster;
}

/// Plans the next step that makes this group's membership match another group's. A new member begins as a learner. When
/// all future voters have caught up, they get their votes, and the removed members leave in the same step. Until then a
/// removed member keeps its vote, because its replacement may never catch up; it loses the vote early only if it has
/// long been unreachable. A voter that is only demoted to learner keeps its vote until that step, even if it is
/// unreachable.
Outcome plan_following(const MemberChange& change, const MemberView& view, Membership& target) {
  if (!view.membership.weights.empty()) {
    return plan_following_with_weights(change, view, target);
  }
  target = {.voters = {}, .outgoing_voters = {}, .learners = change.learners};
  for (const NodeId node : change.voters) {
    const bool is_ready = view.membership.is_voter(node) || (is_in_sync(node, view) && view.is_linked(node));
    insert(is_ready ? target.voters : target.learners, node);
  }
  if (target.voters.size() < change.voters.size()) {
    for (const NodeId node : view.membership.voters) {
      const bool may_return = !view.is_gone(node) || has(change.learners, node);
      if (!std::ranges::binary_search(target.voters, node) && may_return) {
        std::erase(target.learners, node);
        insert(target.voters, node);
      }
    }
  }
  if (target.voters == view.membership.voters) {
    return Outcome::ok;  // only the learners change
  }
  return both(check_fit(target.voters.size(), view), check_linked(target.voters, view));
}

/// True if the group has changed since the sender of a `follow` request looked at it. The request could undo that
/// change.
bool is_overtaken(const MemberChange& change, const MemberView& view) {
  return change.expected && *change.expected != view.membership;
}

Outcome plan_target(const MemberChange& change, const MemberView& view, Membership& target) {
  switch (change.kind) {
    case Kind::add:
    case Kind::add_learner: return plan_addition(change, view, target);
    case Kind::replace: return plan_replacement(change, view, target);
    case Kind::promote: return plan_promotion(change, view, target);
    case Kind::demote: return plan_demotion(change, view, target);
    case Kind::set: return plan_set(change, view, target);
    case Kind::follow: return is_overtaken(change, view) ? Outcome::ok : plan_following(change, view, target);
    case Kind::remove:
      if (!view.membership.contains(change.node)) {
        return Outcome::member_not_found;
      }
      if (std::erase(target.learners, change.node) > 0) {
        return Outcome::ok;
      }
      std::erase(target.voters, change.node);
      return check_removal(change.node, view);
    case Kind::update:
      if (!view.membership.contains(change.node)) {
        return Outcome::member_not_found;
      }
      return is_taken(change.urls, change.node, view) ? Outcome::peer_url_exists : Outcome::ok;
  }
  return Outcome::failed;
}

/// True if `group`, whose members follow the cluster's, stays available when the cluster changes to `target`. The
/// operator may shut down a removed voter as soon as the change returns. So `group` must have a quorum without that
/// voter, or be able to remove the voter first. In the second case the response waits for that removal
/// (member_changer.h).
bool is_safe_for(const FollowingGroup& group, const Membership& target, const MemberView& view) {
  if (group.status.leader.is_none()) {
    return false;
  }
  if (has_quorum(group, [&](NodeId node) { return target.contains(node) && view.is_linked(node); })) {
    return true;
  }
  const Membership& own = group.status.membership;
  const auto can_take_weight = [&](NodeId node) { return !own.is_voter(node) && view.is_linked(node); };
  const bool can_change = is_in_step(group.status, view.membership) && has_quorum(group, view.is_linked);
  return can_change && (own.weights.empty() || std::ranges::any_of(target.voters, can_take_weight));
}

bool is_safe_for_other_groups(const Membership& target, const MemberView& view) {
  return !view.is_strict || std::ranges::includes(target.voters, view.membership.voters) ||
         std::ranges::all_of(view.following, [&](const auto& group) { return is_safe_for(group, target, view); });
}

/// If a service still needs a member that `target` would remove, returns the reason.
std::optional<std::string> find_need(const Membership& target, const MemberView& view) {
  for (const FollowingGroup& group : view.disabled) {
    if (view.is_strict && has_quorum(group, [&](NodeId node) { return view.membership.contains(node); }) &&
        !has_quorum(group, [&](NodeId node) { return target.contains(node); })) {
      return "quorate: a disabled service would lose its quorum, and `quorate doctor` names it; enable it during the "
             "change, or give up its data with --strict-reconfig-check=false";
    }
  }
  std::vector<NodeId> leaving = view.membership.all_nodes();
  std::erase_if(leaving, [&target](NodeId node) { return target.contains(node); });
  if (leaving.empty() || !view.needs) {
    return std::nullopt;
  }
  return view.needs(leaving.size() == 1 ? leaving.front() : NodeId());
}

}  // namespace

bool is_in_step(const consensus::CoreStatus& group, const Membership& members) {
  return !group.is_changing_members && !group.membership.is_joint() &&
         follows(group.membership, members.voters, members.learners);
}

bool has_quorum(const FollowingGroup& group, const std::function<bool(NodeId)>& counts) {
  const Membership& members = group.status.membership;
  if (!group.quorum_sizes.are_majorities()) {
    const auto is_enough = [&](const std::vector<NodeId>& voters) {
      return std::cmp_greater_equal(std::ranges::count_if(voters, counts), group.quorum_sizes.larger_of(voters.size()));
    };
    return is_enough(members.voters) && (!members.is_joint() || is_enough(members.outgoing_voters));
  }
  const auto vote_of = [&](NodeId node) { return counts(node) ? quorum::Vote::granted : quorum::Vote::rejected; };
  return quorum::outcome_of({members.voters, members.outgoing_voters, members.weights}, vote_of) ==
         quorum::Outcome::won;
}

bool follows(const Membership& group, const std::vector<NodeId>& voters, const std::vector<NodeId>& learners) {
  if (group.weights.empty()) {
    return group.voters == voters && group.learners == learners;
  }
  const bool has_left = !std::ranges::includes(voters, group.voters);
  const bool has_come = !std::ranges::includes(group.voters, voters);
  return !(has_left && has_come) && group.learners == others(group, voters, learners);
}

bool has_happened(const MemberChange& change, const Membership& committed) {
  switch (change.kind) {
    case Kind::add:
    case Kind::replace:
    case Kind::add_learner: return committed.contains(change.node);
    case Kind::remove: return !committed.contains(change.node);
    case Kind::promote: return committed.is_voter(change.node);
    case Kind::demote: return has(committed.learners, change.node) && !committed.is_voter(change.node);
    case Kind::set: return committed.voters == change.voters;
    case Kind::follow: return follows(committed, change.voters, change.learners);
    case Kind::update: return false;
  }
  return false;
}

NodeId successor_of(NodeId self, const MemberChange& change, const MemberView& view) {
  if (change.kind != Kind::follow || is_overtaken(change, view)) {
    return {};
  }
  // A leader that remains a member needs no successor.
  if (has(change.voters, self) || has(change.learners, self)) {
    return {};
  }
  const auto next = std::ranges::find_if(change.voters, [&](NodeId node) {
    return view.membership.is_voter(node) && is_in_sync(node, view) && view.is_linked(node);
  });
  return next == change.voters.end() ? NodeId() : *next;
}

MemberPlan plan_member_change(const MemberChange& change, const MemberView& view) {
  MemberPlan plan{.refusal = Outcome::ok, .target = view.membership, .member_urls = {}};
  plan.refusal = plan_target(change, view, plan.target);
  if (std::optional<std::string> reason = plan.refusal == Outcome::ok ? find_need(plan.target, view) : std::nullopt) {
    plan.refusal = Outcome::member_is_needed;
    plan.reason = std::move(*reason);
  }
  if (plan.refusal == Outcome::ok && !is_safe_for_other_groups(plan.target, view)) {
    plan.refusal = Outcome::unhealthy_cluster;
    plan.is_unsafe_for_other_group = true;
  }
  if (change.kind == Kind::follow) {
    return plan;  // member URLs are stored only in the log of the followed group
  }
  std::map<NodeId, MemberUrls> member_urls;
  for (const MemberUrls& member : view.member_urls) {
    if (view.membership.contains(member.node)) {
      member_urls[member.node] = member;
    }
  }
  if (!change.urls.empty()) {
    MemberUrls& member = member_urls[change.node];
    member.node = change.node;
    member.urls = change.urls;
    member.will_vote |= change.kind == Kind::add || has(present_and_future_voters(view), change.replaced);
  }
  for (auto& [node, member] : member_urls) {
    // `will_vote` marks a learner that is to become a voter. The change that promotes the learner keeps it set: nodes
    // see the new value before the promotion takes effect, and the learner may get client requests in between.
    member.will_vote &= std::ranges::binary_search(plan.target.learners, node) ||
                        std::ranges::binary_search(view.membership.learners, node);
    member.will_vote &= change.kind != Kind::demote || node != change.node;
    plan.member_urls.push_back(std::move(member));
  }
  return plan;
}

}  // namespace quorate::service
