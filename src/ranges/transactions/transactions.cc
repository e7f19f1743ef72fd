#include "ranges/transactions/transactions.h"

#include <functional>
#include <utility>

#include "base/assert.h"
#include "base/match.h"
#include "ranges/transactions/async_commit_recovery.h"
#include "ranges/transactions/gc_worker.h"
#include "ranges/transactions/old_lock_monitor.h"
#include "ranges/transactions/safe_point_manager.h"

namespace quorate::ranges {

/// Owns the components of Transactions and connects them; README.md describes them.
struct Transactions::Parts final : KeySpaceExtension {
  Parts(KeySpace& key_space, const TransactionOptions& options) : shared{key_space.extend(*this), key_space, options} {
    shared.member_calls.serve<OracleCall>(std::bind_front(&TimestampOracle::on_request, &oracle));
    shared.member_calls.serve<PromiseCall>([this](const auto& caller, const PromiseCall::Request& request) {
      shared.member_calls.respond(caller, safe_timestamps.promise_to(caller.node, request));
    });
  }
  ~Parts() override { shared.context.extension = nullptr; }
  Parts(const Parts&) = delete;
  Parts& operator=(const Parts&) = delete;

  Ticket submit(Request request, Instant deadline, ReplyCallback to, Duration lock_wait) {
    const auto* prewrite = request.transactional<mvcc::Prewrite>();
    if ((prewrite != nullptr && prewrite->commit_ts == 0) ||
        request.transactional<mvcc::PessimisticLock>() != nullptr) {
      old_lock_monitor.watch(request.range);
    }
    return async_recovery.submit(std::move(request), deadline, to, lock_wait);
  }

  // KeySpaceExtension
  Ticket submit(Request request, Instant deadline, ReplyCallback to) override {
    return submit(std::move(request), deadline, to, Duration());
  }
  void on_message(NodeId from, const Buffer& bytes) override {
    if (shared.member_calls.on_message(from, bytes)) {
      return;
    }
    if (std::optional<TransactionMessage> message = decode_transaction_message(bytes)) {
      std::visit(Match{[&](BeginWait& one) { lock_waits.on_begin(from, std::move(one)); },
                       [&](EndWait& one) { lock_waits.on_end(from, one); },
                       [&](DeadlockDetected& one) { lock_waits.on_deadlock(std::move(one)); },
                       [&](ReplicaReadRequest& one) { replica_reads.on_request(from, one); },
                       [&](ReplicaReadResponse& one) { replica_reads.on_response(one); }},
                 *message);
    }
  }
  void on_registered() override {
    on_range_table_changed();  // pick up the state that was loaded from the records
    oracle.on_registered();
  }
  void on_range_table_changed() override {
    oracle.on_range_table_changed();
    lock_waits.on_range_table_changed();
    safe_point.on_range_table_changed();
    gc_worker.on_range_table_changed();
  }
  void on_proposed(const LocalRange& range) override { safe_timestamps.on_proposed(range); }
  void on_range_changed(const LocalRange& range) override {
    concurrency.on_range_changed(range);
    safe_timestamps.on_range_changed(range);
    lock_waits.on_range_changed(range);
    gc_worker.on_range_changed(range);
    old_lock_monitor.watch(range.id);
  }

  TransactionContext shared;
  TimestampOracle oracle{shared};
  ConcurrencyManager concurrency{shared, oracle};
  LockWaitManager lock_waits{shared, oracle, concurrency};
  SafeTimestamps safe_timestamps{shared, oracle, concurrency};
  ReplicaReads replica_reads{shared, safe_timestamps, concurrency, lock_waits};
  TimestampCheck timestamp_check{shared, oracle, replica_reads};
  LockResolver resolver{shared, oracle};
  AsyncCommitRecovery async_recovery{shared, resolver, timestamp_check};
  SafePointManager safe_point{shared, oracle, resolver};
  GcWorker gc_worker{shared};
  OldLockMonitor old_lock_monitor{shared, oracle};
};

Transactions::Transactions(KeySpace& key_space, TransactionOptions options)
    : parts_(std::make_unique<Parts>(key_space, options)) {
  QUORATE_ASSERT(key_space.options().kind == KeySpaceKind::transactional, "a raw key space has no transactions");
}

Transactions::~Transactions() = default;

Ticket Transactions::timestamps(std::uint32_t count, Instant deadline, TimestampTo to) {
  return parts_->oracle.request_timestamps(count, 0, deadline, to);
}

Ticket Transactions::timestamp_above(mvcc::Timestamp floor, Instant deadline, TimestampTo to) {
  return parts_->oracle.request_timestamps(1, floor, deadline, to);
}

Ticket Transactions::submit(Request request, Instant deadline, ReplyCallback to, Duration lock_wait) {
  return parts_->submit(std::move(request), deadline, to, lock_wait);
}

Ticket Transactions::resolve(std::vector<mvcc::Lock> locks, Instant deadline, Callback<const Result<bool>&> to) {
  return parts_->resolver.resolve(std::move(locks), LockResolver::Ends::expired, deadline, to);
}

Ticket Transactions::raise_safe_point(mvcc::Timestamp safe_point, Instant deadline, TimestampTo to) {
  return parts_->safe_point.raise(safe_point, deadline, to, /*is_operator=*/false);
}

Ticket Transactions::raise_safe_point_once(mvcc::Timestamp safe_point, Instant deadline, TimestampTo to) {
  return parts_->safe_point.raise(safe_point, deadline, to, /*is_operator=*/true);
}

std::uint64_t Transactions::gc_backlog() const {
  return static_cast<std::uint64_t>(std::ranges::count_if(parts_->shared.ranges.ids(), [this](RangeId id) {
    const LocalRange* range = parts_->shared.ranges.find(id);  // followers too, because leaders change
    return range != nullptr && !range->state().is_uninitialized() &&
           range->state().gc_state.may_have_garbage_at(state().safe_point);
  }));
}

Ticket Transactions::raise_txn_safe_point(mvcc::Timestamp txn_safe_point, Instant deadline, TimestampTo to) {
  return parts_->safe_point.raise_txn_safe_point(txn_safe_point, deadline, to);
}

Ticket Transactions::set_service_safe_point(std::string name, mvcc::Timestamp at, Duration ttl, Instant deadline,
                                            TimestampTo to) {
  return parts_->safe_point.set_service_safe_point(std::move(name), at, ttl, deadline, to);
}

mvcc::Timestamp Transactions::safe_timestamp() {
  parts_->safe_timestamps.keep_advancing();
  return parts_->safe_timestamps.lowest();
}

mvcc::Timestamp Transactions::safe_timestamp_of(RangeId range) const {
  const LocalRange* const local = parts_->shared.ranges.find(range);
  return local == nullptr ? 0 : parts_->safe_timestamps.of(*local);
}

KeySpace& Transactions::key_space() const { return parts_->shared.key_space; }
const TransactionOptions& Transactions::options() const { return parts_->shared.options; }
const TransactionState& Transactions::state() const { return parts_->shared.state(); }
SafePointStatus Transactions::status() const { return parts_->safe_point.status(); }
NodeId Transactions::timestamp_leader() const { return parts_->shared.range_table.leader(); }
Duration Transactions::timestamp_lead() const { return parts_->oracle.lead(); }
std::vector<OldLock> Transactions::old_locks() const { return parts_->old_lock_monitor.old_locks(); }
TransactionCounts Transactions::counts() const { return parts_->shared.counts; }

}  // namespace quorate::ranges
