#pragma once
// The replicated state of a MemberGroup: the members' URLs, what each has published, the cluster's version, and the
// groups that were added to the running cluster ("listed" groups).
//
// Invariants:
//   1. A removed member keeps its entry in urls(), so its id is never used again.
//   2. The version is the highest that all members had published at the same time. It never decreases.
//   3. The initial members of a listed group never change. They were exactly the cluster's members when it was listed,
//      or else its first placement.
// A value type. Format: docs/internals/formats/member_table.md.

#include <map>
#include <set>
#include <span>
#include <vector>

#include "base/version.h"
#include "cluster/member_table/group_placement.h"
#include "consensus/contract/entry.h"
#include "group/state_machine/state_machine.h"
#include "service/cluster_members.h"

namespace quorate::cluster {

/// The initial members of each group.
using ListedGroups = std::map<GroupId, consensus::Membership>;

class MemberTable {
 public:
  /// Encodes the command with which `node` announces its version and attributes. `initial_members` is the cluster's
  /// initial membership, or empty if `node` joined later.
  [[nodiscard]] static Buffer publication(NodeId node, Version version, const service::PublishedMember& member,
                                          std::span<const consensus::MemberUrls> initial_members);
  /// The command for a membership change; see group::StateMachine::configure().
  [[nodiscard]] static Buffer command_of(std::span<const NodeId> members, std::span<const group::MemberWithUrls> urls);
  /// The command that registers a new group in the table, with `first` as its initial members. It has no effect if the
  /// group is already registered, or if `first` differs from the cluster's current members.
  [[nodiscard]] static Buffer listing(GroupId group, const consensus::Membership& first);
  /// The commands for the steps of a GroupPlacement. Each has an effect only while the group's placement has this
  /// `epoch`, which is 0 if it has none. placing() also lists the group, and has no effect if `target` has a node that
  /// is not a member.
  [[nodiscard]] static Buffer placing(GroupId group, std::uint64_t epoch, const consensus::Membership& target,
                                      const consensus::Membership& before = {});
  [[nodiscard]] static Buffer settling(GroupId group, std::uint64_t epoch);
  [[nodiscard]] static Buffer releasing(GroupId group, std::uint64_t epoch, NodeId node);
  /// Deletes `group`, and lists `successor` with the members and the origin of `first`. With an origin, it
  /// has no initial members: its only voter starts it from its copy. `first.end` is stored with the origin.
  [[nodiscard]] static Buffer replacing(GroupId group, std::uint64_t epoch, GroupId successor, GroupPlacement first);

  void apply(ByteView command);
  [[nodiscard]] Buffer save() const;
  [[nodiscard]] bool load(ByteView saved);

  [[nodiscard]] const service::StoredUrls& urls() const { return urls_; }
  [[nodiscard]] const service::PublishedMembers& published() const { return published_; }
  [[nodiscard]] const ListedGroups& groups() const { return groups_; }
  /// Null if all members host the group, or if it is not listed.
  [[nodiscard]] const GroupPlacement* placement_of(GroupId group) const;
  [[nodiscard]] const std::map<GroupId, GroupPlacement>& placements() const { return placements_; }
  /// The current members, ascending.
  [[nodiscard]] std::vector<NodeId> members() const;
  [[nodiscard]] Version version() const { return version_; }
  [[nodiscard]] bool is_held_at_unsupported_version() const;

 private:
  void remove_all_but(const std::set<NodeId>& members);
  void apply_step(std::uint32_t field, ByteView message);
  void place(GroupId group, const GroupPlacement& step);
  void replace(GroupId group, GroupId successor, const GroupPlacement& step);
  void raise_version();
  [[nodiscard]] bool is_member(NodeId node) const;

  service::StoredUrls urls_;  ///< empty until the first command
  service::PublishedMembers published_;
  std::map<NodeId, Version> versions_;  ///< the versions of the members in `published_`
  Version version_ = 0;
  ListedGroups groups_;
  std::map<GroupId, GroupPlacement> placements_;  ///< only of listed groups
};

}  // namespace quorate::cluster
