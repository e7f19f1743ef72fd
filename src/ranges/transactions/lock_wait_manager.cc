#include "ranges/transactions/lock_wait_manager.h"

#include <algorithm>

namespace quorate::ranges {
namespace {

/// Even if a lock looks expired, a request waits for it for 1/N of TransactionOptions::lock_wait. The lock's
/// transaction may still be alive, because heartbeats renew only the TTL of its primary lock.
constexpr int kPartOfWaitForExpiredLock = 10;

const mvcc::Lock* lock_in_the_way(const Reply& reply) {
  const std::vector<mvcc::KeyError>& errors = reply.transactional().errors;
  const mvcc::Locked* locked = errors.empty() ? nullptr : std::get_if<mvcc::Locked>(&errors.front());
  return locked == nullptr ? nullptr : &locked->lock;
}

}  // namespace

// ---- requests -----------------------------------------------------------------------------------------------

Ticket LockWaitManager::submit(Request request, Instant deadline, ReplyCallback to, Duration lock_wait) {
  Watched watched{.request = {request.range, request.version},
                  .released = released_keys_of(std::get<mvcc::Operation>(request.operation))};
  if (request.transactional<mvcc::PessimisticLock>() != nullptr && lock_wait > Duration()) {
    watched.request = request;
    watched.until = context_.now() + std::min(lock_wait, shared_.options.lock_wait);
  } else if (watched.released.empty()) {
    return next_.submit(std::move(request), deadline, to);
  }
  const auto [ticket, call] = calls_.add(std::move(watched), deadline, to, request.size_bytes());
  if (call != nullptr) {
    call->stage = Stage::submitted;
    next_.submit(std::move(request), deadline, ReplyCallback::to<&LockWaitManager::on_reply>(this, ticket));
  }
  return ticket;
}

void LockWaitManager::on_reply(std::uint64_t ticket, const Reply& reply) {
  Calls::Call* call = calls_.find(ticket);
  if (call == nullptr) {
    return;
  }
  const mvcc::Lock* lock = lock_in_the_way(reply);
  const auto may_wait = [&] { return call->until && context_.now() < *call->until && !shared_.is_ending(); };
  if (lock != nullptr && may_wait()) {
    enqueue(*call, *lock);
    return;
  }
  const bool is_alive = reply.transactional().ttl_ms != 0;  // true if CheckTxnStatus found a live lock and kept it
  if (reply.code == ReplyCode::done && !is_alive && !queues_.empty()) {
    for (const Buffer& key : call->released) {
      on_released(call->request.range, key.view());
    }
  }
  calls_.pass(ticket, reply);
}

void LockWaitManager::on_sweep(std::uint64_t, Calls::Call& call, CallStatus status) {
  if (status != CallStatus::pending && call.stage == Stage::fresh) {
    calls_.finish(call, rejection_of(status));
  } else if (status != CallStatus::pending && call.is_queued()) {
    ++shared_.counts.lock_wait_timeouts;
    give_up(call, mvcc::Locked{call.lock});
  }
}

/// Drops the request of a disconnected client, unless it releases locks: then it must still wake the waiters.
void LockWaitManager::on_abandon(std::uint64_t, Calls::Call& call) {
  if (!call.released.empty()) {
    return;
  }
  if (call.is_queued()) {
    dequeue(call);
  }
  calls_.erase(call.ticket);
}

void LockWaitManager::give_up(Calls::Call& call, mvcc::KeyError error) {
  dequeue(call);
  calls_.finish(call, reply_of({.errors = {std::move(error)}}));
}

// ---- queues -------------------------------------------------------------------------------------------------

LockWaitManager::Place LockWaitManager::place_of(const Calls::Call& call) {
  return {call.request.range, call.lock.key.view(), call.request.transactional<mvcc::PessimisticLock>()->start_ts,
          call.ticket};
}

std::vector<Ticket> LockWaitManager::queue_of(RangeId range, ByteView key) const {
  std::vector<Ticket> tickets;
  for (auto one = queues_.lower_bound({range, key, 0, 0});
       one != queues_.end() && std::get<0>(*one) == range && std::get<1>(*one) == key; ++one) {
    tickets.push_back(std::get<3>(*one));
  }
  return tickets;
}

void LockWaitManager::enqueue(Calls::Call& call, const mvcc::Lock& lock) {
  call.stage = Stage::waiting;
  call.lock = lock;
  call.lock.key = Buffer::copy_of(lock.key.view());  // copy, so as not to pin the lock's large buffer
  call.lock.primary = Buffer::copy_of(lock.primary.view());
  const Place place = place_of(call);
  queues_.insert(place);
  ++shared_.counts.lock_waits;
  ++shared_.counts.lock_waiters;

  const std::uint64_t expires_ms = mvcc::physical_ms_of(lock.start_ts) + std::min(lock.ttl_ms, kLastTimeMs) + 1;
  const Duration lives = duration_of_ms(expires_ms) - duration_of_ms(oracle_.time_ms());
  const Duration wait =
      std::min(*call.until - context_.now(), std::max(lives, shared_.options.lock_wait / kPartOfWaitForExpiredLock));
  set_due(call, context_.now() + wait);
  // Send this last: if this node leads the range table, the response may be handled inside send().
  shared_.send(shared_.range_table.leader(), BeginWait{{context_.incarnation, call.ticket},
                                                       {std::get<2>(place), lock.start_ts, call.lock.key},
                                                       whole_ms(wait)});
}

void LockWaitManager::end_wait(Calls::Call& call) {
  if (std::exchange(call.stage, Stage::delayed) == Stage::waiting) {
    shared_.send(shared_.range_table.leader(), EndWait{{context_.incarnation, call.ticket}});
  }
}

void LockWaitManager::dequeue(Calls::Call& call) {
  end_wait(call);
  queues_.erase(place_of(call));
  due_.erase({call.due, call.ticket});
  --shared_.counts.lock_waiters;
  call.stage = Stage::submitted;
}

void LockWaitManager::wake(Calls::Call& call) {
  dequeue(call);
  next_.submit(call.request, call.deadline, ReplyCallback::to<&LockWaitManager::on_reply>(this, call.ticket));
}

void LockWaitManager::on_released(RangeId range, ByteView key) {
  const std::vector<Ticket> queue = queue_of(range, key);
  for (const Ticket ticket : queue) {
    Calls::Call& call = calls_.at(ticket);
    end_wait(call);
    set_due(call, std::min(*call.until, context_.now() + shared_.options.wake_delay));
  }
  if (!queue.empty()) {
    wake(calls_.at(queue.front()));
  }
}

void LockWaitManager::set_due(Calls::Call& call, Instant due) {
  due_.erase({std::exchange(call.due, due), call.ticket});
  due_.emplace(due, call.ticket);
  timer_.arm_no_later_than(due);
}

void LockWaitManager::on_timer(std::uint64_t) {
  while (!due_.empty() && due_.begin()->first <= context_.now()) {
    Calls::Call& call = calls_.at(due_.begin()->second);
    if (call.stage == Stage::waiting) {
      ++shared_.counts.lock_wait_timeouts;
      give_up(call, mvcc::Locked{call.lock});
      continue;
    }
    for (const Ticket other : queue_of(call.request.range, call.lock.key.view())) {
      if (calls_.at(other).stage == Stage::delayed) {
        wake(calls_.at(other));
      }
    }
  }
  if (!due_.empty()) {
    timer_.arm_no_later_than(due_.begin()->first);
  }
}

/// Wakes all waiters of the range. The locks that they wait for may now be released on another leader or in another
/// range, which this queue would not notice.
void LockWaitManager::on_range_changed(const LocalRange& range) {
  for (auto one = queues_.lower_bound({range.id, ByteView(), 0, 0});
       one != queues_.end() && std::get<0>(*one) == range.id; ++one) {
    Calls::Call& call = calls_.at(std::get<3>(*one));
    end_wait(call);
    set_due(call, context_.now());
  }
}

// ---- deadlocks ----------------------------------------------------------------------------------------------

/// Drops the wait-for graph if this node no longer leads the range table. Its edges would go stale, because the EndWait
/// messages that remove them now go to the next leader.
void LockWaitManager::on_range_table_changed() {
  if (!shared_.range_table.is_leader()) {
    graph_ = {};
  }
}

void LockWaitManager::on_begin(NodeId from, BeginWait begin) {
  if (!shared_.range_table.is_leader()) {
    return;
  }
  const Instant now = context_.now();
  const Duration lasts = std::min(duration_of_ms(begin.lasts_ms), context_.request_timeout);
  std::vector<mvcc::Wait> cycle = graph_.add({from, begin.call}, std::move(begin.wait), now, now + lasts);
  if (!cycle.empty()) {
    shared_.send(from, DeadlockDetected{begin.call, std::move(cycle)});
  }
}

void LockWaitManager::on_deadlock(DeadlockDetected deadlock) {
  Calls::Call* call = calls_.find(deadlock.call.ticket);
  if (deadlock.call.incarnation != context_.incarnation || call == nullptr || call->stage != Stage::waiting) {
    return;
  }
  // The call may wait for another transaction by now.
  if (deadlock.cycle.size() < 2 || deadlock.cycle.back().holder_ts != call->lock.start_ts) {
    return;
  }
  ++shared_.counts.deadlocks;
  context_.trace("transactions.deadlock", call->request.range, deadlock.cycle.size());
  Buffer held_key = deadlock.cycle[deadlock.cycle.size() - 2].key;
  give_up(*call, mvcc::Deadlock{call->lock, std::move(held_key), std::move(deadlock.cycle)});
}

}  // namespace quorate::ranges
