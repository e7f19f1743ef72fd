#include "ranges/transactions/lock_resolver.h"

#include <algorithm>
#include <tuple>
#include <utility>

#include "ranges/mvcc/key_encoding.h"
#include "ranges/mvcc/lock_expiry.h"

namespace quorate::ranges {
namespace {

bool is_pessimistic(const mvcc::Lock& lock) { return lock.kind == mvcc::Lock::Kind::pessimistic; }

/// A grouping key: locks with the same key are resolved together, with one status check.
auto fate_of(const mvcc::Lock& lock) { return std::tuple(lock.start_ts, is_pessimistic(lock), lock.primary.view()); }

bool has_expired(const mvcc::Lock& lock, mvcc::Timestamp now) {
  return mvcc::physical_ms_of(lock.start_ts) + std::min(lock.ttl_ms, kLastTimeMs) < mvcc::physical_ms_of(now);
}

/// Removes the last `count` locks. Returns true if the lock that is now last has the same fate_of() as the old last.
bool drop_last(std::vector<mvcc::Lock>& locks, std::size_t count) {
  const bool has_more = count < locks.size() && fate_of(locks[locks.size() - count - 1]) == fate_of(locks.back());
  locks.resize(locks.size() - count);
  return has_more;
}

}  // namespace

Ticket LockResolver::resolve(std::vector<mvcc::Lock> locks, Ends ends, Instant deadline, To to) {
  std::ranges::sort(locks, {}, [](const mvcc::Lock& lock) { return std::pair(fate_of(lock), lock.key.view()); });
  const auto [ticket, call] = calls_.add({.locks = std::move(locks)}, deadline, to);
  if (call != nullptr && ends == Ends::all) {
    call->now = mvcc::kLatest;
    proceed(*call);
  } else if (call != nullptr) {
    oracle_.request_timestamps(1, 0, deadline, TimestampTo::to<&LockResolver::on_timestamp>(this, ticket));
  }
  return ticket;
}

void LockResolver::on_timestamp(std::uint64_t ticket, const Result<mvcc::Timestamp>& now) {
  if (!now) {
    calls_.pass(ticket, std::unexpected(now.error()));
  } else if (Calls::Call* call = calls_.find(ticket); call != nullptr) {
    call->now = *now;
    const auto is_young = [&now](const mvcc::Lock& lock) { return is_pessimistic(lock) && !has_expired(lock, *now); };
    call->has_left_some = std::erase_if(call->locks, is_young) > 0;
    proceed(*call);
  }
}

/// Resolves the call's next lock. A pessimistic lock has no value to commit, so its transaction's status is checked
/// only to avoid aborting a live transaction. Such a lock may name an outdated primary key that now holds a secondary
/// lock. `verifies_primary` keeps the status check from rolling back that secondary lock.
void LockResolver::proceed(Calls::Call& call) {
  if (call.locks.empty()) {
    calls_.finish(call, !call.has_left_some);
    return;
  }
  if (call.secondaries && call.secondaries->unchecked.empty()) {
    call.commit_ts = std::exchange(call.secondaries, std::nullopt)->min_commit_ts;
  }
  const mvcc::Lock& lock = call.locks.back();
  const bool needs_status = !is_pessimistic(lock) || call.now != mvcc::kLatest;
  const bool asks = !call.commit_ts && needs_status;
  const Buffer& key_of_lock = asks ? lock.primary : lock.key;
  const Buffer& key = call.secondaries ? call.secondaries->unchecked.back() : key_of_lock;
  const std::optional<RangeView> view = shared_.key_space.locate(mvcc::encode_key(key.view()));
  call.is_paused = !view;
  if (!view) {
    call.reason = "the range of a key is not in the range table";
    return;
  }
  const Descriptor& range = *view->descriptor;
  call.reason = "range " + std::to_string(range.id.value()) + " does not respond";
  if (call.secondaries) {
    shared_.key_space.route({range.id, range.version, next_secondaries(call, range)}, call.deadline,
                            ReplyCallback::to<&LockResolver::on_secondaries>(this, call.ticket));
  } else if (asks) {
    const mvcc::CheckTxnStatus check{.primary = lock.primary,
                                     .start_ts = lock.start_ts,
                                     .current_ts = call.now,
                                     .rolls_back_if_missing = call.now == mvcc::kLatest || has_expired(lock, call.now),
                                     .is_for_pessimistic_lock = is_pessimistic(lock),
                                     .verifies_primary = is_pessimistic(lock),
                                     .forces_sync_commit = call.fallen_back == lock.start_ts};
    shared_.key_space.route({range.id, range.version, mvcc::Operation(check)}, call.deadline,
                            ReplyCallback::to<&LockResolver::on_status>(this, call.ticket));
  } else {
    shared_.key_space.route({range.id, range.version, write_for(call, range)}, call.deadline,
                            ReplyCallback::to<&LockResolver::on_written>(this, call.ticket));
  }
}

mvcc::Operation LockResolver::write_for(Resolving& call, const Descriptor& range) const {
  const mvcc::Lock& last = call.locks.back();
  std::vector<Buffer> keys;
  mvcc::Timestamp for_update_ts = 0;
  for (auto lock = call.locks.rbegin();
       lock != call.locks.rend() && keys.size() < shared_.locks_per_page() && fate_of(*lock) == fate_of(last) &&
       range.contains(mvcc::encode_key(lock->key.view()));
       ++lock) {
    keys.push_back(lock->key);
    for_update_ts = std::max(for_update_ts, lock->for_update_ts);
  }
  call.sent = keys.size();
  if (is_pessimistic(last)) {
    return mvcc::PessimisticRollback{std::move(keys), last.start_ts, for_update_ts};
  }
  return mvcc::ResolveLock{std::move(keys), {{last.start_ts, call.commit_ts.value_or(0)}}};
}

mvcc::Operation LockResolver::next_secondaries(Resolving& call, const Descriptor& range) const {
  const std::vector<Buffer>& unchecked = call.secondaries->unchecked;
  mvcc::CheckSecondaryLocks check{.start_ts = call.locks.back().start_ts};
  for (auto key = unchecked.rbegin(); key != unchecked.rend() && check.keys.size() < shared_.locks_per_page() &&
                                      range.contains(mvcc::encode_key(key->view()));
       ++key) {
    check.keys.push_back(*key);
  }
  call.sent = check.keys.size();
  return check;
}

void LockResolver::on_status(std::uint64_t ticket, const Reply& reply) {
  Calls::Call* call = calls_.find(ticket);
  if (call == nullptr) {
    return;
  }
  const mvcc::Reply& status = reply.transactional();
  const mvcc::KeyError* error = status.errors.empty() ? nullptr : &status.errors.front();
  const mvcc::Lock* primary = status.locks.empty() ? nullptr : &status.locks.front();
  if (primary != nullptr && primary->is_async_commit && mvcc::is_expired(*primary, call->now)) {
    shared_.context.trace("transactions.async_commit_resolved", RangeId(), primary->start_ts);
    call->secondaries = Secondaries{primary->secondaries, primary->min_commit_ts};
    std::ranges::sort(call->secondaries->unchecked, {}, &Buffer::view);
  } else if (std::get_if<mvcc::BelowSafePoint>(error) != nullptr) {
    // Roll the lock back. Either another node has already resolved it, or unsafe recovery has restored an old lock
    // whose transaction's outcome has been garbage collected.
    shared_.context.trace("transactions.lock_below_safe_point", RangeId(), call->locks.back().start_ts);
    call->commit_ts = 0;
  } else if (std::get_if<mvcc::TxnNotFound>(error) != nullptr ||
             (reply.code == ReplyCode::done && status.ttl_ms != 0)) {
    call->has_left_some = true;
    while (drop_last(call->locks, 1)) {
    }
  } else if (reply.code == ReplyCode::done || std::get_if<mvcc::PrimaryMismatch>(error) != nullptr) {
    call->commit_ts = status.commit_ts;
  } else {
    call->is_paused = true;
    return;
  }
  proceed(*call);
}

void LockResolver::on_secondaries(std::uint64_t ticket, const Reply& reply) {
  Calls::Call* call = calls_.find(ticket);
  if (call == nullptr) {
    return;
  }
  const mvcc::Reply& found = reply.transactional();
  if (reply.code != ReplyCode::done && found.errors.empty()) {
    call->is_paused = true;
    return;
  }
  if (found.locks.empty()) {  // also below the safe point: see on_status()
    call->commit_ts = found.commit_ts;
    call->secondaries.reset();
  } else if (!std::ranges::all_of(found.locks, &mvcc::Lock::is_async_commit)) {
    call->fallen_back = call->locks.back().start_ts;
    call->secondaries.reset();
  } else {
    Secondaries& secondaries = *call->secondaries;
    secondaries.unchecked.resize(secondaries.unchecked.size() - call->sent);
    const mvcc::Lock& latest = *std::ranges::max_element(found.locks, {}, &mvcc::Lock::min_commit_ts);
    secondaries.min_commit_ts = std::max(secondaries.min_commit_ts, latest.min_commit_ts);
  }
  proceed(*call);
}

void LockResolver::on_written(std::uint64_t ticket, const Reply& reply) {
  Calls::Call* call = calls_.find(ticket);
  if (call == nullptr) {
    return;
  }
  if (reply.code != ReplyCode::done) {
    call->is_paused = true;
    return;
  }
  shared_.counts.resolved_locks += call->sent;
  if (!drop_last(call->locks, call->sent)) {
    call->commit_ts.reset();
  }
  proceed(*call);
}

void LockResolver::on_sweep(std::uint64_t, Calls::Call& call, CallStatus status) {
  if (status != CallStatus::pending) {
    calls_.finish(call, fail(ErrorCode::busy, status == CallStatus::stopped ? "this node is stopping" : call.reason));
  } else if (call.is_paused) {
    proceed(call);
  }
}

}  // namespace quorate::ranges
