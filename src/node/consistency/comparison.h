#pragma once
// Coordinates the comparison of one group's replicas.
//
// Invariants:
//   1. Only slices of the same attempt, step and log index are compared.
//   2. A mismatch is reported only if two attempts, each with new views, find the same members different.
//   3. A member that declines or is late is absent. It never counts as different.
// Owned by the ConsistencyCheck, on the loop.

#include <cstdint>
#include <functional>
#include <map>
#include <set>
#include <string>
#include <vector>

#include "env/timer.h"
#include "node/consistency/comparison_channel.h"
#include "node/consistency/comparison_config.h"

namespace quorate::node {

class Comparison {
 public:
  /// Called from a timer: after each step with Outcome::running, and at last with the result.
  using OnReport = std::function<void(const ComparisonReport&)>;

  struct Speed {
    Duration full_speed_time;  ///< there are no pauses for this long
    Duration pause;            ///< before each later slice
  };

  Comparison(const NodeView& node, ComparisonChannel& channel, GroupId group, Speed speed, std::uint64_t slice_records,
             OnReport on_report);

  /// Ignores the responses to other comparisons.
  void on_response(NodeId from, const ComparisonMessage& response);
  [[nodiscard]] bool has_ended() const { return stage_ == Stage::ended; }

 private:
  using Kind = ComparisonMessage::Kind;
  using Outcome = ComparisonReport::Outcome;
  enum class Stage : std::uint8_t { before_attempt, before_slice, awaits_responses, ended };

  void advance(std::uint64_t);
  [[nodiscard]] Duration next_pause() const;
  [[nodiscard]] Duration pause_for_clients() const;
  void wait(Stage stage, Duration time);
  void begin_attempt();
  void request(Kind kind);
  void compare_slices();
  void judge();
  [[nodiscard]] std::string first_difference(NodeId member, NodeId reference) const;
  void retry(std::string reason);
  /// Releases the members' views, and gives them the report.
  void end_attempt(Outcome outcome);

  const NodeView& node_;
  ComparisonChannel& channel_;
  const Speed speed_;
  const Instant began_;
  const std::uint64_t slice_records_;
  const OnReport on_report_;
  Stage stage_ = Stage::before_attempt;
  int attempts_ = 0;
  std::vector<NodeId> suspects_;  ///< the members that differed in an earlier attempt

  // The current attempt.
  ComparisonReport report_;
  ComparisonMessage request_;
  Instant requested_at_;
  std::vector<NodeId> members_;
  std::set<NodeId> awaited_;
  std::map<NodeId, StateSlice> slices_;  ///< the responses to `request_`
  bool was_declined_ = false;
  env::Timer timer_;
};

}  // namespace quorate::node
