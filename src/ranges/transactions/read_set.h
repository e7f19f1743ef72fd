#pragma once
// An operation's effect on other transactions: the keys that it reads at a timestamp, and the locks that it may end.
//
// Pure functions. Views point into the operation.

#include <optional>
#include <vector>

#include "base/bytes.h"
#include "ranges/mvcc/operations.h"

namespace quorate::ranges {

/// No commit at or before `ts` may appear on these keys afterwards.
struct ReadSet {
  struct Interval {
    ByteView from{};
    ByteView to{};  ///< not included; empty: the end of the range
  };
  mvcc::Timestamp ts = 0;  ///< 0: it reads nothing that must stay as it is
  std::vector<ByteView> keys{};
  std::optional<Interval> interval{};
};
[[nodiscard]] ReadSet read_set_of(const mvcc::Operation& operation);

/// The highest timestamp that it reads at or may store. A `min_commit_ts` counts as the timestamp before it.
[[nodiscard]] mvcc::Timestamp highest_timestamp_of(const mvcc::Operation& operation);

/// The keys whose locks it may end. None for an EraseRange: waiting requests then wait for their time.
[[nodiscard]] std::vector<Buffer> released_keys_of(const mvcc::Operation& operation);

}  // namespace quorate::ranges
