#pragma once
// Information about the node for ZooKeeper's four-letter commands. Each command calls only the methods that it needs.

#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

#include "base/histogram.h"
#include "base/time.h"

namespace quorate::zookeeper {

/// The status of the servers that replicate the znode tree.
struct EnsembleStatus {
  std::size_t voters = 1;
  std::size_t observers = 0;
  bool votes = true;  ///< whether this server votes; false: it is an observer
  // Only on the leader: how many members are connected to it, and how many of those have nearly caught up.
  std::size_t connected = 0;
  std::size_t synced_followers = 0;
  std::size_t synced_observers = 0;

  [[nodiscard]] bool is_alone() const { return voters + observers == 1; }
};

struct DirectorySizes {
  std::uint64_t data_bytes = 0;
  std::uint64_t log_bytes = 0;
};

struct DescriptorCounts {
  std::uint64_t open = 0;
  std::uint64_t limit = 0;
};

/// Latency histograms since the node started, in nanoseconds.
struct NodeTimes {
  Histogram log_syncs{kLatencyBounds};
  Histogram flushes{kLatencyBounds};       ///< flushes of the record store; the equivalent of ZooKeeper's snapshots
  Histogram commits{kFineLatencyBounds};   ///< sampled times from a proposal to its commit, on the leader
  Histogram recovery{kFineLatencyBounds};  ///< time to load the tree from disk; has one value
};

/// Information that only the admin server shows.
struct AdminInfo {
  struct Server {
    std::uint64_t id = 0;
    std::string address;   ///< the peer address that other servers connect to
    std::string election;  ///< the same host with the second (election) port
    std::string clients;
    bool votes = true;
  };
  /// An observer that is connected to this server while it is the leader.
  struct Observer {
    std::uint64_t id = 0;
    std::string address;                ///< the observer's configured address, not the source address of its connection
    std::int64_t connected_ms = 0;      ///< when the observer connected, as Unix time
    std::uint64_t missing_entries = 0;  ///< log entries that the observer lacks
  };
  std::uint64_t own_id = 0;
  bool votes = true;
  std::int64_t leader_id = -1;  ///< -1: none, or not known
  std::string leader_ip;
  std::vector<Server> servers;
  std::vector<Observer> observers;
  std::string server_lines;  ///< the server lines, as in zoo.cfg
};

class ServerInfo {
 public:
  virtual ~ServerInfo() = default;
  [[nodiscard]] virtual EnsembleStatus ensemble() const = 0;
  /// The output of the four-letter word `conf`.
  [[nodiscard]] virtual std::string settings() const = 0;
  /// The output of the four-letter word `envi`, without the version line.
  [[nodiscard]] virtual std::string environment() const = 0;
  /// Java's system properties that apply here, one per line, without passwords.
  [[nodiscard]] virtual std::string system_properties() const = 0;
  [[nodiscard]] virtual DirectorySizes directory_sizes() const = 0;
  [[nodiscard]] virtual DescriptorCounts descriptors() const = 0;
  [[nodiscard]] virtual NodeTimes times() const = 0;
  [[nodiscard]] virtual AdminInfo admin() const = 0;
};

}  // namespace quorate::zookeeper
