#pragma once
// Lists keys and tells the history of a key, for the page of a cluster. The answers are JSON; bytes are hexadecimal
// there, because keys and values need not be text.
//
// Reads are serializable: they cost the other members nothing, and work without a majority. Blocking; one thread.

#include <cstdint>
#include <string>
#include <string_view>
#include <utility>

#include "base/result.h"
#include "net/client/security.h"

namespace quorate {

struct KeyList {
  std::string prefix;
  std::string from;           ///< "next" of the previous page; empty: the first page
  std::int64_t revision = 0;  ///< 0: the current revision
};

class KeyReader {
 public:
  static constexpr int kPageKeys = 100;
  static constexpr int kMaxReads = 25;  ///< for one page; each large folder costs one
  static constexpr int kMaxVersions = 50;
  static constexpr std::size_t kMaxValueBytes = 16384;  ///< a longer value is cut off

  KeyReader(std::string endpoint, client::Security security, int timeout_ms)
      : endpoint_(std::move(endpoint)), security_(std::move(security)), timeout_ms_(timeout_ms) {}

  /// Keys with a further slash after the prefix are shown as their folder. "next" is empty on the last page.
  /// {"revision", "count", "next", "entries": [{"key", "revision"} or {"folder", "count"}]}
  [[nodiscard]] Result<std::string> list(const KeyList& wanted) const;
  /// The versions since the key was last created, the newest first, at `revision` (0: now):
  /// {"revision", "versions": [{"revision", "created", "version", "lease", "value", "bytes"}], "ended": why it ends
  /// there}
  [[nodiscard]] Result<std::string> history(const std::string& key, std::int64_t revision) const;

 private:
  const std::string endpoint_;
  const client::Security security_;
  const int timeout_ms_;
};

}  // namespace quorate
