#pragma once
// Writes and deletes single keys for the web UI (--ui-write).
//
// Blocking.

#include <cstdint>
#include <optional>
#include <string>

#include "base/result.h"
#include "net/client/security.h"

namespace quorate {

struct KeyChange {
  std::string key;
  std::optional<std::string> value;  ///< nullopt deletes the key
  std::int64_t revision = 0;         ///< the mod revision that the user last saw; 0: the key did not exist
};

/// Puts or deletes the key; a put keeps its lease. Returns false, and changes nothing, if the key was modified after
/// `change.revision`.
[[nodiscard]] Result<bool> change_key(const std::string& endpoint, const client::Security& security, int timeout_ms,
                                      const KeyChange& change);

}  // namespace quorate
