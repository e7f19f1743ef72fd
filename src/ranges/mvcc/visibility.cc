#include "ranges/mvcc/visibility.h"

#include <algorithm>

#include "ranges/mvcc/key_encoding.h"

namespace quorate::ranges::mvcc {
namespace {

/// True if the lock's transaction may change the key at or before the read's timestamp.
bool may_commit_before(ByteView encoded, const Head& head, const Snapshot& snapshot) {
  const Lock& lock = *head.lock;
  // Only the lock of a put or an erase can change the value.
  if (snapshot.ignores_locks || lock.kind > Lock::Kind::erase) {
    return false;
  }
  const bool commits_later = lock.start_ts > snapshot.ts || lock.min_commit_ts > snapshot.ts;
  if (commits_later || std::ranges::binary_search(snapshot.resolved, lock.start_ts)) {
    return false;
  }
  // A read at kLatest may ignore a lock on the transaction's primary key: while that key is locked, the transaction has
  // not committed, so the read can be ordered before it. An async commit does not wait for its primary key.
  return snapshot.ts != kLatest || lock.is_async_commit || encoded != encode_key(head.primary);
}

}  // namespace

Visibility visibility_of(ByteView encoded, const Head& head, const Snapshot& snapshot) {
  if (head.lock && head.lock->kind <= Lock::Kind::erase &&
      std::ranges::binary_search(snapshot.committed, head.lock->start_ts)) {
    return head.lock->kind == Lock::Kind::put
               ? Visibility{Visibility::Kind::version, {head.lock->start_ts, 0, head.pending}}
               : Visibility();
  }
  if (head.lock && may_commit_before(encoded, head, snapshot)) {
    return {Visibility::Kind::lock};
  }
  if (head.exists() && head.present.commit_ts <= snapshot.ts) {
    return {Visibility::Kind::version, head.present};
  }
  return {snapshot.ts < head.replaced_ts ? Visibility::Kind::old_version : Visibility::Kind::nothing};
}

}  // namespace quorate::ranges::mvcc
