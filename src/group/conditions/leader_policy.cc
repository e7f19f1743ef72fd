#include "group/conditions/leader_policy.h"

#include <algorithm>
#include <tuple>

namespace quorate::group {

std::string_view text_of(MoveReason reason) {
  switch (reason) {
    case MoveReason::disk: return "this member's disk is slow or nearly full, or its storage engine hangs";
    case MoveReason::links: return "it reaches more members";
    case MoveReason::slow: return "this member responds much later than the others";
    case MoveReason::priority: return "it has a higher leader priority";
    case MoveReason::latency: break;
  }
  return "it is much nearer to a quorum";
}

std::optional<LeaderMove> choose_leader(const Candidate& leader, std::span<const Candidate> others) {
  const auto rank = [](const Candidate& one) {
    return std::tuple(-one.disk_trouble, one.reached_members, !one.is_slow, one.priority, -one.cost);
  };
  const auto best = std::ranges::max_element(others, {}, rank);
  if (best == others.end() || rank(*best) <= rank(leader)) {
    return std::nullopt;
  }
  MoveReason reason = MoveReason::latency;
  if (best->disk_trouble != leader.disk_trouble) {
    reason = MoveReason::disk;
  } else if (best->reached_members != leader.reached_members) {
    reason = MoveReason::links;
  } else if (best->is_slow != leader.is_slow) {
    reason = MoveReason::slow;
  } else if (best->priority != leader.priority) {
    reason = MoveReason::priority;
  }
  if (reason == MoveReason::latency && !is_much_faster(best->cost, leader.cost)) {
    return std::nullopt;
  }
  return LeaderMove{best->node, reason};
}

}  // namespace quorate::group
