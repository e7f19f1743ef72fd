#pragma once
// Searches all states within the bounds.
//
// The search has up to three parts:
// 1. A short breadth-first search, by number of events. It finds most bugs quickly, with a shortest history.
// 2. A full search that expands the states with the lowest rank (Replica::rank) first. A state is skipped if it is
//    covered: another state differs from it only by having more messages in flight, and so can do all that it can. In
//    this order, most states are known to be covered before they would be expanded.
// 3. If the full search finds a violation, another breadth-first search finds a shortest history.
//
// Invariants:
//   1. The result is "exhausted" only if every state was expanded or covered by another.
//   2. Memory is bounded: a search that reaches max_states ends unfinished.
//   3. States are compared by 64-bit hashes. With n states the probability of a collision is at most n^2 / 2^65 (3 in a
//      million for 10^7).
// The search runs on the caller's thread.

#include <cstdint>
#include <functional>
#include <string>
#include <vector>

#include "simulator/explore/bounds.h"

namespace quorate::explore {

struct Progress {
  std::uint64_t states = 0;    ///< distinct states found
  std::uint64_t frontier = 0;  ///< the states that are not expanded yet
  std::uint64_t depth = 0;     ///< the number of events in the longest history so far
  bool shortens = false;       ///< a violation is known, and the search looks for a shortest history
};

struct Result {
  Progress reached;
  std::uint64_t transitions = 0;  ///< steps that led to another state, known or not
  std::uint64_t steps_run = 0;    ///< replica steps that ran on the real core; all others were cache hits
  std::uint64_t replicas = 0;     ///< distinct states of a single node
  bool exhausted = false;
  std::string violation;              ///< empty: none
  std::vector<std::string> scenario;  ///< the steps that lead to the violation
  std::uint64_t events = 0;           ///< the number of events in the scenario
  bool is_shortest = false;           ///< no shorter history within the bounds has a violation
};

using OnProgress = std::function<bool(const Progress&)>;

/// Explores the model's states. `progress` is called every few thousand states, and may return false to stop early.
[[nodiscard]] Result search(const Model& model, const OnProgress& progress);

}  // namespace quorate::explore
