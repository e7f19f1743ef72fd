#include "ranges/admin/census.h"

#include <algorithm>
#include <array>
#include <chrono>
#include <utility>

#include "ranges/service/key_space.h"

namespace quorate::ranges {
namespace {

constexpr Duration kCensusPausePerRange = std::chrono::microseconds(50);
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
  return health == NodeView::Health::up ? "up" : health == NodeView::Health::down ? "down" : "dead";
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
    const NodeView::Health health = node == nullptr ? NodeView::Health::dead : node->health;
    up += health == NodeView::Health::up ? 1U : 0U;
    living += health != NodeView::Health::dead ? 1U : 0U;
    pending += health == NodeView::Health::up && range.is_pending(voter) ? 1U : 0U;
    lacks_copy = lacks_copy || node == nullptr || pending > 0;
    has_leader = has_leader || (voter == range.leader && health == NodeView::Health::up);
  }
  // A voter that waits for a snapshot keeps its leader in office, but nothing is committed with it.
  up -= has_leader ? pending : 0;
  // During a joint change, half of all voters can be a majority of both sets.
  if (2 * up <= descriptor.voters.size() && !(descriptor.is_joint && has_leader && up > 1)) {
    return Condition::no_majority;
  }
  return !has_leader                                               ? Condition::no_leader
         : lacks_copy || living < std::min(replicas, nodes.size()) ? Condition::few_replicas
         : !descriptor.is_steady()                                 ? Condition::moving
         : range.is_merging                                        ? Condition::merging
                                                                   : Condition::ok;
}

Census take_census(std::span<const NodeView> nodes, std::span<const RangeView> ranges,
                   const PlacementOptions& options) {
  Census census{.ranges = ranges.size()};
  std::vector<const NodeView*> some;
  for (const NodeView& node : nodes) {
    if (census.nodes.emplace_back(NodeTotals{.node = node}).is_usable()) {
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
          NodeTotals& totals = census.nodes[static_cast<std::size_t>(node - nodes.data())];
          ++totals.replicas;
          totals.size_bytes += range.size_bytes;
          totals.leaders += member == range.leader ? 1U : 0U;
          totals.load += member == range.leader ? range.load : 0U;
          some.push_back(node);
        }
      }
    }
    census.size_bytes += range.size_bytes;
    const Condition condition = condition_of(range, nodes, options.replicas);
    const auto note = [&descriptor](std::vector<RangeId>& list, bool is_so) {
      if (is_so) {
        list.push_back(descriptor.id);
      }
    };
    note(census.no_majority, condition == Condition::no_majority);
    const bool is_last = &range == &ranges.back();
    note(census.lost_child, !descriptor.end.empty() && (is_last || descriptor.end < (&range + 1)->descriptor->start));
    note(census.no_leader, condition == Condition::no_leader);
    note(census.few_replicas,
         condition == Condition::few_replicas ||
             (condition == Condition::no_majority && !range.pending.empty()));  // without a grace period
    note(census.not_apart,
         condition == Condition::ok && (count_places(some, &NodeView::zone) < std::min(zones, some.size()) ||
                                        count_places(some, &NodeView::host) < std::min(hosts, some.size())));
    note(census.too_large, range.size_bytes / kFarTooLarge > options.range_max_bytes);
  }
  return census;
}

Census LastingTrouble::filter(Census census, Instant now) {
  std::map<RangeId, Instant> since;
  is_waiting_ = false;
  for (auto* list :
       {&census.no_majority, &census.no_leader, &census.lost_child, &census.not_apart, &census.too_large}) {
    std::erase_if(*list, [&](RangeId range) {
      const auto known = since_.find(range);
      const Instant began = since[range] = known == since_.end() ? now : known->second;
      const bool is_young = now - began < grace_period_;
      is_waiting_ = is_waiting_ || is_young;
      return is_young;
    });
  }
  since_ = std::move(since);
  return census;
}

const Census& CensusTaker::present() {
  const Instant now = clock_.now();
  if (taken_) {
    const bool is_stale =
        space_.changes() != changes_ || space_.nodes().size() != present_.nodes.size() || trouble_.is_waiting();
    if (!is_stale || now - *taken_ < kCensusPausePerRange * static_cast<std::int64_t>(present_.ranges)) {
      return present_;
    }
  }
  taken_ = now;
  changes_ = space_.changes();
  present_ = take_census(space_.nodes(), space_.ranges(), options_);
  for (NodeTotals& totals : present_.nodes) {
    if (const auto entry = space_.directory().nodes.find(totals.node.id); entry != space_.directory().nodes.end()) {
      totals.address = entry->second.address;
    }
  }
  lasting_ = trouble_.filter(present_, now);
  return present_;
}

const Census& CensusTaker::lasting() {
  static_cast<void>(present());
  return lasting_;
}

}  // namespace quorate::ranges
