#pragma once
// The ranges that this node leads, and the schedule on which it checks them. A check updates the range's load and
// pending voters, runs the RangeScanner and the StepExecutor for it, and publishes its state to the other nodes.
//
// Invariants:
//   1. Each range has at most one scheduled check. An idle range has none.
//   2. Nothing here is persisted. A new leader finds the remaining work in the range's state, or gets the step again.
// Owned by the key space, on the loop.

#include <cstdint>
#include <map>
#include <set>
#include <unordered_map>
#include <utility>

#include "ranges/service/policy/pending_voters.h"
#include "ranges/service/policy/split_by_load.h"
#include "ranges/service/range_scanner.h"
#include "ranges/service/step_executor.h"

namespace quorate::ranges {

class LeaderTaskScheduler {
 public:
  /// The other components of the key space. They outlive this one.
  struct Dependencies {
    RangeTableService& range_table;
    ClusterView& cluster;
    RequestHandler& requests;
    RequestRouter& router;
    Splitter& splitter;
    RangeReader& reader;
    VoterChangeApprovals& approvals;
  };
  LeaderTaskScheduler(Context& context, Dependencies dependencies);

  /// Call it when the range has a new leader or state, or is being removed.
  void on_changed(LocalRange& range);
  /// Call it after each applied command, which may have changed the range's size.
  void on_command_applied(const LocalRange& range);
  /// Counts a client's request towards the load of its range.
  void on_request(const Request& request);
  void execute_step(const Step& step);
  /// Transfers the leadership of this node's ranges to other nodes, in batches.
  void begin_graceful_stop();
  [[nodiscard]] bool leads_others() const;

 private:
  struct LedRange {
    LocalRange* range = nullptr;
    RangeLoad load;
    PendingVoters pending;
    Instant used_at;  ///< last time at which the range had significant load or a new version
    std::uint64_t version = 0;
    Instant due = Instant::max();
  };

  [[nodiscard]] LedRange* find(RangeId range);
  void on_scanned(std::uint64_t, RangeId range, Instant next_check);
  /// Schedules a check, unless an earlier one is scheduled. Instant::max() schedules none.
  void schedule_check(LedRange& led, Instant time);
  void run_due_checks(std::uint64_t);
  void check_range(LedRange& led);
  void update_load(LedRange& led);
  void update_pending_voters(LedRange& led);
  void check_reconnected_nodes(std::uint64_t);
  void send_heartbeat(LedRange& led);

  Context& context_;
  const Dependencies dependencies_;
  RangeScanner scanner_;
  StepExecutor steps_;
  std::unordered_map<RangeId, LedRange> led_;
  std::set<std::pair<Instant, RangeId>> due_;
  /// For each disconnected node, the ranges in which it lags. They are checked again when it reconnects.
  std::map<NodeId, std::set<RangeId>> awaiting_node_;
  env::Timer timer_;
  env::Timer node_timer_;
};

}  // namespace quorate::ranges
