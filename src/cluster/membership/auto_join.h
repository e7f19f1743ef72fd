#pragma once
// Lets servers without data join the cluster if they are in the local server list, as ZooKeeper does. They ask to be
// added (bootstrap.h). This class also updates the members' addresses when they change in the list.
//
// The leader adds a new server, with a vote unless it is an observer. A server that has lost its data has forgotten
// how it voted, so one membership change replaces its member id with a new one. That is safe, because a majority must
// commit the change.
//
// A joining server refuses a member id that an earlier data directory may have used, and keeps retrying. The leader
// then replaces the learner that has that id, so that the server gets a new one.
//
// Invariants:
//   1. Only a server at an address of this server's list is added.
//   2. A member is replaced only if it is disconnected, and the server at its listed address reports having no data.
// The list is reread for each join request. So no server needs a restart when others are added.
// Owned by `server` or `sim`, on the node's loop.

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "cluster/discovery/server_list.h"
#include "cluster/membership/member_sync.h"
#include "env/timer.h"
#include "env/transport.h"
#include "group/host/host.h"
#include "net/peer/members_query.h"
#include "node/context/node_context.h"
#include "service/cluster_members.h"

namespace quorate::cluster {

struct AutoJoinConfig {
  std::string own_urls;                   ///< this server's URLs in its own configuration
  std::function<ServerList()> read_list;  ///< reads the current list from the file
  /// If true, members get their addresses from the list. False if clients change the members: the file may then be
  /// stale.
  bool list_decides_addresses = true;
  bool is_authoritative = false;  ///< see server_list.h
  std::uint64_t recovery_id = 0;  ///< see recovery_id_of(); only an authoritative list uses it
  std::string member_command;  ///< for notices: the command that changes members, without its subcommand and arguments
  /// Called on the loop if this server has no data and the others refuse its links. The owner must then restart the
  /// bootstrap.
  std::function<void()> restart_bootstrap;
};

/// Finds a member's entry in the server list: by its published name, or else by its URLs. Null if there is none.
[[nodiscard]] const ListedServer* entry_of(const consensus::MemberUrls& member, const service::ClusterMembers& members,
                                           const ServerList& list);

class AutoJoin {
 public:
  /// `transport` connects to other members. All references must outlive this object.
  AutoJoin(node::NodeContext context, AutoJoinConfig config, const MemberSync& member_sync, group::Host& host,
           env::Transport& transport);
  ~AutoJoin();
  AutoJoin(const AutoJoin&) = delete;
  AutoJoin& operator=(const AutoJoin&) = delete;

  /// Responds to the join request of a server without data, and starts the steps that add that server. `question` holds
  /// the server's name or its URLs; see is_name().
  [[nodiscard]] group::JoinResponse consider(std::string_view question);
  /// Called when another server has refused this server's link, or vice versa.
  void on_peer_rejected();
  /// The name and URLs of each listed server, with the id of the corresponding member if there is one.
  [[nodiscard]] std::vector<peer::MemberNames> listed_names() const;

 private:
  [[nodiscard]] bool has_no_data() const;
  [[nodiscard]] group::JoinStatus join_status_of(std::string_view urls);
  /// The member at another address that `server` should replace: the one with the same name, or else one that never
  /// started and is no longer listed. None if there is no such member.
  [[nodiscard]] NodeId predecessor_of(const ListedServer& server, const ServerList& list) const;
  /// Starts replacing the disconnected `member` with `server`, once `timeout` election timeouts have passed since the
  /// first request to do so.
  void consider_replacing(NodeId member, const ListedServer& server, int timeout);
  void on_server_reported(NodeId member, const ListedServer& server);
  /// If this server is the only member and its stored address is out of date, starts an update and returns true.
  bool corrects_own_address();
  /// Returns true while another member's address differs from the list. Starts at most one address update per call.
  bool corrects_other_address(const ServerList& list);
  void correct_address(NodeId member, const ListedServer& server);
  void change(service::MemberChange wanted, std::string what);
  void on_changed(std::uint64_t, const service::Response& response);
  void on_tick(std::uint64_t);
  /// Startup check: warns if the server list and the membership differ. Returns false if it must be retried later.
  bool compare();
  void on_rejected_for_long(std::uint64_t);
  [[nodiscard]] Instant after(int election_timeouts) const;

  const node::NodeContext context_;
  const AutoJoinConfig config_;
  const std::string list_name_ = name_of_list(config_.is_authoritative);
  const MemberSync& member_sync_;
  service::ClusterMembers& members_;
  group::Host& host_;
  env::Transport& transport_;
  /// The earliest time at which each disconnected member may be replaced by a server without data. Keyed by the member
  /// and the `timeout` argument of consider_replacing().
  std::map<std::pair<NodeId, int>, Instant> replaceable_at_;
  Instant compare_at_;
  bool has_compared_ = false;
  Ticket changing_ = 0;
  /// Describes the membership change in progress, for log messages.
  std::string changed_;
  std::string refused_;                                ///< describes the last change that was refused
  std::unique_ptr<peer::MembersQuery> members_query_;  ///< queries the server that seems to have no data
  bool is_querying_ = false;                           ///< `members_query_` is still pending
  env::Timer tick_timer_{context_.loop, Callback<>::to<&AutoJoin::on_tick>(this)};
  env::Timer rejection_timer_{context_.loop, Callback<>::to<&AutoJoin::on_rejected_for_long>(this)};
};

}  // namespace quorate::cluster
