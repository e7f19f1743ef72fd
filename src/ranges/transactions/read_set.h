#pragma once
// An operation's effect on other transactions: the keys that it reads at a timestamp, and the locks that it may
// release.
//
// Pure functions. Views point into the operation.

#include <optional>
#include <vector>

#include "base/bytes.h"
#include "ranges/store/request.h"

namespace quorate::ranges {

/// The keys that an operation reads at `ts`. After the read, no commit at or before `ts` may appear on them.
struct ReadSet {
  struct Interval {
    ByteView from{};
    ByteView to{};  ///< exclusive; empty: up to the end of the range that serves the read
  };
  mvcc::Timestamp ts = 0;  ///< the read timestamp; 0: the operation reads nothing that restricts later commits
  std::vector<ByteView> keys{};
  std::optional<Interval> interval{};
};
[[nodiscard]] ReadSet read_set_of(const mvcc::Operation& operation);

/// The timestamp of a get or a scan; 0 for other requests.
[[nodiscard]] mvcc::Timestamp snapshot_of(const Request& request);

/// The highest timestamp that the operation reads at or may store. A commit timestamp T counts as T - 1.
[[nodiscard]] mvcc::Timestamp highest_timestamp_of(const mvcc::Operation& operation);

/// The keys whose locks the operation may release. Empty for an EraseRange, so requests that wait for the locks that it
/// erases are not woken before their timeout.
[[nodiscard]] std::vector<Buffer> released_keys_of(const mvcc::Operation& operation);

}  // namespace quorate::ranges
