#pragma once
// Reads histories from text files, so that the checkers can verify the clients of real processes.
//
// See docs/internals/formats/history.md for the format. The parser rejects a truncated file, unknown records or fields,
// and malformed numbers, because a partly understood history proves nothing. The error names the line.

#include <cstdint>
#include <string_view>

#include "base/result.h"
#include "etcd/sim/history.h"

namespace quorate::sim {

struct RecordedHistory {
  History history;
  std::int64_t lease_ttl_seconds = 0;  ///< the TTL of every lease
};

/// Parses a history file. Fails with ErrorCode::invalid, and an error text that gives the line number and the reason.
[[nodiscard]] Result<RecordedHistory> parse_history(std::string_view text);

}  // namespace quorate::sim
