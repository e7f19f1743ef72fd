#pragma once
// Compares the replicas of a node's groups with those of the other members (README.md).
//
// Invariants:
//   1. A comparison writes nothing and gives no input to a core, so an idle group stays quiescent.
//   2. A member accepts a verdict only about a view that it still holds.
// Owned by the node, on its loop.

#include <cstdint>
#include <list>
#include <map>
#include <utility>
#include <vector>

#include "node/consistency/comparison.h"
#include "node/consistency/state_reader.h"
#include "node/health/finding.h"

namespace quorate::node {

class ConsistencyCheck {
 public:
  /// Values for the `full_speed_time` of compare().
  static constexpr Duration kInBackground = Duration::zero();
  static constexpr Duration kAtFullSpeed = Duration::max();

  /// Schedules the background passes. Each compares the groups that this node leads, one at a time.
  /// See ComparisonChannel for `calls`, `carrier` and `last_attempt`.
  ConsistencyCheck(const NodeView& node, const ComparisonConfig& config, service::MemberCalls& calls, GroupId carrier,
                   std::uint64_t last_attempt);

  /// The local groups whose state machines can be compared, ascending.
  [[nodiscard]] std::vector<GroupId> groups() const;
  /// Compares the replicas of a local group. This node need not lead it. After `full_speed_time`, the comparison
  /// slows down to the rate of a background pass.
  void compare(GroupId group, Duration full_speed_time, Comparison::OnReport on_report);
  /// `listener` gets the result of each comparison in which this member has taken part.
  void listen(Comparison::OnReport listener) { listeners_.push_back(std::move(listener)); }

  /// One finding for each group in which this member may have wrong data.
  [[nodiscard]] std::map<GroupId, health::Finding> findings() const;
  /// The number of results since the start, and the number of mismatches among them.
  [[nodiscard]] std::uint64_t comparisons() const { return comparisons_; }
  [[nodiscard]] std::uint64_t mismatches() const { return mismatches_; }

 private:
  void continue_pass(std::uint64_t);
  void dispatch(std::uint64_t, NodeId from, const ComparisonMessage& message);
  void open_on_all_members(ComparisonMessage request);
  void on_verdict(const ComparisonReport& report);
  /// Called only on a member whose state differs from that of a majority.
  void on_own_state_differs(GroupId group, LogIndex index, const std::string& detail);
  void quarantine(std::uint64_t);

  const NodeView& node_;
  const ComparisonConfig config_;
  ComparisonChannel channel_;
  std::list<Comparison> coordinated_;
  std::map<std::pair<NodeId, std::uint64_t>, StateReader> readers_;  ///< by coordinator and attempt
  std::vector<GroupId> pass_;                                        ///< the groups that the current pass has left
  std::vector<Comparison::OnReport> listeners_;
  std::map<GroupId, std::string> headlines_;  ///< of the findings
  std::uint64_t comparisons_ = 0;
  std::uint64_t mismatches_ = 0;
  std::pair<GroupId, LogIndex> own_difference_;
  env::Timer pass_timer_;
  env::Timer quarantine_timer_;
};

}  // namespace quorate::node
