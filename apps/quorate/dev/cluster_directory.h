#pragma once
// The directory of a local cluster: which directories `quorate dev` may use, and what it may delete there.
//
// cluster                 the marker file: a fixed first line, then one line per node with its name, client port and
//                         peer port; optionally its ZooKeeper port, its RawKV port, 1 if it joined after bootstrap,
//                         its TxnKV port, and the number of its host
// n1/  n1.log  n1.pid     for each node: its data directory, its output, its process id
// n1.faults               the node's active faults, if any (faults.h)
// play.log  play.pid      output and process id of the playground server (playground.h)
//
// Invariants:
//   1. A directory is used only if it was empty or has the marker file.
//   2. Only files that `quorate dev` and its nodes created are deleted. Other files and their parent directories are
//      kept.
//   3. Only one command at a time changes the directory.
// An older `quorate dev` wrote marker files without the fixed first line, and did so even in non-empty directories.

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/result.h"
#include "env/posix/files.h"
#include "net/client/tcp_connect.h"

namespace quorate::dev {

struct NodePlan {
  std::string name;
  std::uint16_t client_port = 0;
  std::uint16_t peer_port = 0;
  std::uint16_t zookeeper_port = 0;  ///< 0: the cluster does not serve the ZooKeeper API
  std::uint16_t tikv_port = 0;       ///< 0: the cluster has no ranges
  std::uint16_t txn_port = 0;        ///< 0: the cluster has no transactions over ranges
  bool joins = false;                ///< the node was added to an existing cluster
  std::uint16_t host = 0;            ///< the node's --host-label is "h1" for 1; 0: it has none

  [[nodiscard]] client::Endpoint endpoint() const;
  [[nodiscard]] std::string client_url() const;
  [[nodiscard]] std::string peer_url() const;
  [[nodiscard]] std::string zookeeper_address() const;
  [[nodiscard]] std::string tikv_address() const;
  [[nodiscard]] std::string txn_address() const;
};

inline constexpr std::size_t kMinNodes = 3;
inline constexpr std::size_t kMaxNodes = 9;

/// The name of the node with this index: "n1" for index 0.
[[nodiscard]] inline std::string name_of_node(std::size_t index) { return "n" + std::to_string(index + 1); }

/// Returns `path` as an absolute path without ".", ".." or a trailing slash.
[[nodiscard]] std::string absolute_path(const std::string& path);

class ClusterDirectory {
 public:
  /// The folder at `path` if it has the marker file. Creates nothing and waits for no lock.
  [[nodiscard]] static std::optional<ClusterDirectory> find(const std::string& path);
  /// Like find(), but takes a lock: no other command changes the folder until this object is destroyed.
  [[nodiscard]] static std::optional<ClusterDirectory> find_and_lock(const std::string& path);
  /// Like find_and_lock(), but creates the marker file if the folder is empty or missing. Fails if the folder has files
  /// but no marker file.
  [[nodiscard]] static Result<ClusterDirectory> make_and_lock(const std::string& path);

  [[nodiscard]] const std::string& path() const { return path_; }
  [[nodiscard]] std::string data_directory(const NodePlan& node) const { return path_ + "/" + node.name; }
  [[nodiscard]] std::string log_file(const NodePlan& node) const { return path_ + "/" + node.name + ".log"; }
  [[nodiscard]] std::string pid_file(const NodePlan& node) const { return path_ + "/" + node.name + ".pid"; }
  [[nodiscard]] std::string fault_file(const NodePlan& node) const { return path_ + "/" + node.name + ".faults"; }

  [[nodiscard]] std::string play_file(std::string_view ending) const { return path_ + "/play" + std::string(ending); }

  /// The nodes listed in the marker file. Empty before the first start.
  [[nodiscard]] const std::vector<NodePlan>& nodes() const { return nodes_; }
  /// Replaces the node list atomically.
  [[nodiscard]] Status write_nodes(std::vector<NodePlan> nodes);

  /// Releases the lock, so that other commands may change the folder while this one continues.
  void unlock() { lock_ = {}; }

  /// Deletes the nodes' data and the list of nodes, but keeps the marker file and the logs.
  [[nodiscard]] Status forget_nodes();
  /// Deletes everything that `quorate dev` and its nodes created, and the folder if it is then empty. Returns the
  /// remaining paths.
  [[nodiscard]] Result<std::vector<std::string>> remove();

 private:
  explicit ClusterDirectory(std::string path) : path_(std::move(path)) {}

  /// The node names under which the folder may hold files. There are at least kMinNodes, because a failed first start
  /// may have left files without recording its nodes.
  [[nodiscard]] std::vector<std::string> node_names() const;

  std::string path_;  ///< the folder's absolute path
  std::vector<NodePlan> nodes_;
  posix::Descriptor lock_;  ///< locks the folder itself, so that no lock file is left
};

}  // namespace quorate::dev
