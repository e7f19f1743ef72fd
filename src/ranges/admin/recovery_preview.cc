#include "ranges/admin/recovery_preview.h"

#include <algorithm>
#include <iterator>
#include <vector>

namespace quorate::ranges {

std::optional<RecoveryPlan> preview_recovery(const Descriptor& range, std::span<const NodeId> survivors,
                                             std::span<const Copy> copies) {
  const auto survives = [survivors](NodeId node) { return std::ranges::count(survivors, node) != 0; };
  if (2 * std::ranges::count_if(range.voters, survives) > std::ssize(range.voters)) {
    return std::nullopt;
  }
  std::vector<Copy> overlapping;
  std::ranges::copy_if(copies, std::back_inserter(overlapping),
                       [&range](const Copy& copy) { return copy.overlaps(range.start, range.end); });
  return RecoveryPlan{range.id, newest_copies(overlapping, range.start, range.end)};
}

}  // namespace quorate::ranges
