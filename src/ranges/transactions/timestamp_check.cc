#include "ranges/transactions/timestamp_check.h"

#include <algorithm>
#include <string>
#include <utility>
#include <vector>

#include "ranges/mvcc/key_encoding.h"

namespace quorate::ranges {
namespace {

/// The keys of a ResolveLock or a PessimisticRollback; null for other operations.
std::vector<Buffer>* keys_to_resolve(Request& request) {
  auto* operation = std::get_if<mvcc::Operation>(&request.operation);
  auto* resolve = std::get_if<mvcc::ResolveLock>(operation);
  auto* unlock = std::get_if<mvcc::PessimisticRollback>(operation);
  if (resolve != nullptr) {
    return &resolve->keys;
  }
  if (unlock != nullptr) {
    return &unlock->keys;
  }
  return nullptr;
}

bool is_for_whole_range(Request& request) {
  const std::vector<Buffer>* keys = keys_to_resolve(request);
  return keys != nullptr && keys->empty();
}

/// The start timestamp of a request that takes locks; 0 for other requests.
mvcc::Timestamp locker_of(const Request& request) {
  const auto* prewrite = request.transactional<mvcc::Prewrite>();
  const auto* lock = request.transactional<mvcc::PessimisticLock>();
  if (prewrite != nullptr) {
    return prewrite->start_ts;
  }
  if (lock != nullptr) {
    return lock->start_ts;
  }
  return 0;
}

}  // namespace

Ticket TimestampCheck::submit(Request request, Instant deadline, ReplyCallback to, Duration lock_wait) {
  const auto* operation = std::get_if<mvcc::Operation>(&request.operation);
  if (operation == nullptr) {
    return shared_.key_space.submit(std::move(request), deadline, to);
  }
  const bool is_reached = is_surely_reached(*operation);
  if (is_reached && too_old_timestamp_of(request) == 0 && !is_for_whole_range(request)) {
    return next_.submit(std::move(request), deadline, to, lock_wait);
  }
  const std::size_t bytes = request.size_bytes();
  const auto [ticket, call] = calls_.add({std::move(request), lock_wait}, deadline, to, bytes);
  if (call != nullptr && is_reached) {
    admit(*call);
  } else if (call != nullptr) {
    call->inner =
        oracle_.request_timestamps(1, 0, deadline, TimestampTo::to<&TimestampCheck::on_timestamp>(this, ticket));
  }
  return ticket;
}

/// True if the operation's timestamps can be accepted without asking the oracle: they are known to be issued, or lie
/// before the end of the oracle's reserved window. A CheckTxnStatus needs an issued timestamp, because it can push up
/// the commit timestamp of another client's transaction.
bool TimestampCheck::is_surely_reached(const mvcc::Operation& operation) const {
  const mvcc::Timestamp ts = highest_timestamp_of(operation);
  return ts <= oracle_.highest() || (mvcc::physical_ms_of(ts) < shared_.state().timestamp_window.end_ms &&
                                     !std::holds_alternative<mvcc::CheckTxnStatus>(operation));
}

/// Returns the request's timestamp if the request must be rejected for being below the GC safe point; otherwise 0.
/// Reads are rejected here because a range without garbage would still serve them, and clients must not depend on that.
/// A request for new locks is left to the range, which alone knows whether an earlier attempt has committed. The
/// exception is a range whose own safe point is stale, as after unsafe recovery.
mvcc::Timestamp TimestampCheck::too_old_timestamp_of(const Request& request) const {
  const mvcc::Timestamp safe_point = shared_.state().safe_point;
  if (const mvcc::Timestamp ts = snapshot_of(request); ts != 0) {
    return ts < shared_.read_safe_point ? ts : 0;
  }
  const mvcc::Timestamp start_ts = locker_of(request);
  if (start_ts == 0 || start_ts >= safe_point) {
    return 0;
  }
  const LocalRange* range = shared_.ranges.find(request.range);
  return range != nullptr && range->state().gc_state.txn_safe_point >= safe_point ? 0 : start_ts;
}

void TimestampCheck::on_timestamp(std::uint64_t ticket, const Result<mvcc::Timestamp>& now) {
  Calls::Call* call = calls_.find(ticket);
  if (call == nullptr) {
    return;
  }
  const mvcc::Timestamp ts = highest_timestamp_of(std::get<mvcc::Operation>(call->request.operation));
  if (!now) {
    calls_.pass(ticket, {.code = ReplyCode::unavailable, .reason = now.error().text});
  } else if (ts > *now) {
    shared_.context.trace("transactions.timestamp_in_future", call->request.range, ts);
    calls_.pass(ticket, {.code = ReplyCode::invalid,
                         .reason = "timestamp " + std::to_string(ts) + " is in the future; the cluster is at " +
                                   std::to_string(*now)});
  } else {
    admit(*call);
  }
}

void TimestampCheck::admit(Calls::Call& call) {
  if (const mvcc::Timestamp ts = too_old_timestamp_of(call.request); ts != 0) {
    const mvcc::BelowSafePoint error{ts, shared_.state().safe_point};
    calls_.finish(call, reply_of({.errors = {error}}));
  } else if (is_for_whole_range(call.request)) {
    const RangeEntry* listed = shared_.range_table.table().find(call.request.range);
    const LocalRange* local = shared_.ranges.find(call.request.range);
    ByteView start;
    if (listed != nullptr) {
      start = ByteView(listed->descriptor.start);
    } else if (local != nullptr) {
      start = ByteView(local->descriptor().start);
    }
    call.from = Buffer::adopt(mvcc::decode_bound(start));
    scan_page(call);
  } else {
    call.inner = next_.submit(std::move(call.request), call.deadline,
                              ReplyCallback::to<&TimestampCheck::on_reply>(this, call.ticket), call.lock_wait);
  }
}

/// Fails a request that timed out or was stopped, unless it waits for a call to another component. That call has the
/// same deadline, and reports its own timeout.
void TimestampCheck::on_sweep(std::uint64_t, Calls::Call& call, CallStatus status) {
  if (status != CallStatus::pending && call.inner == 0) {
    calls_.finish(call, rejection_of(status));
  }
}

void TimestampCheck::on_abandon(std::uint64_t, Calls::Call& call) {
  shared_.context.pending_calls.abandon(call.inner);
  calls_.erase(call.ticket);
}

// ---- all locks of a range -----------------------------------------------------------------------------------

void TimestampCheck::scan_page(Calls::Call& call) {
  mvcc::ScanLocks scan{.from = call.from, .limit = shared_.locks_per_page()};
  if (const auto* resolve = call.request.transactional<mvcc::ResolveLock>(); resolve != nullptr) {
    for (const mvcc::Outcome& outcome : resolve->outcomes) {
      scan.transactions.push_back(outcome.start_ts);
    }
  } else {
    scan.transactions.push_back(call.request.transactional<mvcc::PessimisticRollback>()->start_ts);
  }
  if (scan.transactions.empty()) {
    calls_.finish(call, {.code = ReplyCode::invalid, .reason = "a request to resolve locks names no transaction"});
    return;
  }
  scan.max_ts = std::ranges::max(scan.transactions);
  call.inner = shared_.key_space.submit({call.request.range, call.request.version, mvcc::Operation(std::move(scan))},
                                        call.deadline, ReplyCallback::to<&TimestampCheck::on_page>(this, call.ticket));
}

void TimestampCheck::on_page(std::uint64_t ticket, const Reply& reply) {
  Calls::Call* call = calls_.find(ticket);
  const std::vector<mvcc::Lock>& locks = reply.transactional().locks;
  if (call == nullptr || reply.code != ReplyCode::done || locks.empty()) {
    calls_.pass(ticket, reply);
    return;
  }
  Request page = call->request;
  for (const mvcc::Lock& lock : locks) {
    keys_to_resolve(page)->push_back(lock.key);
  }
  call->from = locks.back().key;
  call->is_last_page = locks.size() < shared_.locks_per_page();
  call->inner =
      next_.submit(std::move(page), call->deadline, ReplyCallback::to<&TimestampCheck::on_page_written>(this, ticket));
}

void TimestampCheck::on_page_written(std::uint64_t ticket, const Reply& reply) {
  Calls::Call* call = calls_.find(ticket);
  if (call == nullptr || reply.code != ReplyCode::done || call->is_last_page) {
    calls_.pass(ticket, reply);
  } else if (shared_.context.now() >= call->deadline) {
    calls_.pass(ticket, {.code = ReplyCode::unavailable, .reason = "timed out: only some of the locks are resolved"});
  } else {
    scan_page(*call);
  }
}

}  // namespace quorate::ranges
