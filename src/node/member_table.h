#pragma once
// The replicated state of a MemberGroup: the members' URLs, what each has published, the cluster's version, and the
// groups that were added to the running cluster ("listed" groups).
//
// Invariants:
//   1. A removed member keeps its entry in urls(), so its id is never used again.
//   2. The version is the highest that all members had published at the same time. It never decreases.
//   3. A listed group never changes. Its initial members were exactly the cluster's members when it was listed.
// A value type. Format: docs/internals/formats/member_table.md.

#include <map>
#include <set>
#include <span>
#include <vector>

#include "base/version.h"
#include "consensus/contract/entry.h"
#include "group/state_machine/state_machine.h"
#include "service/cluster_members.h"

namespace quorate::node {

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

  void apply(ByteView command);
  [[nodiscard]] Buffer save() const;
  [[nodiscard]] bool load(ByteView saved);

  [[nodiscard]] const service::StoredUrls& urls() const { return urls_; }
  [[nodiscard]] const service::PublishedMembers& published() const { return published_; }
  [[nodiscard]] const ListedGroups& groups() const { return groups_; }
  [[nodiscard]] Version version() const { return version_; }

 private:
  void remove_all_but(const std::set<NodeId>& members);
  void raise_version();
  [[nodiscard]] std::vector<NodeId> members() const;
  [[nodiscard]] bool is_member(NodeId node) const;

  service::StoredUrls urls_;  ///< empty until the first command
  service::PublishedMembers published_;
  std::map<NodeId, Version> versions_;  ///< the versions of the members in `published_`
  Version version_ = 0;
  ListedGroups groups_;
};

}  // namespace quorate::node
