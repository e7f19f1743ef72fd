#include "ranges/placement/replica_balance.h"

#include <algorithm>
#include <cstdlib>
#include <map>
#include <string>
#include <tuple>
#include <utility>
#include <vector>

#include "base/size_text.h"
#include "ranges/placement/range_swap.h"
#include "ranges/placement/replica_goals.h"

namespace quorate::ranges::placement {
namespace {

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
      : layout_(layout), goals_(layout), movable_(layout.nodes().size()), loaded_(layout.nodes().size()) {}

  void run() {
    for (Range& range : layout_.ranges()) {
      if (is_movable(range) && goals_.is_crowded(range) && layout_.may_move()) {
        spread(range);
      }
      for (const Node* voter : is_movable(range) ? range.voters : Nodes()) {
        movable_[voter->index].push_back(&range);
        if (range.sustained_load() >= min_load_shift(layout_.options())) {
          loaded_[voter->index].push_back(&range);
        }
      }
    }
    // The load is planned before the counts, so that a new node gets the hot ranges first, and gives nothing back.
    if (layout_.knows_leaders()) {
      even_out(&Node::replica_load, &ReplicaGoals::loads_differ, &ReplicaBalance::exchange_for_load);
    }
    even_out(&Node::replicas, &ReplicaGoals::counts_differ, &ReplicaBalance::move_for_count);
    if (layout_.knows_leaders()) {
      even_out(&Node::size_bytes, &ReplicaGoals::sizes_differ, &ReplicaBalance::exchange_for_size);
    }
  }

 private:
  using Sum = std::int64_t Node::*;
  using Differ = bool (ReplicaGoals::*)(const Node& from, const Node& to) const;
  using Shift = bool (ReplicaBalance::*)(Node& from, Node& to);

  /// True if the range is idle and all its voters are active. A move is too risky while a voter is down.
  [[nodiscard]] static bool is_movable(const Range& range) {
    return range.is_idle() && range.descriptor().voters.size() == range.voters.size() &&
           std::ranges::all_of(range.voters, &Node::is_active);
  }

  [[nodiscard]] bool may_receive(const Node& node) const { return node.accepts_more() && layout_.may_receive(node); }

