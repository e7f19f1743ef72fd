#include "ranges/placement/leader_balance.h"

#include <algorithm>
#include <cstdlib>
#include <string>
#include <tuple>
#include <utility>
#include <vector>

#include "ranges/placement/range_swap.h"

namespace quorate::ranges::placement {
namespace {

/// Two nodes may differ by this percentage of the mean number of leaders.
constexpr std::int64_t kLeaderTolerancePercent = 3;

class LeaderBalance {
 public:
  explicit LeaderBalance(ProjectedCluster& layout)
      : layout_(layout),
        nodes_(layout.usable().begin(), layout.usable().end()),
        transferable_(layout.nodes().size() * layout.nodes().size()) {
    for (Range& range : layout.ranges()) {
      for (const Node* voter : range.is_idle() ? range.voters : Nodes()) {
        const bool is_as_fit = voter->accepts_more() && voter->view->leader_rank == range.leader->view->leader_rank;
        if (voter != range.leader && is_as_fit) {
          between(*range.leader, *voter).push_back(&range);
        }
      }
    }
  }

  void run() {
    std::int64_t leaders = 0;
    for (const Node* node : nodes_) {
      leaders += node->leaders;
    }
    const std::int64_t tolerance =
        std::max<std::int64_t>(1, leaders * kLeaderTolerancePercent / 100 / std::ssize(nodes_));
    while (layout_.may_transfer() && shift_count(tolerance)) {
    }
    while (layout_.may_transfer() && shift_load()) {
    }
  }

 private:
  /// The ranges that `from` leads and in which `to` is a voter. The lists are precomputed, so check Range::is_free:
  /// a placement step may have been planned for a range in the meantime.
  [[nodiscard]] std::vector<Range*>& between(const Node& from, const Node& to) {
    return transferable_[from.index * layout_.nodes().size() + to.index];
  }
  [[nodiscard]] bool can_give(const Node& from, const Node& to) {
    std::vector<Range*>& ranges = between(from, to);
    while (!ranges.empty() && !ranges.back()->is_free) {
      ranges.pop_back();
    }
    return !ranges.empty();
  }

  /// Returns the shortest chain of nodes from `from` to the reachable node with the fewest leaders, in reverse order.
  /// Two nodes may have no range in common, so each node on the chain gives one leader to the next.
  [[nodiscard]] std::vector<Node*> chain_from(Node& from) {
    std::vector<Node*> giver_of(layout_.nodes().size());
    std::vector<Node*> reached{&from};
    for (std::size_t next = 0; next < reached.size() && reached.size() < nodes_.size(); ++next) {
      for (Node* const node : nodes_) {
        if (node != &from && giver_of[node->index] == nullptr && can_give(*reached[next], *node)) {
          giver_of[node->index] = reached[next];
          reached.push_back(node);
        }
      }
    }
    std::vector<Node*> chain;
    for (Node* node = std::ranges::min(reached, {}, &Node::leaders); node != nullptr; node = giver_of[node->index]) {
      chain.push_back(node);
    }
    return chain;
  }

  bool shift_count(std::int64_t tolerance) {
    std::ranges::sort(nodes_, {}, [](const Node* node) { return std::pair(-node->leaders, node->index); });
    for (Node* const from : nodes_) {
      if (from->leaders - nodes_.back()->leaders <= tolerance) {
        break;
      }
      const std::vector<Node*> chain = chain_from(*from);
      const Node& to = *chain.front();
      if (from->leaders - to.leaders > tolerance) {
        const std::string reason = from->name() + " leads " + std::to_string(from->leaders) + " ranges, and " +
                                   to.name() + " leads " + std::to_string(to.leaders);
        const std::int64_t ideal_load = (from->load - to.load) / (from->leaders - to.leaders);
        for (std::size_t i = 1; i < chain.size(); ++i) {
          layout_.lead(range_with_load(between(*chain[i], *chain[i - 1]), ideal_load), *chain[i - 1], reason);
        }
        return true;
      }
    }
    return false;
  }

