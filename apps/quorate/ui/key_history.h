#pragma once
// Lists keys and reads a key's history for the web UI. The results are JSON, with bytes in hexadecimal, because keys
// and values need not be text.
//
// Reads are serializable, so they do not involve other members and work without a quorum. Blocking.

#include <cstdint>
#include <string>
#include <string_view>
#include <utility>

#include "base/result.h"
#include "net/client/security.h"

namespace quorate {

struct KeyList {
  std::string prefix;
  std::string from;           ///< the "next" field of the previous page; empty for the first page
  std::int64_t revision = 0;  ///< 0: the current revision
};

class KeyReader {
 public:
  static constexpr int kPageKeys = 100;
  /// Maximum Range requests for one page of a listing. Skipping over a folder with many keys takes an extra request.
  static constexpr int kMaxReads = 25;
  static constexpr int kMaxVersions = 50;
  static constexpr std::size_t kMaxValueBytes = 16384;  ///< a longer value is truncated

  KeyReader(std::string endpoint, client::Security security, int timeout_ms)
      : endpoint_(std::move(endpoint)), security_(std::move(security)), timeout_ms_(timeout_ms) {}

  /// Keys with another slash after the prefix are grouped into folders. "next" is empty on the last page.
  /// {"revision", "count", "next", "entries": [{"key", "revision"} or {"folder", "count"}]}
  [[nodiscard]] Result<std::string> list(const KeyList& wanted) const;
  /// Lists the key's versions since it was last created, newest first, as of `revision` (0: the current one). Returns
  /// the following JSON, in which "ended" says why there are no older versions:
  /// {"revision", "versions": [{"revision", "created", "version", "lease", "value", "bytes"}], "ended"}
  [[nodiscard]] Result<std::string> history(const std::string& key, std::int64_t revision) const;

 private:
  const std::string endpoint_;
  const client::Security security_;
  const int timeout_ms_;
};

}  // namespace quorate
