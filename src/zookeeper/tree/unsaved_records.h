#pragma once
// The records that the engine does not have yet.
//
// A few nodes and sessions may change thousands of times a second. So only the places of changes are noted, and their
// records are made for many entries at once. While the same nodes change again and again, a step may stay open longer.
//
// Invariants:
//   1. A step has the records of all changes up to its entry, as they were after that entry.
//   2. The engine gets whole steps, in their order.
// Owned by the store.

#include <cstddef>
#include <cstdint>
#include <deque>
#include <map>
#include <optional>
#include <span>
#include <string>
#include <unordered_map>
#include <unordered_set>
#include <vector>

#include "env/record_store.h"
#include "group/state_machine/record_space.h"
#include "zookeeper/tree/record.h"
#include "zookeeper/tree/tree.h"

namespace quorate::zookeeper::tree {

class UnsavedRecords {
 public:
  using Sessions = std::map<std::int64_t, Session>;

  /// The changes of one transaction.
  void note(const Tree& tree, std::span<const Change> changes);
  void note_session(std::int64_t id);
  /// True if so much was noted that one step should not take more.
  [[nodiscard]] bool is_step_full() const;
  /// True if nearly all noted nodes had changed shortly before. They will probably change again.
  [[nodiscard]] bool is_repetitive() const;

  /// Ends a step at `state`: makes the records of everything that was noted.
  void end_step(const StateRecord& state, const Tree& tree, const Sessions& sessions, group::RecordSpace space);
  [[nodiscard]] bool has_step() const { return !steps_.empty(); }
  /// Moves the first step to `batch`, if its entry is not after `durable`. Returns the state at its end.
  [[nodiscard]] std::optional<StateRecord> take_step(LogIndex durable, env::RecordBatch& batch);

 private:
  struct Erased {
    std::string path;
    bool had_children = false;
  };
  struct Step {
    StateRecord end;  ///< the state after the step's last entry
    std::vector<env::RecordBatch::Op> ops;
  };
  struct Recent {
    std::uint64_t step = 0;  ///< the last step in which the node changed
    std::size_t bytes = 0;   ///< its part of bytes_ in that step
  };

  /// `bytes`: about the size of its record.
  void note_node(NodeIndex node, std::size_t bytes);

  // The noted changes. Nodes and sessions may have been deleted since.
  std::vector<NodeIndex> nodes_;
  std::vector<NodeIndex> parents_;  ///< nodes whose counters of children have changed; some appear twice
  std::vector<Erased> erased_;
  std::unordered_set<std::int64_t> sessions_;
  std::size_t bytes_ = 0;       ///< about the size of their records
  std::size_t rare_nodes_ = 0;  ///< those of nodes_ that were not in recent_

  std::unordered_map<NodeIndex, Recent> recent_;  ///< all of nodes_, and nodes of the last steps
  std::uint64_t step_ = 1;                        ///< number of the open step

  std::deque<Step> steps_;
};

}  // namespace quorate::zookeeper::tree