  /// Picks a range that can take a placement step (`is_free`) and whose load is near `ideal_load`. Transferring its
  /// leadership evens out the load as well as the leader counts.
  static Range& range_with_load(const std::vector<Range*>& ranges, std::int64_t ideal_load) {
    const auto cost = [ideal_load](const Range& range) {
      return std::pair(std::abs(range.view->load - ideal_load), range.tie_breaker());
    };
    Range* best = ranges.back();
    auto best_cost = cost(*best);
    for (std::size_t i = 0; i < ranges.size(); i += sample_stride(ranges.size())) {
      if (Range* const range = ranges[i]; range->is_free && cost(*range) < best_cost) {
        best = range;
        best_cost = cost(*range);
      }
    }
    return *best;
  }

  bool shift_load() {
    std::ranges::sort(nodes_, {}, [](const Node* node) { return std::pair(-node->load, node->index); });
    for (Node* const from : nodes_) {
      for (auto to = nodes_.rbegin(); *to != from && from->load >= layout_.options().hot_load; ++to) {
        if (is_much_colder((*to)->load, from->load) && exchange_for_load(*from, **to)) {
          return true;
        }
      }
    }
    return false;
  }

  [[nodiscard]] std::vector<Offer> offers(const Node& from, const Node& to) {
    std::vector<Offer> found;
    for (Range* const range : between(from, to)) {
      if (range->is_free) {
        found.push_back({range, range->view->load});
      }
    }
    return found;
  }

  bool exchange_for_load(const Node& from, const Node& to) {
    const Exchange exchange = choose_exchange(offers(from, to), offers(to, from), from.leaders <= to.leaders,
                                              from.load - to.load, min_load_shift(layout_.options()));
    if (exchange.given == nullptr) {
      return false;
    }
    const std::string reason = from.name() + " serves " + std::to_string(from.load) + " requests a second, and " +
                               to.name() + " serves " + std::to_string(to.load);
    layout_.lead(*exchange.given, to, reason);
    if (exchange.taken != nullptr) {
      layout_.lead(*exchange.taken, from, "in exchange for a hotter range: " + reason);
    }
    return true;
  }

  ProjectedCluster& layout_;
  std::vector<Node*> nodes_;  ///< the usable ones
  std::vector<std::vector<Range*>> transferable_;
};

}  // namespace

void drain_leaders(ProjectedCluster& layout) {
  for (Range& range : layout.ranges()) {
    if (!range.is_idle() || !layout.may_transfer()) {
      continue;
    }
    const auto can_lead = [&range](const Node* node) {
      return node->is_up() && node->view->leader_rank > 0 && !range.view->is_pending(node->view->id);
    };
    // A draining node is a better leader than a sick one.
    const auto fitness = [](const Node* node) {
      const auto rank = node->view->leader_rank;
      return std::tuple(std::min(rank, NodeView::kHealthyRank), node->stays(), rank);
    };
    const Node& next = *std::ranges::max(
        range.voters, {}, [&](const Node* node) { return std::tuple(can_lead(node), fitness(node), -node->leaders); });
    const NodeView& leader = *range.leader->view;
    const bool is_fitter = can_lead(&next) && fitness(range.leader) < fitness(&next);
    if (is_fitter && (next.stays() || leader.leader_rank < NodeView::kHealthyRank)) {
      std::string cause = next.name() + " has a higher leader priority";
      if (leader.is_draining) {
        cause = range.leader->name() + " is draining";
      } else if (leader.leader_rank < NodeView::kHealthyRank) {
        cause = range.leader->name() + " is slow, or has trouble with its disk";
      }
      layout.lead(range, next, cause);
    }
  }
}

void balance_leaders(ProjectedCluster& layout) {
  if (layout.usable().size() > 1 && layout.knows_leaders()) {
    LeaderBalance(layout).run();
  }
}

}  // namespace quorate::ranges::placement
