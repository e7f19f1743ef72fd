#pragma once
// A local cluster to try things out: three or more `quorate serve` processes in the folder of folder.h.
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
#include "dev/folder.h"
#include "server/faults/fault_file.h"

namespace quorate::dev {

struct NodeState {
  pid_t pid = 0;         ///< 0: not running
  bool listens = false;  ///< the node's HTTP port takes connections
  bool is_reachable = false;  ///< the node's HTTP port answers
  bool ready = false;    ///< a linearizable read works through it
  bool is_leader = false;
};

struct ClusterPlan {
  std::vector<std::string> flags{};  ///< flags of `quorate serve` for new nodes, which check them
  bool with_all_apis = false;        ///< a new cluster also serves clients of ZooKeeper and of TiKV
  std::size_t size = 0;              ///< a smaller cluster grows to it. 0: as it is, or three
  std::uint16_t first_port = 0;      ///< each node has kPortsOfNode ports from here on. 0: the usual ports
};

inline constexpr int kPortsOfNode = 10;

/// The --port with which the cluster of `nodes` was created, or 0.
[[nodiscard]] int chosen_port_of(const std::vector<NodePlan>& nodes);

class Cluster {
 public:
  /// Opens the cluster in `directory`, or creates one. If a usual port is in use, it takes another and adds a note.
  [[nodiscard]] static Result<Cluster> open(const std::string& directory, const ClusterPlan& plan,
                                            std::vector<std::string>& notes);
  /// `folder` must already list its nodes.
  explicit Cluster(DevFolder folder) : folder_(std::move(folder)) {}

  [[nodiscard]] DevFolder& folder() { return folder_; }
  [[nodiscard]] const DevFolder& folder() const { return folder_; }
  [[nodiscard]] const std::vector<NodePlan>& nodes() const { return folder_.nodes(); }
  /// True if open() created the cluster. None of its nodes has run yet.
  [[nodiscard]] bool is_new() const { return is_new_; }
  /// The number of nodes before open().
  [[nodiscard]] std::size_t old_size() const { return old_size_; }
  [[nodiscard]] Result<NodePlan> find(const std::string& name) const;

  /// Starts the node, without faults, unless it runs. With `dies_with_parent` the kernel kills it when this process
  /// ends.
  [[nodiscard]] Result<pid_t> start(const NodePlan& node, bool dies_with_parent);
  /// Sends SIGTERM, and SIGKILL after ten seconds. Returns false if the node was not running.
  [[nodiscard]] Result<bool> stop(const NodePlan& node);
  [[nodiscard]] NodeState state(const NodePlan& node) const;
  /// None while the node is down.
  [[nodiscard]] server::DevFaults faults(const NodePlan& node) const;
  /// True if its HTTP port answers, whether it may serve clients or not.
  [[nodiscard]] bool is_reachable(const NodePlan& node) const;
  /// True if a linearizable read through this node is answered within `timeout_ms`.
  [[nodiscard]] bool is_ready(const NodePlan& node, int timeout_ms) const;
  /// The pid if the process runs and is a node of this folder.
  [[nodiscard]] pid_t running_pid(const NodePlan& node) const;
  /// The last error or output line of a node that ended, and the path of its log. If this object started the node,
  /// output from earlier starts is ignored.
  [[nodiscard]] std::string last_output(const NodePlan& node) const;

 private:
  DevFolder folder_;
  std::vector<std::string> flags_;
  std::map<std::string, std::uintmax_t> log_begins_;  ///< size of a node's log when this object started the node
  bool is_new_ = false;
  std::size_t old_size_ = 0;
};

/// True if a server could listen on this port of 127.0.0.1.
[[nodiscard]] bool port_is_free(std::uint16_t port);

/// Used without --data-dir.
inline constexpr const char* kDefaultDirectory = ".quorate-dev";

}  // namespace quorate::dev
