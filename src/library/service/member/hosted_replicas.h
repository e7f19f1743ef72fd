#pragma once
// The replicas of the library's groups on one member. It starts, seeds and deletes them as the member table says.
//
// All members host a registered group, unless it has a placement (group_mover.h). A host runs a replica, even if the
// application has not opened the group there. So a group has a leader whenever a majority of its hosts run.
//
// Invariants:
//   1. A replica starts only with the registered initial members. So a group never has two histories.
//   2. A replica is deleted only after this member has published its start. Until then its member table may be older
//      than its log.
//   3. A deleted replica leaves a tombstone with its vote. So the group may return.
//   4. A placed group serves, votes and acknowledges only after this member has published its start, because its
//      timeline may have been replaced. It stops doing so once the table has a later timeline.
//   5. The copies of a replaced timeline are kept until the new one has settled. That serves only then, because
//      another recovery may still start from those copies.
//   6. A replica is deleted only on proof (node/replicas/erasure_proof.h), or if an operator has deleted its group.
//      Otherwise it is set aside: it neither serves nor votes.
// Owned by MemberGroups, on the loop.

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "library/service/group_service.h"
#include "library/service/member/member_versions.h"
#include "library/service/placement/group_view.h"
#include "library/service/placement/replica_survey.h"
#include "library/state/group_number.h"
#include "node/member_group.h"
#include "node/node.h"
#include "node/replicas/replica_set.h"

namespace quorate::library {

class HostedReplicas final : public LocalReplicas {
 public:
  /// One timeline of a group that runs on this member, or is retiring.
  struct Replica {
    enum class Machine : std::uint8_t { closed, loading, open };
    std::unique_ptr<GroupService> service{};
    Machine machine = Machine::closed;
    bool is_following = false;           ///< the group's members follow the cluster's
    std::optional<v1::Error> failure{};  ///< why the state machine could not be opened
    bool has_reported_stop = false;
    bool is_fence_required = false;  ///< another host knows that the group is placed
    Instant next_request_for_proof{};
    std::string testimony{};  ///< from the group's leader; it counts only for the next decision
  };

  struct Hooks {
    std::function<Workers&(v1::GroupNumber)> workers_of;
    std::function<bool(v1::GroupNumber)> is_on_disk;  ///< of the state machine of an opened group
    std::function<void(GroupId)> on_changed;          ///< the status of the replica's service may have changed
    std::function<void(Duration)> schedule_tick;      ///< asks for reconcile_all(), at the latest after this delay
  };

  /// The node lists the replicas under `owner`. The references must outlive this object.
  HostedReplicas(node::Node& node, node::Service& owner, const GroupConfig& config, Hooks hooks)
      : node_(node), owner_(owner), config_(config), hooks_(std::move(hooks)) {}

  /// Starts the replicas that the node has found, and deletes the files that a crash has left behind.
  [[nodiscard]] Status open();
  /// Call it when this member has published its start.
  void on_table_current() { is_table_current_ = true; }
  /// Takes the next step for each replica that differs from the member table.
  [[nodiscard]] Status reconcile_all();
  /// After this call, a seeded replica no longer starts.
  void close() { is_stopped_ = true; }

  [[nodiscard]] const node::ReplicaSet<Replica>& all() const { return replicas_; }
  /// An empty replica if none has started.
  [[nodiscard]] const Replica& replica_of(GroupId id) const;
  /// False if the timeline was replaced, or may have been while this member was down (invariant 4).
  [[nodiscard]] bool is_timeline_confirmed(GroupId id) const;
  [[nodiscard]] MemberVersions& versions() { return versions_; }
  [[nodiscard]] ReplicaSurvey& survey() { return survey_; }

  /// The oldest timeline of the group that is set aside.
  [[nodiscard]] v1::Result<GroupId> set_aside_timeline_of(v1::GroupNumber number) const;
  /// An operator's order, which counts as proof.
  [[nodiscard]] v1::Result<void> delete_set_aside(GroupId id);
  /// For the replicas that are set aside, or have long waited for proof.
  [[nodiscard]] std::vector<health::Finding> findings() const;

  // LocalReplicas
  [[nodiscard]] GroupService* running_service(GroupId id) const override;
  [[nodiscard]] bool has_data(GroupId id) const override;
  [[nodiscard]] bool is_table_current() const override { return is_table_current_; }

 private:
  [[nodiscard]] const cluster::MemberTable& table() const { return node_.member_group()->table(); }
  [[nodiscard]] GroupView view_of(v1::GroupNumber number) const { return {table(), number}; }
  [[nodiscard]] node::ReplicaFacts facts_of(GroupId id) const;
  [[nodiscard]] node::Proof proof_for(GroupId id) const;
  void ask_for_proof(GroupId id);
  [[nodiscard]] Status start_replica(GroupId id);
  void seed_replica(GroupId id);
  void on_seeded(std::uint64_t id, Status flushed);
  [[nodiscard]] Status retire_replica(GroupId id, const node::ReplicaFacts& facts);
  void on_retired(std::uint64_t id);
  /// True if invariant 4 applies to `peer`, whose stored table may predate the placement.
  [[nodiscard]] bool requires_fence(GroupId id, NodeId peer) const;

  node::Node& node_;
  node::Service& owner_;
  const GroupConfig& config_;
  const Hooks hooks_;
  MemberVersions versions_{node_, *this};
  node::ReplicaSet<Replica> replicas_{node_};
  const Replica no_replica_{};
  std::vector<std::unique_ptr<Replica>> failed_starts_;  ///< the workers may still have their jobs
  std::map<GroupId, std::uint64_t> last_sequences_;      ///< of the erased services
  std::map<GroupId, Instant> next_seedings_;             ///< delays the retry after a failure
  ReplicaSurvey survey_{node_, *this};
  bool is_table_current_ = false;  ///< see invariants 2 and 4
  bool is_stopped_ = false;
};

}  // namespace quorate::library
