#include "ranges/transactions/safe_point.h"

#include <algorithm>
#include <utility>

#include "ranges/transactions/retention.h"

namespace quorate::ranges {
namespace {

Duration time_of(mvcc::Timestamp ts) { return duration_of_ms(mvcc::physical_ms_of(ts)); }

/// Only the directory's leader sees the round. Other nodes see which ranges have a leader.
std::string likely_obstacle(const KeySpace& key_space) {
  for (const auto& [start, entry] : key_space.directory().ranges) {
    if (key_space.view_of(entry).leader.is_none()) {
      return "range " + std::to_string(entry.descriptor.id.value()) + " has no leader, so it cannot take the fence";
    }
  }
  return "a range has not taken the fence, or its old locks are not resolved";
}

}  // namespace

// ---- clients' wishes ----------------------------------------------------------------------------------------

Ticket SafePoint::raise(mvcc::Timestamp safe_point, Instant deadline, TimestampTo to) {
  const auto [ticket, call] = calls_.add({.at = safe_point}, deadline, to);
  if (call != nullptr) {
    begin(*call);
  }
  return ticket;
}

Ticket SafePoint::hold(std::string name, mvcc::Timestamp at, Duration ttl, Instant deadline, TimestampTo to) {
  if (name.empty() || name.size() > kMaxHoldNameBytes) {
    return calls_.refuse(
        to, fail(ErrorCode::invalid, "the name of a hold has " + std::to_string(name.size()) +
                                         " bytes; it must have 1 to " + std::to_string(kMaxHoldNameBytes)));
  }
  const auto [ticket, call] = calls_.add({.at = at, .hold = std::move(name), .ttl = ttl}, deadline, to);
  if (call != nullptr) {
    begin(*call);
  }
  return ticket;
}

void SafePoint::begin(Calls::Call& call) {
  call.is_paused = false;
  oracle_.ask(1, 0, call.deadline, TimestampTo::to<&SafePoint::on_timestamp>(this, call.ticket));
}

void SafePoint::on_timestamp(std::uint64_t ticket, const Result<mvcc::Timestamp>& now) {
  const Wish* wish = calls_.find(ticket);
  if (wish == nullptr || !now) {
    calls_.pass(ticket, now);
    return;
  }
  if (!wish->hold && wish->at > *now) {
    calls_.pass(ticket, fail(ErrorCode::invalid, "the safe point " + std::to_string(wish->at) +
                                                     " is in the future; the cluster is at " + std::to_string(*now)));
    return;
  }
  const std::uint64_t time_ms = mvcc::physical_ms_of(*now);
  const TransactionCommand command =
      wish->hold ? TransactionCommand(SetHold{{*wish->hold, wish->at, time_ms + whole_ms(wish->ttl)}, time_ms})
                 : TransactionCommand(WantSafePoint{wish->at, time_ms});
  shared_.directory.execute(command, service::AnswerTo::to<&SafePoint::on_wish_written>(this, ticket));
}

void SafePoint::on_wish_written(std::uint64_t ticket, const service::Answer& answer) {
  if (Wish* wish = calls_.find(ticket); wish != nullptr && answer.outcome == service::Outcome::ok) {
    calls_.pass(ticket, result_of(*wish));
  } else if (wish != nullptr) {
    wish->is_paused = true;
  }
}

Result<mvcc::Timestamp> SafePoint::result_of(const Wish& wish) const {
  const TransactionState& state = shared_.state();
  if (!wish.hold) {
    return std::max(state.wanted, state.safe_point);
  }
  const auto is_it = [&wish](const Hold& hold) { return hold.name == *wish.hold && hold.at == wish.at; };
  if (wish.ttl <= Duration() || std::ranges::any_of(state.holds, is_it)) {
    return wish.at;
  }
  if (state.fence > wish.at) {
    return state.fence;
  }
  return fail(ErrorCode::busy, "the hold was not kept: at most " + std::to_string(kMostHolds) +
                                   " may exist, or it has expired or was replaced at once");
}

void SafePoint::on_sweep(std::uint64_t, Calls::Call& call, CallStatus status) {
  if (status != CallStatus::pending) {
    calls_.finish(call,
                  fail(ErrorCode::busy, status == CallStatus::stopped
                                            ? "this node stops"
                                            : "the directory has no leader or no majority, or too many calls wait"));
  } else if (call.is_paused) {
    begin(call);
  }
}

// ---- the directory's leader ---------------------------------------------------------------------------------

void SafePoint::on_directory_changed() {
  if (std::exchange(seen_fence_, shared_.state().fence) != shared_.state().fence) {
    fence_seen_at_ = context_.now();
  }
  if (shared_.directory.is_leader() || round_ != nullptr) {
    look_soon(0);
  }
}

void SafePoint::look(std::uint64_t) {
  const TransactionState& state = shared_.state();
  if (!shared_.directory.is_leader() || shared_.is_ending()) {
    round_.reset();
    return;
  }
  timer_.arm_no_later_than(context_.now() + std::min(context_.election_timeout, safe_point_step_of(shared_.options)));
  if (round_ != nullptr && round_->fence() <= state.safe_point) {
    round_.reset();
    ++shared_.counts.safe_points;
  }
  if (is_writing_) {
    return;
  }
  if (round_ != nullptr) {
    if (round_->is_done()) {
      write(RaiseSafePoint{round_->fence()});
    }
  } else if (state.fence > state.safe_point) {
    round_ = std::make_unique<FenceRound>(shared_, resolver_, state.fence, Callback<>::to<&SafePoint::look_soon>(this));
  } else if (const mvcc::Timestamp to = plan_safe_point(state, shared_.options, oracle_.time_ms()).fence; to != 0) {
    write(RaiseFence{to, oracle_.time_ms()});
  }
}

void SafePoint::write(const TransactionCommand& command) {
  is_writing_ = true;
  shared_.directory.execute(command, service::AnswerTo::to<&SafePoint::on_written>(this));
}

void SafePoint::on_written(std::uint64_t, const service::Answer& answer) {
  is_writing_ = false;
  if (answer.outcome == service::Outcome::ok) {
    look_soon(0);
  }
}

SafePointStatus SafePoint::status() const {
  const TransactionState& state = shared_.state();
  if (state.window.end_ms == 0) {
    return {};
  }
  const SafePointPlan plan = plan_safe_point(state, shared_.options, oracle_.time_ms());
  const Duration step = safe_point_step_of(shared_.options);
  const Duration fenced_for = context_.now() - fence_seen_at_;
  const std::string obstacle = round_ != nullptr ? round_->obstacle() : std::string();
  SafePointStatus status{.now = mvcc::timestamp_at(oracle_.time_ms())};
  if (state.fence > state.safe_point && (fenced_for > step || !obstacle.empty())) {
    status.standstill = Standstill::range;
    status.overdue = fenced_for - step;
    status.why = obstacle.empty() ? likely_obstacle(shared_.key_space) : obstacle;
  } else if (plan.hold != nullptr) {
    status.standstill = Standstill::hold;
    status.overdue = time_of(plan.wish) - time_of(plan.hold->at) - step;
    status.why = "the hold \"" + plan.hold->name + "\" keeps it";
  } else if (plan.is_left_to_client) {
    status.standstill = Standstill::client;
    const Duration age =
        state.wanted == 0 ? Duration() : time_of(status.now) - time_of(std::max(state.wanted, state.safe_point));
    status.overdue = age - shared_.options.client_safe_point_lasts;
    status.why = state.wanted == 0 ? "there is no retention, and no client has set it" : "a client sets it";
  }
  status.overdue = std::max(status.overdue, Duration());
  return status;
}

}  // namespace quorate::ranges