  [[nodiscard]] bool may_go(const Range& range, const Node& from, const Node& to) const {
    return range.is_free && !range.has_voter(to) && change_of_crowding(range, from, to) <= 0 &&
           layout_.has_room(to, range) && range.can_spare(from);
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
      for (const Node* from : may_receive(*to) ? range.voters : Nodes()) {
        const std::pair cost(change_of_crowding(range, *from, *to), to->replicas - from->replicas);
        if (cost.first < 0 && cost < best && may_go(range, *from, *to)) {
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

  /// Calls `shift` for the pairs of nodes that `differ`, the most different first.
  void even_out(Sum sum, Differ differ, Shift shift) {
    std::vector<Node*> nodes(layout_.active().begin(), layout_.active().end());
    const std::size_t all = layout_.nodes().size();
    // Pairs of nodes for which `shift` has failed. They are not retried: searches are expensive, and the set of
    // candidate ranges only shrinks.
    std::vector<bool> has_failed(all * all);
    const auto shift_once = [&] {
      std::ranges::sort(nodes, {}, [sum](const Node* node) { return std::pair(node->*sum, node->index); });
      for (Node* const to : nodes) {
        for (auto from = nodes.rbegin(); may_receive(*to) && (goals_.*differ)(**from, *to); ++from) {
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

  /// Moves one replica to even out the two nodes' replica counts. Picks a range that overloads no node, and whose size
  /// also evens out their stored bytes. Prefers a follower replica, which moves without a leadership transfer.
  bool move_for_count(Node& from, Node& to) {
    const std::int64_t ideal_bytes = (from.size_bytes - to.size_bytes) / (from.replicas - to.replicas);
    const auto cost = [&](const Range& range) {
      return std::tuple(goals_.overloads(from, to, range.sustained_load()),
                        std::abs(range.size_bytes() - ideal_bytes) / goals_.size_step(), range.leader == &from,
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

  /// The candidates that may go from one node to the other. `stride` skips some of them once one is found.
  [[nodiscard]] std::vector<Offer> offers(const std::vector<Range*>& candidates, const Node& from, const Node& to,
                                          std::int64_t (Range::*amount)() const, std::size_t stride = 1) const {
    std::vector<Offer> found;
    for (std::size_t i = 0; i < candidates.size(); i += found.empty() ? 1 : stride) {
      if (may_go(*candidates[i], from, to)) {
        found.push_back({candidates[i], (candidates[i]->*amount)()});
      }
    }
    return found;
  }

  /// True if `from` must take a range in return for one that it gives to `to`. A slow or full node only gives.
  [[nodiscard]] static bool must_take_back(const Node& from, const Node& to) {
    return from.accepts_more() && from.replicas <= to.replicas;
  }

  bool exchange_for_load(Node& from, Node& to) {
    const bool must_take = must_take_back(from, to);
    const std::vector<Offer> to_give = offers(loaded_[from.index], from, to, &Range::sustained_load);
    if (to_give.empty() || (must_take && !may_receive(from))) {
      return false;
    }
    const std::vector<Range*>& others = movable_[to.index];
    const std::vector<Offer> to_take = offers(others, to, from, &Range::highest_load, sample_stride(others.size()));
    const Exchange exchange =
        choose_exchange(to_give, to_take, must_take, certain_load_gap(from, to), min_load_shift(layout_.options()));
    return begin(exchange, from, to, "hotter",
                 "the ranges of " + from.name() + " get " + std::to_string(from.replica_load) +
                     " requests a second, and those of " + to.name() + " get " + std::to_string(to.replica_load));
  }

  bool exchange_for_size(Node& from, Node& to) {
    const bool must_take = must_take_back(from, to);
    if (must_take && !may_receive(from)) {
      return false;
    }
    const auto keeps_load_even = [&](const Exchange& one) {
      const std::int64_t returned = one.taken == nullptr ? 0 : one.taken->sustained_load();
      return !goals_.overloads(from, to, one.given->sustained_load() - returned);
    };
    const Exchange exchange = choose_exchange(offers(movable_[from.index], from, to, &Range::size_bytes),
                                              offers(movable_[to.index], to, from, &Range::size_bytes), must_take,
                                              from.size_bytes - to.size_bytes, goals_.size_step(), keeps_load_even);
    return begin(exchange, from, to, "larger",
                 from.name() + " has " + size_text(static_cast<std::uint64_t>(from.size_bytes)) + ", and " + to.name() +
                     " has " + size_text(static_cast<std::uint64_t>(to.size_bytes)));
  }

  /// Plans the moves of the exchange. Returns false if it is empty.
  bool begin(const Exchange& exchange, Node& from, Node& to, const std::string& heavier, const std::string& reason) {
    if (exchange.given != nullptr) {
      layout_.move(*exchange.given, from, to, reason);
    }
    if (exchange.taken != nullptr) {
      layout_.move(*exchange.taken, to, from, "in exchange for a " + heavier + " range: " + reason);
    }
    return exchange.given != nullptr;
  }

  ProjectedCluster& layout_;
  const ReplicaGoals goals_;
  std::vector<std::vector<Range*>> movable_;                            ///< each node's movable ranges, by Node::index
  std::vector<std::vector<Range*>> loaded_;                             ///< those of them whose load is worth a move
  std::map<std::pair<std::size_t, std::size_t>, bool> may_enter_zone_;  ///< cache of may_enter_zone()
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
  if (layout.active().size() > layout.options().replicas) {
    ReplicaBalance(layout).run();
  }
}

}  // namespace quorate::ranges::placement
