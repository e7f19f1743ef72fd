#include "ranges/transactions/resolve_locks_round.h"

#include <optional>
#include <utility>

#include "ranges/mvcc/key_encoding.h"

namespace quorate::ranges {
namespace {

constexpr std::size_t kMaxVisits = 16;
constexpr int kVisitsPerElectionTimeout = 5;  // limits how often key intervals are retried after a failure

}  // namespace

ResolveLocksRound::ResolveLocksRound(TransactionContext& shared, LockResolver& resolver, mvcc::Timestamp txn_safe_point,
                                     Callback<> done)
    : shared_(shared), resolver_(resolver), txn_safe_point_(txn_safe_point), done_(done) {
  timer_.arm_no_later_than(shared_.context.now());
}

ResolveLocksRound::~ResolveLocksRound() {
  for (const auto& [id, visit] : visits_) {
    shared_.context.pending_calls.abandon(visit.inner);
  }
}

void ResolveLocksRound::on_timer(std::uint64_t) {
  to_do_.insert(to_do_.end(), failed_.begin(), failed_.end());
  failed_.clear();
  begin_visits();
}

void ResolveLocksRound::begin_visits() {
  while (visits_.size() < kMaxVisits && !to_do_.empty() && !shared_.is_ending()) {
    Interval keys = std::move(to_do_.front());
    to_do_.pop_front();
    const std::optional<RangeView> view = shared_.key_space.locate(keys.from);
    if (!view) {
      try_later(std::move(keys));
      continue;
    }
    const Descriptor& range = *view->descriptor;
    if (!range.end.empty() && (keys.to.empty() || range.end < keys.to)) {
      to_do_.push_back({range.end, std::exchange(keys.to, range.end)});
    }
    const std::uint64_t id = shared_.context.new_ticket();
    Visit& visit = visits_[id];
    visit = {.keys = keys,
             .range = range.id,
             .version = range.version,
             .next = Buffer::adopt(mvcc::decode_bound(keys.from))};
    const mvcc::RaiseSafePoints raise{.txn_safe_point = txn_safe_point_};
    visit.inner = shared_.key_space.route({range.id, range.version, mvcc::Operation(raise)}, Instant::max(),
                                          ReplyCallback::to<&ResolveLocksRound::on_txn_safe_point_raised>(this, id));
  }
}

void ResolveLocksRound::on_txn_safe_point_raised(std::uint64_t id, const Reply& reply) {
  if (!accept(id, reply)) {
    return;
  }
  if (reply.transactional().gc_state.may_have_locks_below(txn_safe_point_)) {
    scan_page(id);
  } else {
    end_visit(id, /*is_done=*/true);
  }
}

void ResolveLocksRound::scan_page(std::uint64_t id) {
  Visit& visit = visits_.at(id);
  const mvcc::ScanLocks scan{.from = visit.next, .max_ts = txn_safe_point_ - 1, .limit = shared_.locks_per_page()};
  visit.inner = shared_.key_space.route({visit.range, visit.version, mvcc::Operation(scan)}, Instant::max(),
                                        ReplyCallback::to<&ResolveLocksRound::on_page>(this, id));
}

void ResolveLocksRound::on_page(std::uint64_t id, const Reply& reply) {
  if (!accept(id, reply)) {
    return;
  }
  const std::vector<mvcc::Lock>& locks = reply.transactional().locks;
  if (locks.empty()) {
    end_visit(id, /*is_done=*/true);
    return;
  }
  Visit& visit = visits_.at(id);
  shared_.context.trace("transactions.old_locks_resolved", visit.range, locks.size());
  visit.next = locks.back().key;
  visit.is_last_page = locks.size() < shared_.locks_per_page();
  visit.inner = resolver_.resolve(locks, LockResolver::Ends::all, Instant::max(),
                                  LockResolver::To::to<&ResolveLocksRound::on_resolved>(this, id));
}

void ResolveLocksRound::on_resolved(std::uint64_t id, const Result<bool>& are_gone) {
  const Visit& visit = visits_.at(id);
  if (!are_gone || !*are_gone) {
    obstacle_ = "the old locks of range " + std::to_string(visit.range.value()) + " are not resolved" +
                (are_gone ? "" : ": " + are_gone.error().text);
    end_visit(id, /*is_done=*/false);
  } else if (visit.is_last_page) {
    end_visit(id, /*is_done=*/true);
  } else {
    scan_page(id);
  }
}

bool ResolveLocksRound::accept(std::uint64_t id, const Reply& reply) {
  if (reply.code == ReplyCode::done) {
    return true;
  }
  if (reply.code == ReplyCode::unavailable || reply.code == ReplyCode::unknown || reply.code == ReplyCode::invalid) {
    obstacle_ = reply.reason;
  }
  shared_.context.trace("transactions.txn_safe_point_not_taken", visits_.at(id).range, std::to_underlying(reply.code));
  end_visit(id, /*is_done=*/false);
  return false;
}

void ResolveLocksRound::end_visit(std::uint64_t id, bool is_done) {
  auto visit = visits_.extract(id);
  if (!is_done) {
    try_later(std::move(visit.mapped().keys));
  }
  begin_visits();
  if (this->is_done()) {
    done_();
  }
}

void ResolveLocksRound::try_later(Interval keys) {
  failed_.push_back(std::move(keys));
  timer_.arm_no_later_than(shared_.context.now() + shared_.context.election_timeout / kVisitsPerElectionTimeout);
}

}  // namespace quorate::ranges
