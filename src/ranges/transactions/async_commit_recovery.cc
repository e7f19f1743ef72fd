#include "ranges/transactions/async_commit_recovery.h"

#include <optional>
#include <utility>
#include <variant>

#include "ranges/mvcc/lock_expiry.h"

namespace quorate::ranges {
namespace {

/// The time at which the request checks a lock's TTL; nullopt unless its client needs this stage.
std::optional<mvcc::Timestamp> time_of(const Request& request) {
  if (const auto* cleanup = request.transactional<mvcc::Cleanup>()) {
    return cleanup->current_ts == 0 ? mvcc::kLatest : cleanup->current_ts;
  }
  const auto* check = request.transactional<mvcc::CheckTxnStatus>();
  return check != nullptr && check->resolves_async_commit ? std::optional(check->current_ts) : std::nullopt;
}

/// The lock in the reply to a CheckTxnStatus or a Cleanup; null if there is none.
const mvcc::Lock* lock_in(const mvcc::Reply& reply) {
  const auto* locked = reply.errors.empty() ? nullptr : std::get_if<mvcc::Locked>(&reply.errors.front());
  if (locked != nullptr) {
    return &locked->lock;
  }
  if (reply.locks.empty()) {
    return nullptr;
  }
  return &reply.locks.front();
}

}  // namespace

Ticket AsyncCommitRecovery::submit(Request request, Instant deadline, ReplyCallback to, Duration lock_wait) {
  const std::optional<mvcc::Timestamp> now = time_of(request);
  if (!now) {
    return next_.submit(std::move(request), deadline, to, lock_wait);
  }
  const std::size_t bytes = request.size_bytes();
  const auto [ticket, call] = calls_.add({std::move(request), *now}, deadline, to, bytes);
  if (call != nullptr) {
    ask(*call);
  }
  return ticket;
}

void AsyncCommitRecovery::ask(Calls::Call& call) {
  call.is_submitted = true;
  next_.submit(call.request, call.deadline, ReplyCallback::to<&AsyncCommitRecovery::on_reply>(this, call.ticket), {});
}

void AsyncCommitRecovery::on_reply(std::uint64_t ticket, const Reply& reply) {
  const Calls::Call* call = calls_.find(ticket);
  const mvcc::Lock* lock = lock_in(reply.transactional());
  const bool is_other_lock = lock == nullptr || !lock->is_async_commit;
  if (call == nullptr || is_other_lock || !mvcc::is_expired(*lock, call->now)) {
    calls_.pass(ticket, reply);
    return;
  }
  resolver_.resolve({*lock}, LockResolver::Ends::all, call->deadline,
                    LockResolver::To::to<&AsyncCommitRecovery::on_resolved>(this, ticket));
}

void AsyncCommitRecovery::on_resolved(std::uint64_t ticket, const Result<bool>& is_resolved) {
  if (!is_resolved) {
    calls_.pass(ticket, {.code = ReplyCode::unknown, .reason = is_resolved.error().text});
  } else if (Calls::Call* call = calls_.find(ticket); call != nullptr) {
    ask(*call);
  }
}

/// A request that was submitted ends with the call that it waits for, which has the same deadline.
void AsyncCommitRecovery::on_sweep(std::uint64_t, Calls::Call& call, CallStatus status) {
  if (status != CallStatus::pending && !call.is_submitted) {
    calls_.finish(call, rejection_of(status));
  }
}

}  // namespace quorate::ranges
