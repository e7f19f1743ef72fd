#pragma once
// Where a repository keeps its objects. Blocking.
//
// Invariant: an implementation gets only names that stay inside its root, and a caller gets only such names from a
// listing. A name is a path whose components pass is_plain_name().

#include <functional>
#include <string>
#include <string_view>
#include <vector>

#include "base/bytes.h"
#include "base/result.h"

namespace quorate::backup {

/// A listing with more names fails. A month of a log with one object a second has fewer, even for two services.
inline constexpr std::size_t kMaxListedNames = 6'000'000;

/// True for 1 to 255 letters, digits, dots, hyphens and underscores, except "." and "..". Such a name has no special
/// meaning in a path, in a URL or on a terminal.
[[nodiscard]] bool is_plain_name(std::string_view name);

class ObjectStore {
 public:
  using NextObject = std::function<Result<std::string>()>;

  virtual ~ObjectStore() = default;
  /// Atomic and durable. After an error, the object may exist.
  [[nodiscard]] Status put(const std::string& name, ByteView bytes);
  [[nodiscard]] Result<std::string> get(const std::string& name);
  /// Each call of the result gets the next of these objects. A store with a high latency reads ahead.
  [[nodiscard]] NextObject read_in_order(std::vector<std::string> names);
  /// The objects and folders directly in `folder`, without its name, in any order. Names that are not plain belong to
  /// somebody else, and are left out.
  [[nodiscard]] Result<std::vector<std::string>> list(const std::string& folder);
  /// Succeeds if there is no such object.
  [[nodiscard]] Status remove(const std::string& name);

 protected:
  // The same operations, after the names were checked.
  [[nodiscard]] virtual Status put_object(const std::string& name, ByteView bytes) = 0;
  [[nodiscard]] virtual Result<std::string> get_object(const std::string& name) = 0;
  [[nodiscard]] virtual NextObject read_objects(std::vector<std::string> names);
  [[nodiscard]] virtual Result<std::vector<std::string>> list_folder(const std::string& folder) = 0;
  [[nodiscard]] virtual Status remove_object(const std::string& name) = 0;
};

/// True if the error is about one object, and not about the access to the store.
[[nodiscard]] inline bool is_damage(const Error& error) {
  return error.code == ErrorCode::corrupt || error.code == ErrorCode::not_found || error.code == ErrorCode::foreign;
}

}  // namespace quorate::backup
