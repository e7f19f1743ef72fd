#pragma once
// Callbacks from a node to its owner. Called on the loop.

#include <string_view>
#include <vector>

#include "group/host/host.h"
#include "node/context/node_context.h"
#include "node/health/report.h"
#include "node/history/node_history.h"

namespace quorate::node {

class NodeEvents {
 public:
  virtual ~NodeEvents() = default;

  virtual void on_notice(const Notice& notice) = 0;
  virtual void on_ready() {}
  /// Called when the node has hit a fatal error. The node is still running, so destroy it only after this call returns.
  virtual void on_failed(const Error& reason) = 0;
  /// Like on_failed(), but the node should be opened again at once. See group::HistoryEvent::must_restart.
  virtual void on_must_restart(const Error& reason) { on_failed(reason); }
  /// Like on_failed(): this node is alone, but a larger cluster has it as a member. So its data is not that member's.
  /// It must not start again, because it would serve until the next peer connects.
  virtual void on_lost_data(const Error& reason) { on_failed(reason); }
  /// Called for each refused handshake. `is_ours`: this node has refused the peer.
  virtual void on_refusal(peer::RefusalCode /*code*/, bool /*is_ours*/) {}
  /// Called once, when this node has been removed from the cluster.
  virtual void on_removed(std::string_view reason) = 0;
  /// Called once, when the cluster has stored NodeOptions::new_addresses.
  virtual void on_moved() {}
  virtual void on_link_event(NodeId /*peer*/, peer::LinkEvent /*event*/) {}
  /// Handles an empty server's request to join; see group::HostEvents. Not called if the node has
  /// NodeOptions::auto_join.
  virtual group::JoinResponse on_join_request(std::string_view /*urls*/) { return {}; }
  /// Further addresses of members, from the owner's configuration. A member's certificate may be valid for these too.
  /// While the node has no leader, it asks there for members that it does not know (new_member_discovery.h).
  [[nodiscard]] virtual std::vector<peer::MemberNames> configured_names() const { return {}; }

  /// Statistics of the log's fsyncs. Called once a second; the node adds the other measurements.
  [[nodiscard]] virtual history::Reading read_syncs() { return {}; }
  /// The resources of the owner's client ports. The node adds those of its data.
  [[nodiscard]] virtual std::vector<health::ResourceUsage> client_resources() const { return {}; }
  /// Adds the state of the owner's certificates and configuration to the node's report.
  virtual void report_files(health::NodeReport& /*report*/) const {}
  /// Describes a group whose data is on this node but whose service is not running: gives the service's name and how to
  /// start it.
  [[nodiscard]] virtual health::ServiceReport describe_absent(GroupId group) const;
};

}  // namespace quorate::node
