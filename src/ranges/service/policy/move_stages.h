#pragma once
// Brings a range to other voters, on its leader. New voters are learners until they have caught up; then one joint
// change swaps them in. Each stage follows from the membership, so a new leader goes on where the last one stopped.
//
// Pure.

#include <span>
#include <variant>
#include <vector>

#include "consensus/contract/core.h"
#include "ranges/store/descriptor.h"

namespace quorate::ranges {

struct MoveFacts {
  NodeId self{};
  consensus::CoreStatus status{};
  /// The other members that are linked and have caught up, ascending.
  std::vector<NodeId> ready{};
  /// The directory has the present membership. Until then a node may still remove a replica that was added again.
  bool is_reported = false;
};

struct MoveWaits {};
struct MoveIsDone {};
/// A membership to ask for, or a voter that gets the leadership.
using MoveStage = std::variant<MoveWaits, MoveIsDone, consensus::Membership, NodeId>;

/// `target`: the wanted voters, ascending.
[[nodiscard]] MoveStage next_stage(const MoveFacts& facts, const std::vector<NodeId>& target);

}  // namespace quorate::ranges
