// Removes the records that a garbage collection pass has found below the safe point.

#include "ranges/mvcc/key_encoding.h"
#include "ranges/mvcc/percolator.h"

namespace quorate::ranges::mvcc {

/// Erases the records that a GC scan found. A key's head record (its current state) is checked again, because it may
/// have been rewritten since the scan. Other records cannot become live again.
Reply gc(const RemoveGarbage& request, Workspace& workspace, GcState& gc_state) {
  for (Workspace::Key& key : workspace.keys()) {
    const Timestamp from = garbage_from(key.head);
    if (!key.head.is_empty() && from != 0 && from <= request.safe_point) {
      workspace.erase_head(key);
    }
  }
  for (const Buffer& record : request.records) {
    if (encoded_key_size(record.view()) != record.size()) {
      workspace.erase_record(record.view());
    }
  }
  if (request.next.empty()) {
    gc_state.end_pass(request.safe_point, request.oldest_kept);
  }
  return {.gc_state = gc_state};
}

}  // namespace quorate::ranges::mvcc
