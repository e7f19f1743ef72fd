#include "ranges/admin/statistics.h"

#include <algorithm>
#include <array>
#include <chrono>
#include <utility>

#include "ranges/service/key_space.h"

namespace quorate::ranges {
namespace {

constexpr Duration kStatisticsPausePerRange = std::chrono::microseconds(50);
constexpr std::uint64_t kFarTooLarge = 4;

/// The number of different values of `label`. An empty label differs from all others.
std::size_t count_places(const std::vector<const NodeView*>& nodes, std::string NodeView::* label) {
  std::size_t places = 0;
  for (auto node = nodes.begin(); node != nodes.end(); ++node) {
    const std::string& own = (*node)->*label;
    const auto is_same = [&](const NodeView* other) { return other->*label == own; };
    places += own.empty() || std::none_of(nodes.begin(), node, is_same) ? 1U : 0U;
  }
  return places;
}

}  // namespace

std::string_view name_of(Condition condition) {
  constexpr std::array<std::string_view, 6> kNames = {"ok",        "merging",    "moving", "too few replicas",
                                                      "no leader", "no majority"};
  return std::to_underlying(condition) < kNames.size() ? kNames[std::to_underlying(condition)] : "unknown";
}

std::string_view name_of(NodeView::Health health) {
  if (health == NodeView::Health::up) {
    return "up";
  }
  if (health == NodeView::Health::down) {
    return "down";
  }
  return "dead";
}

const NodeView* find_node(std::span<const NodeView> nodes, NodeId node) {
  const auto found = std::ranges::lower_bound(nodes, node, {}, &NodeView::id);
  return found != nodes.end() && found->id == node ? &*found : nullptr;
}

Condition condition_of(const RangeView& range, std::span<const NodeView> nodes, std::size_t replicas) {
  const Descriptor& descriptor = *range.descriptor;
  std::size_t up = 0;
  std::size_t living = 0;
  std::size_t pending = 0;
  bool has_leader = false;
  bool lacks_copy = false;
  for (const NodeId voter : descriptor.voters) {
    const NodeView* node = find_node(nodes, voter);
    // A voter that only this node cannot reach may well lead the range. The nodes that reach it judge that.
    const bool is_hidden = node != nullptr && node->is_up_for_others;
    NodeView::Health health{};
    if (node == nullptr) {
      health = NodeView::Health::dead;
    } else if (is_hidden) {
      health = NodeView::Health::up;
    } else {
      health = node->health;
    }
    up += health == NodeView::Health::up ? 1U : 0U;
    living += health != NodeView::Health::dead ? 1U : 0U;
    pending += health == NodeView::Health::up && range.is_pending(voter) ? 1U : 0U;
    lacks_copy = lacks_copy || node == nullptr || pending > 0;
    const bool is_live_leader = voter == range.leader && health == NodeView::Health::up;
    has_leader = has_leader || is_hidden || is_live_leader;
  }
  // Do not count voters that wait for a snapshot: their heartbeat responses keep the leader in office, but they cannot
  // help to commit entries.
  up -= has_leader ? pending : 0;
  // During a joint change, `voters` is the union of the old and the new voters. Half of that union can still be a
  // majority of each set, so trust a range that has a leader.
  const bool is_led_joint = descriptor.is_joint && has_leader && up > 1;
  if (2 * up <= descriptor.voters.size() && !is_led_joint) {
    return Condition::no_majority;
  }
  if (!has_leader) {
    return Condition::no_leader;
  }
  if (lacks_copy || living < std::min(replicas, nodes.size())) {
    return Condition::under_replicated;
  }
  if (!descriptor.is_steady()) {
    return Condition::moving;
  }
  if (range.is_merging) {
    return Condition::merging;
  }
  return Condition::ok;
}

RangeStatistics compute_statistics(std::span<const NodeView> nodes, std::span<const RangeView> ranges,
                                   const PlacementOptions& options) {
  RangeStatistics statistics{.ranges = ranges.size(), .blocked = find_blockers(nodes, ranges, options)};
  std::vector<const NodeView*> some;
  for (const NodeView& node : nodes) {
    if (statistics.nodes.emplace_back(NodeTotals{.node = node}).is_usable()) {
      some.push_back(&node);
    }
  }
  const std::size_t zones = count_places(some, &NodeView::zone);
  const std::size_t hosts = count_places(some, &NodeView::host);
  for (const RangeView& range : ranges) {
    const Descriptor& descriptor = *range.descriptor;
    some.clear();
    for (const auto* members : {&descriptor.voters, &descriptor.learners}) {
      for (const NodeId member : *members) {
        if (const NodeView* node = find_node(nodes, member)) {
          NodeTotals& totals = statistics.nodes[static_cast<std::size_t>(node - nodes.data())];
          ++totals.replicas;
          totals.size_bytes += range.size_bytes;
          totals.leaders += member == range.leader ? 1U : 0U;
          totals.load += member == range.leader ? range.load : 0U;
          some.push_back(node);
        }
      }
    }
    statistics.size_bytes += range.size_bytes;
    const Condition condition = condition_of(range, nodes, options.replicas);
    const auto note = [&descriptor](std::vector<RangeId>& list, bool is_so) {
      if (is_so) {
        list.push_back(descriptor.id);
      }
    };
    note(statistics.no_majority, condition == Condition::no_majority);
    const bool is_last = &range == &ranges.back();
    note(statistics.lost_child,
         !descriptor.end.empty() && (is_last || descriptor.end < (&range + 1)->descriptor->start));
    note(statistics.no_leader, condition == Condition::no_leader);
    note(statistics.under_replicated, condition == Condition::under_replicated ||
                                          // A range that lacks a majority and has lagging voters is listed here too,
                                          // because `no_majority` is reported only after a grace period.
                                          (condition == Condition::no_majority && !range.pending.empty()));
    note(statistics.not_isolated,
         condition == Condition::ok && (count_places(some, &NodeView::zone) < std::min(zones, some.size()) ||
                                        count_places(some, &NodeView::host) < std::min(hosts, some.size())));
    note(statistics.too_large, range.size_bytes / kFarTooLarge > options.range_max_bytes);
  }
  return statistics;
}

RangeStatistics GracePeriodFilter::filter(RangeStatistics statistics, Instant now) {
  is_waiting_ = false;
  // `before` has the problems of the last call with their beginnings, and `present` gets those of this call.
  const auto is_young = [&](const auto& before, auto& present, auto problem) {
    const auto known = before.find(problem);
    const Instant began = present[problem] = known == before.end() ? now : known->second;
    is_waiting_ = is_waiting_ || now - began < grace_period_;
    return now - began < grace_period_;
  };
  const auto since = std::exchange(since_, {});
  for (auto* list : {&statistics.no_majority, &statistics.no_leader, &statistics.lost_child, &statistics.not_isolated,
                     &statistics.too_large}) {
    std::erase_if(*list, [&](RangeId range) { return is_young(since, since_, range); });
  }
  const auto blocked_since = std::exchange(blocked_since_, {});
  std::erase_if(statistics.blocked,
                [&](const auto& one) { return is_young(blocked_since, blocked_since_, one.second.cause); });
  return statistics;
}

const RangeStatistics& StatisticsCache::current() {
  const Instant now = clock_.now();
  if (taken_) {
    const bool is_stale =
        space_.changes() != changes_ || space_.nodes().size() != current_.nodes.size() || filter_.is_waiting();
    if (!is_stale || now - *taken_ < kStatisticsPausePerRange * static_cast<std::int64_t>(current_.ranges)) {
      return current_;
    }
  }
  taken_ = now;
  changes_ = space_.changes();
  current_ = compute_statistics(space_.nodes(), space_.ranges(), options_);
  for (NodeTotals& totals : current_.nodes) {
    if (const auto entry = space_.range_table().nodes.find(totals.node.id); entry != space_.range_table().nodes.end()) {
      totals.address = entry->second.address;
    }
  }
  persistent_ = filter_.filter(current_, now);
  return current_;
}

const RangeStatistics& StatisticsCache::persistent() {
  static_cast<void>(current());
  return persistent_;
}

}  // namespace quorate::ranges
