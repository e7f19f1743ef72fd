#include "ranges/mvcc/rules.h"

#include <algorithm>
#include <utility>
#include <variant>

#include "base/injected_bug.h"
#include "ranges/mvcc/keys.h"
#include "ranges/mvcc/locking.h"

namespace quorate::ranges::mvcc {
namespace {

Reply failure(KeyError error) { return {.errors = {std::move(error)}}; }

bool is_expired(const Lock& lock, Timestamp current_ts) {
  return current_ts == kLatest ||
         (current_ts > lock.start_ts && physical_ms_of(current_ts) - physical_ms_of(lock.start_ts) > lock.ttl_ms);
}

/// The rule of each write. Changes in the workspace count only if the reply has no error.
class Rules {
 public:
  Rules(Workspace& workspace, History& history) : workspace_(workspace), history_(history) {}

  Reply operator()(const Prewrite& prewrite) { return take_locks(prewrite, workspace_, history_); }
  Reply operator()(const LockKeys& request) { return take_locks(request, workspace_, history_); }
  Reply operator()(const Commit& commit);
  Reply operator()(const Rollback& rollback);
  Reply operator()(const Cleanup& cleanup);
  Reply operator()(const CheckStatus& check);
  Reply operator()(const Heartbeat& heartbeat);
  Reply operator()(const Resolve& resolve);
  Reply operator()(const Unlock& unlock);
  Reply operator()(const RaiseLimits& raise);
  Reply operator()(const RemoveGarbage& removal);
  Reply operator()(const auto& /*read_or_erase_range*/) { return {}; }

 private:
  using Key = Workspace::Key;

  /// True if the transaction may have ended on the key, although no record says so.
  [[nodiscard]] bool is_forgotten(const Key& key, Timestamp start_ts) const {
    return !key.outcome && !key.head.is_locked_by(start_ts) && start_ts < history_.safe_point;
  }
  [[nodiscard]] Reply forgotten(Timestamp start_ts) const {
    return failure(BelowSafePoint{start_ts, history_.safe_point});
  }
  /// Reply::commit_ts is set if it is too late for that.
  [[nodiscard]] Reply roll_back(Key& key, Timestamp start_ts);
  [[nodiscard]] Reply check_lock(const CheckStatus& check, Key& key);

