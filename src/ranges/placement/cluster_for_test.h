#pragma once
// A model of a cluster for the tests of placement. It executes steps at once, or keeps them in progress.

#include <algorithm>
#include <cctype>
#include <cstdint>
#include <initializer_list>
#include <map>
#include <string>
#include <vector>

#include "ranges/placement/placement.h"

namespace quorate::ranges {

inline std::vector<NodeId> node_ids(std::initializer_list<std::uint64_t> numbers) {
  std::vector<NodeId> ids;
  for (const std::uint64_t number : numbers) {
    ids.emplace_back(number);
  }
  return ids;
}

struct ModelCluster {
  struct Range {
    Descriptor descriptor{};
    RangeView view{};
  };
  struct Share {
    std::int64_t replicas = 0;
    std::int64_t size_bytes = 0;
    std::int64_t leaders = 0;
    std::int64_t load = 0;
    std::int64_t replica_load = 0;
  };

  explicit ModelCluster(std::size_t size) {
    while (nodes.size() < size) {
      add_node();
    }
  }
  /// One letter per node: `u` is up, `d` is down, `x` is dead. A node with a capital letter is also draining.
  explicit ModelCluster(std::string_view letters) {
    using enum NodeView::Health;
    for (const char letter : letters) {
      NodeView& added = add_node();
      if (std::tolower(letter) == 'u') {
        added.health = up;
      } else if (std::tolower(letter) == 'd') {
        added.health = down;
      } else {
        added.health = dead;
      }
      added.is_draining = std::isupper(letter) != 0;
    }
  }

  NodeView& add_node() {
    const std::uint64_t id = nodes.size() + 1;
    return nodes.emplace_back(NodeView{.id = NodeId(id), .name = "n" + std::to_string(id)});
  }
  NodeView& node(NodeId id) { return nodes.at(id.value() - 1); }
  NodeView& node(std::uint64_t id) { return nodes.at(id - 1); }

  /// Ids increase with the keys. The first voter leads.
  Range& add_range(std::vector<NodeId> voters, std::uint64_t size_bytes = 0) {
    const std::uint64_t id = ranges.size() + 1;
    const NodeId leader = voters.front();
    std::ranges::sort(voters);
    return ranges[RangeId(id)] = {{.id = RangeId(id),
                                   .start = std::to_string(1'000'000 + id),
                                   .end = std::to_string(1'000'001 + id),
                                   .voters = voters},
                                  {.leader = leader, .size_bytes = size_bytes}};
  }
  Range& range(std::uint64_t id) { return ranges.at(RangeId(id)); }

  [[nodiscard]] bool is_up(NodeId id) const {
    return !id.is_none() && id.value() <= nodes.size() && nodes[id.value() - 1].health == NodeView::Health::up;
  }
  [[nodiscard]] bool has_majority(const std::vector<NodeId>& voters) const {
    return 2 * std::ranges::count_if(voters, [this](NodeId id) { return is_up(id); }) > std::ssize(voters);
  }

  /// Ranges with a majority elect a leader first.
  [[nodiscard]] std::vector<RangeView> views() {
    std::vector<RangeView> all;
    for (auto& [id, one] : ranges) {
      const std::vector<NodeId>& voters = one.descriptor.voters;
      if (!(is_up(one.view.leader) && one.descriptor.has_voter(one.view.leader)) && has_majority(voters)) {
        one.view.leader = *std::ranges::find_if(voters, [this](NodeId voter) { return is_up(voter); });
      }
      one.view.descriptor = &one.descriptor;
      all.push_back(one.view);
    }
    return all;
  }
  [[nodiscard]] std::vector<Step> plan() { return quorate::ranges::plan(nodes, views(), in_progress, options); }

  void apply(const Step& step) {
    Range& one = ranges.at(step.range);
    if (step.kind == Step::Kind::move) {
      one.descriptor.voters = step.voters;
      one.descriptor.learners.clear();
    } else if (step.kind == Step::Kind::lead) {
      one.view.leader = step.leader;
    } else {
      const Range source = ranges.extract(step.source).mapped();
      one.descriptor.end = source.descriptor.end;
      one.view.size_bytes += source.view.size_bytes;
    }
  }

  /// Plans and applies until there is no step. Returns the number of steps by kind.
  std::map<Step::Kind, int> settle() {
    std::map<Step::Kind, int> counts;
    for (std::vector<Step> steps;
         !(steps = plan()).empty() && counts[Step::Kind::move] + counts[Step::Kind::lead] < 20'000;) {
      for (const Step& step : steps) {
        ++counts[step.kind];
        apply(step);
      }
    }
    return counts;
  }

  /// The shares of the nodes that are up and not draining.
  [[nodiscard]] std::vector<std::int64_t> shares(std::int64_t Share::* part) const {
    std::map<NodeId, Share> all;
    for (const auto& [id, one] : ranges) {
      for (const NodeId voter : one.descriptor.voters) {
        ++all[voter].replicas;
        all[voter].replica_load += one.view.sustained_load;
        all[voter].size_bytes += static_cast<std::int64_t>(one.view.size_bytes);
      }
      ++all[one.view.leader].leaders;
      all[one.view.leader].load += one.view.load;
    }
    std::vector<std::int64_t> found;
    for (const NodeView& one : nodes) {
      if (is_up(one.id) && !one.is_draining) {
        found.push_back(all[one.id].*part);
      }
    }
    return found;
  }
  /// The largest share minus the smallest.
  [[nodiscard]] std::int64_t gap(std::int64_t Share::* part) const {
    const auto [min, max] = std::ranges::minmax(shares(part));
    return max - min;
  }

  std::vector<NodeView> nodes;
  std::map<RangeId, Range> ranges;
  std::vector<Step> in_progress;
  PlacementOptions options;
};

}  // namespace quorate::ranges
