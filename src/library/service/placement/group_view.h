#pragma once
// The newest timeline of a group in the member table, and what follows from it and from the reports of its replicas.
//
// Pure. Valid until the table changes.

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "library/service/placement/replica_survey.h"
#include "quorate/status.h"

namespace quorate::library {

struct GroupView {
  GroupView(const cluster::MemberTable& member_table, v1::GroupNumber number);

  [[nodiscard]] std::uint64_t epoch() const { return placed == nullptr ? 0 : placed->epoch; }
  [[nodiscard]] bool is_host(NodeId member) const { return placed == nullptr || placed->is_host(member); }
  [[nodiscard]] bool is_moving() const { return placed != nullptr && !placed->is_settled; }
  [[nodiscard]] bool is_deleted() const { return placed != nullptr && placed->is_deleted(); }
  [[nodiscard]] bool is_recovering() const { return placed != nullptr && !placed->origin.is_none(); }
  /// Explains where a placed group is, to a caller on a member that does not host it.
  [[nodiscard]] std::string whereabouts() const;

  [[nodiscard]] std::string name_of(NodeId member) const;
  /// Leaves out the nodes that were removed from the cluster.
  [[nodiscard]] v1::Placement names_in(const consensus::Membership& members) const;
  [[nodiscard]] v1::Result<consensus::Membership> resolve(const v1::Placement& placement) const;

  [[nodiscard]] v1::Result<v1::MoveProgress> progress(const ReplicaReports& reports) const;
  [[nodiscard]] v1::Result<v1::RecoveryPlan> plan(const ReplicaReports& reports) const;
  /// True if this timeline is the result of the plan with this id.
  [[nodiscard]] bool follows_plan(std::uint64_t plan) const;

  const cluster::MemberTable& table;
  GroupId id;
  const cluster::GroupPlacement* placed = nullptr;  ///< null if all members host the group
};

}  // namespace quorate::library