  Workspace& workspace_;
  History& history_;
};

Reply Rules::operator()(const Commit& commit) {
  Reply reply{.commit_ts = commit.commit_ts};
  for (Key& key : workspace_.keys()) {
    const Head& head = key.head;
    if (head.is_locked_by(commit.start_ts) && head.lock->kind != Lock::Kind::pessimistic) {
      const Timestamp least = std::max(head.lock->min_commit_ts, head.last.commit_ts + 1);
      if (commit.commit_ts < least && !QUORATE_INJECTED_BUG(commit_ignores_min_commit_ts)) {
        return failure(CommitTsExpired{Buffer::copy_of(key.plain), commit.start_ts, commit.commit_ts, least});
      }
      workspace_.commit(key, commit.commit_ts);
    } else if (key.outcome.value_or(0) != 0) {
      reply.commit_ts = *key.outcome;
    } else if (is_forgotten(key, commit.start_ts)) {
      return forgotten(commit.start_ts);
    } else if (!QUORATE_INJECTED_BUG(commit_without_lock)) {
      return failure(LockNotFound{Buffer::copy_of(key.plain), commit.start_ts});
    }
  }
  return reply;
}

Reply Rules::roll_back(Key& key, Timestamp start_ts) {
  if (is_forgotten(key, start_ts)) {
    return forgotten(start_ts);
  }
  if (!key.outcome) {
    workspace_.roll_back(key, start_ts);
  }
  return {.commit_ts = key.outcome.value_or(0)};
}

Reply Rules::operator()(const Rollback& rollback) {
  for (Key& key : workspace_.keys()) {
    const Reply reply = roll_back(key, rollback.start_ts);
    if (!reply.errors.empty()) {
      return reply;
    }
    if (reply.commit_ts != 0) {
      return failure(AlreadyCommitted{Buffer::copy_of(key.plain), rollback.start_ts, reply.commit_ts});
    }
  }
  return {};
}

Reply Rules::operator()(const Cleanup& cleanup) {
  Key& key = workspace_.at(cleanup.key);
  if (key.head.is_locked_by(cleanup.start_ts) && cleanup.current_ts != 0 &&
      !is_expired(*key.head.lock, cleanup.current_ts)) {
    return failure(Locked{key.head.lock_on(key.plain)});
  }
  return roll_back(key, cleanup.start_ts);
}

Reply Rules::operator()(const CheckStatus& check) {
  Key& key = workspace_.at(check.primary);
  if (key.head.is_locked_by(check.start_ts)) {
    return check_lock(check, key);
  }
  if (key.outcome || is_forgotten(key, check.start_ts)) {
    return roll_back(key, check.start_ts);  // it only reports
  }
  if (!check.rolls_back_if_missing) {
    return failure(TxnNotFound{check.primary, check.start_ts});
  }
  if (check.is_for_pessimistic_lock) {
    return {.action = Action::missing_ignored};
  }
  if (!QUORATE_INJECTED_BUG(missing_primary_leaves_no_mark)) {
    workspace_.roll_back(key, check.start_ts);
  }
  return {.action = Action::missing_rolled_back};
}

Reply Rules::check_lock(const CheckStatus& check, Key& key) {
  Lock& lock = *key.head.lock;
  if (check.verifies_primary && key.head.primary != key.plain) {
    return failure(PrimaryMismatch{key.head.lock_on(key.plain)});
  }
  if (is_expired(lock, check.current_ts)) {
    if (check.is_for_pessimistic_lock && lock.kind == Lock::Kind::pessimistic) {
      workspace_.unlock(key);
      return {.action = Action::expired_unlocked};
    }
    workspace_.roll_back(key, check.start_ts);
    return {.action = Action::expired_rolled_back};
  }
  // A reader of the latest versions comes before a transaction that is not committed, and need not push it.
  const bool reads_latest = check.caller_start_ts == kLatest;
  if (!reads_latest && lock.min_commit_ts != 0 && lock.min_commit_ts <= check.caller_start_ts) {
    lock.min_commit_ts = check.caller_start_ts + 1;
    key.is_changed = !QUORATE_INJECTED_BUG(push_not_stored);
  }
  const bool is_pushed = reads_latest || (check.caller_start_ts != 0 && lock.min_commit_ts > check.caller_start_ts);
  return {.locks = {key.head.lock_on(key.plain)},
          .ttl_ms = std::max<std::uint64_t>(lock.ttl_ms, 1),  // 0 would mean that it is rolled back
          .action = is_pushed ? Action::min_commit_ts_pushed : Action::none};
}

Reply Rules::operator()(const Heartbeat& heartbeat) {
  Key& key = workspace_.at(heartbeat.primary);
  if (!key.head.is_locked_by(heartbeat.start_ts)) {
    return failure(TxnNotFound{heartbeat.primary, heartbeat.start_ts});
  }
  Lock& lock = *key.head.lock;
  lock.ttl_ms = std::max(lock.ttl_ms, heartbeat.ttl_ms);
  lock.min_commit_ts = lock.min_commit_ts == 0 ? 0 : std::max(lock.min_commit_ts, heartbeat.min_commit_ts);
  key.is_changed = true;
  return {.ttl_ms = lock.ttl_ms};
}

Reply Rules::operator()(const Resolve& resolve) {
  std::vector<Outcome> outcomes = resolve.outcomes;
  std::ranges::sort(outcomes, {}, [](const Outcome& one) { return std::pair(one.start_ts, one.commit_ts); });
  for (Key& key : workspace_.keys()) {
    const auto outcome = std::ranges::lower_bound(outcomes, key.locked_by, {}, &Outcome::start_ts);
    if (!key.head.lock || outcome == outcomes.end() ||
        (outcome->start_ts != key.locked_by && !QUORATE_INJECTED_BUG(resolve_takes_other_lock))) {
      continue;
    }
    if (outcome->commit_ts == 0) {
      workspace_.roll_back(key, key.locked_by);
    } else if (key.head.lock->kind == Lock::Kind::pessimistic) {
      workspace_.unlock(key);  // the transaction has committed without this key
    } else {
      workspace_.commit(key, outcome->commit_ts);
    }
  }
  return {};
}

Reply Rules::operator()(const Unlock& unlock) {
  for (Key& key : workspace_.keys()) {
    if (key.head.is_locked_by(unlock.start_ts) && key.head.lock->for_update_ts <= unlock.for_update_ts &&
        (key.head.lock->kind == Lock::Kind::pessimistic || QUORATE_INJECTED_BUG(unlock_takes_prewrite))) {
      workspace_.unlock(key);
    }
  }
  return {};
}

Reply Rules::operator()(const RaiseLimits& raise) {
  history_.raise_limits(raise.fence, raise.safe_point);
  return {.history = history_};
}

/// A head may have been written since it was found. Other garbage stays garbage.
Reply Rules::operator()(const RemoveGarbage& removal) {
  for (Key& key : workspace_.keys()) {
    const Timestamp from = garbage_from(key.head);
    if (!key.head.is_blank() &&
        ((from != 0 && from <= removal.safe_point) || QUORATE_INJECTED_BUG(removal_erases_new_head))) {
      workspace_.erase_head(key);
    }
  }
  for (const Buffer& record : removal.records) {
    if (encoded_key_size(record.view()) != record.size()) {
      workspace_.erase_record(record.view());
    }
  }
  if (removal.next.empty()) {
    history_.end_pass(removal.safe_point, removal.oldest_kept);
  }
  return {.history = history_};
}

}  // namespace

Decision decide(const Operation& operation, Workspace& workspace, History& history) {
  Decision decision{std::visit(Rules(workspace, history), operation)};
  if (decision.reply.errors.empty()) {
    decision.changes = workspace.take_changes(history);
  }
  return decision;
}

}  // namespace quorate::ranges::mvcc
