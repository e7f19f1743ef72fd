#pragma once
// The cursors for the reads of transactions. Each iterates over one kind of record, and looks up other kinds on demand.
//
// Invariants:
//   1. Both underlying cursors see the same point in time.
//   2. A read never steps over old versions, or over removed ones. It seeks directly to the version that it needs.
// They do not access the state machine or the loop, so a reader thread may use them.

#include <cstdint>
#include <memory>
#include <vector>

#include "base/bytes.h"
#include "env/record_store.h"
#include "ranges/mvcc/operations.h"

namespace quorate::ranges {

/// Each value of these cursors begins with a varint. If it is kLockedRow, the key is locked and its head follows.
/// Otherwise it is the commit timestamp of the value that follows. The cursors' keys are the keys of the head records.
inline constexpr mvcc::Timestamp kLockedRow = mvcc::kLatest;

struct CursorPair {
  std::unique_ptr<env::RecordCursor> walk;
  std::unique_ptr<env::RecordCursor> lookup;  ///< must support jump_to()
};

/// The first `limit` keys that exist or are locked. Iterates over heads, and looks up old versions and large values.
[[nodiscard]] std::unique_ptr<env::RecordCursor> open_versions(CursorPair cursors, mvcc::Snapshot snapshot,
                                                               std::uint64_t limit, bool keys_only);
/// The locks that match `scan`. Iterates over lock records, and looks up their heads.
[[nodiscard]] std::unique_ptr<env::RecordCursor> open_locks(CursorPair cursors, const mvcc::ScanLocks& scan);

}  // namespace quorate::ranges
