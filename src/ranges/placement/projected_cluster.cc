#include "ranges/placement/projected_cluster.h"

#include <algorithm>
#include <map>
#include <utility>

#include "base/assert.h"
#include "base/text.h"

namespace quorate::ranges::placement {
namespace {

/// The penalty for two voters in the same zone. It outweighs the same-host penalties of all pairs among 128 voters.
constexpr int kOverlapOfZone = 1 << 14;
/// Balancing by size, leader count and load pauses while more than one in this many ranges has an unknown leader.
constexpr std::size_t kRangesPerUnknownLeader = 50;

/// Adds a replica of `range` to the node's totals (`times` is 1), or removes one (-1).
void count_replica(Node& node, const Range& range, int times) {
  node.replicas += times;
  node.size_bytes += times * range.size_bytes();
  node.replica_load += times * range.sustained_load();
}

void count_leader(Node* node, const Range& range, int times) {
  if (node != nullptr) {
    node->leaders += times;
    node->load += times * std::int64_t{range.view->load};
  }
}

}  // namespace

std::string Node::name() const { return view->name.empty() ? hex(view->id.value()) : view->name; }

bool Range::has_voter(const Node& node) const { return std::ranges::find(voters, &node) != voters.end(); }

int locality_overlap(const Node& node, Nodes others, const Node* left_out) {
  int sum = 0;
  for (const Node* other : others) {
    if (other != &node && other != left_out) {
      sum += (other->zone == node.zone ? kOverlapOfZone : 0) + (other->host == node.host ? 1 : 0);
    }
  }
  return sum;
}

ProjectedCluster::ProjectedCluster(std::span<const NodeView> nodes, std::span<const RangeView> ranges,
                                   std::span<const Step> in_progress, const PlacementOptions& options)
    : options_(options) {
  add_nodes(nodes);
  add_ranges(ranges);
  count_in_progress(in_progress);
}

void ProjectedCluster::add_nodes(std::span<const NodeView> nodes) {
  nodes_.reserve(nodes.size());
  for (const NodeView& view : nodes) {
    const std::size_t index = nodes_.size();
    const auto first_with = [&](std::string NodeView::* label) {
      return (view.*label).empty()
                 ? index
                 : static_cast<std::size_t>(std::ranges::find(nodes, view.*label, label) - nodes.begin());
    };
    nodes_.push_back(
        {.view = &view, .index = index, .zone = first_with(&NodeView::zone), .host = first_with(&NodeView::host)});
    if (nodes_.back().is_active()) {
      active_.push_back(&nodes_.back());
    }
    if (nodes_.back().is_usable()) {
      usable_.push_back(&nodes_.back());
    }
  }
}

void ProjectedCluster::add_ranges(std::span<const RangeView> ranges) {
  std::size_t all_voters = 0;
  for (const RangeView& view : ranges) {
    all_voters += view.descriptor->voters.size();
  }
  voters_.reserve(all_voters);  // must not reallocate: Range::voters points into this vector
  ranges_.reserve(ranges.size());
  std::size_t unknown_leaders = 0;
  for (const RangeView& view : ranges) {
    Range& range = ranges_.emplace_back(Range{.view = &view});
    const std::size_t first = voters_.size();
    for (const NodeId id : view.descriptor->voters) {
      if (Node* const voter = find(id); voter != nullptr) {
        voters_.push_back(voter);
        count_replica(*voter, range, 1);
        range.voters_up += voter->is_up() ? 1U : 0U;
        range.copies_up += voter->is_up() && !view.is_pending(id) ? 1U : 0U;
        voter->lags = voter->lags || (!view.leader.is_none() && view.is_pending(id));
        range.leader = id == view.leader && voter->is_up() ? voter : range.leader;
      }
    }
    range.voters = Nodes(voters_).subspan(first);
    count_leader(range.leader, range, 1);
    const bool has_majority = range.voters_up >= majority_of(view.descriptor->voters.size());
    range.is_free = has_majority && range.leader != nullptr && !view.descriptor->is_joint;
    unknown_leaders += has_majority && range.leader == nullptr ? 1U : 0U;
  }
  knows_leaders_ = unknown_leaders * kRangesPerUnknownLeader <= ranges.size();
}

void ProjectedCluster::count_in_progress(std::span<const Step> in_progress) {
  std::map<RangeId, Range*> named;
  for (const Step& step : in_progress) {
    named[step.range] = named[step.source] = nullptr;
  }
  for (Range& range : ranges_) {
    if (const auto found = named.find(range.descriptor().id); found != named.end()) {
      found->second = &range;
    }
  }
  for (const Step& step : in_progress) {
    if (Range* const range = named[step.range]; range != nullptr) {
      count(step, *range, step.kind == Step::Kind::merge ? named[step.source] : nullptr);
    }
  }
}

const Node* ProjectedCluster::node_awaiting_copy() const {
  const auto found = std::ranges::find_if(usable_, &Node::awaits_copy);
  return found == usable_.end() ? nullptr : *found;
}

Node* ProjectedCluster::find(NodeId id) {
  const auto found =
      std::partition_point(nodes_.begin(), nodes_.end(), [id](const Node& node) { return node.view->id < id; });
  return found != nodes_.end() && found->view->id == id ? &*found : nullptr;
}

void ProjectedCluster::count(const Step& step, Range& range, Range* source) {
  range.is_free = false;
  switch (step.kind) {
    case Step::Kind::move:
      ++moves_;
      for (Node* const voter : range.voters) {
        count_replica(*voter, range, -1);
        voter->outgoing_bytes += std::ranges::binary_search(step.voters, voter->view->id) ? 0 : range.size_bytes();
      }
      for (const NodeId id : step.voters) {
        if (Node* const voter = find(id); voter != nullptr) {
          count_replica(*voter, range, 1);
          voter->incoming_replicas += range.has_voter(*voter) ? 0U : 1U;
          voter->incoming_bytes += range.has_voter(*voter) ? 0U : range.view->size_bytes;
        }
      }
      if (!std::ranges::binary_search(step.voters, range.view->leader)) {
        count_leader(range.leader, range, -1);  // the leader moves out; its successor is not known yet
      }
      break;
    case Step::Kind::lead:
      ++transfers_;
      count_leader(range.leader, range, -1);
      count_leader(find(step.leader), range, 1);
      break;
    case Step::Kind::merge:
      ++merges_;
      if (source != nullptr) {
        source->is_free = false;
        count_leader(source->leader, *source, -1);
        for (Node* const voter : source->voters) {
          count_replica(*voter, *source, -1);
        }
        for (Node* const voter : range.voters) {
          voter->size_bytes += source->size_bytes();
        }
      }
      break;
  }
}

void ProjectedCluster::move(Range& range, Nodes voters, std::string reason) {
  QUORATE_ASSERT(range.is_free, "a range has one step at a time", range.descriptor().id);
  Step step{.kind = Step::Kind::move, .range = range.descriptor().id, .reason = std::move(reason)};
  for (const Node* voter : voters) {
    step.voters.push_back(voter->view->id);
  }
  std::ranges::sort(step.voters);
  count(steps_.emplace_back(std::move(step)), range, nullptr);
}

void ProjectedCluster::move(Range& range, const Node& from, Node& to, std::string reason) {
  std::vector<Node*> voters(range.voters.begin(), range.voters.end());
  std::ranges::replace(voters, &from, &to);
  move(range, voters, std::move(reason));
}

void ProjectedCluster::lead(Range& range, const Node& leader, std::string reason) {
  QUORATE_ASSERT(range.is_free, "a range has one step at a time", range.descriptor().id);
  steps_.push_back({.kind = Step::Kind::lead,
                    .range = range.descriptor().id,
                    .leader = leader.view->id,
                    .reason = std::move(reason)});
  count(steps_.back(), range, nullptr);
}

void ProjectedCluster::merge(Range& range, Range& source, std::string reason) {
  QUORATE_ASSERT(range.is_free && source.is_free, "a range has one step at a time", range.descriptor().id);
  steps_.push_back({.kind = Step::Kind::merge,
                    .range = range.descriptor().id,
                    .source = source.descriptor().id,
                    .reason = std::move(reason)});
  count(steps_.back(), range, &source);
}

}  // namespace quorate::ranges::placement
