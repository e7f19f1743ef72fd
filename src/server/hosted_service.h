#pragma once
// The interface between a node and the services that it hosts. A service brings its state machines, its front end and
// its metrics. The node gives it one log, one connection per peer, one record store and one loop.
//
// The node calls the functions in this order: open_groups, open_front_end, start; then begin_to_stop, shut_down and
// close_front_end. Owned by the node, on its loop.

#include <functional>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "base/trace.h"
#include "consensus/contract/protocol.h"
#include "group/host/host.h"
#include "node/health/report.h"
#include "node/history/node_history.h"
#include "node/roster.h"
#include "server/config/options.h"
#include "server/data/node_home.h"
#include "server/logging/event_log.h"
#include "server/members/identity.h"
#include "server/metrics/metrics.h"
#include "server/operator_page.h"
#include "service/replicated_service.h"

namespace quorate::server {

/// Facts about the node that front ends tell their clients.
struct NodeCondition {
  bool is_ready = false;
  bool is_stopping = false;
};

/// The objects that a node gives to its services. They outlive the services.
struct NodeContext {
  const ServeOptions& options;
  const consensus::Protocol& protocol;
  const ClusterIdentity& identity;
  NodeHome& home;
  env::RecordStore& records;
  env::Transport& peers;
  group::Host& host;
  node::Roster& roster;
  EventLog& log;
  TraceSink& traces;
  history::NodeHistory& history;
  std::function<std::string()> metrics;  ///< the text of /metrics
  std::function<NodeCondition()> condition;
  std::function<health::NodeReport()> health;           ///< only while the node runs, like the next
  std::function<std::vector<std::string>()> warnings;   ///< one line each
  std::function<consensus::Membership()> tree_members;  ///< those of ZooKeeper's tree; empty: it is not served
  ZnodeReader read_znode;                               ///< for the page; null: everybody may see nothing
  std::function<void(const Error&)> failed;             ///< to be called when this node must not go on
  std::function<void(std::string_view why)> removed;    ///< to be called when this node is no longer a member
};

/// Writes the notices of the node's pure parts to `log`.
[[nodiscard]] node::Notify notices_to(EventLog& log);

/// For a service in a group of its own, which follows the cluster's members (node/roster.h).
[[nodiscard]] service::ServicePlace place_of(const NodeContext& node, GroupId group,
                                             const consensus::Protocol& protocol);
/// Adds that group to the host and the roster, and connects the service to its replica. `weights`: of its first voters;
/// empty: majorities decide.
[[nodiscard]] Status add_group(const NodeContext& node, std::string name, const service::ServicePlace& place,
                               const consensus::Protocol& protocol, service::ReplicatedService& service,
                               const std::vector<quorum::VoterWeight>& weights = {});

class HostedService {
 public:
  virtual ~HostedService() = default;

  /// Adds the service's groups to the host. Blocking: recovers them.
  [[nodiscard]] virtual Status open_groups() = 0;
  /// Listens for clients.
  [[nodiscard]] virtual Status open_front_end() = 0;
  /// The links to the other members exist. `ready` is called once, when this member serves requests.
  virtual void start(std::function<void()> ready) = 0;
  [[nodiscard]] virtual std::vector<GroupId> groups() const = 0;

  /// Accepts no more connections, and asks the clients to leave.
  virtual void begin_to_stop() = 0;
  /// True while requests that have begun are not answered.
  [[nodiscard]] virtual bool is_answering() const = 0;
  [[nodiscard]] virtual bool has_clients() const = 0;
  /// Answers what is left with `stopped`.
  virtual void shut_down() = 0;
  /// Destroys the parts that use the host.
  virtual void close_front_end() = 0;

  virtual void add_metrics(Metrics& metrics) const = 0;
  /// The part of its report that only the service knows. The node adds the state of its groups.
  [[nodiscard]] virtual health::ServiceReport health() const = 0;
  /// The member as it published itself; see name_of_member().
  [[nodiscard]] virtual std::map<NodeId, Buffer> published_members() const { return {}; }
};

}  // namespace quorate::server
