#pragma once
// Decides which nodes a host connects to. It follows the memberships of all groups: it adds links to new members, and
// retires the links to removed ones.
//
// Invariants:
// 1. Only a committed change retires a link: an uncommitted one may still be replaced.
// 2. A link stays while its node is a member of any group here.
// 3. Ranges are ignored. An uninitialized or stale range would keep a link open, or block this node's removal, forever.
// Owned by the host, on the node's loop.

#include <map>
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

  /// Recovery found these URLs in a log. An entry that is not applied yet may be the only place with a new member's
  /// address.
  void note_logged(std::span<const consensus::MemberUrls> urls) {
    logged_.insert(logged_.end(), urls.begin(), urls.end());
  }
  /// Call it after the state machines' URLs were learned, because the URLs in the log are newer.
  void learn_logged() { learn(std::exchange(logged_, {})); }
  /// See Host::learn_member_urls().
  void learn(std::span<const consensus::MemberUrls> member_urls);
  /// The settings with which the mesh starts: they name all present and former members.
  [[nodiscard]] peer::MeshConfig prepare_mesh();

  /// Ignored for a known group. After a repair, that group's replica reports the membership changes itself.
  void add_group(GroupId group, consensus::Membership committed) {
    if (!is_range(group)) {
      committed_.try_emplace(group, std::move(committed));
    }
  }
  void remove_group(GroupId group) { committed_.erase(group); }
  void on_configuration_changed(GroupId group, const consensus::ConfigurationChanged& change);
  /// This node is no longer a member.
  void on_removed(std::string_view reason);

  [[nodiscard]] std::vector<consensus::MemberUrls> urls() const { return url_table_.all(); }
  /// See peer::MeshEvents::describe_members().
  [[nodiscard]] Buffer describe(std::string_view joining);

 private:
  void set_peer(const consensus::MemberUrls& member);
  /// Does nothing while a group has the node as a member. Waits while a group does not know its members.
  void remove_peer(NodeId node);
  void remove_former_members();
  [[nodiscard]] bool is_member_anywhere(NodeId node) const;

  peer::MeshConfig mesh_config_;  ///< collects the changes until the mesh starts
  HostContext& node_;
  const HostedGroups& groups_;
  HostEvents& events_;
  MemberUrlTable url_table_;
  std::vector<consensus::MemberUrls> logged_;           ///< in the order of the log
  std::vector<NodeId> former_members_;                  ///< former members whose links are not retired yet
  std::map<GroupId, consensus::Membership> committed_;  ///< the latest committed membership of each group
};

}  // namespace quorate::group
