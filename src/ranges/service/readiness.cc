#include "ranges/service/readiness.h"

#include <algorithm>
#include <vector>

#include "ranges/service/membership_voter_changer.h"

namespace quorate::ranges {

std::string Readiness::missing() const {
  const auto ranges = [](std::size_t count) { return std::to_string(count) + (count == 1 ? " range" : " ranges"); };
  if (const std::size_t lacking = cluster_.count_lacking_here(); lacking > 0) {
    return "it is waiting for the data of " + ranges(lacking);
  }
  if (!is_new()) {
    return "";
  }
  if (const std::size_t unrepaired = count_unrepaired(); unrepaired > 0) {
    return "it is new and is waiting for the repair of " + ranges(unrepaired);
  }
  return awaits_vote() ? "it is new and is waiting for the cluster to change its voters" : "";
}

bool Readiness::has_just_joined() const { return is_new() && count_unrepaired() == 0 && !awaits_vote(); }

bool Readiness::is_new() const {
  const auto own = range_table_.nodes.find(context_.self);
  return own != range_table_.nodes.end() && own->second.is_new;
}

/// Counts the ranges that still need repair. A voter that is merely down counts as lost, because its disk may have been
/// wiped before the operator removes it. But too few voters are tolerated if no other node could host the missing
/// replica.
std::size_t Readiness::count_unrepaired() const {
  const std::vector<NodeView> nodes = cluster_.nodes();
  const auto usable = std::ranges::count_if(
      nodes, [](const NodeView& node) { return node.health != NodeView::Health::dead && !node.is_draining; });
  const auto wanted = std::min(static_cast<std::ptrdiff_t>(context_.options.placement.replicas), usable);
  const auto is_up = [&nodes](NodeId voter) {
    const auto node = std::ranges::find(nodes, voter, &NodeView::id);
    return node != nodes.end() && node->health == NodeView::Health::up;
  };
  const auto is_member = [&nodes](NodeId voter) { return std::ranges::count(nodes, voter, &NodeView::id) != 0; };
  const auto is_unrepaired = [&](const auto& entry) {
    const Descriptor& range = entry.second.descriptor;
    if (range_table_.has_gap_after(range) || !std::ranges::all_of(range.voters, is_member)) {
      return true;
    }
    return std::ranges::count_if(range.voters, is_up) < wanted ||
           (range.is_joint && !std::ranges::all_of(range.voters, is_up));
  };
  return static_cast<std::size_t>(std::ranges::count_if(range_table_.ranges, is_unrepaired));
}

/// A node joins as a learner, and small ranges can be repaired before it is promoted. If a script then wiped the next
/// node, the membership group or the range table would lose one of its two voters, and so its majority.
bool Readiness::awaits_vote() const {
  if (!context_.options.chooses_voters || range_table_.ranges.empty()) {
    return false;  // this key space changes no voters
  }
  return awaits_vote_change(context_.node, cluster_.nodes()) || context_.node.member_sync().missing_vote().has_value();
}

}  // namespace quorate::ranges
