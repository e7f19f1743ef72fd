// The first phase of a commit: checks each key for conflicts, then locks it and stores its new value (Percolator,
// section 2.2). A one-phase commit also commits the keys at once. An async commit fixes each lock's commit timestamp.

#include <algorithm>
#include <iterator>
#include <optional>
#include <utility>
#include <variant>
#include <vector>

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
  const bool is_locked = head.lock.has_value();
  const bool is_written = head.last.commit_ts > seen_ts;
  if (is_pessimistic && mutation.check == Mutation::Check::locked) {
    return is_locked || is_written ? std::optional<KeyError>(lost) : std::nullopt;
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

bool is_committed(const Workspace::Key& state) { return state.outcome.value_or(0) != 0; }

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

/// Raises the leader's choice of a commit timestamp as far as the transaction requires. Returns 0 if the leader has
/// chosen none, or if the result exceeds the client's limit.
Timestamp commit_ts_from(Timestamp chosen, const Prewrite& prewrite, Workspace& workspace) {
  if (chosen == 0) {
    return 0;
  }
  Timestamp commit_ts = std::max({chosen, prewrite.min_commit_ts, prewrite.start_ts + 1, prewrite.for_update_ts + 1});
  for (const Workspace::Key& state : workspace.keys()) {
    if (const std::optional<Lock>& lock = state.head.lock; state.head.is_locked_by(prewrite.start_ts)) {
      commit_ts = std::max({commit_ts, lock->min_commit_ts, lock->for_update_ts + 1});
    }
  }
  return prewrite.max_commit_ts == 0 || commit_ts <= prewrite.max_commit_ts ? commit_ts : 0;
}

/// How the keys of a request are written. If both timestamps are 0, they get ordinary locks.
struct Mode {
  Timestamp commit_ts = 0;        ///< commit them at this timestamp
  Timestamp async_commit_ts = 0;  ///< give them async commit locks with this `min_commit_ts`
};

Mode mode_of(const Prewrite& prewrite, Workspace& workspace) {
  if (prewrite.commit_ts == 0) {
    return {.async_commit_ts = commit_ts_from(prewrite.async_commit_ts, prewrite, workspace)};
  }
  // If an earlier attempt has already locked a key, do not commit in one phase: the client may have seen that attempt's
  // reply, and may be committing with its own timestamp.
  const bool is_retry = std::ranges::any_of(
      workspace.keys(), [&](const Workspace::Key& state) { return is_prewritten(state, prewrite.start_ts); });
  return {.commit_ts = is_retry ? 0 : commit_ts_from(prewrite.commit_ts, prewrite, workspace)};
}

/// Reply::min_commit_ts of a successful request. It depends on the stored locks and not on this attempt, so that the
/// client and a lock resolver compute the same commit timestamp, and agree on a fallback to two phases.
Timestamp min_commit_ts_of(const Prewrite& prewrite, Workspace& workspace) {
  Timestamp highest = 0;
  for (const Workspace::Key& state : workspace.keys()) {
    if (is_committed(state)) {
      highest = std::max(highest, *state.outcome);
    } else if (is_prewritten(state, prewrite.start_ts)) {
      if (!state.head.lock->is_async_commit) {
        return 0;
      }
      highest = std::max(highest, state.head.lock->min_commit_ts);
    }
  }
  // A request that locks nothing must not raise the commit timestamp, because no resolver could find that out.
  const bool locks_nothing = highest == 0 && prewrite.async_commit_ts != 0;
  return locks_nothing ? std::max(prewrite.min_commit_ts, prewrite.start_ts + 1) : highest;
}

Lock::Kind lock_kind_of(const Mutation& mutation) {
  if (mutation.kind == Mutation::Kind::erase) {
    return Lock::Kind::erase;
  }
  if (mutation.kind == Mutation::Kind::lock) {
    return Lock::Kind::lock;
  }
  return Lock::Kind::put;
}

/// Builds the prewrite lock for `mutation`. It replaces the transaction's pessimistic lock on the key, if any.
Lock lock_for(const Prewrite& prewrite, const Mutation& mutation, const Head& head) {
  const Lock former = head.is_locked_by(prewrite.start_ts) ? *head.lock : Lock();
  return {.kind = lock_kind_of(mutation),
          .start_ts = prewrite.start_ts,
          .ttl_ms = std::max(prewrite.ttl_ms, former.ttl_ms),
          .txn_size = prewrite.txn_size,
          .for_update_ts = std::max(prewrite.for_update_ts, former.for_update_ts),
          .min_commit_ts = std::max(prewrite.min_commit_ts, former.min_commit_ts)};
}

void prewrite_key(const Prewrite& prewrite, const Mutation& mutation, const Mode& mode, Workspace& workspace) {
  Workspace::Key& state = workspace.at(mutation.key);
  if (mutation.kind == Mutation::Kind::check_absent) {
    if (mode.commit_ts != 0 && state.head.lock) {
      workspace.unlock(state);
    }
    return;
  }
  const Lock lock = lock_for(prewrite, mutation, state.head);
  workspace.lock(state, lock, prewrite.primary.view(), lock.kind == Lock::Kind::put ? mutation.value : Buffer());
  if (mode.commit_ts != 0) {
    workspace.commit(state, mode.commit_ts);
  } else if (mode.async_commit_ts != 0) {
    state.head.lock->is_async_commit = true;
    state.head.lock->min_commit_ts = mode.async_commit_ts;
    if (mutation.key == prewrite.primary) {
      std::ranges::transform(prewrite.secondaries, std::back_inserter(state.head.secondaries), &Buffer::view);
    }
  }
}

}  // namespace

Reply prewrite(const Prewrite& request, Workspace& workspace, const GcState& gc_state) {
  Reply reply{.commit_ts = earlier_commit_of(request, workspace)};
  if (reply.commit_ts != 0) {
    reply.min_commit_ts = request.commit_ts == 0 ? reply.commit_ts : 0;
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
    const Mode mode = mode_of(request, workspace);
    for (const Mutation* mutation : to_write) {
      prewrite_key(request, *mutation, mode, workspace);
    }
    reply.commit_ts = mode.commit_ts;
    if (request.commit_ts == 0) {
      reply.min_commit_ts = min_commit_ts_of(request, workspace);
    }
  }
  return reply;
}

}  // namespace quorate::ranges::mvcc
