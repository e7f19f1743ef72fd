// Takes and releases the locks of a pessimistic transaction before its prewrite, as in TiKV.

#include <algorithm>
#include <optional>
#include <utility>

#include "ranges/mvcc/lock_checks.h"
#include "ranges/mvcc/percolator.h"

namespace quorate::ranges::mvcc {
namespace {

std::optional<KeyError> check_key(const PessimisticLock& request, const KeyToLock& wanted, const Workspace::Key& state,
                                  const GcState& gc_state) {
  const Head& head = state.head;
  if (std::optional<KeyError> error = check_alive(request, wanted.key, state, gc_state)) {
    return error;
  }
  if (head.lock && !head.is_locked_by(request.start_ts)) {
    return Locked{head.lock_on(wanted.key.view())};
  }
  const bool is_written = head.last.commit_ts > request.for_update_ts;
  if (!head.lock && (is_written || state.outcome)) {
    return conflict_of(request, wanted.key, WriteConflict::Reason::pessimistic_retry, head.last);
  }
  if (wanted.must_be_absent && head.exists()) {
    return AlreadyExists{wanted.key};
  }
  return std::nullopt;
}

void lock_key(const PessimisticLock& request, Workspace::Key& state, Workspace& workspace) {
  const Lock former = state.head.lock.value_or(Lock{.kind = Lock::Kind::pessimistic});
  if (former.kind == Lock::Kind::pessimistic && former.for_update_ts <= request.for_update_ts) {
    const Lock lock{.kind = Lock::Kind::pessimistic,
                    .start_ts = request.start_ts,
                    .ttl_ms = std::max(request.ttl_ms, former.ttl_ms),
                    .for_update_ts = request.for_update_ts,
                    .min_commit_ts = std::max(request.min_commit_ts, former.min_commit_ts)};
    workspace.lock(state, lock, request.primary.view(), {});
  }
}

}  // namespace

Reply pessimistic_lock(const PessimisticLock& request, Workspace& workspace, const GcState& gc_state) {
  Reply reply;
  for (const KeyToLock& wanted : request.keys) {
    Workspace::Key& state = workspace.at(wanted.key);
    if (std::optional<KeyError> error = check_key(request, wanted, state, gc_state)) {
      return {.errors = {std::move(*error)}};
    }
    if (request.returns_values || request.checks_existence || request.only_if_exists) {
      reply.rows.push_back({.key = wanted.key,
                            .value = request.returns_values ? state.value : Buffer(),
                            .commit_ts = state.head.present.commit_ts,
                            .exists = state.head.exists()});
    }
    if (state.head.exists() || !request.only_if_exists) {
      lock_key(request, state, workspace);
    }
  }
  return reply;
}

Reply pessimistic_rollback(const PessimisticRollback& request, Workspace& workspace) {
  for (Workspace::Key& key : workspace.keys()) {
    if (key.head.is_locked_by(request.start_ts) && key.head.lock->for_update_ts <= request.for_update_ts &&
        key.head.lock->kind == Lock::Kind::pessimistic) {
      workspace.unlock(key);
    }
  }
  return {};
}

}  // namespace quorate::ranges::mvcc
