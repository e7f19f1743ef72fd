#pragma once
// Checks every consensus core of a cluster against the invariants of simulator/world/invariants. It sees each effect
// before the node processes it, and polls the status of each replica several times per election timeout.
//
// It also checks I-24: no member has a link to an impostor (F-D11, F-D12).
// Owned by the cluster.

#include <map>
#include <memory>
#include <string>
#include <vector>

#include "simulator/sim/cluster.h"
#include "simulator/world/invariants/invariant.h"
#include "simulator/world/log_tracker.h"
#include "simulator/world/membership_tracker.h"

namespace quorate::sim {

class CoreChecks final : public CoreObserver {
 public:
  explicit CoreChecks(Cluster& cluster);

  /// Passes all events on to `observer`, after logs() has recorded them.
  void add(CoreObserver& observer) { observers_.push_back(&observer); }
  /// Ends all checks. Later events go only to `successor`, if that is not null.
  void end(CoreObserver* successor);
  /// Ends the checks of the groups that are not ranges. A recovery of their quorum may lose committed entries.
  void end_for_permanent_groups() { of_permanent_groups_.clear(); }
  [[nodiscard]] const LogTracker& logs() const { return logs_; }
  void on_process_ended(NodeId member);

  void on_core_start(const ReplicaId& replica, const consensus::CoreConfig& config,
                     const consensus::PersistedState& state) override;
  void on_core_receive(const ReplicaId& replica, const consensus::Receive& receive) override;
  void on_core_effect(const ReplicaId& replica, const consensus::Effect& effect, const consensus::Core& core) override;
  void on_core_chosen(const ReplicaId& replica, const consensus::Chosen& chosen, const consensus::Core& core) override;
  void on_core_durable(const ReplicaId& replica, WriteSeq write_seq) override;

 private:
  using Invariants = std::vector<std::unique_ptr<Invariant>>;

  [[nodiscard]] const Invariants& invariants_of(GroupId group) const;
  /// Reports the first violation that `inspect` returns for one of the group's invariants.
  template <class Inspect>
  void check(GroupId group, const Inspect& inspect);
  void on_role(const ReplicaId& replica, const consensus::RoleChanged& change);
  void poll(std::uint64_t);
  void check_impostors();
  void note_directory(Server& member);

  Cluster& cluster_;
  LogTracker logs_;
  MembershipTracker memberships_{{}};
  Invariants of_permanent_groups_;
  Invariants of_ranges_;
  std::map<NodeId, std::uint64_t> data_dir_ids_;
  bool has_ended_ = false;
  std::vector<CoreObserver*> observers_;
};

}  // namespace quorate::sim
