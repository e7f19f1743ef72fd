#pragma once
// Runs on the range table's leader. Bootstraps the first range, asks the placement planner for steps (such as moves
// and merges), and resends each step to its range's leader until the step is done.
//
// Steps are not persisted. The next leader plans again, and recognizes a half-done move by the learner that it added.
// Invariant: placement runs only after a change, so an idle cluster costs nothing.
// Owned by the key space, on the loop.

#include <cstdint>
#include <map>
#include <optional>

#include "ranges/service/cluster_view.h"

namespace quorate::ranges {

/// True if this node's view shows the result of `step`.
[[nodiscard]] bool is_done(const Step& step, const RangeTable& range_table, const ClusterView& cluster);

class PlacementCoordinator {
 public:
  PlacementCoordinator(Context& context, RangeTableService& range_table, ClusterView& cluster);

  void start() { timer_.arm_no_later_than(context_.now()); }
  /// Tracks a step that an operator's command has requested. It replaces an automatically planned step for the same
  /// range, but is ignored if an earlier operator's step for that range is still in progress.
  void adopt(Step step);

 private:
  struct ActiveStep {
    Step step;
    Instant began;
    bool is_admin_command = false;
    Instant possible_at = began;  ///< for a move: the last time at which all nodes that it needs were up
    NodeId sent_to{};
    Instant sent_at{};
  };

  struct FailedTransfers {
    int count = 0;
    Instant until;  ///< when they are forgotten
  };

  void note_transfer(const Step& ended);
  void tick(std::uint64_t);
  void bootstrap_first_range();
  void on_bootstrapped(std::uint64_t, const service::Response&) { is_bootstrapping_ = false; }
  void drop_ended_steps();
  [[nodiscard]] bool has_ended(ActiveStep& one) const;
  void add_planned_steps();
  void send_steps();
  [[nodiscard]] std::vector<Step> steps() const;

  Context& context_;
  RangeTableService& range_table_;
  ClusterView& cluster_;
  std::map<RangeId, ActiveStep> in_progress_;
  std::optional<Instant> leads_since_;
  std::uint64_t planned_changes_ = 0;  ///< the value of Context::changes when placement last ran
  Instant next_plan_;
  Instant next_publication_;  ///< the earliest time at which the other nodes get the list of steps again
  bool is_bootstrapping_ = false;
  std::map<NodeId, FailedTransfers> failed_transfers_;  ///< by target
  env::Timer timer_;
};

}  // namespace quorate::ranges
