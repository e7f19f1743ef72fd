#pragma once
// Lets reads run on other threads, beside the functions of a state machine that has `concurrent_reads`.
//
// Invariant: no read runs while the state machine is being replaced or destroyed.
// Thread-safe. Shared with the jobs of the reads, which may outlive the group.

#include <memory>
#include <mutex>
#include <shared_mutex>

#include "library/service/call_batch.h"
#include "library/service/state_machine_exceptions.h"

namespace quorate::library {

/// Runs `query` on the user's object. An exception fails only that query.
inline void run_query(v1::detail::Query& query, const void* state_machine) {
  if (const Status called = call_state_machine("the function of a read", [&] { query.run(state_machine); }); !called) {
    query.fail({v1::ErrorCode::refused, called.error().text});
  }
}

class ConcurrentReads {
 public:
  /// Sets the user's object, or null. Waits for the reads that have started.
  void set_state_machine(const void* state_machine) {
    const std::scoped_lock lock(mutex_);
    state_machine_ = state_machine;
  }

  /// Runs the next query of the batch, unless its timeout has ended it.
  void run_next(Queries& queries) {
    const std::shared_lock lock(mutex_);
    const std::unique_ptr<v1::detail::Query> query = queries.take_next();
    if (query != nullptr && state_machine_ != nullptr) {
      run_query(*query, state_machine_);
    } else if (query != nullptr) {
      query->fail({v1::ErrorCode::not_done, "the state machine was replaced or has stopped; the call had no effect"});
    }
  }

 private:
  std::shared_mutex mutex_;
  const void* state_machine_ = nullptr;
};

}  // namespace quorate::library
