#pragma once
// A world is one state of the explored cluster. This file also lists and carries out what may happen in it.
//
// Invariants: 1. replicas, messages and the history are stored in tables; a world has their numbers.
// 2. a message may arrive at any time after it was sent, also repeatedly.
// Values. The search owns the tables.

#include <array>
#include <cstdint>
#include <span>
#include <string>
#include <vector>

#include "testing/explore/arrivals.h"
#include "testing/explore/bounds.h"
#include "testing/explore/history.h"
#include "testing/explore/inbox_table.h"
#include "testing/explore/step_table.h"

namespace quorate::explore {

struct State {
  std::array<std::uint32_t, kMaxNodes> replicas{};  ///< node n is at n - 1
  Budget budget;
  std::array<std::uint32_t, kMaxNodes> inbox{};  ///< the messages to each node
  std::uint32_t history = 0;

  /// A hash of everything but `mail`.
  [[nodiscard]] std::uint64_t hash_without_inboxes(std::size_t nodes) const;
  /// The size of a packed world in 32-bit words.
  [[nodiscard]] static std::size_t words_of(std::size_t nodes) { return 2 * nodes + 2; }
  void pack(std::size_t nodes, std::span<std::uint32_t> words) const;
  void unpack(std::size_t nodes, std::span<const std::uint32_t> words);
};

/// Everything that worlds refer to by number.
struct Tables {
  explicit Tables(const Model& model) : steps(model), inbox(steps), arrivals(steps, inbox) {}

  StepTable steps;
  InboxTable inbox;
  ArrivalTable arrivals;
  HistoryTable histories;
  NumberMap history_after;  ///< caches the next history by history and row, if it depends on nothing else
};

/// One thing that happens at one node.
struct Action {
  std::uint8_t node = 0;  ///< the node's index
  StepInput input;
  std::uint32_t row = NumberMap::kNone;  ///< the step's row in the table, if it is known
};

/// The world in which every node is alive and nothing was sent yet.
[[nodiscard]] State first_incarnations(const Model& model);
/// The first world of every history. `how` receives the steps that lead there from first_incarnations(). There are
/// no steps unless Bounds::begins_with_change is set.
[[nodiscard]] State initial_state(Tables& tables, std::vector<Action>& how);

/// Lists everything that may happen next at the node with this index and has an effect. The order depends only on the
/// world.
void list_actions(Tables& tables, const State& state, std::uint8_t node, std::vector<Action>& out);

struct Outcome {
  enum class Change : std::uint8_t {
    none,
    invisible,    ///< no other node and no rule can notice it: nothing new was sent, and log and history are unchanged
    visible,  ///< all other steps
  };
  Change change = Change::none;
  std::string violation;  ///< in words, or empty
};
/// Changes `world` by `action`, and reports what another node can notice.
[[nodiscard]] Outcome apply_action(Tables& tables, const Action& action, State& state);

}  // namespace quorate::explore
