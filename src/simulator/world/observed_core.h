#pragma once
// A wrapper around a core. It passes all inputs and effects on unchanged and reports them to an observer. Invariants
// thus see what replicas write, send and decide before the effects are processed.
//
// Owned by the replica's runtime, like the core itself.

#include <cstdint>
#include <memory>

#include "consensus/contract/cells.h"

namespace quorate::sim {

/// One replica of a group.
struct ReplicaId {
  std::uint64_t node = 0;  ///< the member id
  GroupId group;
  [[nodiscard]] NodeId id() const { return NodeId(node); }
  friend auto operator<=>(const ReplicaId&, const ReplicaId&) = default;
};

class CoreObserver {
 public:
  virtual ~CoreObserver() = default;
  /// An incarnation of the replica begins with this configuration and this recovered state.
  virtual void on_core_start(const ReplicaId& /*replica*/, const consensus::CoreConfig& /*config*/,
                             const consensus::PersistedState& /*state*/) {}
  /// A message is about to be handled.
  virtual void on_core_receive(const ReplicaId& /*replica*/, const consensus::Receive& /*receive*/) {}
  /// Called for each effect, in order. `core` has the state after the step.
  virtual void on_core_effect(const ReplicaId& replica, const consensus::Effect& effect,
                              const consensus::Core& core) = 0;
  /// Called for each cell that the replica reports as decided, after the effects of the step.
  virtual void on_core_chosen(const ReplicaId& /*replica*/, const consensus::Chosen& /*chosen*/,
                              const consensus::Core& /*core*/) {}
  /// Every write of the replica up to `write_seq` is durable. Called before the core is notified.
  virtual void on_core_durable(const ReplicaId& /*replica*/, WriteSeq /*write_seq*/) {}
};

/// A factory like `factory`, whose cores report to `observer`. The observer must outlive the cores.
[[nodiscard]] consensus::CoreFactory with_observer(const consensus::CoreFactory& factory, CoreObserver& observer);

}  // namespace quorate::sim
