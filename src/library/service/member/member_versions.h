#pragma once
// Asks other members which version of a group's state machine they allow, and responds to their calls.
//
// The calls travel in the membership group, so they also reach a member that does not host the group.
// Format: docs/internals/formats/member_calls.md. Owned by MemberGroups, on the loop.

#include <cstdint>
#include <map>
#include <vector>

#include "library/service/group_service.h"
#include "library/service/placement/replica_survey.h"
#include "node/node.h"
#include "service/calls/member_calls.h"

namespace quorate::library {

/// Asks for the highest version that a member allows for a group. The response is 0 if it has not opened the group.
struct AllowedVersionCall {
  static constexpr std::uint32_t kId = 11;
  static constexpr Version kFirstVersion = 6;
  using Request = v1::GroupNumber;
  using Response = std::uint32_t;
  static constexpr auto kRequestFields = [](auto& field, auto& group) { field(1, group); };
  static constexpr auto kResponseFields = [](auto& field, auto& version) { field(1, version); };
};

class MemberVersions final : public VersionSurvey {
 public:
  MemberVersions(node::Node& node, const LocalReplicas& replicas) : node_(node), replicas_(replicas) {}

  /// Call when the user opens a group.
  void allow(v1::GroupNumber group, std::uint32_t version) { allowed_[group] = version; }
  /// Begins to respond to other members. Call it once, when the membership group is open.
  void serve();
  /// Logs the members for which the upgrade of a group waits, if this member leads it.
  void report_blocked_upgrade(GroupId group) const;

  // VersionSurvey
  [[nodiscard]] std::vector<NodeId> cluster_members() const override;
  void ask_for_version(GroupId group, NodeId member) override;

 private:
  node::Node& node_;
  const LocalReplicas& replicas_;
  std::map<v1::GroupNumber, std::uint32_t> allowed_;
  service::CallScope call_scope_;
};

}  // namespace quorate::library
