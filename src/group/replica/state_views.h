#pragma once
// Opens views of one replica's state at exact log indexes.
//
// Invariant: applying never waits for a view. Only one batch for the record store ends early, at the view's index.
// Owned by the replica's runtime, on the node's loop.

#include <memory>
#include <vector>

#include "group/state_machine/state_machine.h"

namespace quorate::group {

class StateViews {
 public:
  void add(const std::shared_ptr<StateView>& view) { views_.push_back(view); }
  [[nodiscard]] bool empty() const { return views_.empty(); }

  /// Called after add(), and after each entry.
  void on_applied(LogIndex applied, StateMachine& state_machine);
  /// Lowers `limit`, so that the record store does not pass the index of a view.
  [[nodiscard]] LogIndex limit_collection(LogIndex limit);
  /// Called when the records in `space` are the state at `written`.
  void on_written(LogIndex written, const RecordSpace& space, env::RecordStore& store);
  void lose_all();

 private:
  /// Forgets the views that their readers have destroyed, and returns the others.
  [[nodiscard]] std::vector<std::shared_ptr<StateView>> live();

  std::vector<std::weak_ptr<StateView>> views_;
};

}  // namespace quorate::group
