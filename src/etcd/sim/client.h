#pragma once
// A simulated client. It runs one operation at a time, each on a random live node, and records it in the history.
//
// Invariants:
//   1. An operation is recorded once, when its outcome is known or can no longer be known.
//   2. If an operation's node dies, the outcome is unknown, and the client continues on another node.
//   3. Values are unique within a run.
// Owned by the run.

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "etcd/service/client.h"
#include "etcd/sim/history.h"
#include "etcd/sim/stream_reader.h"
#include "simulator/sim/cluster.h"
#include "simulator/world/random.h"

namespace quorate::sim {

struct ClientSettings {
  std::uint32_t keys = 8;
  Duration think_min = std::chrono::microseconds(500);
  Duration think_max = std::chrono::milliseconds(11);
  Duration request_timeout = std::chrono::milliseconds(600);
  std::int64_t lease_ttl_seconds = 1;
  Instant leases_until = Instant::max();  ///< no grants or keep-alives after this time, so the run ends sooner
  std::uint64_t value_bytes_max = 0;      ///< values get a random length up to this
  bool bypasses_auth = false;             ///< set if another workload enables authentication
  bool has_watch_options = false;         ///< watches may have prev_kv and filters

  [[nodiscard]] etcd::Client client(Instant deadline) const {
    return bypasses_auth ? etcd::Client::node(deadline) : etcd::Client(deadline);
  }
};

class Client {
 public:
  Client(std::uint32_t number, const ClientSettings& settings, Cluster& cluster, Random random,
         std::map<GroupId, History>& histories, std::uint32_t groups);

  /// Runs operations until stop_starting() is called.
  void start();
  /// Finishes the current operation and starts no other.
  void stop_starting() { stopping_ = true; }
  /// Starts one last put on the given node. The liveness phase uses it to check that the cluster still accepts writes.
  void start_final_put(std::uint32_t node, GroupId group);

  [[nodiscard]] bool is_idle() const { return !current_; }
  [[nodiscard]] bool final_put_succeeded() const { return final_succeeded_; }
  [[nodiscard]] std::uint64_t acknowledged() const { return acknowledged_; }

  /// Called when the node's process ends. The outcome of a pending request on it is unknown.
  void on_process_ended(std::uint32_t node);

 private:
  void next(std::uint64_t);
  void begin();
  void think();
  void choose_operation(Operation& op);
  void choose_lease_operation(Operation& op);
  void submit();
  void on_response(std::uint64_t number, const service::Response& response);
  void finish(OperationOutcome outcome);
  [[nodiscard]] std::string random_key();
  [[nodiscard]] std::string next_value();

  std::uint32_t number_;
  const ClientSettings& settings_;
  Cluster& cluster_;
  Random random_;
  std::map<GroupId, History>& histories_;
  std::uint32_t groups_;
  StreamReader reader_{cluster_};
  std::optional<Operation> current_;
  GroupId group_;               ///< the group of the current operation
  std::uint64_t sequence_ = 0;  ///< number of the current operation; responses with another number are stale
  std::map<std::pair<GroupId, std::string>, std::int64_t> seen_revision_;  ///< last read mod_revision, for compares
  std::map<GroupId, std::int64_t> lease_;                                  ///< the lease granted to this client, or 0
  bool stopping_ = false;
  bool is_final_ = false;
  bool final_succeeded_ = false;
  std::uint64_t acknowledged_ = 0;
};

}  // namespace quorate::sim
