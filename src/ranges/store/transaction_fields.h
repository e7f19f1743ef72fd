#pragma once
// The encoding of transactional operations and their replies. See shared_fields.h.

#include <cstdint>

#include "ranges/mvcc/operations.h"
#include "ranges/mvcc/reply.h"
#include "ranges/store/shared_fields.h"

namespace quorate::ranges::fields {

// ---- operations. The fields of each message are numbered from 1, so new ones go at the end.

void describe(auto& field, Is<mvcc::Snapshot> auto& one) {
  field.in_order(one.ts, one.resolved, one.committed, one.ignores_locks);
}
void describe(auto& field, Is<mvcc::Get> auto& one) { field.in_order(one.keys, one.snapshot); }
void describe(auto& field, Is<mvcc::Scan> auto& one) {
  field.in_order(one.from, one.to, one.snapshot, one.limit, one.is_backward, one.keys_only, one.is_paged);
}
void describe(auto& field, Is<mvcc::ScanLocks> auto& one) {
  field.in_order(one.from, one.to, one.max_ts, one.limit, one.transactions);
}
void describe(auto& field, Is<mvcc::FindGarbage> auto& one) {
  field.in_order(one.safe_point, one.from, one.oldest_kept);
}
void describe(auto& field, Is<mvcc::Mutation> auto& one) {
  field.in_order(one.kind, one.key, one.value, one.assertion, one.check, one.expected_for_update_ts);
}
void describe(auto& field, Is<mvcc::Prewrite> auto& one) {
  field.in_order(one.mutations, one.primary, one.start_ts, one.ttl_ms, one.txn_size, one.for_update_ts,
                 one.min_commit_ts, one.commit_ts, one.max_commit_ts, one.async_commit_ts, one.secondaries);
}
void describe(auto& field, Is<mvcc::Commit> auto& one) { field.in_order(one.keys, one.start_ts, one.commit_ts); }
void describe(auto& field, Is<mvcc::Rollback> auto& one) { field.in_order(one.keys, one.start_ts); }
void describe(auto& field, Is<mvcc::Cleanup> auto& one) { field.in_order(one.key, one.start_ts, one.current_ts); }
void describe(auto& field, Is<mvcc::CheckTxnStatus> auto& one) {
  field.in_order(one.primary, one.start_ts, one.caller_start_ts, one.current_ts, one.rolls_back_if_missing,
                 one.is_for_pessimistic_lock, one.verifies_primary, one.forces_sync_commit, one.resolves_async_commit);
}
void describe(auto& field, Is<mvcc::CheckSecondaryLocks> auto& one) { field.in_order(one.keys, one.start_ts); }
void describe(auto& field, Is<mvcc::TxnHeartbeat> auto& one) {
  field.in_order(one.primary, one.start_ts, one.ttl_ms, one.min_commit_ts);
}
void describe(auto& field, Is<mvcc::Outcome> auto& one) { field.in_order(one.start_ts, one.commit_ts); }
void describe(auto& field, Is<mvcc::ResolveLock> auto& one) { field.in_order(one.keys, one.outcomes); }
void describe(auto& field, Is<mvcc::KeyToLock> auto& one) { field.in_order(one.key, one.must_be_absent); }
void describe(auto& field, Is<mvcc::PessimisticLock> auto& one) {
  field.in_order(one.keys, one.primary, one.start_ts, one.for_update_ts, one.ttl_ms, one.min_commit_ts,
                 one.returns_values, one.checks_existence, one.only_if_exists);
}
void describe(auto& field, Is<mvcc::PessimisticRollback> auto& one) {
  field.in_order(one.keys, one.start_ts, one.for_update_ts);
}
void describe(auto& field, Is<mvcc::EraseRange> auto& one) { field.in_order(one.from, one.to); }
void describe(auto& field, Is<mvcc::RaiseSafePoints> auto& one) { field.in_order(one.txn_safe_point, one.safe_point); }
void describe(auto& field, Is<mvcc::RemoveGarbage> auto& one) {
  field.in_order(one.safe_point, one.records, one.next, one.oldest_kept, one.bytes);
}
void describe(auto& field, Is<mvcc::Operation> auto& one) { field.one_of(1, one); }

// ---- replies

void describe(auto& field, Is<mvcc::Lock> auto& one) {
  field.in_order(one.kind, one.key, one.primary, one.start_ts, one.ttl_ms, one.txn_size, one.for_update_ts,
                 one.min_commit_ts, one.is_async_commit, one.secondaries);
}
void describe(auto& field, Is<mvcc::Locked> auto& one) { field.in_order(one.lock); }
void describe(auto& field, Is<mvcc::WriteConflict> auto& one) {
  field.in_order(one.reason, one.key, one.primary, one.start_ts, one.conflict_start_ts, one.conflict_commit_ts);
}
void describe(auto& field, Is<mvcc::AlreadyExists> auto& one) { field.in_order(one.key); }
void describe(auto& field, Is<mvcc::AssertionFailed> auto& one) {
  field.in_order(one.key, one.start_ts, one.assertion, one.existing_start_ts, one.existing_commit_ts);
}
void describe(auto& field, Is<mvcc::CommitTsExpired> auto& one) {
  field.in_order(one.key, one.start_ts, one.attempted_commit_ts, one.min_commit_ts);
}
void describe(auto& field, Is<mvcc::TxnNotFound> auto& one) { field.in_order(one.primary, one.start_ts); }
void describe(auto& field, Is<mvcc::LockNotFound> auto& one) { field.in_order(one.key, one.start_ts); }
void describe(auto& field, Is<mvcc::PessimisticLockNotFound> auto& one) { field.in_order(one.key, one.start_ts); }
void describe(auto& field, Is<mvcc::AlreadyCommitted> auto& one) {
  field.in_order(one.key, one.start_ts, one.commit_ts);
}
void describe(auto& field, Is<mvcc::PrimaryMismatch> auto& one) { field.in_order(one.lock); }
void describe(auto& field, Is<mvcc::BelowSafePoint> auto& one) { field.in_order(one.ts, one.safe_point); }
void describe(auto& field, Is<mvcc::Wait> auto& one) { field.in_order(one.start_ts, one.holder_ts, one.key); }
void describe(auto& field, Is<mvcc::Deadlock> auto& one) { field.in_order(one.lock, one.held_key, one.cycle); }
void describe(auto& field, Is<mvcc::KeyError> auto& one) { field.one_of(1, one); }

/// Encodes `exists` inverted, because an omitted (zero) field must decode to the default, which is true.
inline void describe(Encoder& field, const mvcc::Row& row) {
  const bool is_absent = !row.exists;
  field.in_order(row.key, row.value, row.commit_ts, row.is_locked, is_absent);
}
inline void describe(Decoder& field, mvcc::Row& row) {
  bool is_absent = !row.exists;
  field.in_order(row.key, row.value, row.commit_ts, row.is_locked, is_absent);
  row.exists = !is_absent;
}

void describe(auto& field, Is<mvcc::Reply> auto& one) {
  field.in_order(one.errors, one.rows, one.locks, one.commit_ts, one.ttl_ms, one.action, one.next, one.removal);
  describe_gc_state(field, one.gc_state, 9);
  field(16, one.min_commit_ts);
}

}  // namespace quorate::ranges::fields
