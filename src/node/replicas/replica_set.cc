#include "node/replicas/replica_set.h"

#include <utility>

#include "base/assert.h"

namespace quorate::node {

void ReplicaSet::open(const std::function<bool(GroupId)>& is_own) {
  for (const GroupId group : node_.host().absent_groups()) {
    stages_[group] = ReplicaStage::logged;
  }
  for (const GroupId group : node_.host().retired_groups()) {
    stages_[group] = ReplicaStage::tombstone;
  }
  std::erase_if(stages_, [&is_own](const auto& one) { return !is_own(one.first); });
}

ReplicaStage ReplicaSet::stage_of(GroupId group) const {
  const auto found = stages_.find(group);
  return found == stages_.end() ? ReplicaStage::absent : found->second;
}

bool ReplicaSet::is_being_erased(GroupId group) const {
  return stage_of(group) == ReplicaStage::retiring || stage_of(group) == ReplicaStage::removing;
}

Status ReplicaSet::erase(GroupId group, const ReplicaFacts& facts, Callback<> erased) {
  const ReplicaAction action = reconcile(stage_of(group), facts);
  QUORATE_ASSERT(!facts.is_needed, "a copy is erased only when enough others have its data", group);
  QUORATE_ASSERT(action == ReplicaAction::retire || action == ReplicaAction::remove, "the replica is due", group);
  const bool leaves_tombstone = action == ReplicaAction::retire;
  QUORATE_TRY(leaves_tombstone ? node_.retire_group(group, erased) : node_.remove_group(group, erased));
  advance(group, leaves_tombstone ? ReplicaStage::retiring : ReplicaStage::removing);
  return {};
}

void ReplicaSet::on_erased(GroupId group) {
  advance(group, stage_of(group) == ReplicaStage::removing ? ReplicaStage::absent : ReplicaStage::tombstone);
}

void ReplicaSet::advance(GroupId group, ReplicaStage to) {
  const ReplicaStage from = std::exchange(stages_[group], to);
  QUORATE_ASSERT(is_legal_transition(from, to), "the transition is legal", group, static_cast<int>(from),
                 static_cast<int>(to));
  if (to == ReplicaStage::absent) {
    stages_.erase(group);
  }
}

}  // namespace quorate::node
