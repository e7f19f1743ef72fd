#pragma once
// Reads histories from text files, so that the checkers can judge what clients of real processes saw.
//
// docs/internals/formats/history.md has the format. The parser refuses a truncated file, and unknown records, fields or
// numbers, and names the line: a partly understood history proves nothing.

#include <cstdint>
#include <string_view>

#include "base/result.h"
#include "testing/sim/history.h"

namespace quorate::sim {

struct RecordedHistory {
  History history;
  std::int64_t lease_ttl_seconds = 0;  ///< the TTL of every lease
};

/// The error is `invalid`, with the line and the reason.
[[nodiscard]] Result<RecordedHistory> parse_history(std::string_view text);

}  // namespace quorate::sim
