#pragma once
// The memory budget for the pending requests of all groups of a node.
//
// A group's request is refused only if the node is over the limit and the group has more than an even share. So a
// flooded group does not lock out the others, and all together stay below twice the limit.
// Owned by the node, on its loop. It outlives the request tables.

#include <cstddef>

namespace quorate::service {

struct RequestBudget {
  std::size_t limit_bytes = 256U << 20;
  std::size_t bytes = 0;   ///< bytes in use by all groups
  std::size_t groups = 0;  ///< number of groups that share the budget

  /// True if a group that already uses `own` bytes may use `more` additional bytes.
  [[nodiscard]] bool admits(std::size_t own, std::size_t more) const {
    return bytes + more <= limit_bytes || own + more <= limit_bytes / groups;
  }
};

}  // namespace quorate::service
