#pragma once
// The part of quorate.v1.Membership that `quorate member` and `quorate status` use, and texts for it.
// proto/quorate/membership.proto has the messages. Pure.

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/result.h"
#include "consensus/quorum/phase_sizes.h"
#include "node/health/report.h"

namespace quorate {

struct MemberLine {
  std::uint64_t id = 0;
  std::string name;
  std::vector<std::string> peer_urls;
  std::vector<std::string> client_urls;
  std::uint64_t match = 0;
  bool joining = false;      ///< becomes a voter when it has caught up
  bool unreachable = false;  ///< for the node that answered
};

/// An event that a node remembers; see quorate.v1.Event.
struct EventView {
  std::int64_t time_ms = 0;
  std::string kind;
  std::string text;
  std::uint64_t times = 1;
  std::uint64_t leader = 0;
  std::uint64_t term = 0;
};

/// The measurements of a node within ten seconds, in microseconds; see quorate.v1.Sample.
struct SampleView {
  std::int64_t time_ms = 0;
  std::uint64_t mean_sync = 0;
  std::uint64_t longest_sync = 0;
  std::uint64_t committed = 0;
  std::vector<std::pair<std::uint64_t, std::uint64_t>> round_trips;  ///< by member
};

/// The messages that a node has sent while somebody watched; see quorate.v1.SentMessages.
struct SentView {
  struct Message {
    std::uint64_t number = 0;
    std::uint64_t to = 0;
    std::int64_t time_ms = 0;
    std::string text;
  };
  std::uint64_t count = 0;
  std::int64_t now_ms = 0;
  std::vector<Message> messages;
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
  std::string not_ready;  ///< the reason; empty: it serves clients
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
  std::uint64_t leases = 0;  ///< this and the following only if the request asks for them
  std::vector<EventView> events;
  std::vector<SampleView> samples;
  SentView sent;
  std::vector<TreeMember> tree;              ///< empty: the voters of the cluster decide there too
  std::optional<health::NodeReport> health;  ///< none: an older version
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
[[nodiscard]] std::optional<MembershipView> read_membership_view(std::string_view message);
/// A DescribeRequest for the history after this Unix time.
[[nodiscard]] std::string encode_history_request(std::int64_t since_ms);
/// A DescribeRequest for messages. `seen`: for each member the number of the last one that is known.
[[nodiscard]] std::string encode_messages_request(const std::map<std::uint64_t, std::uint64_t>& seen);
[[nodiscard]] std::string encode_set_request(const std::vector<std::uint64_t>& voters);
[[nodiscard]] std::string encode_add_learner_request(std::string_view peer_urls);
/// A MemberRemoveRequest or MemberPromoteRequest of etcdserverpb; with `peer_urls` a MemberUpdateRequest.
[[nodiscard]] std::string encode_member_request(std::uint64_t id, std::string_view peer_urls = {});

[[nodiscard]] std::string hex_text(std::uint64_t id);
/// "leader", "voter", "learner", ...
[[nodiscard]] std::string role_of(const MembershipView& view, const MemberLine& member);
/// "weight 2 in group 1", "voter" or "observer" of ZooKeeper's tree; empty if NodeView::tree does not have it.
[[nodiscard]] std::string tree_role_of(const MembershipView& view, std::uint64_t member);
/// "up to date", "12 entries behind", "does not answer", "never started"; "-" if that is not known.
[[nodiscard]] std::string state_of(const MembershipView& view, const MemberLine& member);
/// Columns as wide as their widest cell; the first row has the titles.
[[nodiscard]] std::string table_of(std::vector<std::vector<std::string>> rows);
/// A table of all members. It has their roles in ZooKeeper's tree only if they differ from those in the cluster.
[[nodiscard]] std::string describe_members(const MembershipView& view);
/// "any 2 of n1, n2, n3", or "any 3 (phase 1) and any 1 (phase 2) of n1, n2, n3".
[[nodiscard]] std::string describe_quorum(const MembershipView& view, const std::vector<std::uint64_t>& voters);
/// "No leader: 1 of 3 members reachable, 2 needed"; "" if there is one.
[[nodiscard]] std::string describe_lost_leader(const MembershipView& view);
/// A JSON list of all members.
[[nodiscard]] std::string members_as_json(const MembershipView& view);

}  // namespace quorate
