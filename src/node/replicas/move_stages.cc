#include "node/replicas/move_stages.h"

#include <algorithm>
#include <iterator>

namespace quorate::node {
namespace {

/// A learner that lacks at most this many committed entries has caught up.
constexpr std::uint64_t kEntriesOfCaughtUp = 256;

/// The membership with these voters, in which the other nodes of `target` are learners.
consensus::Membership with_voters(const std::vector<NodeId>& voters, const consensus::Membership& target) {
  consensus::Membership members{.voters = voters, .outgoing_voters = {}, .learners = {}};
  std::ranges::set_difference(target.all_nodes(), voters, std::back_inserter(members.learners));
  return members;
}

/// True if the move takes the vote from a disconnected member.
bool replaces_disconnected_voter(const MoveFacts& facts, const consensus::Membership& target) {
  return std::ranges::any_of(facts.disconnected, [&](NodeId node) {
    return facts.status.membership.is_voter(node) && !target.is_voter(node);
  });
}

/// A learner that may have forgotten a vote stays in repair until every voter has told it its term (log_repair.h). If
/// the move replaces a dead voter, the two would wait for each other forever. So the learner is promoted first. That is
/// safe, because it counts for no quorum until it is repaired, and the ready voters must be a majority without it.
bool may_become_voter(NodeId node, const MoveFacts& facts, const consensus::Membership& target) {
  return std::ranges::count(facts.ready, node) != 0 ||
         (std::ranges::count(facts.in_repair, node) != 0 && replaces_disconnected_voter(facts, target));
}

}  // namespace

MoveFacts move_facts_of(const group::Replica& leader, LogIndex min_match) {
  MoveFacts facts{.self = leader.self(), .status = leader.status(), .ready = {leader.self()}};
  for (const consensus::MemberProgress& member : leader.progress()) {
    const bool has_caught_up = !member.match.is_none() &&
                               member.match.value() + kEntriesOfCaughtUp >= facts.status.commit.value() &&
                               member.match >= min_match;
    if (!leader.linked_since(member.node)) {
      facts.disconnected.push_back(member.node);
    } else if (has_caught_up) {
      (member.is_in_repair ? facts.in_repair : facts.ready).push_back(member.node);
    }
  }
  return facts;
}

MoveStage next_stage(const MoveFacts& facts, const consensus::Membership& target) {
  const consensus::Membership& present = facts.status.membership;
  if (facts.status.is_changing_members || present.is_joint()) {
    return MoveWaits{};
  }
  if (consensus::Membership learning = with_voters(present.voters, target); present.learners != learning.learners) {
    return learning;
  }
  if (present.voters == target.voters) {
    return MoveIsDone{};
  }
  const auto is_ready = [&facts](NodeId node) { return std::ranges::count(facts.ready, node) != 0; };
  const auto may_vote = [&](NodeId node) { return present.is_voter(node) || may_become_voter(node, facts, target); };
  std::vector<NodeId> voters = target.voters;
  if (!facts.is_reported || !std::ranges::all_of(voters, may_vote) ||
      2 * std::ranges::count_if(voters, is_ready) <= std::ssize(voters)) {
    return MoveWaits{};
  }
  if (!target.is_voter(facts.self)) {
    const auto successor =
        std::ranges::find_if(voters, [&](NodeId node) { return present.is_voter(node) && is_ready(node); });
    if (successor != voters.end()) {
      return *successor;
    }
    // This node, the leader, stays a voter until one of the new voters can take over leadership.
    voters.insert(std::ranges::upper_bound(voters, facts.self), facts.self);
  }
  return with_voters(voters, target);
}

}  // namespace quorate::node
