#include "simulator/play/member_changes.h"

#include <algorithm>

namespace quorate::play {
namespace {

using consensus::Membership;

std::optional<Membership> without_member(Membership membership, NodeId node) {
  const bool was_member = std::erase(membership.voters, node) + std::erase(membership.learners, node) > 0;
  return was_member ? std::optional(membership) : std::nullopt;
}

/// Returns the next membership on the way to adding `nodes`: they become learners first, and then voters. Returns
/// nullopt while one of them is still catching up.
std::optional<Membership> with_members(const consensus::Core& leader, const std::vector<NodeId>& nodes) {
  const consensus::CoreStatus status = leader.status();
  const std::vector<consensus::MemberProgress> progress = leader.progress();
  Membership target = status.membership;
  for (const NodeId node : nodes) {
    const auto known = std::ranges::find(progress, node, &consensus::MemberProgress::node);
    if (!target.contains(node)) {
      target.learners.push_back(node);
    } else if (!target.is_voter(node) && known != progress.end() && known->match >= status.commit) {
      std::erase(target.learners, node);
      target.voters.push_back(node);
    } else {
      return std::nullopt;
    }
  }
  std::ranges::sort(target.voters);
  std::ranges::sort(target.learners);
  return target;
}

}  // namespace

NodeId leader_of(const scenarios::Cluster& cluster) {
  NodeId leader;
  Term term;
  for (const NodeId node : cluster.node_ids()) {
    if (!cluster.is_alive(node)) {
      continue;
    }
    const consensus::CoreStatus status = cluster.core(node).status();
    if (status.role == consensus::Role::leader && (leader.is_none() || status.term > term)) {
      leader = node;
      term = status.term;
    }
  }
  return leader;
}

bool MemberChanges::remove(const scenarios::Cluster& cluster, NodeId node) {
  const NodeId leader = leader_of(cluster);
  if (leader.is_none() || leaving_.contains(node)) {
    return false;
  }
  const Membership membership = cluster.core(leader).status().membership;
  const auto stays = [this, node](NodeId voter) { return voter != node && !leaving_.contains(voter); };
  if (!membership.contains(node) || std::ranges::none_of(membership.voters, stays)) {
    return false;
  }
  end_joining(node);
  leaving_.insert(node);
  return true;
}

NodeId MemberChanges::next_node(const scenarios::Cluster& cluster) const {
  const std::optional<Change> change = next(cluster);
  return change ? change->node : NodeId();
}

NodeId MemberChanges::advance(scenarios::Cluster& cluster) {
  const std::optional<Change> change = next(cluster);
  if (!change) {
    return {};
  }
  if (!change->target) {
    leaving_.erase(change->node);
    removed_.insert(change->node);
    return change->node;
  }
  cluster.reconfigure(leader_of(cluster), *change->target);
  for (const NodeId voter : change->target->voters) {
    end_joining(voter);
  }
  return {};
}

std::optional<MemberChanges::Change> MemberChanges::next(const scenarios::Cluster& cluster) const {
  const NodeId leader = joining_.empty() && leaving_.empty() ? NodeId() : leader_of(cluster);
  if (leader.is_none()) {
    return std::nullopt;
  }
  const consensus::CoreStatus status = cluster.core(leader).status();
  if (status.is_changing_members || status.membership.is_joint() || status.commit.is_none()) {
    return std::nullopt;
  }
  if (!leaving_.empty()) {
    return Change{*leaving_.begin(), without_member(status.membership, *leaving_.begin())};
  }
  for (const std::vector<NodeId>& nodes : joining_) {
    if (std::optional<Membership> target = with_members(cluster.core(leader), nodes)) {
      return Change{nodes.front(), std::move(target)};
    }
  }
  return std::nullopt;
}

void MemberChanges::end_joining(NodeId node) {
  for (std::vector<NodeId>& nodes : joining_) {
    std::erase(nodes, node);
  }
  std::erase(joining_, std::vector<NodeId>());
}

}  // namespace quorate::play
