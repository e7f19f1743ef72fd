#include "ranges/placement/replica_balance.h"

#include <algorithm>
#include <cstdlib>
#include <map>
#include <string>
#include <tuple>
#include <utility>
#include <vector>

#include "ranges/placement/range_swap.h"

namespace quorate::ranges::placement {
namespace {

// The replica counts and data sizes of two nodes may differ by these percentages of the mean. Without a tolerance,
// nearly every split and every write would cause a move.
constexpr std::int64_t kReplicaTolerancePercent = 2;
constexpr std::int64_t kSizeTolerancePercent = 10;
/// Sizes that differ by less than 1/kSizeStepsPerRange of a full range count as equal.
constexpr std::uint64_t kSizeStepsPerRange = 8;

/// Measures how much these nodes share zones and hosts: locality_overlap(), summed over all pairs.
int crowding_of(Nodes nodes) {
  int twice = 0;
  for (const Node* node : nodes) {
    twice += locality_overlap(*node, nodes);
  }
  return twice / 2;
}

/// Positive if the range's voters share more zones and hosts after `to` replaces `from`; negative if they share fewer.
int change_of_crowding(const Range& range, const Node& from, const Node& to) {
  return locality_overlap(to, range.voters, &from) - locality_overlap(from, range.voters);
}

/// The best node to take over the replica of `from`, whose disk is filling up; null if there is none.
Node* find_relief(ProjectedCluster& layout, const Range& range, const Node& from) {
  Node* best = nullptr;
  for (Node* const to : layout.usable()) {
    const bool can_take_replica = !range.has_voter(*to) && layout.may_receive(*to) && layout.has_room(*to, range);
    const bool is_emptiest = best == nullptr || to->size_bytes < best->size_bytes;
    if (can_take_replica && change_of_crowding(range, from, *to) <= 0 && is_emptiest) {
      best = to;
    }
  }
  return best;
}

class ReplicaBalance {
 public:
  explicit ReplicaBalance(ProjectedCluster& layout)
      : layout_(layout),
        movable_(layout.nodes().size()),
        size_step_(static_cast<std::int64_t>(layout.options().range_max_bytes / kSizeStepsPerRange) + 1) {}

  void run() {
    const int min = min_crowding();
    for (Range& range : layout_.ranges()) {
      if (is_movable(range) && crowding_of(range.voters) > min && layout_.may_move()) {
        spread(range);
      }
      if (is_movable(range)) {
        for (const Node* voter : range.voters) {
          movable_[voter->index].push_back(&range);
        }
      }
    }
    const std::int64_t count_tolerance =
        std::max<std::int64_t>(1, mean(&Node::replicas) * kReplicaTolerancePercent / 100);
    even_out(&Node::replicas, count_tolerance, &ReplicaBalance::move_for_count);
    if (layout_.knows_leaders()) {
      const auto one_range = static_cast<std::int64_t>(layout_.options().range_max_bytes);
      even_out(&Node::size_bytes, std::max(one_range, mean(&Node::size_bytes) / 100 * kSizeTolerancePercent),
               &ReplicaBalance::exchange_for_size);
    }
  }

 private:
  using Sum = std::int64_t Node::*;

  /// True if the range is idle and all its voters are usable. A move is too risky while a voter is down.
  [[nodiscard]] bool is_movable(const Range& range) const {
    return range.is_idle() && range.descriptor().voters.size() == range.voters.size() &&
           std::ranges::all_of(range.voters, &Node::is_usable);
  }

  [[nodiscard]] std::int64_t mean(Sum sum) const {
    std::int64_t all = 0;
    for (const Node* node : layout_.usable()) {
      all += node->*sum;
    }
    return all / std::ssize(layout_.usable());
  }

  /// The lowest crowding_of() score (replicas sharing zones or hosts) that a range can reach on the usable nodes. A
  /// greedy choice finds it, because each host is in only one zone.
  [[nodiscard]] int min_crowding() const {
    std::vector<Node*> others(layout_.usable().begin(), layout_.usable().end());
    std::vector<Node*> chosen;
    while (chosen.size() < layout_.options().replicas && !others.empty()) {
      chosen.push_back(std::ranges::min(others, {}, [&](const Node* node) { return locality_overlap(*node, chosen); }));
      std::erase(others, chosen.back());
    }
    return crowding_of(chosen);
  }

  [[nodiscard]] bool may_go(const Range& range, const Node& from, const Node& to) const {
    return range.is_free && !range.has_voter(to) && change_of_crowding(range, from, to) <= 0 &&
           layout_.has_room(to, range);
  }

  /// False if zone isolation forbids moving any replica from `from` into `zone`. The caller can then skip all nodes of
  /// that zone.
  bool may_enter_zone(const Node& from, std::size_t zone) {
    const auto [known, is_new] = may_enter_zone_.try_emplace({from.index, zone}, true);
    if (is_new && zone != from.zone) {
      known->second = std::ranges::any_of(movable_[from.index], [&](const Range* range) {
        return std::ranges::count(range->voters, zone, &Node::zone) <
               std::ranges::count(range->voters, from.zone, &Node::zone);
      });
    }
    return known->second;
  }

