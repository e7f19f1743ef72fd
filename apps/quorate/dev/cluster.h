#pragma once
// A local cluster for experiments: three or more `quorate serve` processes in one directory (cluster_directory.h).
//
// There is no supervisor process, so every `quorate dev` command works from any terminal.

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include <sys/types.h>

#include "base/result.h"
#include "dev/cluster_directory.h"
#include "server/faults/fault_file.h"

namespace quorate::dev {

struct NodeState {
  pid_t pid = 0;              ///< 0: not running
  bool listens = false;       ///< the node's HTTP port accepts connections
  bool is_reachable = false;  ///< the node's HTTP port responds
  bool ready = false;         ///< the node serves linearizable reads
  bool is_leader = false;
  bool is_learner = false;  ///< false if the node does not respond
  bool was_removed = false;
};

struct ClusterPlan {
  std::vector<std::string> flags{};  ///< extra `quorate serve` flags; the nodes validate them
  bool with_all_apis = false;        ///< a new cluster also serves the ZooKeeper and TiKV APIs
  std::size_t size = 0;              ///< grow the cluster to this many nodes; 0: keep the size (3 if new)
  std::uint16_t first_port = 0;      ///< start of the port range, kPortsOfNode per node; 0: the default ports
  std::uint16_t hosts = 0;           ///< the nodes of a new cluster take turns on this many hosts; 0: no host labels
};

inline constexpr int kPortsOfNode = 10;

/// The --port with which the cluster of `nodes` was created, or 0.
[[nodiscard]] int chosen_port_of(const std::vector<NodePlan>& nodes);

class Cluster {
 public:
  /// Opens or creates the cluster in `directory`. If a default port is in use, picks another and appends to `notes`.
  [[nodiscard]] static Result<Cluster> open(const std::string& directory, const ClusterPlan& plan,
                                            std::vector<std::string>& notes);
  /// `folder` must already list its nodes.
  explicit Cluster(ClusterDirectory folder) : folder_(std::move(folder)) {}

  [[nodiscard]] ClusterDirectory& folder() { return folder_; }
  [[nodiscard]] const ClusterDirectory& folder() const { return folder_; }
  [[nodiscard]] const std::vector<NodePlan>& nodes() const { return folder_.nodes(); }
  /// The nodes that are not known to be removed.
  [[nodiscard]] std::vector<NodePlan> members() const;
  /// True if the node is down, has data, and is no member, so that it can never start again. Only a leader can tell.
  [[nodiscard]] bool was_removed(const NodePlan& node) const;
  /// The metrics of a node that leads; nullopt if none does. Unlike the list of members, they need no login.
  [[nodiscard]] std::optional<std::string> metrics_of_leader() const;
  /// True if open() created the cluster. None of its nodes has run yet.
  [[nodiscard]] bool is_new() const { return is_new_; }
  /// The number of nodes that the cluster had before open() added any.
  [[nodiscard]] std::size_t old_size() const { return old_size_; }
  [[nodiscard]] Result<NodePlan> find(const std::string& name) const;

  /// Starts the node without faults, unless it is already running. With `dies_with_parent`, the kernel stops it when
  /// this process exits.
  [[nodiscard]] Result<pid_t> start(const NodePlan& node, bool dies_with_parent);
  /// Sends SIGTERM, and SIGKILL after ten seconds. Returns false if the node was not running.
  [[nodiscard]] Result<bool> stop(const NodePlan& node);
  [[nodiscard]] NodeState state(const NodePlan& node) const;
  /// The faults currently injected into the node. A node that is down has none.
  [[nodiscard]] server::DevFaults faults(const NodePlan& node) const;
  /// True if the node's HTTP port responds, even if the node is not ready.
  [[nodiscard]] bool is_reachable(const NodePlan& node) const;
  /// True if the node reports within `timeout_ms` that all its services are ready.
  [[nodiscard]] bool is_ready(const NodePlan& node, int timeout_ms) const;
  /// The node's pid, or 0 if it is not running.
  [[nodiscard]] pid_t running_pid(const NodePlan& node) const;
  /// The last error or output line of a node that exited, and the path of its log. If this object started the node,
  /// output from earlier starts is ignored.
  [[nodiscard]] std::string last_output(const NodePlan& node) const;

 private:
  ClusterDirectory folder_;
  std::vector<std::string> flags_;
  std::map<std::string, std::uintmax_t> log_begins_;  ///< size of a node's log when this object started the node
  bool is_new_ = false;
  std::size_t old_size_ = 0;
};

/// True if a server could listen on this port of the loopback address.
[[nodiscard]] bool port_is_free(std::uint16_t port);

/// The default of --data-dir.
inline constexpr const char* kDefaultDirectory = ".quorate-dev";

/// True if the cluster's protocol has a log. Without one, the cluster serves the write-once register, not the etcd API.
[[nodiscard]] bool keeps_log(const Cluster& cluster);

}  // namespace quorate::dev
