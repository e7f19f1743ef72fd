#include "simulator/explore/search.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "simulator/explore/combined_steps.h"
#include "simulator/explore/counterexample.h"
#include "simulator/explore/frontier.h"
#include "simulator/explore/state.h"
#include "simulator/explore/symmetry.h"
#include "simulator/explore/visited_set.h"

namespace quorate::explore {

namespace {

enum class Order : std::uint8_t {
  by_rank,    ///< lowest Replica::rank first, which is the fastest order
  by_events,  ///< breadth first, so the first violation found has a shortest history
};

class Search {
 public:
  Search(const Model& model, const OnProgress& progress, Order order, std::uint64_t max_states)
      : model_(model),
        progress_(progress),
        order_(order),
        max_states_(max_states),
        tables_(model),
        symmetry_(tables_),
        combined_(tables_),
        visited_(
            tables_.inbox,
            {.nodes = model.bounds.nodes, .keeps_all = !model.bounds.reduced, .shortest = order == Order::by_events}),
        frontier_(model.bounds.nodes) {}

  Result run() {
    std::vector<Action> how;
    State state = initial_state(tables_, how);
    symmetry_.normalise(state);
    bool goes_on = enter(state, {.events = static_cast<std::uint16_t>(how.size())});
    std::uint32_t number = 0;
    while (goes_on && !is_found(frontier_.lowest_rank()) && frontier_.pop(state, number)) {
      goes_on = !visited_.is_kept(number) || (expand(state, number) && report());
    }
    result_.exhausted = goes_on && !found_;
    if (found_) {
      record_counterexample();
    }
    result_.reached.states = visited_.size();
    result_.reached.frontier = frontier_.size();
    result_.steps_run = tables_.steps.steps();
    result_.replicas = tables_.steps.replicas();
    return std::move(result_);
  }

 private:
  /// A combined step (combined_steps.h) that violates an invariant.
  struct Found {
    std::uint32_t parent = 0;
    std::uint16_t step = 0;
    std::size_t events = 0;
  };

  /// True if a violation was found and the search can stop. With Order::by_rank, any violation is enough. Otherwise
  /// the search continues while a state in the frontier could lead to a shorter counterexample.
  [[nodiscard]] bool is_found(std::size_t lowest_rank) const {
    return found_ && (order_ == Order::by_rank || found_->events <= lowest_rank + 1);
  }

  /// Periodically reports progress to the caller. Returns false if the caller wants the search to stop.
  bool report() {
    constexpr std::uint64_t kEvery = 8192;
    result_.reached.states = visited_.size();
    result_.reached.frontier = frontier_.size();
    return ++expanded_ % kEvery != 0 || progress_(result_.reached);
  }

  /// Adds all successors of `state` to the search, and records any violation. Returns false if the state limit is
  /// reached.
  bool expand(const State& state, std::uint32_t number) {
    const std::size_t events = visited_.origin(number).events;
    combined_.start(state);
    for (std::uint16_t step = 0; combined_.next(); ++step) {
      const std::size_t events_after = events + combined_.length();
      if (!combined_.violation().empty()) {
        if (!found_ || found_->events > events_after) {
          found_ = {number, step, events_after};
        }
        continue;
      }
      State next = combined_.end();
      symmetry_.normalise(next);
      if (!enter(next, {number, step, static_cast<std::uint16_t>(events_after)})) {
        return false;
      }
    }
    result_.transitions += combined_.transitions();
    return true;
  }

  /// Adds `state` to the frontier, unless a visited state covers it. Returns false if the state limit is reached.
  bool enter(const State& state, const VisitedSet::Origin& origin) {
    const std::uint32_t number = visited_.insert(state, origin);
    if (number == NumberMap::kNone) {
      return true;
    }
    result_.reached.depth = std::max<std::uint64_t>(result_.reached.depth, origin.events);
    frontier_.push(state, number, rank_of(state, origin));
    return visited_.size() < max_states_;
  }

  [[nodiscard]] std::size_t rank_of(const State& state, const VisitedSet::Origin& origin) const {
    if (order_ == Order::by_events) {
      return origin.events;
    }
    std::size_t rank = 0;
    for (std::size_t n = 0; n < model_.bounds.nodes; ++n) {
      rank += tables_.steps.replica(state.replicas[n]).rank;
    }
    return rank;
  }

  void record_counterexample() {
    std::vector<std::uint16_t> path{found_->step};
    for (std::uint32_t at = found_->parent; at != 0; at = visited_.origin(at).parent) {
      path.push_back(visited_.origin(at).step);
    }
    std::ranges::reverse(path);
    Counterexample scenario = build_counterexample(tables_, symmetry_, path);
    result_.scenario = std::move(scenario.lines);
    result_.violation = std::move(scenario.violation);
    result_.events = found_->events;
  }

  const Model& model_;
  const OnProgress& progress_;
  Order order_;
  std::uint64_t max_states_;
  Tables tables_;
  Symmetry symmetry_;
  CombinedSteps combined_;
  VisitedSet visited_;
  Frontier frontier_;
  std::optional<Found> found_;
  std::uint64_t expanded_ = 0;
  Result result_;
};

}  // namespace

Result search(const Model& model, const OnProgress& progress) {
  const std::uint64_t limit = model.bounds.max_states;
  Result first = Search(model, progress, Order::by_events, std::min(model.bounds.bfs_states, limit)).run();
  if (!first.violation.empty() || first.exhausted || limit <= model.bounds.bfs_states) {
    first.is_shortest = true;
    return first;
  }
  Result found = Search(model, progress, Order::by_rank, limit).run();
  if (found.violation.empty()) {
    return found;
  }
  const OnProgress shortens = [&progress](const Progress& now) {
    Progress reported = now;
    reported.shortens = true;
    return progress(reported);
  };
  Result shortest = Search(model, shortens, Order::by_events, limit).run();
  if (shortest.violation.empty()) {
    return found;
  }
  shortest.is_shortest = true;
  return shortest;
}

}  // namespace quorate::explore