  void spread(Range& range) {
    std::pair<int, std::int64_t> best{0, 0};
    const Node* best_from = nullptr;
    Node* best_to = nullptr;
    for (Node* const to : layout_.usable()) {
      if (!layout_.may_receive(*to) || range.has_voter(*to) || !layout_.has_room(*to, range)) {
        continue;
      }
      for (const Node* from : range.voters) {
        const std::pair cost(change_of_crowding(range, *from, *to), to->replicas - from->replicas);
        if (cost.first < 0 && cost < best) {
          std::tie(best, best_from, best_to) = std::tuple(cost, from, to);
        }
      }
    }
    if (best_to != nullptr) {
      const bool shares_host = std::ranges::count(range.voters, best_from->host, &Node::host) > 1;
      layout_.move(range, *best_from, *best_to,
                   best_from->name() + " and another replica are " +
                       (shares_host ? "on host " + best_from->view->host : "in zone " + best_from->view->zone));
    }
  }

  /// Calls `shift` for the pairs of nodes that differ by more than `tolerance`, the most different first.
  void even_out(Sum sum, std::int64_t tolerance, bool (ReplicaBalance::*shift)(Node& from, Node& to)) {
    std::vector<Node*> nodes(layout_.usable().begin(), layout_.usable().end());
    const std::size_t all = layout_.nodes().size();
    // Pairs of nodes for which `shift` has failed. They are not retried: searches are expensive, and the set of
    // candidate ranges only shrinks.
    std::vector<bool> has_failed(all * all);
    const auto shift_once = [&] {
      std::ranges::sort(nodes, {}, [sum](const Node* node) { return std::pair(node->*sum, node->index); });
      for (Node* const to : nodes) {
        for (auto from = nodes.rbegin(); layout_.may_receive(*to) && (*from)->*sum - to->*sum > tolerance; ++from) {
          const std::size_t pair = (*from)->index * all + to->index;
          if (!has_failed[pair] && may_enter_zone(**from, to->zone) && (this->*shift)(**from, *to)) {
            return true;
          }
          has_failed[pair] = true;
        }
      }
      return false;
    };
    while (layout_.may_move() && shift_once()) {
    }
  }

  /// Moves one replica to even out the two nodes' replica counts. Picks a range whose size also evens out their stored
  /// bytes. Prefers a follower replica, which moves without a leadership transfer.
  bool move_for_count(Node& from, Node& to) {
    const std::int64_t ideal_bytes = (from.size_bytes - to.size_bytes) / (from.replicas - to.replicas);
    const auto cost = [&](const Range& range) {
      return std::tuple(std::abs(range.size_bytes() - ideal_bytes) / size_step_, range.leader == &from,
                        range.tie_breaker());
    };
    Range* best = nullptr;
    const std::vector<Range*>& ranges = movable_[from.index];
    for (std::size_t i = 0; i < ranges.size(); i += best == nullptr ? 1 : sample_stride(ranges.size())) {
      if ((best == nullptr || cost(*ranges[i]) < cost(*best)) && may_go(*ranges[i], from, to)) {
        best = ranges[i];
      }
    }
    if (best != nullptr) {
      layout_.move(*best, from, to,
                   from.name() + " has " + std::to_string(from.replicas) + " replicas, and " + to.name() + " has " +
                       std::to_string(to.replicas));
    }
    return best != nullptr;
  }

  [[nodiscard]] std::vector<Offer> offers(const Node& from, const Node& to) const {
    std::vector<Offer> found;
    for (Range* const range : movable_[from.index]) {
      if (may_go(*range, from, to)) {
        found.push_back({range, range->size_bytes()});
      }
    }
    return found;
  }

  bool exchange_for_size(Node& from, Node& to) {
    const bool must_take = from.replicas <= to.replicas;
    if (must_take && !layout_.may_receive(from)) {
      return false;
    }
    const Exchange exchange =
        choose_exchange(offers(from, to), offers(to, from), must_take, from.size_bytes - to.size_bytes, size_step_);
    if (exchange.given == nullptr) {
      return false;
    }
    const std::string reason =
        from.name() + " has " + size_text(from.size_bytes) + ", and " + to.name() + " has " + size_text(to.size_bytes);
    layout_.move(*exchange.given, from, to, reason);
    if (exchange.taken != nullptr) {
      layout_.move(*exchange.taken, to, from, "in exchange for a larger range: " + reason);
    }
    return true;
  }

  ProjectedCluster& layout_;
  std::vector<std::vector<Range*>> movable_;                            ///< each node's movable ranges, by Node::index
  std::map<std::pair<std::size_t, std::size_t>, bool> may_enter_zone_;  ///< cache of may_enter_zone()
  const std::int64_t size_step_;
};

}  // namespace

void relieve_full_disks(ProjectedCluster& layout) {
  for (Range& range : layout.ranges()) {
    const auto has_excess = [](const Node* node) {
      return node->is_up() && node->view->excess_bytes > node->outgoing_bytes;
    };
    const auto from = std::ranges::find_if(range.voters, has_excess);
    const bool needs_relief = from != range.voters.end() && range.is_idle();
    if (needs_relief && layout.may_move() && range.descriptor().voters.size() == range.voters.size()) {
      if (Node* const to = find_relief(layout, range, **from)) {
        layout.move(range, **from, *to, "the disk of " + (*from)->name() + " is nearly full");
      }
    }
  }
}

void balance_replicas(ProjectedCluster& layout) {
  if (layout.usable().size() > layout.options().replicas) {
    ReplicaBalance(layout).run();
  }
}

}  // namespace quorate::ranges::placement
