#pragma once
// Records the changes of voters in all groups, and whose disks have them. It tells whether a rollback is within the
// second premise of docs/internals/models.md.
//
// An added voter is hidden if no earlier voter still has the entry that added it. Nobody waits for such a voter, so its
// writes are safe only if it is reachable, or a member that knows of it.
// Owned by the rollback phase of a run.

#include <functional>
#include <map>
#include <set>
#include <tuple>
#include <utility>
#include <vector>

#include "simulator/sim/cluster.h"
#include "simulator/world/observed_core.h"

namespace quorate::sim {

class VoterChanges final : public CoreObserver {
 public:
  using Members = std::set<NodeId>;

  /// Begins with the present voters.
  explicit VoterChanges(const Cluster& cluster);

  /// True if any leader has begun to change its voters.
  [[nodiscard]] bool has_any() const { return !changes_.empty(); }
  /// True if one of `intact` is a hidden voter that none of `reachable` knows. All other disks were rolled back.
  [[nodiscard]] bool has_unknown_voter(const Members& intact, const Members& reachable) const;

  void on_core_start(const ReplicaId& replica, const consensus::CoreConfig& config,
                     const consensus::PersistedState& state) override;
  void on_core_effect(const ReplicaId& replica, const consensus::Effect& effect, const consensus::Core& core) override;
  void on_core_durable(const ReplicaId& replica, WriteSeq write_seq) override;

 private:
  struct Change {
    Members before;
    Members after;
    Members holders{};  ///< have had the entry durably, or a snapshot after it
  };

  void on_configuration(const ReplicaId& replica, const consensus::Entry& entry, const consensus::Core& core,
                        WriteSeq write_seq);

  std::map<ReplicaId, Members> voters_;
  std::map<std::tuple<GroupId, LogIndex, Term>, Change> changes_;
  std::map<ReplicaId, std::vector<std::pair<WriteSeq, Change*>>> unsynced_;
};

}  // namespace quorate::sim
