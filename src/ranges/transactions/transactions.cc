#include "ranges/transactions/transactions.h"

#include <utility>

#include "base/assert.h"
#include "base/match.h"
#include "ranges/transactions/admission.h"
#include "ranges/transactions/collector.h"
#include "ranges/transactions/lock_watch.h"
#include "ranges/transactions/safe_point.h"

namespace quorate::ranges {

/// Connects the parts (README.md).
struct Transactions::Parts final : Extension {
  Parts(KeySpace& key_space, const TransactionOptions& options) : shared{key_space.extend(*this), key_space, options} {}
  ~Parts() override { shared.context.extension = nullptr; }
  Parts(const Parts&) = delete;
  Parts& operator=(const Parts&) = delete;

  Ticket submit(Request request, Instant deadline, ReplyTo to, Duration lock_wait) {
    const auto* prewrite = request.transactional<mvcc::Prewrite>();
    if ((prewrite != nullptr && prewrite->commit_ts == 0) || request.transactional<mvcc::LockKeys>() != nullptr) {
      lock_watch.watch(request.range);
    }
    return admission.submit(std::move(request), deadline, to, lock_wait);
  }

  // Extension
  Ticket submit(Request request, Instant deadline, ReplyTo to) override {
    return submit(std::move(request), deadline, to, Duration());
  }
  void on_message(NodeId from, const Buffer& bytes) override {
    if (std::optional<TransactionMessage> message = decode_transaction_message(bytes.view())) {
      std::visit(Match{[&](AskTimestamps& one) { oracle.on_ask(from, one); },
                       [&](GiveTimestamps& one) { oracle.on_give(one); },
                       [&](BeginWait& one) { lock_waits.on_begin(from, std::move(one)); },
                       [&](EndWait& one) { lock_waits.on_end(from, one); },
                       [&](TellDeadlock& one) { lock_waits.on_deadlock(std::move(one)); }},
                 *message);
    }
  }
  void on_registered() override {
    on_directory_changed();  // for a state that has come from the records
    oracle.on_registered();
  }
  void on_directory_changed() override {
    oracle.on_directory_changed();
    lock_waits.on_directory_changed();
    safe_point.on_directory_changed();
    collector.on_directory_changed();
  }
  void on_range_changed(const LocalRange& range) override {
    one_phase.on_range_changed(range);
    lock_waits.on_range_changed(range);
    collector.on_range_changed(range);
    lock_watch.watch(range.id);
  }

  Shared shared;
  Oracle oracle{shared};
  OnePhase one_phase{shared, oracle};
  LockWaits lock_waits{shared, oracle, one_phase};
  Admission admission{shared, oracle, lock_waits};
  Resolver resolver{shared, oracle};
  SafePoint safe_point{shared, oracle, resolver};
  Collector collector{shared};
  LockWatch lock_watch{shared, oracle};
};

Transactions::Transactions(KeySpace& key_space, TransactionOptions options)
    : parts_(std::make_unique<Parts>(key_space, options)) {
  QUORATE_ASSERT(key_space.options().kind == KeySpaceKind::transactional, "a raw key space has no transactions");
}

Transactions::~Transactions() = default;

Ticket Transactions::timestamps(std::uint32_t count, Instant deadline, TimestampTo to) {
  return parts_->oracle.ask(count, 0, deadline, to);
}

Ticket Transactions::timestamp_above(mvcc::Timestamp floor, Instant deadline, TimestampTo to) {
  return parts_->oracle.ask(1, floor, deadline, to);
}

Ticket Transactions::submit(Request request, Instant deadline, ReplyTo to, Duration lock_wait) {
  return parts_->submit(std::move(request), deadline, to, lock_wait);
}

Ticket Transactions::resolve(std::vector<mvcc::Lock> locks, Instant deadline, Callback<const Result<bool>&> to) {
  return parts_->resolver.resolve(std::move(locks), Resolver::Ends::expired, deadline, to);
}

Ticket Transactions::raise_safe_point(mvcc::Timestamp safe_point, Instant deadline, TimestampTo to) {
  return parts_->safe_point.raise(safe_point, deadline, to);
}

Ticket Transactions::hold(std::string name, mvcc::Timestamp at, Duration ttl, Instant deadline, TimestampTo to) {
  return parts_->safe_point.hold(std::move(name), at, ttl, deadline, to);
}

KeySpace& Transactions::key_space() const { return parts_->shared.key_space; }
const TransactionOptions& Transactions::options() const { return parts_->shared.options; }
const TransactionState& Transactions::state() const { return parts_->shared.state(); }
SafePointStatus Transactions::status() const { return parts_->safe_point.status(); }
NodeId Transactions::timestamp_leader() const { return parts_->shared.directory.leader(); }
Duration Transactions::timestamp_lead() const { return parts_->oracle.lead(); }
std::vector<OldLock> Transactions::old_locks() const { return parts_->lock_watch.old_locks(); }
TransactionCounts Transactions::counts() const { return parts_->shared.counts; }

}  // namespace quorate::ranges
