#include "ranges/transactions/lock_waits.h"

#include <algorithm>

namespace quorate::ranges {
namespace {

/// Only the primary's TTL is renewed. So a request waits this part of its time even for a lock that looks expired.
constexpr int kPartOfWaitForExpiredLock = 10;

const mvcc::Lock* lock_in_the_way(const Reply& reply) {
  const std::vector<mvcc::KeyError>& errors = reply.transactional().errors;
  const mvcc::Locked* locked = errors.empty() ? nullptr : std::get_if<mvcc::Locked>(&errors.front());
  return locked == nullptr ? nullptr : &locked->lock;
}

}  // namespace

// ---- requests -----------------------------------------------------------------------------------------------

Ticket LockWaits::submit(Request request, Instant deadline, ReplyTo to, Duration lock_wait) {
  Watched watched{.request = {request.range, request.version},
                  .released = released_keys_of(std::get<mvcc::Operation>(request.operation))};
  if (request.transactional<mvcc::LockKeys>() != nullptr && lock_wait > Duration()) {
    watched.request = request;
    watched.until = context_.now() + std::min(lock_wait, shared_.options.lock_wait);
  } else if (watched.released.empty()) {
    return one_phase_.submit(std::move(request), deadline, to);
  }
  const auto [ticket, call] = calls_.add(std::move(watched), deadline, to, request.size_bytes());
  if (call != nullptr) {
    call->stage = Stage::submitted;
    one_phase_.submit(std::move(request), deadline, ReplyTo::to<&LockWaits::on_reply>(this, ticket));
  }
  return ticket;
}

void LockWaits::on_reply(std::uint64_t ticket, const Reply& reply) {
  Watched* call = calls_.find(ticket);
  if (call == nullptr) {
    return;
  }
  if (const mvcc::Lock* lock = lock_in_the_way(reply);
      lock != nullptr && call->until && context_.now() < *call->until && !shared_.is_ending()) {
    enqueue(ticket, *call, *lock);
    return;
  }
  const bool is_alive = reply.transactional().ttl_ms != 0;  // the answer to a CheckStatus
  if (reply.verdict == Verdict::done && !is_alive && !queues_.empty()) {
    for (const Buffer& key : call->released) {
      on_released(call->request.range, key.view());
    }
  }
  calls_.pass(ticket, reply);
}

void LockWaits::on_swept(std::uint64_t, Ticket ticket, Calls::Call& call, bool is_late) {
  if (is_late && call.stage == Stage::fresh) {
    calls_.finish(ticket, {.verdict = shared_.is_stopped ? Verdict::unavailable : Verdict::busy,
                           .why = shared_.is_stopped ? "this node stops" : "too many requests wait on this node"});
  } else if (is_late && call.is_queued()) {
    ++shared_.counts.lock_wait_timeouts;
    give_up(ticket, call, mvcc::Locked{call.lock});
  }
}

/// A submitted release stays without its client, so that it still wakes the others.
void LockWaits::abandon(Ticket ticket) {
  Calls::Call* call = calls_.find(ticket);
  if (call != nullptr && !call->released.empty()) {
    call->to = {};
    return;
  }
  if (call != nullptr && call->is_queued()) {
    dequeue(ticket, *call);
  }
  calls_.abandon(ticket);
}

void LockWaits::give_up(Ticket ticket, Watched& call, mvcc::KeyError error) {
  dequeue(ticket, call);
  calls_.finish(ticket, reply_of({.errors = {std::move(error)}}));
}

// ---- queues -------------------------------------------------------------------------------------------------

LockWaits::Place LockWaits::place_of(Ticket ticket, const Watched& call) {
  return {call.request.range, call.lock.key.view(), call.request.transactional<mvcc::LockKeys>()->start_ts, ticket};
}

std::vector<Ticket> LockWaits::queue_of(RangeId range, ByteView key) const {
  std::vector<Ticket> tickets;
  for (auto one = queues_.lower_bound({range, key, 0, 0});
       one != queues_.end() && std::get<0>(*one) == range && std::get<1>(*one) == key; ++one) {
    tickets.push_back(std::get<3>(*one));
  }
  return tickets;
}

void LockWaits::enqueue(Ticket ticket, Watched& call, const mvcc::Lock& lock) {
  call.stage = Stage::waiting;
  call.lock = lock;
  call.lock.key = Buffer::copy_of(lock.key.view());  // the lock's record may be large
  call.lock.primary = Buffer::copy_of(lock.primary.view());
  const Place place = place_of(ticket, call);
  queues_.insert(place);
  ++shared_.counts.lock_waits;
  ++shared_.counts.lock_waiters;

  const std::uint64_t expires_ms = mvcc::physical_ms_of(lock.start_ts) + std::min(lock.ttl_ms, kLastTimeMs) + 1;
  const Duration lives = duration_of_ms(expires_ms) - duration_of_ms(oracle_.time_ms());
  const Duration wait =
      std::min(*call.until - context_.now(), std::max(lives, shared_.options.lock_wait / kPartOfWaitForExpiredLock));
  set_due(ticket, call, context_.now() + wait);
  // Last, because the answer may come inside the call.
  shared_.send(
      shared_.directory.leader(),
      BeginWait{{context_.incarnation, ticket}, {std::get<2>(place), lock.start_ts, call.lock.key}, whole_ms(wait)});
}

void LockWaits::end_wait(Ticket ticket, Watched& call) {
  if (std::exchange(call.stage, Stage::delayed) == Stage::waiting) {
    shared_.send(shared_.directory.leader(), EndWait{{context_.incarnation, ticket}});
  }
}

void LockWaits::dequeue(Ticket ticket, Watched& call) {
  end_wait(ticket, call);
  queues_.erase(place_of(ticket, call));
  due_.erase({call.due, ticket});
  --shared_.counts.lock_waiters;
  call.stage = Stage::submitted;
}

void LockWaits::wake(Ticket ticket) {
  Calls::Call& call = *calls_.find(ticket);
  dequeue(ticket, call);
  one_phase_.submit(call.request, call.deadline, ReplyTo::to<&LockWaits::on_reply>(this, ticket));
}

void LockWaits::on_released(RangeId range, ByteView key) {
  const std::vector<Ticket> queue = queue_of(range, key);
  for (const Ticket ticket : queue) {
    Watched& call = *calls_.find(ticket);
    end_wait(ticket, call);
    set_due(ticket, call, std::min(*call.until, context_.now() + shared_.options.wake_delay));
  }
  if (!queue.empty()) {
    wake(queue.front());
  }
}

void LockWaits::set_due(Ticket ticket, Watched& call, Instant due) {
  due_.erase({std::exchange(call.due, due), ticket});
  due_.emplace(due, ticket);
  timer_.arm_no_later_than(due);
}

void LockWaits::on_timer(std::uint64_t) {
  while (!due_.empty() && due_.begin()->first <= context_.now()) {
    const Ticket ticket = due_.begin()->second;
    Watched& call = *calls_.find(ticket);
    if (call.stage == Stage::waiting) {
      ++shared_.counts.lock_wait_timeouts;
      give_up(ticket, call, mvcc::Locked{call.lock});
      continue;
    }
    for (const Ticket other : queue_of(call.request.range, call.lock.key.view())) {
      if (calls_.find(other)->stage == Stage::delayed) {
        wake(other);
      }
    }
  }
  if (!due_.empty()) {
    timer_.arm_no_later_than(due_.begin()->first);
  }
}

/// Releases may go to another node or range from now on.
void LockWaits::on_range_changed(const LocalRange& range) {
  for (auto one = queues_.lower_bound({range.id, ByteView(), 0, 0});
       one != queues_.end() && std::get<0>(*one) == range.id; ++one) {
    const Ticket ticket = std::get<3>(*one);
    Watched& call = *calls_.find(ticket);
    end_wait(ticket, call);
    set_due(ticket, call, context_.now());
  }
}

// ---- deadlocks ----------------------------------------------------------------------------------------------

/// The ends of waits go to the next leader.
void LockWaits::on_directory_changed() {
  if (!shared_.directory.is_leader()) {
    graph_ = {};
  }
}

void LockWaits::on_begin(NodeId from, BeginWait begin) {
  if (!shared_.directory.is_leader()) {
    return;
  }
  const Instant now = context_.now();
  const Duration lasts = std::min(duration_of_ms(begin.lasts_ms), context_.request_timeout);
  std::vector<mvcc::Wait> cycle = graph_.add({from, begin.call}, std::move(begin.wait), now, now + lasts);
  if (!cycle.empty()) {
    shared_.send(from, TellDeadlock{begin.call, std::move(cycle)});
  }
}

void LockWaits::on_deadlock(TellDeadlock tell) {
  const Ticket ticket = tell.call.ticket;
  Watched* call = calls_.find(ticket);
  if (tell.call.incarnation != context_.incarnation || call == nullptr || call->stage != Stage::waiting ||
      tell.cycle.size() < 2 || tell.cycle.back().holder_ts != call->lock.start_ts) {
    return;
  }
  ++shared_.counts.deadlocks;
  context_.trace("transactions.deadlock", call->request.range, tell.cycle.size());
  Buffer held_key = tell.cycle[tell.cycle.size() - 2].key;
  give_up(ticket, *call, mvcc::Deadlock{call->lock, std::move(held_key), std::move(tell.cycle)});
}

}  // namespace quorate::ranges
