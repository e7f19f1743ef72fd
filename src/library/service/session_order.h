#pragma once
// Keeps a session's commands in order, wherever one of them is refused or lost on its way to the log.
//
// It sees each command before any limit does, and remembers the numbers that have not succeeded. A command names the
// highest of them below its own, and the state machine rejects it unless the session has reached that number. So the
// numbers may have gaps, and a retry on another member counts.
// One for each group of a process. Thread-safe, and shared with the pending calls.

#include <cstdint>
#include <map>
#include <memory>
#include <mutex>
#include <string>
#include <vector>

#include "library/service/group_service.h"

namespace quorate::library {

class SessionOrder : public std::enable_shared_from_this<SessionOrder> {
 public:
  /// Returns the number that must be applied before this command; 0: none. Wraps `done`, to learn the result.
  [[nodiscard]] std::uint64_t begin(v1::Once once, Done<std::string>& done);

 private:
  using Numbers = std::vector<std::uint64_t>;  ///< ascending; at most Sessions::kWindow

  [[nodiscard]] Numbers& numbers_of(std::uint64_t session);
  void end(v1::Once once, bool is_applied);

  std::mutex mutex_;
  std::map<std::uint64_t, Numbers> recent_;
  std::map<std::uint64_t, Numbers> older_;  ///< replaced by `recent_` when that is full, to forget abandoned sessions
};

}  // namespace quorate::library
