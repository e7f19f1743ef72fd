#pragma once
// Checks the consensus cores of a cluster against the invariants of testing/world. Owned by the cluster.

#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include "group/host/host.h"
#include "testing/world/data_center.h"
#include "testing/world/invariants/invariant.h"
#include "testing/world/log_tracker.h"
#include "testing/world/membership_tracker.h"

namespace quorate::library::simulated {

class CoreChecks final : private sim::CoreObserver {
 public:
  CoreChecks(sim::DataCenter& center, const consensus::CoreFactory& protocol);

  /// The core factory for one process. It creates the membership group's core first, and then the user's group's core.
  [[nodiscard]] consensus::CoreFactory cores_for(std::uint32_t server);
  /// Checks the status of each replica.
  void check_replicas(std::uint32_t server, group::Host& host);
  void on_process_ended(std::uint32_t server);

 private:
  void on_core_start(const sim::ReplicaId& replica, const consensus::PersistedState& state) override;
  void on_core_receive(const sim::ReplicaId& replica, const consensus::Receive& receive) override;
  void on_core_effect(const sim::ReplicaId& replica, const consensus::Effect& effect,
                      const consensus::Core& core) override;
  void on_core_durable(const sim::ReplicaId& replica, WriteSeq write_seq) override;
  void check(const sim::Invariant& invariant, const std::string& wrong);

  sim::DataCenter& center_;
  const consensus::CoreFactory protocol_;
  sim::LogTracker logs_;
  sim::MembershipTracker memberships_{{}};
  consensus::Membership first_members_;  ///< the initial membership of the core that is being created
  const std::vector<std::unique_ptr<sim::Invariant>> invariants_;
};

}  // namespace quorate::library::simulated
