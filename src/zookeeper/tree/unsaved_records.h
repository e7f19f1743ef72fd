#pragma once
// The records that have not been passed to the storage engine yet.
//
// A few nodes and sessions may change thousands of times a second. Changes therefore only mark them as dirty, and the
// records are encoded once per step. A step is a run of consecutive log entries. It may stay open longer while the same
// nodes change repeatedly.
//
// Invariants:
//   1. A step contains the records of all changes up to its last entry, as they were after that entry.
//   2. The storage engine receives whole steps, in order.
//   3. The end of a large session follows a step whose state has `ending`. Its nodes are retired, and their records are
//      erased in slices between that step and the next (docs/internals/design/requests.md#large-zookeeper-sessions).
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

  /// Marks the nodes that one transaction changed as dirty.
  void note(const Tree& tree, std::span<const Change> changes);
  void note_session(std::int64_t id);
  /// From now on, long ACLs get records of their own. All members must be able to read them.
  void share_acls() { shares_acls_ = true; }
  /// True if the open step has reached its size limit.
  [[nodiscard]] bool is_step_full() const;
  /// True if the records of the session's ephemeral nodes are too many for one step, or would add to a backlog.
  [[nodiscard]] bool is_large_session(const Tree& tree, std::int64_t session) const;
  /// True if nearly all dirty nodes also changed in recent steps. They will probably change again.
  [[nodiscard]] bool is_repetitive() const;

  /// Ends a step at `state`: encodes the records of all dirty nodes and sessions.
  void end_step(const StateRecord& state, Tree& tree, const Sessions& sessions, group::RecordSpace space);
  [[nodiscard]] bool has_step() const { return !steps_.empty(); }
  /// True if steps are encoded faster than the storage engine takes them.
  [[nodiscard]] bool has_backlog() const { return steps_.size() > kManySteps; }
  /// Moves the records of the oldest step (a run of log entries) to `batch`, and returns the state after it. Returns
  /// nullopt if there is no step, or if it ends after the log index `durable`. Of retired nodes, it moves one slice.
  [[nodiscard]] std::optional<StateRecord> take_step(LogIndex durable, Tree& tree, group::RecordSpace space,
                                                     env::RecordBatch& batch);

 private:
  static constexpr std::size_t kManySteps = 16;

  struct Erased {
    std::string path;
    bool had_children = false;
  };
  struct Step {
    StateRecord end;  ///< the state after the step's last entry
    std::vector<env::RecordBatch::Op> ops;
    std::size_t retired = 0;  ///< the nodes of `end.ending` that still have records
  };
  struct Recent {
    std::uint64_t step = 0;  ///< the last step in which the node changed
    std::size_t bytes = 0;   ///< the bytes that this znode added to bytes_ in `step`
  };

  /// Marks the node as dirty. `bytes` is the approximate size of its record.
  void note_node(NodeIndex node, std::size_t bytes);
  static void erase_retired(Step& step, Tree& tree, const Buffer& prefix, env::RecordBatch& batch);

  // The dirty nodes and sessions. They may have been deleted since.
  std::vector<NodeIndex> nodes_;
  std::vector<NodeIndex> parents_;  ///< nodes whose child counters changed; may contain duplicates
  std::vector<Erased> erased_;
  std::unordered_set<std::int64_t> sessions_;
  std::size_t bytes_ = 0;       ///< approximate size of the dirty records
  std::size_t rare_nodes_ = 0;  ///< number of dirty znodes that rarely change, and so are not in any recent Step

  std::unordered_map<NodeIndex, Recent> recent_;  ///< the dirty nodes, plus the nodes changed in recent steps
  std::uint64_t step_ = 1;                        ///< number of the current step, which end_step() increments

  std::deque<Step> steps_;
  bool shares_acls_ = false;
};

}  // namespace quorate::zookeeper::tree
