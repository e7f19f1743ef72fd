#pragma once
// Where a repository keeps its objects. Names are paths with slashes. Blocking.

#include <functional>
#include <string>
#include <utility>
#include <vector>

#include "base/bytes.h"
#include "base/result.h"

namespace quorate::archive {

class ObjectStore {
 public:
  using NextObject = std::function<Result<std::string>()>;

  virtual ~ObjectStore() = default;
  /// Atomic and durable. After an error, the object may exist.
  [[nodiscard]] virtual Status put(const std::string& name, ByteView bytes) = 0;
  [[nodiscard]] virtual Result<std::string> get(const std::string& name) = 0;
  /// Each call of the result gets the next of these objects. A store with a high latency reads ahead.
  [[nodiscard]] virtual NextObject read_in_order(std::vector<std::string> names) {
    return [this, all = std::move(names), at = std::size_t{0}]() mutable { return get(all[at++]); };
  }
  /// The objects and folders directly in `folder`, without its name, in any order.
  [[nodiscard]] virtual Result<std::vector<std::string>> list(const std::string& folder) = 0;
  /// Succeeds if there is no such object.
  [[nodiscard]] virtual Status remove(const std::string& name) = 0;
};

/// True if the error is about one object, and not about the access to the store.
[[nodiscard]] inline bool is_damage(const Error& error) {
  return error.code == ErrorCode::corrupt || error.code == ErrorCode::not_found || error.code == ErrorCode::foreign;
}

}  // namespace quorate::archive
