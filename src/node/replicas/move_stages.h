#pragma once
// Computes the stages of moving a group to other members. Runs on the group's leader. New voters are learners until
// they are ready; then one change swaps them in. Each stage follows from the membership, so a new leader resumes where
// the last one stopped.
//
// Pure functions.

#include <variant>
#include <vector>

#include "consensus/contract/core.h"
#include "group/replica/replica.h"

namespace quorate::node {

struct MoveFacts {
  NodeId self{};
  consensus::CoreStatus status{};
  /// The members that could serve now.
  std::vector<NodeId> ready{};
  /// The members that would be ready, except that their log repair has not ended.
  std::vector<NodeId> in_repair{};
  std::vector<NodeId> disconnected{};
  /// True once the product's table lists the current members. Until then, a node that left the group and was added
  /// again may act on the outdated table and delete its replica.
  bool is_reported = false;
};

struct MoveWaits {
  friend bool operator==(MoveWaits, MoveWaits) = default;
};
struct MoveIsDone {
  friend bool operator==(MoveIsDone, MoveIsDone) = default;
};
/// The next action of a replica move: wait, finish, propose the Membership, or transfer leadership to the NodeId.
using MoveStage = std::variant<MoveWaits, MoveIsDone, consensus::Membership, NodeId>;

/// The facts that a leader has. A member is ready if it is connected, and its log is nearly complete and reaches
/// `min_match`. The product sets `is_reported`, and may demand more of a ready member.
[[nodiscard]] MoveFacts move_facts_of(const group::Replica& leader, LogIndex min_match);
[[nodiscard]] MoveStage next_stage(const MoveFacts& facts, const consensus::Membership& target);

}  // namespace quorate::node
