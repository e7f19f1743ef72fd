#pragma once
// The cursors for the reads of transactions. Each walks along one kind of record, and looks up others as it needs them.
//
// Invariants:
//   1. Both underlying cursors are of the same moment.
//   2. A read never steps over old versions, or over those that were removed. It jumps to the one that it needs.
// They need neither the machine nor the loop, so a reader thread may use them.

#include <cstdint>
#include <memory>
#include <vector>

#include "base/bytes.h"
#include "env/record_store.h"
#include "ranges/mvcc/operations.h"

namespace quorate::ranges {

/// A value of these cursors begins with a varint. Unless it is this one, it is the commit timestamp of the value that
/// follows. Else the key is locked, and its head follows. Their keys are those of the records of heads.
inline constexpr mvcc::Timestamp kLockedRow = mvcc::kLatest;

struct CursorPair {
  std::unique_ptr<env::RecordCursor> walk;
  std::unique_ptr<env::RecordCursor> lookup;  ///< it may jump
};

/// The first `limit` keys that exist or are locked. It walks along heads, and looks up old versions and large values.
[[nodiscard]] std::unique_ptr<env::RecordCursor> open_versions(CursorPair cursors, mvcc::Snapshot snapshot,
                                                               std::uint64_t limit, bool keys_only);
/// The locks that `scan` asks for. It walks along the records of locks, and looks up their heads.
[[nodiscard]] std::unique_ptr<env::RecordCursor> open_locks(CursorPair cursors, const mvcc::ScanLocks& scan);

}  // namespace quorate::ranges
