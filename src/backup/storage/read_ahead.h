#pragma once
// Returns objects in order, while threads fetch the next ones.
//
// Invariant: reading ahead never decides the result. If it fails, the object is read again when its turn comes.
// For one thread at a time.

#include <condition_variable>
#include <functional>
#include <map>
#include <mutex>
#include <string>
#include <thread>
#include <utility>
#include <vector>

#include "backup/bucket_policy.h"
#include "backup/object_store.h"

namespace quorate::backup {

class ReadAhead {
 public:
  /// Makes one attempt, on any thread.
  using Fetch = std::function<Result<std::string>(const std::string& name, std::size_t max_bytes)>;

  ReadAhead(ObjectStore& store, std::vector<std::string> names, Fetch fetch)
      : store_(store), names_(std::move(names)), fetch_(std::move(fetch)) {}

  /// Call it at most once for each name.
  [[nodiscard]] Result<std::string> next();

 private:
  void work(const std::stop_token& stop);
  [[nodiscard]] bool may_start() const { return started_ < names_.size() && started_ < returned_ + window_.objects(); }

  ObjectStore& store_;
  const std::vector<std::string> names_;
  const Fetch fetch_;
  std::mutex mutex_;
  std::condition_variable_any has_room_;
  std::condition_variable has_fetched_;
  ReadAheadWindow window_;
  std::size_t started_ = 0;
  std::size_t returned_ = 0;
  std::map<std::size_t, Result<std::string>> fetched_;  ///< by position in `names_`
  std::vector<std::jthread> threads_;                   ///< each keeps its connection. Last, so that they end first
};

}  // namespace quorate::backup
