#pragma once
// An operation's effect on other transactions: the keys that it reads at a timestamp, and the locks that it may
// release.
//
// Pure functions. Views point into the operation.

#include <optional>
#include <vector>

#include "base/bytes.h"
#include "ranges/mvcc/operations.h"

namespace quorate::ranges {

/// The keys that an operation reads at `ts`. After the read, no commit at or before `ts` may appear on them.
struct ReadSet {
  struct Interval {
    ByteView from{};
    ByteView to{};  ///< exclusive; empty means the end of the range
  };
  mvcc::Timestamp ts = 0;  ///< the read timestamp; 0: the operation reads nothing that restricts later commits
  std::vector<ByteView> keys{};
  std::optional<Interval> interval{};
};
[[nodiscard]] ReadSet read_set_of(const mvcc::Operation& operation);

/// The highest timestamp that the operation reads at or may store. For a `min_commit_ts`, this uses min_commit_ts - 1.
[[nodiscard]] mvcc::Timestamp highest_timestamp_of(const mvcc::Operation& operation);

/// The keys whose locks the operation may release. Empty for an EraseRange, so waiters then wait until their timeout.
[[nodiscard]] std::vector<Buffer> released_keys_of(const mvcc::Operation& operation);

}  // namespace quorate::ranges
