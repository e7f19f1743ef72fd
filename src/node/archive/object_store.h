#pragma once
// Where a repository keeps its objects. Names are paths with slashes. Blocking.

#include <string>
#include <vector>

#include "base/bytes.h"
#include "base/result.h"

namespace quorate::archive {

class ObjectStore {
 public:
  virtual ~ObjectStore() = default;
  /// Atomic and durable. After an error, the object may exist.
  [[nodiscard]] virtual Status put(const std::string& name, ByteView bytes) = 0;
  [[nodiscard]] virtual Result<std::string> get(const std::string& name) = 0;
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
