#include "ranges/placement/replica_repair.h"

#include <algorithm>
#include <iterator>
#include <map>
#include <string>
#include <tuple>
#include <utility>
#include <vector>

#include "base/text.h"

namespace quorate::ranges::placement {
namespace {

bool needs_repair(const Range& range, std::size_t replicas) {
  const Descriptor& descriptor = range.descriptor();
  return descriptor.voters.size() != replicas || !descriptor.learners.empty() ||
         std::cmp_not_equal(std::ranges::count_if(range.voters, &Node::stays), replicas);
}

/// The sort key for repairs; lower is more urgent. It counts the failures that the range can still tolerate, its
/// up-to-date replicas, and its voters on nodes that are not leaving.
using Safety = std::tuple<std::ptrdiff_t, std::size_t, std::ptrdiff_t>;
Safety safety_of(const Range& range) {
  const auto majority = static_cast<std::ptrdiff_t>(majority_of(range.descriptor().voters.size()));
  return {static_cast<std::ptrdiff_t>(range.copies_up) - majority, range.copies_up,
          std::ranges::count_if(range.voters, &Node::stays)};
}

std::string reason_for_repair(const Range& range, ProjectedCluster& layout) {
  const Descriptor& descriptor = range.descriptor();
  for (const NodeId id : descriptor.voters) {
    const Node* const voter = layout.find(id);
    if (voter == nullptr || voter->is_dead()) {
      return voter == nullptr ? hex(id.value()) + " has left the cluster" : voter->name() + " is dead";
    }
  }
  if (const auto draining = std::ranges::find_if_not(range.voters, &Node::stays); draining != range.voters.end()) {
    return (*draining)->name() + " is draining";
  }
  if (descriptor.voters.size() != layout.options().replicas) {
    return "it has " + std::to_string(descriptor.voters.size()) + " replicas, and should have " +
           std::to_string(layout.options().replicas);
  }
  return "an earlier move was not finished";
}

/// Chooses the voters of one range.
class VoterChoice {
 public:
  VoterChoice(ProjectedCluster& layout, const Range& range)
      : layout_(layout), range_(range), wanted_(layout.options().replicas) {}

  /// Computes voters(). Returns false if the repair must wait because the best target node is busy with other moves.
  [[nodiscard]] bool make() {
    std::ranges::copy_if(range_.voters, std::back_inserter(voters_), &Node::stays);
    if (voters_.size() == wanted_) {
      add_learners();
    }
    while (voters_.size() > wanted_) {
      std::erase(voters_, worst_voter());
    }
    while (Node* const next = voters_.size() < wanted_ ? best_newcomer() : nullptr) {
      if (!layout_.may_receive(*next)) {
        return false;
      }
      voters_.push_back(next);
    }
    keep_irreplaceable();
    return true;
  }

  [[nodiscard]] Nodes voters() const { return voters_; }

 private:
  /// Adds the learners left by an unfinished move to the candidate voters. Keeping such a learner finishes the move;
  /// dropping it undoes the move.
  void add_learners() {
    for (const NodeId id : range_.descriptor().learners) {
      if (Node* const learner = layout_.find(id);
          learner != nullptr && learner->is_usable() && layout_.may_receive(*learner)) {
        voters_.push_back(learner);
      }
    }
  }

  [[nodiscard]] Node* worst_voter() const {
    return std::ranges::max(voters_, {}, [this](const Node* node) {
      const bool is_new = !range_.has_voter(*node);
      return std::tuple(!node->is_up(), range_.view->is_pending(node->view->id), locality_overlap(*node, voters_),
                        node->replicas + (is_new ? 1 : 0), is_new, node != range_.leader);
    });
  }

  /// Returns the best node for a new replica. Spreading replicas over zones and hosts matters most: if the best-placed
  /// node is busy, the range waits for it rather than moving twice. Among otherwise equal nodes an existing learner is
  /// preferred, because it may already have the data.
  [[nodiscard]] Node* best_newcomer() const {
    const auto cost = [this](const Node& node) {
      return std::tuple(locality_overlap(node, voters_), !layout_.has_room(node, range_), !layout_.may_receive(node),
                        !range_.descriptor().has_member(node.view->id), node.replicas, node.size_bytes);
    };
    Node* best = nullptr;
    for (Node* const node : layout_.usable()) {
      if (std::ranges::find(voters_, node) == voters_.end() && (best == nullptr || cost(*node) < cost(*best))) {
        best = node;
      }
    }
    return best;
  }

  /// If too few voters were chosen, adds back the current voters that are draining. Then adds back a dead one, since it
  /// may return, unless that would increase the quorum size.
  /// An unlisted voter is kept only until each listed node has a replica.
  void keep_irreplaceable() {
    const auto listed =
        std::ranges::count_if(layout_.nodes(), [](const Node& node) { return !node.view->is_unlisted; });
    const std::size_t wanted_after_removal = std::clamp<std::size_t>(static_cast<std::size_t>(listed), 1, wanted_);
    for (const NodeView::Health health : {NodeView::Health::up, NodeView::Health::down}) {
      for (Node* const voter : range_.voters) {
        if (voters_.size() < (voter->view->is_unlisted ? wanted_after_removal : wanted_) && voter->view->is_draining &&
            voter->view->health == health) {
          voters_.push_back(voter);
        }
      }
    }
    for (Node* const voter : range_.voters) {
      const bool needs_odd_count = voters_.size() < wanted_ && voters_.size() % 2 == 0;
      if (needs_odd_count && voter->is_dead() && !voter->view->is_draining) {
        voters_.push_back(voter);
      }
    }
  }

  ProjectedCluster& layout_;
  const Range& range_;
  const std::size_t wanted_;
  std::vector<Node*> voters_;
};

bool changes_members(const Range& range, Nodes voters) {
  return !range.descriptor().learners.empty() || voters.size() != range.descriptor().voters.size() ||
         !std::ranges::all_of(voters, [&range](const Node* voter) { return range.has_voter(*voter); });
}

}  // namespace

bool repair(ProjectedCluster& layout) {
  std::map<Safety, std::vector<Range*>> by_safety;
  for (Range& range : layout.ranges()) {
    if (range.is_free && needs_repair(range, layout.options().replicas)) {
      by_safety[safety_of(range)].push_back(&range);
    }
  }
  bool is_done = true;
  for (const auto& [safety, ranges] : by_safety) {
    for (Range* const range : ranges) {
      if (!layout.may_move()) {
        return false;
      }
      VoterChoice choice(layout, *range);
      if (!choice.make()) {
        is_done = false;
        if (std::ranges::none_of(layout.usable(), [&](const Node* node) { return layout.may_receive(*node); })) {
          return false;
        }
        continue;
      }
      const Nodes voters = choice.voters();
      if (changes_members(*range, voters) &&
          std::cmp_greater_equal(std::ranges::count_if(voters, &Node::is_up), majority_of(voters.size()))) {
        layout.move(*range, voters, reason_for_repair(*range, layout));
      }
    }
  }
  return is_done;
}

}  // namespace quorate::ranges::placement
