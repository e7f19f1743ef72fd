#include "ranges/service/policy/move_stages.h"

#include <algorithm>
#include <iterator>

namespace quorate::ranges {

MoveStage next_stage(const MoveFacts& facts, const std::vector<NodeId>& target) {
  const consensus::Membership& present = facts.status.membership;
  if (facts.status.is_changing_members || present.is_joint()) {
    return MoveWaits{};
  }
  std::vector<NodeId> missing;
  std::ranges::set_difference(target, present.voters, std::back_inserter(missing));
  if (present.learners != missing) {
    return consensus::Membership{.voters = present.voters, .outgoing_voters = {}, .learners = missing};
  }
  if (present.voters == target) {
    return MoveIsDone{};
  }
  const auto is_ready = [&facts](NodeId node) {
    return node == facts.self || std::ranges::binary_search(facts.ready, node);
  };
  const auto ready = static_cast<std::size_t>(std::ranges::count_if(target, is_ready));
  if (!facts.is_reported || !std::ranges::all_of(missing, is_ready) || 2 * ready <= target.size()) {
    return MoveWaits{};
  }
  std::vector<NodeId> voters = target;
  if (!std::ranges::binary_search(target, facts.self)) {
    const auto successor =
        std::ranges::find_if(target, [&](NodeId node) { return present.is_voter(node) && is_ready(node); });
    if (successor != target.end()) {
      return *successor;
    }
    // This node, the leader, stays a voter until one of the new voters can take over leadership.
    voters.insert(std::ranges::upper_bound(voters, facts.self), facts.self);
  }
  return consensus::Membership{.voters = voters, .outgoing_voters = {}, .learners = {}};
}

}  // namespace quorate::ranges
