#pragma once
// One node's view of the membership, parsed from quorate.v1.Membership (proto/quorate/membership.proto), and functions
// that format it for `quorate member` and `quorate status`. No I/O.

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/result.h"
#include "consensus/quorum/phase_sizes.h"
#include "node/health/report.h"
#include "quorate/membership.pb.h"

namespace quorate::doctor {

/// More voters make writes slower, and a cluster with ranges chooses no more by itself.
inline constexpr std::size_t kMaxAdvisedVoters = 5;

struct MembershipView {
  std::uint64_t leader = 0;
  std::uint64_t commit = 0;
  bool told_by_leader = false;
  std::vector<std::uint64_t> voters;
  std::vector<std::uint64_t> outgoing_voters;
  std::vector<v1::MemberDescription> members;  ///< sorted by name
  quorum::PhaseSizes quorum_sizes;
  v1::NodeDescription node;                  ///< the node that responded
  std::optional<health::NodeReport> health;  ///< decoded from `node`; unset if the node is still catching up

  /// Finds a member by name, hexadecimal id or peer URL. Fails if there is no match or more than one.
  [[nodiscard]] Result<const v1::MemberDescription*> find(std::string_view name) const;
  [[nodiscard]] const v1::MemberDescription* find(std::uint64_t id) const;
  /// False if the cluster's protocol has no log, and therefore no leader.
  [[nodiscard]] bool needs_leader() const { return !health || health->services.front().needs_leader; }
  [[nodiscard]] bool votes(std::uint64_t id) const;
  /// The member's name, or its id if it has none.
  [[nodiscard]] std::string label(std::uint64_t id) const;
};

/// Parses a DescribeResponse. Returns nullopt if it is invalid. `reference`: the view whose digest the request had,
/// which completes a brief response (node/health/brief_report.h).
[[nodiscard]] std::optional<MembershipView> read_membership_view(const std::string& message,
                                                                 const MembershipView* reference = nullptr);

/// The member's role for display: "leader", "voter", "learner", etc.
[[nodiscard]] std::string role_of(const MembershipView& view, const v1::MemberDescription& member);
/// The member's role in ZooKeeper's tree: "weight 2 in group 1", "voter" or "observer". Empty if `view.node.tree()`
/// does not list the member.
[[nodiscard]] std::string tree_role_of(const MembershipView& view, std::uint64_t member);
/// The member's replication state for display: "up to date", "12 entries behind", "unreachable" or "never started".
/// Returns "-" if the state is unknown.
[[nodiscard]] std::string state_of(const MembershipView& view, const v1::MemberDescription& member);
/// A table of all members. Includes their ZooKeeper roles only if these differ from their cluster roles.
[[nodiscard]] std::string describe_members(const MembershipView& view);
/// Describes a quorum of `voters`: "any 2 of n1, n2, n3", or "any 3 (phase 1) and any 1 (phase 2) of n1, n2, n3".
[[nodiscard]] std::string describe_quorum(const MembershipView& view, const std::vector<std::uint64_t>& voters);
/// Explains why there is no leader, such as "No leader: 1 of 3 members reachable, 2 needed". Empty if there is a
/// leader.
[[nodiscard]] std::string describe_lost_leader(const MembershipView& view);
/// A JSON list of all members.
[[nodiscard]] std::string members_as_json(const MembershipView& view);

}  // namespace quorate::doctor
