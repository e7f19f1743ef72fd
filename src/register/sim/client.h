#pragma once
// A simulated client for protocols without a log. It runs one operation at a time, each on a random live node. All
// clients compete for a few keys, and move on to new keys once their values are decided.
//
// Invariants:
//   1. An operation is recorded once, when its outcome is known or can no longer be known.
//   2. Values are unique in a run.
// Owned by the run.

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "register/service/register_service.h"
#include "register/sim/history.h"
#include "simulator/sim/cluster.h"
#include "simulator/world/random.h"

namespace quorate::sim {

/// State shared by all clients of one group: their operation history, and which keys are still undecided.
struct SharedCells {
  std::vector<CellOperation> history;
  std::uint64_t first_key = 1;  ///< keys below this one are decided; clients only read them occasionally
};

class CellClient {
 public:
  /// Values are padded by up to `value_bytes_max` bytes.
  CellClient(std::uint32_t number, std::uint64_t value_bytes_max, Cluster& cluster, Random random,
             std::map<GroupId, SharedCells>& fields, std::uint32_t groups);

  void start() { think(); }
  /// Finishes the current operation and starts no other.
  void stop_starting() { stopping_ = true; }
  /// Starts one last operation at `node`: proposes `proposal` if it is set, else reads.
  void send_request(std::uint32_t node, GroupId group, std::string key, std::optional<std::string> proposal);

  [[nodiscard]] bool is_idle() const { return !current_; }
  /// How the last operation ended.
  [[nodiscard]] CellOperation::Outcome last_outcome() const { return last_outcome_; }
  [[nodiscard]] std::uint64_t acknowledged() const { return acknowledged_; }

  /// Called when a node's incarnation ends. The outcome of a pending proposal on that node is unknown.
  void on_process_ended(std::uint32_t node);

 private:
  void next(std::uint64_t);
  void think();
  void submit();
  void on_response(std::uint64_t number, const write_once::RegisterResponse& response);
  void finish(CellOperation::Outcome outcome);
  [[nodiscard]] std::string random_key(const SharedCells& field);

  std::uint32_t number_;
  std::uint64_t value_bytes_max_;
  Cluster& cluster_;
  Random random_;
  std::map<GroupId, SharedCells>& fields_;
  std::uint32_t groups_;
  std::optional<CellOperation> current_;
  GroupId group_;               ///< the group of the current operation
  std::uint64_t sequence_ = 0;  ///< number of the current operation; responses with another number are stale
  bool stopping_ = false;
  CellOperation::Outcome last_outcome_ = CellOperation::Outcome::unknown;
  std::uint64_t acknowledged_ = 0;
};

}  // namespace quorate::sim
