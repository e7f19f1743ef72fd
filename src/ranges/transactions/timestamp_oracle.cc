#include "ranges/transactions/timestamp_oracle.h"

#include <algorithm>
#include <chrono>
#include <functional>
#include <string>
#include <utility>

namespace quorate::ranges {
namespace {

/// The oracle keeps extending its reserved window of timestamps for this many window lengths after the last request, so
/// that the next request need not wait. client-go requests a timestamp every 2 s.
constexpr int kWindowsKeptReady = 5;
/// If no timestamp window was reserved for this many window lengths, the oracle assumes that no transaction is open.
/// The cluster's time may then jump forward, since that cannot expire a live transaction's locks.
constexpr int kWindowsUntilIdle = 60;
constexpr int kOracleRequestsPerElectionTimeout = 4;

}  // namespace

// ---- calls --------------------------------------------------------------------------------------------------

Ticket TimestampOracle::request_timestamps(std::uint32_t count, mvcc::Timestamp floor, Instant deadline,
                                           TimestampTo to) {
  if (count == 0 || count > kMaxTimestamps) {
    return calls_.refuse(to, fail(ErrorCode::invalid, "count is " + std::to_string(count) + "; it must be 1 to " +
                                                          std::to_string(kMaxTimestamps)));
  }
  if (mvcc::physical_ms_of(floor) >= kLastTimeMs) {
    return calls_.refuse(to,
                         fail(ErrorCode::invalid, "timestamp " + std::to_string(floor) + " is after the year 2200"));
  }
  const auto [ticket, call] = calls_.add({.count = count, .floor = floor}, deadline, to);
  if (call != nullptr) {
    place(*call);
  }
  return ticket;
}

void TimestampOracle::on_request(const service::Caller<OracleCall>& caller, const OracleCall::Request& request) {
  if (!shared_.range_table.is_leader() || request.count == 0 || request.count > kMaxTimestamps) {
    return;
  }
  const PendingRequest requested{.count = request.count, .floor = request.floor, .caller = caller};
  if (Calls::Call* call = calls_.add(requested, Instant::max(), {}).call; call != nullptr) {
    place(*call);
  }
}

void TimestampOracle::on_response(Ticket ticket, std::optional<mvcc::Timestamp> last) {
  if (last) {
    observe(*last);
    if (Calls::Call* call = calls_.find(ticket); call != nullptr) {
      calls_.finish(*call, *last);
    }
  }
}

void TimestampOracle::place(Calls::Call& requested) {
  const NodeId leader = shared_.range_table.leader();
  if (shared_.range_table.is_leader()) {
    requested.is_served_here = true;
    if (next_round_.empty()) {
      context_.loop.defer(Callback<>::to<&TimestampOracle::begin_round>(this));
    }
    next_round_.push_back(requested.ticket);
  } else if (requested.caller) {
    calls_.erase(requested.ticket);  // the requester retries with the next leader
  } else if (leader != requested.sent_to ||
             context_.now() >= requested.sent_at + context_.election_timeout / kOracleRequestsPerElectionTimeout) {
    const auto done = std::bind_front(&TimestampOracle::on_response, this, requested.ticket);
    const bool is_sent =
        leader != context_.self && shared_.member_calls.call<OracleCall>(
                                       attempts_, leader, {requested.count, requested.floor}, requested.deadline, done);
    requested.sent_to = is_sent ? leader : NodeId();
    requested.sent_at = context_.now();
  }
}

void TimestampOracle::on_sweep(std::uint64_t, Calls::Call& call, CallStatus status) {
  if (status != CallStatus::pending) {
    calls_.finish(
        call, fail(ErrorCode::busy, status == CallStatus::stopped ? "this node is stopping"
                                                                  : "no timestamp: the range table has no leader or no "
                                                                    "majority, or too many calls are pending"));
  } else if (!call.is_served_here) {
    place(call);
  }
}

// ---- rounds -------------------------------------------------------------------------------------------------

void TimestampOracle::begin_round(std::uint64_t) {
  const std::uint64_t round = ++shared_.counts.timestamp_rounds;
  rounds_[round] = std::exchange(next_round_, {});
  shared_.range_table.read({}, Instant::max(), service::ResponseCallback::to<&TimestampOracle::on_round>(this, round));
}

void TimestampOracle::on_round(std::uint64_t round, const service::Response& response) {
  const auto tickets = rounds_.extract(round);
  for (const Ticket ticket : tickets.mapped()) {
    if (response.outcome == service::Outcome::ok) {
      confirmed_.push_back(ticket);
    } else {
      give_back(ticket);
    }
  }
  serve(/*has_waited_for_window=*/false);
}

/// Stops serving the call on this node, so that the next sweep dispatches it again.
void TimestampOracle::give_back(Ticket ticket) {
  if (PendingRequest* requested = calls_.find(ticket); requested != nullptr) {
    requested->is_served_here = false;
  }
}

void TimestampOracle::serve(bool has_waited_for_window) {
  for (; !confirmed_.empty(); confirmed_.pop_front()) {
    const Ticket ticket = confirmed_.front();
    Calls::Call* requested = calls_.find(ticket);
    if (requested == nullptr) {
      continue;
    }
    needed_until_ = context_.now() + kWindowsKeptReady * shared_.options.timestamp_window;
    if (const std::optional<mvcc::Timestamp> last = take(*requested, has_waited_for_window)) {
      if (requested->caller) {
        shared_.member_calls.respond(*requested->caller, *last);
      }
      calls_.finish(*requested, *last);
    } else if (shared_.range_table.is_leader()) {
      timer_.arm_no_later_than(context_.now() + std::chrono::milliseconds(1) +
                               (is_reserving_window_ ? shared_.options.timestamp_window / 16 : Duration()));
      break;
    } else {
      give_back(ticket);
    }
  }
  keep_window();
}

std::optional<mvcc::Timestamp> TimestampOracle::take(const PendingRequest& requested, bool has_waited_for_window) {
  const TimestampWindow& window = shared_.state().timestamp_window;
  if (requested.floor != 0 && knows_other_clocks() && time_ms() <= mvcc::physical_ms_of(requested.floor)) {
    set_time(duration_of_ms(mvcc::physical_ms_of(requested.floor) + 1));
  }
  if (!holds_window() || !knows_other_clocks()) {
    return std::nullopt;
  }
  // If committing a timestamp window to the log takes longer than the window lasts, every window has expired by the
  // time it is committed. So the calls that waited for a window use it even if it has expired.
  const std::uint64_t now_ms = has_waited_for_window ? std::min(time_ms(), window.end_ms - 1) : time_ms();
  mvcc::Timestamp first = std::max({highest_ + 1, requested.floor + 1, shared_.state().txn_safe_point,
                                    mvcc::timestamp_at(std::max(now_ms, window.begin_ms))});
  if (mvcc::physical_ms_of(first + requested.count - 1) != mvcc::physical_ms_of(first)) {
    first = mvcc::timestamp_at(mvcc::physical_ms_of(first) + 1);
  }
  const std::uint64_t first_ms = mvcc::physical_ms_of(first);
  const bool is_beyond = first_ms >= window.end_ms;
  const bool outruns_time = first_ms > time_ms() + whole_ms(shared_.options.timestamp_window / 4);
  if (is_beyond || outruns_time) {
    return std::nullopt;
  }
  shared_.counts.timestamps += requested.count;
  highest_ = first + requested.count - 1;
  return highest_;
}

// ---- the window ---------------------------------------------------------------------------------------------

bool TimestampOracle::holds_window() const {
  const TimestampWindow& window = shared_.state().timestamp_window;
  return window.holder == context_.self && window.incarnation == context_.incarnation;
}

void TimestampOracle::on_timer(std::uint64_t) {
  if (std::exchange(leader_, shared_.range_table.leader()) != shared_.range_table.leader()) {
    calls_.sweep();
  }
  serve(/*has_waited_for_window=*/false);
}

void TimestampOracle::keep_window() {
  if (is_reserving_window_ || context_.pending_calls.is_stopped() || !shared_.range_table.is_leader()) {
    return;
  }
  const bool is_unneeded = context_.now() >= needed_until_ || (confirmed_.empty() && !holds_window());
  if (is_unneeded || !knows_other_clocks()) {
    return;
  }
  const Duration now = time();
  const Duration left =
      duration_of_ms(shared_.state().timestamp_window.end_ms) - now - shared_.options.timestamp_window / 2;
  if (holds_window() && left > Duration()) {
    timer_.arm_no_later_than(context_.now() + std::max<Duration>(left, std::chrono::milliseconds(1)));
    return;
  }
  is_reserving_window_ = true;
  ++shared_.counts.windows;
  set_time(now);
  const ReserveWindow take{context_.self, context_.incarnation,
                           std::max(time_ms(), shared_.state().timestamp_window.time_ms),
                           std::max<std::uint64_t>(whole_ms(shared_.options.timestamp_window), 2)};
  shared_.range_table.propose(TransactionCommand(take),
                              service::ResponseCallback::to<&TimestampOracle::on_window>(this));
}

void TimestampOracle::on_window(std::uint64_t, const service::Response& response) {
  is_reserving_window_ = false;
  if (response.outcome == service::Outcome::ok) {
    serve(/*has_waited_for_window=*/true);
  } else {
    timer_.arm_no_later_than(context_.now() + context_.election_timeout / 20);
  }
}

// ---- the time -----------------------------------------------------------------------------------------------

std::uint64_t TimestampOracle::time_ms() const {
  return static_cast<std::uint64_t>(time() / std::chrono::milliseconds(1));
}

WallTime TimestampOracle::wall() const { return context_.clock.majority_time().earliest; }

bool TimestampOracle::knows_other_clocks() const { return context_.clock.majority_time().has_majority; }

Duration TimestampOracle::lead() const {
  const auto end_ms = static_cast<std::int64_t>(std::min(shared_.state().timestamp_window.end_ms, kLastTimeMs));
  const env::MajorityTime now = context_.clock.majority_time();
  const std::int64_t lead_ms = end_ms - now.latest.unix_ms;
  return now.has_majority && lead_ms > 0 ? duration_of_ms(static_cast<std::uint64_t>(lead_ms)) : Duration();
}

/// Sets the cluster's time. Until this node is registered in the range table, the time is marked as untrusted, because
/// it may come from an arbitrarily old timestamp window that log replay has just applied.
void TimestampOracle::set_time(Duration time) {
  clock_.set(time, context_.now(), is_registered_ ? kWindowsUntilIdle * shared_.options.timestamp_window : Duration());
}

void TimestampOracle::on_range_table_changed() {
  const TimestampWindow& window = shared_.state().timestamp_window;
  if (window != seen_) {
    if (holds_window() && seen_.begin_ms != window.begin_ms) {
      context_.trace("transactions.window_taken_over", RangeId(), window.begin_ms);
    }
    seen_ = window;
    const Duration reported = duration_of_ms(window.time_ms);
    if (!holds_window() || reported > time()) {
      set_time(reported);
    }
  }
  if (leader_ != shared_.range_table.leader()) {
    timer_.arm_no_later_than(context_.now());
  }
}

}  // namespace quorate::ranges
