#pragma once
// The order of logs in an election: by the term of the last entry, and then by its index (Ongaro's thesis, section
// 3.6.1). The order of EntryId itself is another one: it compares the index first.
//
// To choose the log from which a group continues after the loss of its quorum, use cluster/recovery/newest_copy.h.

#include <utility>

#include "base/ids.h"

namespace quorate::consensus {

using Recency = std::pair<Term, LogIndex>;

/// A sort key for the log that ends with `last`.
[[nodiscard]] constexpr Recency recency_of(EntryId last) { return {last.term, last.index}; }

[[nodiscard]] constexpr bool is_more_recent(EntryId last, EntryId other) {
  return recency_of(last) > recency_of(other);
}

}  // namespace quorate::consensus
