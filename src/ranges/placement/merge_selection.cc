#include "ranges/placement/merge_selection.h"

#include <algorithm>
#include <cstddef>
#include <span>
#include <string>

#include "base/size_text.h"

namespace quorate::ranges::placement {
namespace {

bool has_lagging_voter(const Range& range) {
  return range.copies_up < range.voters_up ||
         std::ranges::any_of(range.voters, [](const Node* voter) { return voter->is_up() && voter->awaits_copy(); });
}

/// True if `right` is small and cold enough to be merged into its neighbour `left`. The result must stay well below the
/// split size. `left` must not be hot, because a merge pauses it.
bool should_merge(const Range& left, const Range& right, const PlacementOptions& options) {
  if (!right.view->is_cold || right.view->size_bytes > options.merge_max_bytes) {
    return false;
  }
  if (!left.is_idle() || !right.is_idle()) {
    return false;
  }
  if (has_lagging_voter(left) || has_lagging_voter(right)) {
    return false;
  }
  if (left.view->size_bytes + right.view->size_bytes > options.range_max_bytes / 2 ||
      left.view->load >= options.hot_load) {
    return false;
  }
  // A boundary that an operator has chosen stays.
  return !right.descriptor().is_manual_split && left.descriptor().end == right.descriptor().start;
}

}  // namespace

void merge_small_ranges(ProjectedCluster& layout) {
  const std::span<Range> ranges = layout.ranges();
  for (std::size_t i = 1; i < ranges.size() && layout.may_merge(); ++i) {
    if (should_merge(ranges[i - 1], ranges[i], layout.options())) {
      layout.merge(ranges[i - 1], ranges[i],
                   "range " + std::to_string(ranges[i].descriptor().id.value()) + " is cold, and has only " +
                       size_text(static_cast<std::uint64_t>(ranges[i].size_bytes())));
    }
  }
}

}  // namespace quorate::ranges::placement
