#pragma once
// Finds members that were added while this node was down. A node refuses links from unknown nodes, and learns of new
// members only from the leader. So if a new member leads, or must be elected, this node would wait forever.
//
// While it has no leader, it asks the nodes that it knows, and those in its configuration, for their members. A node
// that merely connects is never asked. The responses are used only to open links. The membership still comes from the
// log alone.
// Owned by `server` or `sim`, on the node's loop.

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <string>

#include "cluster/discovery/server_list.h"
#include "env/timer.h"
#include "env/transport.h"
#include "group/host/host.h"
#include "net/peer/members_query.h"
#include "node/context/node_context.h"
#include "service/cluster_members.h"

namespace quorate::cluster {

class NewMemberDiscovery {
 public:
  /// `read_list` returns additional servers to query. `transport` connects to other members. The
  /// referenced objects must outlive this one.
  NewMemberDiscovery(node::NodeContext context, ClusterId cluster, const service::ClusterMembers& members,
                     group::Host& host, env::Transport& transport, std::function<ServerList()> read_list);
  NewMemberDiscovery(const NewMemberDiscovery&) = delete;
  NewMemberDiscovery& operator=(const NewMemberDiscovery&) = delete;

  /// The URLs of `member`, as reported by the other members, which are queried while this node has no leader. Empty if
  /// none were reported.
  [[nodiscard]] std::string reported_urls(NodeId member) const;

 private:
  void on_tick(std::uint64_t);
  void send_query();
  void on_server_reported();

  const node::NodeContext context_;
  const ClusterId cluster_;
  const service::ClusterMembers& members_;
  group::Host& host_;
  env::Transport& transport_;
  const std::function<ServerList()> read_list_;
  bool had_leader_ = true;  ///< whether a leader was known at the last tick
  std::unique_ptr<peer::MembersQuery> members_query_;
  std::map<NodeId, std::string> reported_urls_;
  env::Timer timer_{context_.loop, Callback<>::to<&NewMemberDiscovery::on_tick>(this)};
};

}  // namespace quorate::cluster
