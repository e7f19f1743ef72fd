// The first phase of a commit: checks each key for conflicts, then locks it and stores its new value (Percolator,
// section 2.2). A one-phase commit also commits the keys at once.

#include <algorithm>
#include <optional>
#include <utility>
#include <variant>
#include <vector>

#include "base/injected_bug.h"
#include "ranges/mvcc/lock_checks.h"
#include "ranges/mvcc/percolator.h"

namespace quorate::ranges::mvcc {
namespace {

/// Maximum number of Locked errors in a reply. The client resolves these locks and retries.
constexpr std::size_t kMaxLockedErrors = 256;

/// Returns an error if another transaction has locked or written the key. If none has, the prewrite may proceed even
/// if its own pessimistic lock was lost.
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
    using Reason = WriteConflict::Reason;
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

/// The commit timestamp, if an earlier attempt has committed all writes of the request; otherwise 0.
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

/// The commit timestamp of a one-phase commit, or 0 if the request only locks.
Timestamp one_phase_commit_ts(const Prewrite& prewrite, Workspace& workspace) {
  if (prewrite.commit_ts == 0) {
    return 0;
  }
  Timestamp commit_ts = std::max({prewrite.commit_ts, prewrite.min_commit_ts, prewrite.for_update_ts + 1});
  for (const Workspace::Key& state : workspace.keys()) {
    if (is_prewritten(state, prewrite.start_ts)) {
      // An earlier attempt has already locked the key, so do not commit in one phase: the client may have seen that
      // attempt's reply, and may be committing with its own timestamp.
      return 0;
    }
    if (const std::optional<Lock>& lock = state.head.lock; state.head.is_locked_by(prewrite.start_ts)) {
      commit_ts = std::max({commit_ts, lock->min_commit_ts, lock->for_update_ts + 1});
    }
  }
  return prewrite.max_commit_ts == 0 || commit_ts <= prewrite.max_commit_ts ? commit_ts : 0;
}

/// Builds the prewrite lock for `mutation`. It replaces the transaction's pessimistic lock on the key, if any.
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

}  // namespace

Reply prewrite(const Prewrite& request, Workspace& workspace, const GcState& gc_state) {
  Reply reply{.commit_ts = earlier_commit_of(request, workspace)};
  if (reply.commit_ts != 0) {
    return reply;
  }
  std::vector<const Mutation*> to_write;
  for (const Mutation& mutation : request.mutations) {
    const Workspace::Key& state = workspace.at(mutation.key);
    if (is_committed(state) || is_prewritten(state, request.start_ts)) {
      continue;
    }
    std::optional<KeyError> error = check_alive(request, mutation.key, state, gc_state);
    error = error ? error : check_others(request, mutation, state.head);
    error = error ? error : check_existence(request, mutation, state.head);
    if (!error) {
      to_write.push_back(&mutation);
    } else if (!std::holds_alternative<Locked>(*error)) {
      return {.errors = {std::move(*error)}};
    } else if (reply.errors.size() < kMaxLockedErrors) {
      reply.errors.push_back(std::move(*error));
    }
  }
  if (reply.errors.empty()) {
    reply.commit_ts = one_phase_commit_ts(request, workspace);
    for (const Mutation* mutation : to_write) {
      prewrite_key(request, *mutation, reply.commit_ts, workspace);
    }
  }
  return reply;
}

}  // namespace quorate::ranges::mvcc
