#pragma once
// An invariant checks every step of a run from outside, with access to every node. Each invariant has its own file,
// which cites the source and names the protocols that it holds for. core_invariants.cc lists them. A check returns an
// empty string, or one sentence that describes the violation and names the node.

#include <cstdint>
#include <span>
#include <string>
#include <string_view>

#include "consensus/contract/core.h"
#include "simulator/world/observed_core.h"

namespace quorate::sim {

/// The replicas of a process that has ended, or one replica that was removed from a running process.
struct EndedReplicas {
  std::uint64_t node = 0;
  GroupId group{};  ///< none: all groups

  [[nodiscard]] bool contains(const ReplicaId& replica) const {
    return replica.node == node && (group.is_none() || replica.group == group);
  }
};

class Invariant {
 public:
  virtual ~Invariant() = default;
  [[nodiscard]] virtual std::string_view id() const = 0;

  [[nodiscard]] virtual std::string on_role(std::uint64_t /*node*/, GroupId /*group*/,
                                            const consensus::RoleChanged& /*change*/) {
    return {};
  }
  /// Called for every live replica at regular times, and after every change of role.
  [[nodiscard]] virtual std::string on_status(std::uint64_t /*node*/, GroupId /*group*/,
                                              const consensus::CoreStatus& /*status*/, LogIndex /*applied*/) {
    return {};
  }
  /// Checks the progress that a leader has recorded for the other members. Called whenever on_status() has been called
  /// for all replicas.
  [[nodiscard]] virtual std::string on_progress(const ReplicaId& /*leader*/,
                                                std::span<const consensus::MemberProgress> /*members*/) {
    return {};
  }
  virtual void on_receive(const ReplicaId& /*replica*/, NodeId /*from*/) {}
  /// Called when a core emits an effect, before the trackers record it.
  [[nodiscard]] virtual std::string on_effect(const ReplicaId& /*replica*/, const consensus::Effect& /*effect*/,
                                              const consensus::Core& /*core*/) {
    return {};
  }
  /// Called when a core reports a cell as decided. Only for protocols without a log.
  [[nodiscard]] virtual std::string on_chosen(const ReplicaId& /*replica*/, const consensus::Chosen& /*chosen*/,
                                              const consensus::Core& /*core*/) {
    return {};
  }
  /// Every write of the replica up to `write_seq` is durable.
  virtual void on_durable(const ReplicaId& /*replica*/, WriteSeq /*write_seq*/) {}
  virtual void on_ended(const EndedReplicas& /*ended*/) {}
  /// The node has started on an empty disk under its former id. Its peers must refuse it (I-24).
  virtual void on_disk_replaced(std::uint64_t /*node*/) {}
};

}  // namespace quorate::sim
