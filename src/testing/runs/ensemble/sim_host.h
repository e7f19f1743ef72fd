#pragma once
// One simulated host that may run a server with both services: etcd's store and ZooKeeper's tree, each in a group.
//
// Unlike sim::Node, a host has no fixed identity. A server with an empty disk asks the others for its identity. A
// removed server waits until it is added again. The host runs the real node::Bootstrap and node::Node.
// Owned by the ensemble.

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "base/trace.h"
#include "etcd/service/kv_service.h"
#include "node/bootstrap.h"
#include "node/identity.h"
#include "node/server_list.h"
#include "testing/sim/node_settings.h"
#include "testing/world/network.h"
#include "testing/world/node_directory.h"
#include "testing/world/node_env.h"
#include "zookeeper/service/znode_service.h"

namespace quorate::sim {

class SimHost {
 public:
  /// The objects that all hosts share. They outlive the hosts.
  struct Shared {
    const NodeSettings& settings;
    EventQueue& queue;
    Network& network;
    TraceSink& traces;
    const node::ServerList& servers;  ///< the server list in the operator's zoo.cfg
    bool own_entry_is_wildcard;       ///< each server's zoo.cfg has 0.0.0.0 instead of its own address
    std::function<void(const std::string& what)> log_event;
    std::function<void(const std::string& violation)> fail;
    std::function<void(std::uint32_t index)> on_process_ended;
  };

  SimHost(std::uint32_t index, const Shared& shared, Random random);
  ~SimHost();
  SimHost(const SimHost&) = delete;
  SimHost& operator=(const SimHost&) = delete;

  /// Gives a stopped host an empty disk, for the server `name`. An empty name marks the host as unused.
  void install(std::string name);
  /// Like install(), but moves the disk of the stopped host `other` here. `other` becomes unused.
  void take_disk_of(SimHost& other);
  /// Like install(), with a snapshot of the disk of `other`, which may be running.
  void copy_disk_of(const SimHost& other);
  void start();
  void crash();
  void lose_power();

  [[nodiscard]] std::uint32_t index() const { return index_; }
  [[nodiscard]] std::string urls() const { return "http://" + Network::address_of(index_); }
  /// The server's name. Empty if the host is unused.
  [[nodiscard]] const std::string& name() const { return name_; }
  /// True if a process runs, even if it is still asking the other servers for its identity.
  [[nodiscard]] bool is_started() const { return process_ != nullptr; }
  /// True if the process has opened its consensus groups. store() and tree() may be used only while this is true.
  [[nodiscard]] bool is_member() const;
  [[nodiscard]] bool waits_to_be_added() const { return is_started() && !removed_.is_none(); }
  /// The server's member id; none until the bootstrap on this disk has finished.
  [[nodiscard]] NodeId member() const { return identity_ ? identity_->self : NodeId(); }
  [[nodiscard]] bool runs(std::uint32_t incarnation) const { return is_started() && incarnations_ == incarnation; }
  /// Changes whenever a process starts or ends. Requests to an earlier incarnation never get a response.
  [[nodiscard]] std::uint32_t incarnation() const { return incarnations_; }
  [[nodiscard]] etcd::KvService& store() const;
  [[nodiscard]] zookeeper::ZnodeService& tree() const;
  /// True if this member has a link to the current process of the member `other`.
  [[nodiscard]] bool is_linked_to(const SimHost& other) const;
  /// The state of both groups in one line, for a violation report.
  [[nodiscard]] std::string describe() const;

 private:
  struct Process;

  void begin_process();
  void end_process();
  [[nodiscard]] node::ServerList read_list() const;
  [[nodiscard]] bool has_written_log();
  void query_others();
  void on_begun(const node::BootstrapResult& bootstrap_result);
  [[nodiscard]] node::ClusterIdentity identity_after(const node::BootstrapResult& bootstrap_result) const;
  [[nodiscard]] Status open_node(bool forces_new_cluster);
  /// Restarts the process in a later event.
  void restart_bootstrap();
  /// Restarts the process. If the server was removed, or has no identity or log on its disk, the new process first asks
  /// the other servers for its identity. If `opens_node` is nonzero, it starts the node without asking.
  void on_restart(std::uint64_t opens_node);
  void on_added_again(std::uint64_t);

  const std::uint32_t index_;
  const Shared& shared_;
  Random random_;
  ClockBehaviour clock_;
  std::string name_;
  std::unique_ptr<NodeDirectory> directory_;
  std::optional<node::ClusterIdentity> identity_;  ///< the stored identity; treated as part of the simulated disk
  NodeId removed_;                                 ///< this server's former id, once it has learned of its removal
  std::set<NodeId> old_ids_;                       ///< the ids of the members that this server knew when it was removed
  std::uint32_t incarnations_ = 0;                 ///< incremented at every start and every end of a process
  std::unique_ptr<Process> process_;
};

}  // namespace quorate::sim
