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

/// Each value that the cursors in this file return begins with a varint. If the varint is kLockedRow, the key is locked
/// and its encoded mvcc::Head follows. Otherwise the varint is the commit timestamp of the value that follows. The
/// cursors' keys are those of the Head records.
inline constexpr mvcc::Timestamp kLockedRow = mvcc::kLatest;

struct CursorPair {
  std::unique_ptr<env::RecordCursor> walk;
  std::unique_ptr<env::RecordCursor> lookup;  ///< must support jump_to()
};

/// Opens a cursor over the first `limit` keys that exist or are locked. It iterates over the keys' head records
/// (mvcc/records.h). Older versions and large values are separate records, which it looks up when needed.
[[nodiscard]] std::unique_ptr<env::RecordCursor> open_versions(CursorPair cursors, mvcc::Snapshot snapshot,
                                                               std::uint64_t limit, bool keys_only);
/// Returns a cursor over the locks that match `scan`. It iterates over the lock records, and reads each lock from its
/// key's mvcc::Head record.
[[nodiscard]] std::unique_ptr<env::RecordCursor> open_locks(CursorPair cursors, const mvcc::ScanLocks& scan);

}  // namespace quorate::ranges
