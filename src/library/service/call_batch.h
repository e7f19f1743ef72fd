#pragma once
// A batch of calls. The apply worker completes them in order, and the loop fails the rest at their deadline.
//
// Invariant: each call is taken once, by whichever thread comes first.
// The loop adds all calls before it shares the batch.

#include <atomic>
#include <cstddef>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "library/service/group_service.h"

namespace quorate::library {

template <class Call>
class Batch {
 public:
  void add(Call call) { calls_.push_back(std::move(call)); }
  [[nodiscard]] std::size_t size() const { return calls_.size(); }
  [[nodiscard]] bool is_finished() const { return taken_ == calls_.size(); }

  /// Takes the call at `position`; null after take_rest() or past the end. Positions must be taken in order, from 0.
  [[nodiscard]] Call take(std::size_t position) {
    std::size_t expected = position;
    const bool is_mine = position < calls_.size() && taken_.compare_exchange_strong(expected, position + 1);
    return is_mine ? std::move(calls_[position]) : Call();
  }

  /// Takes the first call that is left, for threads that share a batch; null if there is none.
  [[nodiscard]] Call take_next() {
    std::size_t position = taken_;
    while (position < calls_.size() && !taken_.compare_exchange_weak(position, position + 1)) {
    }
    return position < calls_.size() ? std::move(calls_[position]) : Call();
  }

  [[nodiscard]] std::vector<Call> take_rest() {
    std::vector<Call> rest;
    for (std::size_t position = taken_.exchange(calls_.size()); position < calls_.size(); ++position) {
      rest.push_back(std::move(calls_[position]));
    }
    return rest;
  }

  bool has_other_attempts = false;  ///< the batch was sent more than once, and may be in the log again

 private:
  std::vector<Call> calls_;
  std::atomic<std::size_t> taken_ = 0;
};

/// The completion callbacks of one log entry, one for each of its operations.
using Replies = Batch<Done<std::string>>;
using Queries = Batch<std::unique_ptr<v1::detail::Query>>;

}  // namespace quorate::library
