#pragma once
// Decides which nodes a host connects to. It follows the memberships of all groups: it adds links to new members, and
// retires the links to removed ones.
//
// Invariants:
// 1. Only a committed change retires a link: an uncommitted one may still be replaced.
// 2. A link stays while its node is a member of any group here.
// 3. Ranges do not count. Otherwise an uninitialized or stale replica could keep a
//    link open, or block this node's removal, forever.
// 4. A node that leaves a group with GroupConfig::may_omit_members counts as removed only once another group has
// dropped
//    it. This node's other groups may lag, and not know it yet.
// Owned by the host, on the node's loop.

#include <map>
#include <set>
#include <span>
#include <string_view>
#include <utility>
#include <vector>

#include "group/host/host.h"
#include "group/host/hosted_groups.h"
#include "group/host/member_url_table.h"
#include "group/host_context.h"
#include "group/range_groups.h"

namespace quorate::group {

class MemberLinks {
 public:
  MemberLinks(const HostConfig& config, HostContext& node, const HostedGroups& groups, HostEvents& events);

  /// Remembers URLs that recovery found in a log. An entry that is not applied yet may be the only place that has a new
  /// member's address.
  void note_logged(GroupId group, EntryId id, std::span<const consensus::MemberUrls> urls) {
    note_appended(group, id, urls);
    logged_.insert(logged_.end(), urls.begin(), urls.end());
  }
  /// Adopts the URLs found in the logs. Call it after learning the state machines' URLs, because those in the log are
  /// newer.
  void learn_logged() { learn(std::exchange(logged_, {})); }
  /// Records the members' URLs. Empty URLs mean that the member was removed. See Host::learn_member_urls().
  void learn(std::span<const consensus::MemberUrls> member_urls);
  /// Like learn(), for the URLs of a state machine. A membership change that it has not applied yet takes precedence.
  void learn_stored(std::span<const consensus::MemberUrls> member_urls);
  /// Returns the configuration with which the mesh starts. It lists all current and former members.
  [[nodiscard]] peer::MeshConfig prepare_mesh();

  /// Records a group's committed membership. Ignored if the group is already known: after a repair, its replica reports
  /// the membership changes itself.
  void add_group(const GroupConfig& config, consensus::Membership committed) {
    if (!is_range(config.group)) {
      committed_.try_emplace(config.group, std::move(committed));
    }
    if (config.may_omit_members) {
      omitting_.insert(config.group);
    }
  }
  void remove_group(GroupId group) { committed_.erase(group); }
  void on_configuration_changed(GroupId group, const consensus::ConfigurationChanged& change);
  /// Called when this node has been removed from the cluster.
  void on_removed(std::string_view reason);

  [[nodiscard]] std::vector<consensus::MemberUrls> urls() const { return url_table_.all(); }
  /// Encodes the response to a node that asks for the cluster's members; see peer::MeshEvents::describe_members().
  [[nodiscard]] Buffer describe(std::string_view joining);

 private:
  void note_appended(GroupId group, EntryId id, std::span<const consensus::MemberUrls> urls);
  void set_peer(const consensus::MemberUrls& member);
  /// Retires the link to `node`. Does nothing if the node is still a member of some group, and postpones the removal
  /// while a group may still need the node.
  void remove_peer(NodeId node);
  void remove_former_members();
  [[nodiscard]] bool is_member_anywhere(NodeId node) const;

  peer::MeshConfig mesh_config_;  ///< accumulates peer changes until the mesh starts
  HostContext& node_;
  const HostedGroups& groups_;
  HostEvents& events_;
  MemberUrlTable url_table_;
  std::vector<consensus::MemberUrls> logged_;           ///< the URLs that recovery found in the logs, in log order
  std::vector<NodeId> former_members_;                  ///< former members whose links are not retired yet
  std::map<GroupId, consensus::Membership> committed_;  ///< the latest committed membership of each group
  /// The last membership change with URLs that was appended to a log.
  struct {
    GroupId group;
    EntryId id;
    std::vector<consensus::MemberUrls> urls;
  } appended_;
  std::set<GroupId> omitting_;  ///< the groups with GroupConfig::may_omit_members
  std::set<NodeId> dropped_;    ///< the nodes that some other group has dropped
};

}  // namespace quorate::group
