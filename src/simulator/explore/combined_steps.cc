#include "simulator/explore/combined_steps.h"

#include <algorithm>
#include <utility>

namespace quorate::explore {

void CombinedSteps::start(const State& state) {
  state_ = state;
  node_ = 0;
  invisible_.assign(1, {.replica = state.replicas[0], .budget = state.budget, .last = {}});
  at_ = 0;
  transitions_ = 0;
  list();
}

bool CombinedSteps::next() {
  while (action_ < actions_.size() || go_to_next_list()) {
    if (action_ == actions_.size()) {
      continue;
    }
    const Action& action = actions_[action_++];
    end_ = state_;
    end_.replicas[node_] = invisible_[at_].replica;
    end_.budget = invisible_[at_].budget;
    Outcome outcome = apply_action(tables_, action, end_);
    transitions_ += outcome.change != Outcome::Change::none ? 1 : 0;
    if (!outcome.violation.empty() || outcome.change == Outcome::Change::visible) {
      violation_ = std::move(outcome.violation);
      return true;
    }
    if (outcome.change == Outcome::Change::invisible) {
      add(action);
    }
  }
  return false;
}

std::vector<Action> CombinedSteps::steps() const {
  std::vector<Action> steps{actions_[action_ - 1]};
  for (std::size_t at = at_; at != 0; at = invisible_[at].before) {
    steps.push_back(invisible_[at].last);
  }
  std::ranges::reverse(steps);
  return steps;
}

bool CombinedSteps::go_to_next_list() {
  if (++at_ == invisible_.size()) {
    if (++node_ == tables_.steps.model().bounds.nodes) {
      return false;
    }
    invisible_.assign(1, {.replica = state_.replicas[node_], .budget = state_.budget, .last = {}});
    at_ = 0;
  }
  list();
  return true;
}

void CombinedSteps::list() {
  State state = state_;
  state.replicas[node_] = invisible_[at_].replica;
  state.budget = invisible_[at_].budget;
  list_actions(tables_, state, node_, actions_);
  action_ = 0;
}

void CombinedSteps::add(const Action& last) {
  const std::uint32_t replica = end_.replicas[node_];
  const std::uint32_t budget = end_.budget.packed();
  const bool is_known = std::ranges::any_of(
      invisible_, [&](const InvisibleState& one) { return one.replica == replica && one.budget.packed() == budget; });
  if (!is_known) {
    invisible_.push_back(
        {.replica = replica, .budget = end_.budget, .steps = invisible_[at_].steps + 1, .before = at_, .last = last});
  }
}

}  // namespace quorate::explore
