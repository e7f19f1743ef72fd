#pragma once
// The part of quorate.v1.Membership that `quorate member` and `quorate status` use, and texts for it.
// proto/quorate/membership.proto has the messages. Pure.

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/result.h"
#include "consensus/quorum/phase_sizes.h"
#include "node/health/report.h"
#include "quorate/membership.pb.h"

namespace quorate {

struct MemberLine {
  std::uint64_t id = 0;
  std::string name;
  std::vector<std::string> peer_urls;
  std::vector<std::string> client_urls;
  std::uint64_t match = 0;
  bool joining = false;      ///< becomes a voter when it has caught up
  bool unreachable = false;  ///< the node that answered has no connection to this member
};

/// How a member votes for ZooKeeper's tree; see quorate.v1.TreeMember.
struct TreeMember {
  std::uint64_t id = 0;
  bool votes = false;
  std::uint64_t group = 0;
  std::uint32_t weight = 0;
};

/// The report of a node about itself.
struct NodeView {
  std::uint64_t id = 0;  ///< 0: an older version, which does not report it
  std::string version;
  std::string not_ready;  ///< why the node is not ready; empty: it serves clients
  std::uint64_t term = 0;
  std::uint64_t revision = 0;
  std::uint64_t database_bytes = 0;
  std::uint64_t quota_bytes = 0;  ///< 0: none
  std::uint64_t disk_free_bytes = 0;
  std::uint64_t disk_bytes = 0;                               ///< 0: unknown
  std::vector<std::pair<std::uint64_t, std::string>> alarms;  ///< member and name
  std::vector<std::string> warnings;
  std::uint64_t cluster_version = 0;
  std::uint64_t applied = 0;
  std::uint64_t keys = 0;
  std::uint64_t watchers = 0;
  std::int64_t leader_since_ms = 0;
  std::string leader_cause;
  std::uint64_t leases = 0;  ///< this field and the next three are set only if the request asks for them
  std::vector<v1::Event> events;
  std::vector<v1::Sample> samples;
  v1::SentMessages sent;
  std::vector<TreeMember> tree;              ///< empty: the tree has the same voters as the cluster
  std::optional<health::NodeReport> health;  ///< none: the node runs an older version
};

struct MembershipView {
  std::uint64_t leader = 0;
  std::uint64_t commit = 0;
  bool told_by_leader = false;
  std::vector<std::uint64_t> voters;
  std::vector<std::uint64_t> outgoing_voters;
  std::vector<MemberLine> members;
  quorum::PhaseSizes quorum_sizes;
  NodeView node;

  /// Finds a member by name, id in hexadecimal, or peer URL. The error says what to do if there is none, or more than
  /// one.
  [[nodiscard]] Result<const MemberLine*> find(std::string_view name) const;
  [[nodiscard]] const MemberLine* find(std::uint64_t id) const;
  /// False if the cluster has no log, and so no leader.
  [[nodiscard]] bool needs_leader() const { return !node.health || node.health->services.front().needs_leader; }
  [[nodiscard]] bool votes(std::uint64_t id) const;
  /// The member's name, or its id if it has none.
  [[nodiscard]] std::string label(std::uint64_t id) const;
};

/// Parses a DescribeResponse. None if it is invalid.
[[nodiscard]] std::optional<MembershipView> read_membership_view(const std::string& message);

/// "leader", "voter", "learner", ...
[[nodiscard]] std::string role_of(const MembershipView& view, const MemberLine& member);
/// The member's role in ZooKeeper's tree: "weight 2 in group 1", "voter" or "observer". Empty if NodeView::tree does
/// not list the member.
[[nodiscard]] std::string tree_role_of(const MembershipView& view, std::uint64_t member);
/// "up to date", "12 entries behind", "does not answer", "never started"; "-" if that is not known.
[[nodiscard]] std::string state_of(const MembershipView& view, const MemberLine& member);
/// Formats a table. Each column is as wide as its widest cell. The first row has the titles.
[[nodiscard]] std::string table_of(std::vector<std::vector<std::string>> rows);
/// A table of all members. It has their roles in ZooKeeper's tree only if they differ from those in the cluster.
[[nodiscard]] std::string describe_members(const MembershipView& view);
/// "any 2 of n1, n2, n3", or "any 3 (phase 1) and any 1 (phase 2) of n1, n2, n3".
[[nodiscard]] std::string describe_quorum(const MembershipView& view, const std::vector<std::uint64_t>& voters);
/// For example "No leader: 1 of 3 members reachable, 2 needed". Empty if there is a leader.
[[nodiscard]] std::string describe_lost_leader(const MembershipView& view);
/// A JSON list of all members.
[[nodiscard]] std::string members_as_json(const MembershipView& view);

}  // namespace quorate
