#include "ranges/mvcc/locking.h"

#include <algorithm>
#include <optional>
#include <utility>
#include <variant>
#include <vector>

#include "base/injected_bug.h"

namespace quorate::ranges::mvcc {
namespace {

/// A client resolves so many locks at once, and then tries again.
constexpr std::size_t kMostLockedErrors = 256;

using Reason = WriteConflict::Reason;

WriteConflict conflict_of(const auto& request, const Buffer& key, Reason reason, const Outcome& other) {
  return {reason, key, request.primary, request.start_ts, other.start_ts, other.commit_ts};
}

/// Why the transaction may not lock any more, whatever others do.
std::optional<KeyError> check_alive(const auto& request, const Buffer& key, const Workspace::Key& state,
                                    const History& history) {
  if (state.outcome == Timestamp(0)) {
    return conflict_of(request, key, Reason::self_rolled_back, {request.start_ts, request.start_ts});
  }
  if (request.start_ts < history.fence && !QUORATE_INJECTED_BUG(prewrite_ignores_fence)) {
    return BelowSafePoint{request.start_ts, history.fence};
  }
  return std::nullopt;
}

/// Whether another transaction has locked or written the key. A pessimistic lock that is lost does no harm if none has.
std::optional<KeyError> check_others(const Prewrite& prewrite, const Mutation& mutation, const Head& head) {
  const bool is_pessimistic = prewrite.for_update_ts != 0;
  const PessimisticLockNotFound lost{mutation.key, prewrite.start_ts};
  if (head.is_locked_by(prewrite.start_ts)) {
    const bool is_other =
        mutation.expected_for_update_ts != 0 && mutation.expected_for_update_ts != head.lock->for_update_ts;
    return is_other ? std::optional<KeyError>(lost) : std::nullopt;
  }
  const Timestamp seen_ts = is_pessimistic && mutation.check == Mutation::Check::unlocked
                                ? std::max(prewrite.start_ts, prewrite.for_update_ts)
                                : prewrite.start_ts;
  const bool is_locked = head.lock && !QUORATE_INJECTED_BUG(prewrite_ignores_lock);
  const Timestamp written_ts =
      QUORATE_INJECTED_BUG(conflict_ignores_erasure) ? head.present.commit_ts : head.last.commit_ts;
  const bool is_written = written_ts > seen_ts && !QUORATE_INJECTED_BUG(prewrite_ignores_conflict);
  if (is_pessimistic && mutation.check == Mutation::Check::locked) {
    const bool is_harmed = is_locked || (is_written && !QUORATE_INJECTED_BUG(lost_pessimistic_lock_ignored));
    return is_harmed ? std::optional<KeyError>(lost) : std::nullopt;
  }
  if (is_locked) {
    return Locked{head.lock_on(mutation.key.view())};
  }
  if (is_written) {
    const bool is_lazy = is_pessimistic && mutation.check == Mutation::Check::since_start;
    return conflict_of(prewrite, mutation.key, is_lazy ? Reason::lazy_check : Reason::optimistic, head.last);
  }
  return std::nullopt;
}

std::optional<KeyError> check_existence(const Prewrite& prewrite, const Mutation& mutation, const Head& head) {
  if (head.exists() && (mutation.kind == Mutation::Kind::insert || mutation.kind == Mutation::Kind::check_absent)) {
    return AlreadyExists{mutation.key};
  }
  if (mutation.assertion != Assertion::none && head.exists() != (mutation.assertion == Assertion::exists)) {
    return AssertionFailed{mutation.key, prewrite.start_ts, mutation.assertion, head.last.start_ts,
                           head.last.commit_ts};
  }
  return std::nullopt;
}

bool is_committed(const Workspace::Key& state) {
  return state.outcome.value_or(0) != 0 && !QUORATE_INJECTED_BUG(one_phase_conflicts_with_itself);
}

bool is_prewritten(const Workspace::Key& state, Timestamp start_ts) {
  return state.head.is_locked_by(start_ts) && state.head.lock->kind != Lock::Kind::pessimistic;
}

/// The commit timestamp, if an earlier copy has committed all that the request writes; else 0.
Timestamp earlier_commit_of(const Prewrite& prewrite, Workspace& workspace) {
  Timestamp commit_ts = 0;
  for (const Mutation& mutation : prewrite.mutations) {
    if (const Workspace::Key& state = workspace.at(mutation.key); is_committed(state)) {
      commit_ts = std::max(commit_ts, *state.outcome);
    } else if (mutation.kind != Mutation::Kind::check_absent) {
      return 0;
    }
  }
  return commit_ts;
}

/// 0 if the request only locks.
Timestamp one_phase_commit_ts(const Prewrite& prewrite, Workspace& workspace) {
  if (prewrite.commit_ts == 0) {
    return 0;
  }
  Timestamp commit_ts = std::max({prewrite.commit_ts, prewrite.min_commit_ts, prewrite.for_update_ts + 1});
  for (const Workspace::Key& state : workspace.keys()) {
    if (is_prewritten(state, prewrite.start_ts)) {
      return 0;  // the client may have the reply of that copy, and commit with a timestamp of its own
    }
    if (const std::optional<Lock>& lock = state.head.lock; state.head.is_locked_by(prewrite.start_ts)) {
      commit_ts = std::max({commit_ts, lock->min_commit_ts, lock->for_update_ts + 1});
    }
  }
  return prewrite.max_commit_ts == 0 || commit_ts <= prewrite.max_commit_ts ? commit_ts : 0;
}

/// The lock that replaces the pessimistic one, if there is one.
Lock lock_for(const Prewrite& prewrite, const Mutation& mutation, const Head& head) {
  const Lock former = head.is_locked_by(prewrite.start_ts) ? *head.lock : Lock();
  return {.kind = mutation.kind == Mutation::Kind::erase  ? Lock::Kind::erase
                  : mutation.kind == Mutation::Kind::lock ? Lock::Kind::lock
                                                          : Lock::Kind::put,
          .start_ts = prewrite.start_ts,
          .ttl_ms = std::max(prewrite.ttl_ms, former.ttl_ms),
          .txn_size = prewrite.txn_size,
          .for_update_ts = std::max(prewrite.for_update_ts, former.for_update_ts),
          .min_commit_ts = std::max(prewrite.min_commit_ts, former.min_commit_ts)};
}

void prewrite_key(const Prewrite& prewrite, const Mutation& mutation, Timestamp commit_ts, Workspace& workspace) {
  Workspace::Key& state = workspace.at(mutation.key);
  if (mutation.kind == Mutation::Kind::check_absent) {
    if (commit_ts != 0 && state.head.lock) {
      workspace.unlock(state);
    }
    return;
  }
  const Lock lock = lock_for(prewrite, mutation, state.head);
  workspace.lock(state, lock, prewrite.primary.view(), lock.kind == Lock::Kind::put ? mutation.value : Buffer());
  if (commit_ts != 0) {
    workspace.commit(state, commit_ts);
  }
}

std::optional<KeyError> check_key(const LockKeys& request, const KeyToLock& wanted, const Workspace::Key& state,
                                  const History& history) {
  const Head& head = state.head;
  if (std::optional<KeyError> error = check_alive(request, wanted.key, state, history)) {
    return error;
  }
  if (head.lock && !head.is_locked_by(request.start_ts)) {
    return Locked{head.lock_on(wanted.key.view())};
  }
  const bool is_written =
      head.last.commit_ts > request.for_update_ts && !QUORATE_INJECTED_BUG(pessimistic_lock_ignores_conflict);
  if (!head.lock && (is_written || state.outcome)) {
    return conflict_of(request, wanted.key, Reason::pessimistic_retry, head.last);
  }
  if (wanted.must_be_absent && head.exists()) {
    return AlreadyExists{wanted.key};
  }
  return std::nullopt;
}

void lock_key(const LockKeys& request, Workspace::Key& state, Workspace& workspace) {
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

Reply take_locks(const Prewrite& prewrite, Workspace& workspace, const History& history) {
  Reply reply{.commit_ts = earlier_commit_of(prewrite, workspace)};
  if (reply.commit_ts != 0) {
    return reply;
  }
  std::vector<const Mutation*> to_write;
  for (const Mutation& mutation : prewrite.mutations) {
    const Workspace::Key& state = workspace.at(mutation.key);
    if (is_committed(state) || is_prewritten(state, prewrite.start_ts)) {
      continue;
    }
    std::optional<KeyError> error = check_alive(prewrite, mutation.key, state, history);
    error = error ? error : check_others(prewrite, mutation, state.head);
    error = error ? error : check_existence(prewrite, mutation, state.head);
    if (!error) {
      to_write.push_back(&mutation);
    } else if (!std::holds_alternative<Locked>(*error)) {
      return {.errors = {std::move(*error)}};
    } else if (reply.errors.size() < kMostLockedErrors) {
      reply.errors.push_back(std::move(*error));
    }
  }
  if (reply.errors.empty()) {
    reply.commit_ts = one_phase_commit_ts(prewrite, workspace);
    for (const Mutation* mutation : to_write) {
      prewrite_key(prewrite, *mutation, reply.commit_ts, workspace);
    }
  }
  return reply;
}

Reply take_locks(const LockKeys& request, Workspace& workspace, const History& history) {
  Reply reply;
  for (const KeyToLock& wanted : request.keys) {
    Workspace::Key& state = workspace.at(wanted.key);
    if (std::optional<KeyError> error = check_key(request, wanted, state, history)) {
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

}  // namespace quorate::ranges::mvcc
