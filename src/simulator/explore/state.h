#pragma once
// One state of the explored cluster, and functions that list and apply the actions enabled in it.
//
// Invariants:
//   1. Replicas, messages and the history are stored in tables; a state holds only their numbers.
//   2. A message may arrive at any time after it was sent, any number of times.
// Value types. The search owns the tables.

#include <array>
#include <cstdint>
#include <span>
#include <string>
#include <vector>

#include "simulator/explore/arrivals.h"
#include "simulator/explore/bounds.h"
#include "simulator/explore/history.h"
#include "simulator/explore/inbox_table.h"
#include "simulator/explore/step_table.h"

namespace quorate::explore {

struct State {
  std::array<std::uint32_t, kMaxNodes> replicas{};  ///< node n is at position n - 1
  Budget budget;
  std::array<std::uint32_t, kMaxNodes> inbox{};  ///< for each node, the id of the set of messages sent to it
  std::uint32_t history = 0;

  /// A hash of everything but `inbox`.
  [[nodiscard]] std::uint64_t hash_without_inboxes(std::size_t nodes) const;
  /// The size of a packed state in 32-bit words.
  [[nodiscard]] static std::size_t words_of(std::size_t nodes) { return 2 * nodes + 2; }
  void pack(std::size_t nodes, std::span<std::uint32_t> words) const;
  void unpack(std::size_t nodes, std::span<const std::uint32_t> words);
};

/// The interning tables of a search. A State holds only indexes into them.
struct Tables {
  explicit Tables(const Model& model) : steps(model), inbox(steps), arrivals(steps, inbox) {}

  StepTable steps;
  InboxTable inbox;
  ArrivalTable arrivals;
  HistoryTable histories;
  /// A cache: (history id, step id) -> id of the resulting history. Omits steps whose result depends on anything else.
  NumberMap history_after;
};

/// One event at one node.
struct Action {
  std::uint8_t node = 0;  ///< the node's index
  StepInput input;
  std::uint32_t row = NumberMap::kNone;  ///< the step's row in the table, if it is known
};

/// The state in which every node is alive and nothing was sent yet.
[[nodiscard]] State first_incarnations(const Model& model);
/// The initial state of the search. `how` receives the steps that lead there from first_incarnations(). There are
/// no steps unless Bounds::begins_with_change is set.
[[nodiscard]] State initial_state(Tables& tables, std::vector<Action>& how);

/// Lists the enabled actions of the node with this index, omitting deliveries without effect. The order depends only on
/// the state.
void list_actions(Tables& tables, const State& state, std::uint8_t node, std::vector<Action>& out);

struct Outcome {
  enum class Change : std::uint8_t {
    none,
    invisible,  ///< nothing new was sent, and log and history are unchanged: no node or invariant can observe it
    visible,    ///< all other steps
  };
  Change change = Change::none;
  std::string violation;  ///< empty if there is none
};
/// Applies `action` to `state`, and reports whether other nodes or invariants can observe the step.
[[nodiscard]] Outcome apply_action(Tables& tables, const Action& action, State& state);

}  // namespace quorate::explore
