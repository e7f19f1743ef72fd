#include "ranges/transactions/oracle.h"

#include <algorithm>
#include <chrono>
#include <string>
#include <utility>

#include "base/injected_bug.h"

namespace quorate::ranges {
namespace {

/// After the last call, the window is extended for so many of its lengths. client-go asks every 2 s.
constexpr int kWindowsKeptReady = 5;
/// If no window was taken for so many lengths, no client is in a transaction. Then the time may jump.
constexpr int kWindowsUntilIdle = 60;
constexpr int kAsksPerElectionTimeout = 4;

}  // namespace

// ---- calls --------------------------------------------------------------------------------------------------

Ticket Oracle::ask(std::uint32_t count, mvcc::Timestamp floor, Instant deadline, TimestampTo to) {
  if (count == 0 || count > kMostTimestamps) {
    return calls_.refuse(to, fail(ErrorCode::invalid, "count is " + std::to_string(count) + "; it must be 1 to " +
                                                          std::to_string(kMostTimestamps)));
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

void Oracle::on_ask(NodeId from, const AskTimestamps& ask) {
  if (!shared_.directory.is_leader() || ask.count == 0 || ask.count > kMostTimestamps) {
    return;
  }
  const Asked asked{.count = ask.count, .floor = ask.floor, .from = from, .call = ask.call};
  if (Calls::Call* call = calls_.add(asked, Instant::max(), {}).call; call != nullptr) {
    place(*call);
  }
}

void Oracle::on_give(const GiveTimestamps& give) {
  if (give.call.incarnation == context_.incarnation) {
    highest_ = std::max(highest_, give.last);
    if (Calls::Call* call = calls_.find(give.call.ticket); call != nullptr) {
      calls_.finish(*call, give.last);
    }
  }
}

void Oracle::place(Calls::Call& asked) {
  const NodeId leader = shared_.directory.leader();
  if (shared_.directory.is_leader()) {
    asked.is_served_here = true;
    if (next_round_.empty()) {
      context_.loop.defer(Callback<>::to<&Oracle::begin_round>(this));
    }
    next_round_.push_back(asked.ticket);
  } else if (!asked.from.is_none()) {
    calls_.erase(asked.ticket);  // its node asks the next leader
  } else if (leader != asked.sent_to ||
             context_.now() >= asked.sent_at + context_.election_timeout / kAsksPerElectionTimeout) {
    const AskTimestamps ask{{context_.incarnation, asked.ticket}, asked.count, asked.floor};
    asked.sent_to = leader != context_.self && shared_.send(leader, ask) ? leader : NodeId();
    asked.sent_at = context_.now();
  }
}

void Oracle::on_sweep(std::uint64_t, Calls::Call& call, CallStatus status) {
  if (status != CallStatus::pending) {
    calls_.finish(
        call, fail(ErrorCode::busy, status == CallStatus::stopped ? "this node stops"
                                                                  : "no timestamp: the directory has no leader or no "
                                                                    "majority, or too many calls wait"));
  } else if (!call.is_served_here) {
    place(call);
  }
}

// ---- rounds -------------------------------------------------------------------------------------------------

void Oracle::begin_round(std::uint64_t) {
  const std::uint64_t round = ++shared_.counts.timestamp_rounds;
  rounds_[round] = std::exchange(next_round_, {});
  if (QUORATE_INJECTED_BUG(timestamp_without_round) && holds_window()) {
    on_round(round, {});
    return;
  }
  shared_.directory.read({}, Instant::max(), service::AnswerTo::to<&Oracle::on_round>(this, round));
}

void Oracle::on_round(std::uint64_t round, const service::Answer& answer) {
  const auto tickets = rounds_.extract(round);
  for (const Ticket ticket : tickets.mapped()) {
    if (answer.outcome == service::Outcome::ok) {
      confirmed_.push_back(ticket);
    } else {
      give_back(ticket);
    }
  }
  serve(/*has_waited_for_window=*/false);
}

/// The next sweep places it again.
void Oracle::give_back(Ticket ticket) {
  if (Asked* asked = calls_.find(ticket); asked != nullptr) {
    asked->is_served_here = false;
  }
}

void Oracle::serve(bool has_waited_for_window) {
  for (; !confirmed_.empty(); confirmed_.pop_front()) {
    const Ticket ticket = confirmed_.front();
    Calls::Call* asked = calls_.find(ticket);
    if (asked == nullptr) {
      continue;
    }
    needed_until_ = context_.now() + kWindowsKeptReady * shared_.options.window;
    if (const std::optional<mvcc::Timestamp> last = take(*asked, has_waited_for_window)) {
      if (!asked->from.is_none()) {
        shared_.send(asked->from, GiveTimestamps{asked->call, *last});
      }
      calls_.finish(*asked, *last);
    } else if (shared_.directory.is_leader()) {
      timer_.arm_no_later_than(context_.now() + std::chrono::milliseconds(1) +
                               (is_taking_window_ ? shared_.options.window / 16 : Duration()));
      break;
    } else {
      give_back(ticket);
    }
  }
  keep_window();
}

std::optional<mvcc::Timestamp> Oracle::take(const Asked& asked, bool has_waited_for_window) {
  const Window& window = shared_.state().window;
  if (asked.floor != 0 && knows_other_clocks() && time_ms() <= mvcc::physical_ms_of(asked.floor)) {
    set_time(duration_of_ms(mvcc::physical_ms_of(asked.floor) + 1));
  }
  if (!holds_window() || !knows_other_clocks()) {
    return std::nullopt;
  }
  // If a write takes longer than a window, each window is over when it comes. It still serves those that have waited.
  const std::uint64_t now_ms = has_waited_for_window ? std::min(time_ms(), window.end_ms - 1) : time_ms();
  mvcc::Timestamp first = std::max(
      {highest_ + 1, asked.floor + 1, shared_.state().fence, mvcc::timestamp_at(std::max(now_ms, window.begin_ms))});
  if (mvcc::physical_ms_of(first + asked.count - 1) != mvcc::physical_ms_of(first)) {
    first = mvcc::timestamp_at(mvcc::physical_ms_of(first) + 1);
  }
  const std::uint64_t first_ms = mvcc::physical_ms_of(first);
  const bool is_beyond = first_ms >= window.end_ms && !QUORATE_INJECTED_BUG(timestamp_beyond_window);
  const bool outruns_time = first_ms > time_ms() + whole_ms(shared_.options.window / 4);
  if (is_beyond || outruns_time) {
    return std::nullopt;
  }
  shared_.counts.timestamps += asked.count;
  highest_ = first + asked.count - 1;
  return highest_;
}

// ---- the window ---------------------------------------------------------------------------------------------

bool Oracle::holds_window() const {
  const Window& window = shared_.state().window;
  return window.holder == context_.self && window.incarnation == context_.incarnation;
}

void Oracle::on_timer(std::uint64_t) {
  if (std::exchange(leader_, shared_.directory.leader()) != shared_.directory.leader()) {
    calls_.sweep();
  }
  serve(/*has_waited_for_window=*/false);
}

void Oracle::keep_window() {
  if (is_taking_window_ || context_.pending_calls.is_stopped() || !shared_.directory.is_leader() ||
      context_.now() >= needed_until_ || (confirmed_.empty() && !holds_window()) || !knows_other_clocks()) {
    return;
  }
  const Duration now = time();
  const Duration left = duration_of_ms(shared_.state().window.end_ms) - now - shared_.options.window / 2;
  if (holds_window() && left > Duration()) {
    timer_.arm_no_later_than(context_.now() + std::max<Duration>(left, std::chrono::milliseconds(1)));
    return;
  }
  is_taking_window_ = true;
  ++shared_.counts.windows;
  set_time(now);
  const TakeWindow take{context_.self, context_.incarnation, std::max(time_ms(), shared_.state().window.time_ms),
                        std::max<std::uint64_t>(whole_ms(shared_.options.window), 2)};
  shared_.directory.execute(TransactionCommand(take), service::AnswerTo::to<&Oracle::on_window>(this));
}

void Oracle::on_window(std::uint64_t, const service::Answer& answer) {
  is_taking_window_ = false;
  if (answer.outcome == service::Outcome::ok) {
    serve(/*has_waited_for_window=*/true);
  } else {
    timer_.arm_no_later_than(context_.now() + context_.election_timeout / 20);
  }
}

// ---- the time -----------------------------------------------------------------------------------------------

std::uint64_t Oracle::time_ms() const { return static_cast<std::uint64_t>(time() / std::chrono::milliseconds(1)); }

WallTime Oracle::wall() const {
  const Instant now = context_.now();
  const WallTime own = context_.clock.wall();
  if (agreed_.observe(now, own)) {
    std::vector<std::int64_t> offsets_ms;
    for (const peer::LinkStatus& link : context_.node.host().links()) {
      if (link.up && link.clock_offset) {
        offsets_ms.push_back(*link.clock_offset / std::chrono::milliseconds(1));
      }
    }
    const GroupId directory = directory_group(context_.options.kind);
    if (!offsets_ms.empty() ||
        (context_.node.host().has_group(directory) &&
         context_.node.host().status(directory).membership.voters == std::vector{context_.self})) {
      agreed_.compare(now, std::move(offsets_ms));
    }
  }
  return QUORATE_INJECTED_BUG(timestamps_follow_one_clock) ? own : agreed_.time(now, own);
}

bool Oracle::knows_other_clocks() const {
  static_cast<void>(wall());
  return agreed_.is_compared();
}

Duration Oracle::lead() const {
  const auto end_ms = static_cast<std::int64_t>(std::min(shared_.state().window.end_ms, kLastTimeMs));
  return knows_other_clocks() ? duration_of_ms(static_cast<std::uint64_t>(agreed_.lead_ms(context_.now(), end_ms)))
                              : Duration();
}

/// Until the node is registered, it may replay windows of any age.
void Oracle::set_time(Duration time) {
  clock_.set(time, context_.now(), is_registered_ ? kWindowsUntilIdle * shared_.options.window : Duration());
}

void Oracle::on_directory_changed() {
  const Window& window = shared_.state().window;
  if (window != seen_) {
    if (holds_window() && seen_.begin_ms != window.begin_ms) {
      context_.trace("transactions.window_taken_over", RangeId(), window.begin_ms);
    }
    seen_ = window;
    const Duration told = duration_of_ms(window.time_ms);
    if (!holds_window() || told > time()) {
      set_time(told);
    }
  }
  if (leader_ != shared_.directory.leader()) {
    timer_.arm_no_later_than(context_.now());
  }
}

}  // namespace quorate::ranges
