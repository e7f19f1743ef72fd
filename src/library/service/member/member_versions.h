#pragma once
// Asks other members which version of a group's state machine they allow, and answers their queries.
//
// The queries travel in the membership group, so they also reach a member that does not host the group.
// Format: docs/internals/formats/library.md. Owned by MemberGroups, on the loop.

#include <cstdint>
#include <map>
#include <optional>
#include <vector>

#include "library/service/group_service.h"
#include "library/service/placement/replica_survey.h"
#include "node/node.h"

namespace quorate::library {

class MemberVersions final : public VersionSurvey {
 public:
  MemberVersions(node::Node& node, const LocalReplicas& replicas) : node_(node), replicas_(replicas) {}

  /// Call when the user opens a group.
  void allow(v1::GroupNumber group, std::uint32_t version) { allowed_[group] = version; }
  /// Returns nullopt if the query is not about a version.
  [[nodiscard]] std::optional<Buffer> respond(ByteView query) const;
  /// Logs the members for which the upgrade of a group waits, if this member leads it.
  void report_blocked_upgrade(GroupId group) const;

  // VersionSurvey
  [[nodiscard]] std::vector<NodeId> cluster_members() const override;
  void ask_for_version(GroupId group, NodeId member) override;

 private:
  void on_response(std::uint64_t group, const service::Response& response);

  node::Node& node_;
  const LocalReplicas& replicas_;
  std::map<v1::GroupNumber, std::uint32_t> allowed_;
};

}  // namespace quorate::library
