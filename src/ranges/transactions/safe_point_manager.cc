#include "ranges/transactions/safe_point_manager.h"

#include <algorithm>
#include <utility>

#include "ranges/transactions/safe_point_policy.h"

namespace quorate::ranges {
namespace {

Duration time_of(mvcc::Timestamp ts) { return duration_of_ms(mvcc::physical_ms_of(ts)); }

/// Guesses why the resolution of old locks, which precedes GC, is stuck. Only the range table's leader knows the real
/// reason; other nodes can only look for a range without a leader.
std::string likely_obstacle(const KeySpace& key_space) {
  for (const auto& [start, entry] : key_space.range_table().ranges) {
    if (key_space.view_of(entry).leader.is_none()) {
      return "range " + std::to_string(entry.descriptor.id.value()) +
             " has no leader, so its transaction safe point cannot be raised";
    }
  }
  return "a range has not raised its transaction safe point, or its old locks are not resolved";
}

}  // namespace

// ---- client requests ----------------------------------------------------------------------------------------

Ticket SafePointManager::raise(mvcc::Timestamp safe_point, Instant deadline, TimestampTo to, bool is_operator) {
  return add({.at = safe_point, .is_operator = is_operator}, deadline, to);
}

Ticket SafePointManager::raise_txn_safe_point(mvcc::Timestamp txn_safe_point, Instant deadline, TimestampTo to) {
  return add({.at = txn_safe_point, .is_txn_safe_point = true}, deadline, to);
}

Ticket SafePointManager::set_service_safe_point(std::string name, mvcc::Timestamp at, Duration ttl, Instant deadline,
                                                TimestampTo to) {
  if (name.empty() || name.size() > kMaxServiceIdBytes) {
    return calls_.refuse(
        to, fail(ErrorCode::invalid, "the name of a service safe point has " + std::to_string(name.size()) +
                                         " bytes; it must have 1 to " + std::to_string(kMaxServiceIdBytes)));
  }
  return add({.at = at, .service_safe_point = std::move(name), .ttl = ttl}, deadline, to);
}

Ticket SafePointManager::add(Update update, Instant deadline, TimestampTo to) {
  const auto [ticket, call] = calls_.add(std::move(update), deadline, to);
  if (call != nullptr) {
    begin(*call);
  }
  return ticket;
}

void SafePointManager::begin(Calls::Call& call) {
  call.is_paused = false;
  oracle_.request_timestamps(1, 0, call.deadline, TimestampTo::to<&SafePointManager::on_timestamp>(this, call.ticket));
}

void SafePointManager::on_timestamp(std::uint64_t ticket, const Result<mvcc::Timestamp>& now) {
  const Update* update = calls_.find(ticket);
  if (update == nullptr || !now) {
    calls_.pass(ticket, now);
    return;
  }
  // The oracle issues no timestamp below the transaction safe point, so that may be anywhere in this millisecond.
  const std::uint64_t time_ms = mvcc::physical_ms_of(*now);
  const bool is_in_future = update->is_txn_safe_point ? mvcc::physical_ms_of(update->at) > time_ms : update->at > *now;
  if (!update->service_safe_point && is_in_future) {
    calls_.pass(ticket, fail(ErrorCode::invalid, "the safe point " + std::to_string(update->at) +
                                                     " is in the future; the cluster is at " + std::to_string(*now)));
    return;
  }
  const std::uint64_t wanted_ms = update->is_operator ? shared_.state().wanted_ms : time_ms;
  TransactionCommand command{};
  if (update->service_safe_point) {
    command = SetServiceSafePoint{{*update->service_safe_point, update->at, time_ms + whole_ms(update->ttl)}, time_ms};
  } else if (update->is_txn_safe_point) {
    command = RaiseTxnSafePoint{update->at, time_ms};
  } else {
    command = RequestSafePoint{update->at, wanted_ms};
  }
  shared_.range_table.propose(command,
                              service::ResponseCallback::to<&SafePointManager::on_update_written>(this, ticket));
}

void SafePointManager::on_update_written(std::uint64_t ticket, const service::Response& response) {
  if (Update* update = calls_.find(ticket); update != nullptr && response.outcome == service::Outcome::ok) {
    calls_.pass(ticket, result_of(*update));
  } else if (update != nullptr) {
    update->is_paused = true;
  }
}

Result<mvcc::Timestamp> SafePointManager::result_of(const Update& update) const {
  const TransactionState& state = shared_.state();
  if (!update.service_safe_point) {
    return update.is_txn_safe_point ? state.txn_safe_point : std::max(state.wanted, state.safe_point);
  }
  const auto is_it = [&update](const ServiceSafePoint& service_safe_point) {
    return service_safe_point.name == *update.service_safe_point && service_safe_point.at == update.at;
  };
  if (update.ttl <= Duration() || std::ranges::any_of(state.service_safe_points, is_it)) {
    return update.at;
  }
  if (state.txn_safe_point > update.at) {
    return state.txn_safe_point;
  }
  return fail(ErrorCode::busy, "the service safe point was not set: at most " + std::to_string(kMaxServiceSafePoints) +
                                   " may exist, or it has expired or was replaced at once");
}

void SafePointManager::on_sweep(std::uint64_t, Calls::Call& call, CallStatus status) {
  if (status != CallStatus::pending) {
    calls_.finish(call, fail(ErrorCode::busy,
                             status == CallStatus::stopped
                                 ? "this node is stopping"
                                 : "the range table has no leader or no majority, or too many calls are pending"));
  } else if (call.is_paused) {
    begin(call);
  }
}

// ---- the range table's leader-------------------------------------------------------------------------------

void SafePointManager::on_range_table_changed() {
  const mvcc::Timestamp planned = plan_safe_point(shared_.state(), shared_.options, oracle_.time_ms()).safe_point;
  if (std::exchange(planned_safe_point_, planned) != planned) {
    planned_at_ = context_.now();
  }
  if (shared_.range_table.is_leader() || round_ != nullptr) {
    tick_soon(0);
  }
}

void SafePointManager::tick(std::uint64_t) {
  const TransactionState& state = shared_.state();
  if (!shared_.range_table.is_leader() || shared_.is_ending()) {
    round_.reset();
    return;
  }
  timer_.arm_no_later_than(context_.now() + std::min(context_.election_timeout, safe_point_step_of(shared_.options)));
  if (round_ != nullptr && round_->txn_safe_point() <= state.safe_point) {
    round_.reset();
    ++shared_.counts.safe_points;
  }
  if (is_writing_) {
    return;
  }
  const std::uint64_t time_ms = oracle_.time_ms();
  const SafePointPlan plan = plan_safe_point(state, shared_.options, time_ms);
  if (round_ != nullptr) {
    if (round_->is_done()) {
      write(RaiseSafePoint{round_->txn_safe_point()});
    }
  } else if (plan.safe_point != 0) {
    round_ = std::make_unique<ResolveLocksRound>(shared_, resolver_, plan.safe_point,
                                                 Callback<>::to<&SafePointManager::tick_soon>(this));
  } else if (oracle_.knows_other_clocks()) {
    // A clock that is far ahead would expire all service safe points.
    if (plan.txn_safe_point != 0) {
      write(RaiseTxnSafePoint{plan.txn_safe_point, time_ms});
    }
  }
}

void SafePointManager::write(const TransactionCommand& command) {
  is_writing_ = true;
  shared_.range_table.propose(command, service::ResponseCallback::to<&SafePointManager::on_written>(this));
}

void SafePointManager::on_written(std::uint64_t, const service::Response& response) {
  is_writing_ = false;
  if (response.outcome == service::Outcome::ok) {
    tick_soon(0);
  }
}

SafePointStatus SafePointManager::status() const {
  const TransactionState& state = shared_.state();
  if (state.timestamp_window.end_ms == 0) {
    return {};
  }
  const SafePointPlan plan = plan_safe_point(state, shared_.options, oracle_.time_ms());
  const Duration step = safe_point_step_of(shared_.options);
  const Duration resolving_for = plan.safe_point == planned_safe_point_ ? context_.now() - planned_at_ : Duration();
  const std::string obstacle = round_ != nullptr ? round_->obstacle() : std::string();
  SafePointStatus status{.now = mvcc::timestamp_at(oracle_.time_ms())};
  if (plan.safe_point != 0 && (resolving_for > step || !obstacle.empty())) {
    status.gc_blocker = GcBlocker::range;
    status.overdue = resolving_for - step;
    status.reason = obstacle.empty() ? likely_obstacle(shared_.key_space) : obstacle;
  } else if (plan.service_safe_point != nullptr) {
    status.gc_blocker = GcBlocker::service_safe_point;
    status.overdue = time_of(plan.target) - time_of(plan.service_safe_point->at) - step;
    status.reason = "the service safe point \"" + plan.service_safe_point->name + "\" blocks it";
  } else if (plan.is_left_to_client) {
    status.gc_blocker = GcBlocker::client;
    const Duration age =
        state.wanted == 0 ? Duration() : time_of(status.now) - time_of(std::max(state.wanted, state.safe_point));
    status.overdue = age - shared_.options.client_safe_point_lasts;
    status.reason = state.wanted == 0 ? "there is no retention, and no client has set it" : "a client sets it";
  }
  status.overdue = std::max(status.overdue, Duration());
  return status;
}

}  // namespace quorate::ranges
