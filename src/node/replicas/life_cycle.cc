#include "node/replicas/life_cycle.h"

namespace quorate::node {

ReplicaAction reconcile(ReplicaStage stage, const ReplicaFacts& facts) {
  using enum ReplicaAction;
  using enum ReplicaStage;
  using enum ReplicaFacts::Placement;
  using enum ReplicaFacts::Source;
  const auto on_proof = [&facts](ReplicaAction action) {
    if (facts.proof == Proof::unknown) {
      return ask_for_proof;
    }
    return facts.proof == Proof::given ? action : set_aside;
  };
  const auto erase = [&](ReplicaAction how) { return facts.is_needed ? wait : on_proof(how); };
  const bool is_in_transition = stage == creating || stage == retiring || stage == removing;
  if (is_in_transition || facts.placement == unknown) {
    return none;
  }
  if (facts.placement == gone) {
    return stage == absent ? none : erase(remove);
  }
  if (facts.placement == elsewhere) {
    return stage == absent || stage == tombstone ? none : erase(retire);
  }
  if (stage == running && facts.is_set_aside) {
    return on_proof(take_back);  // a snapshot would erase it too
  }
  if (stage == running) {
    return facts.source == parent ? erase(retire) : none;  // an empty replica makes way for the parent's copy
  }
  if (facts.source == parent) {
    return wait;
  }
  if (facts.source == local) {
    return create;
  }
  return start;
}

std::optional<ReplicaStage> erasing_stage(ReplicaStage stage, const ReplicaFacts& facts) {
  switch (reconcile(stage, facts)) {
    case ReplicaAction::retire: return ReplicaStage::retiring;
    case ReplicaAction::remove: return ReplicaStage::removing;
    default: return std::nullopt;
  }
}

bool is_legal_transition(ReplicaStage from, ReplicaStage to) {
  using enum ReplicaStage;
  switch (from) {
    case absent: return to == creating || to == running;
    case logged: return to == creating || to == running || to == retiring || to == removing;
    case tombstone: return to == creating || to == running || to == removing;
    case creating: return to == running || to == absent;
    case running: return to == retiring || to == removing;
    case retiring: return to == tombstone;
    case removing: return to == absent;
  }
  return false;
}

}  // namespace quorate::node
