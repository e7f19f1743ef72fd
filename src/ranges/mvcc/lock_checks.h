#pragma once
// The checks that several operations share: whether a transaction may still lock a key.
//
// Pure functions.

#include <optional>
#include <utility>

#include "ranges/mvcc/gc_state.h"
#include "ranges/mvcc/reply.h"
#include "ranges/mvcc/workspace.h"

namespace quorate::ranges::mvcc {

[[nodiscard]] inline Reply failure(KeyError error) { return {.errors = {std::move(error)}}; }

[[nodiscard]] inline bool is_prewritten(const Workspace::Key& key, Timestamp start_ts) {
  return key.head.is_locked_by(start_ts) && key.head.lock->kind != Lock::Kind::pessimistic;
}

/// True if GC may have removed the record of this transaction's commit or rollback on the key.
[[nodiscard]] inline bool is_forgotten(const Workspace::Key& key, Timestamp start_ts, const GcState& gc_state) {
  return !key.outcome && !key.head.is_locked_by(start_ts) && start_ts < gc_state.safe_point;
}

WriteConflict conflict_of(const auto& request, const Buffer& key, WriteConflict::Reason reason, const Outcome& other) {
  return {reason, key, request.primary, request.start_ts, other.start_ts, other.commit_ts};
}

/// Returns an error if the transaction may no longer take locks: it was rolled back, or began before the safe point.
std::optional<KeyError> check_alive(const auto& request, const Buffer& key, const Workspace::Key& state,
                                    const GcState& gc_state) {
  if (state.outcome == Timestamp(0)) {
    return conflict_of(request, key, WriteConflict::Reason::self_rolled_back, {request.start_ts, request.start_ts});
  }
  if (request.start_ts < gc_state.txn_safe_point) {
    return BelowSafePoint{request.start_ts, gc_state.txn_safe_point};
  }
  return std::nullopt;
}

}  // namespace quorate::ranges::mvcc
