#pragma once
// Lists the successors of a state. Each is reached by a combined step: some invisible steps of one node, followed by
// one visible step.
//
// An invisible step (state.h) of one node and any step of another lead to the same state in either order. An invisible
// step also disables no other step. So every history can be reordered: each node takes its invisible steps right before
// its next visible step. The states between these steps need not be stored. If the search is not reduced, steps are not
// combined.
//
// Invariant: the order of the combined steps depends only on the state. Owned by a search.

#include <cstdint>
#include <vector>

#include "simulator/explore/state.h"

namespace quorate::explore {

class CombinedSteps {
 public:
  explicit CombinedSteps(Tables& tables) : tables_(tables) {}

  void start(const State& state);
  /// Advances to the next combined step. False if there is none.
  bool next();

  // The state in which the current combined step ends.
  [[nodiscard]] const State& end() const { return end_; }
  [[nodiscard]] const std::string& violation() const { return violation_; }  ///< empty: none
  [[nodiscard]] std::vector<Action> steps() const;
  [[nodiscard]] std::size_t length() const { return invisible_[at_].steps + 1; }
  /// Number of steps that led to another state, since start().
  [[nodiscard]] std::uint64_t transitions() const { return transitions_; }

 private:
  /// A state that the node can reach by invisible steps.
  struct InvisibleState {
    std::uint32_t replica = 0;
    Budget budget;
    std::size_t steps = 0;
    std::size_t before = 0;  ///< index in invisible_ of the preceding state
    Action last;
  };

  bool go_to_next_list();
  void list();
  void add(const Action& last);

  Tables& tables_;
  State state_;
  std::uint8_t node_ = 0;
  /// The states that `node_` can reach by invisible steps, starting with its state in `state_`.
  std::vector<InvisibleState> invisible_;
  std::size_t at_ = 0;
  std::vector<Action> actions_;  ///< the actions that are enabled in the state invisible_[at_]
  std::size_t action_ = 0;       ///< the next index in actions_
  State end_;
  std::string violation_;
  std::uint64_t transitions_ = 0;
};

}  // namespace quorate::explore
