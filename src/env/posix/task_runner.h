#pragma once
// Runs work from other threads on a node's loop, for example the results of disk operations and name lookups.
// Invariants:
//   1. Work runs on the loop, in the order in which each thread posted it.
//   2. post() never waits for the loop.
// Implemented by the event loop; called on any thread.

#include <functional>

namespace quorate::posix {

class TaskRunner {
 public:
  virtual ~TaskRunner() = default;
  /// Runs `work` on the loop in a later iteration. Work that has not run when the loop is destroyed is dropped.
  virtual void post(std::function<void()> work) = 0;
};

}  // namespace quorate::posix
