#pragma once
// Computes the stages of moving a range to other voters. Runs on the range's leader. New voters are learners until they
// have caught up; then one joint change swaps them in. Each stage follows from the membership, so a new leader resumes
// where the last one stopped.
//
// A pure function.

#include <span>
#include <variant>
#include <vector>

#include "consensus/contract/core.h"
#include "ranges/store/descriptor.h"

namespace quorate::ranges {

struct MoveFacts {
  NodeId self{};
  consensus::CoreStatus status{};
  /// The other members that are connected and have caught up, ascending.
  std::vector<NodeId> ready{};
  /// True once the range table lists the current membership. Until then, a node that left the range and was added again
  /// may act on the outdated table and delete its replica.
  bool is_reported = false;
};

struct MoveWaits {};
struct MoveIsDone {};
/// The next action of a replica move: wait, finish, propose the Membership, or transfer leadership to the NodeId.
using MoveStage = std::variant<MoveWaits, MoveIsDone, consensus::Membership, NodeId>;

/// Returns the next stage of moving a range to the voters `target`, which must be sorted.
[[nodiscard]] MoveStage next_stage(const MoveFacts& facts, const std::vector<NodeId>& target);

}  // namespace quorate::ranges
