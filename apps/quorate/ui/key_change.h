#pragma once
// Writes and deletes single keys, for the page of a cluster (--ui-write).
//
// Blocking; one thread.

#include <cstdint>
#include <optional>
#include <string>

#include "base/result.h"
#include "net/client/security.h"

namespace quorate {

struct KeyChange {
  std::string key;
  std::optional<std::string> value;  ///< none: the key is deleted
  std::int64_t revision = 0;         ///< the revision of the version that the user has seen; 0: there was no such key
};

/// A key keeps its lease. Returns false, and changes nothing, if the key was changed after `change.revision`.
[[nodiscard]] Result<bool> change_key(const std::string& endpoint, const client::Security& security, int timeout_ms,
                                      const KeyChange& change);

}  // namespace quorate
