#pragma once
// A table of calls that a component has accepted and not yet completed. Each call has a ticket, the component's state,
// a completion callback and a deadline. One timer sweeps the table, and runs only while calls wait.
//
//   add() --> pending --finish()--> complete --end of the loop iteration--> callback
//                +------pass()--------------------------------------------> callback
//
// Invariants:
//   1. A callback is called at most once, and never after abandon().
//   2. The owner ends every call. The table notifies it of a timeout, an exceeded limit or a shutdown.
//   3. A call stays at its address until it leaves the table.
// Owned by its component, on the loop. After finish() it must outlive the loop iteration, or the loop must end with it.

#include <algorithm>
#include <array>
#include <cstddef>
#include <cstdint>
#include <iterator>
#include <map>
#include <optional>
#include <utility>
#include <vector>

#include "base/assert.h"
#include "base/callback.h"
#include "base/time.h"
#include "env/clock.h"
#include "env/timer.h"
#include "service/request_budget.h"
#include "service/response.h"

namespace quorate::service {

/// Combines several PendingCalls tables that issue tickets to the same callers. The low bits of a ticket identify its
/// table.
class CallRegistry {
 public:
  class Table {
   public:
    virtual ~Table() = default;
    virtual void abandon(Ticket ticket) = 0;
    [[nodiscard]] virtual bool delays_stop() const = 0;
    virtual void shut_down() = 0;
  };
  static constexpr Ticket kMaxTables = 16;

  /// Registers a table and returns its number. Register a component's table after the tables of the components that it
  /// calls, because shutdown runs in reverse order.
  [[nodiscard]] Ticket add(Table& table) {
    QUORATE_ASSERT(last_table_ + 1 < kMaxTables, "a ticket has room for the number of its table", last_table_);
    tables_[++last_table_] = &table;
    return last_table_;
  }
  void remove(Ticket any_of_table) { tables_[any_of_table % kMaxTables] = nullptr; }
  /// Returns a unique id that differs from the ticket of every call in every table.
  [[nodiscard]] std::uint64_t new_id() { return last_id_ += kMaxTables; }

  void abandon(Ticket ticket) {
    if (Table* table = tables_[ticket % kMaxTables]; table != nullptr) {
      table->abandon(ticket);
    }
  }
  [[nodiscard]] bool delays_stop() const {
    return std::ranges::any_of(tables_, [](const Table* table) { return table != nullptr && table->delays_stop(); });
  }
  /// Shuts down the tables in reverse order of registration, so that callers stop before the components that they call.
  void shut_down() {
    is_stopped_ = true;
    for (Ticket number = last_table_; number > 0; --number) {
      if (tables_[number] != nullptr) {
        tables_[number]->shut_down();
      }
    }
  }
  [[nodiscard]] bool is_stopped() const { return is_stopped_; }

 private:
  /// Indexed by ticket % kMaxTables. Slot 0 stays empty, because the ids from new_id() map to it.
  std::array<Table*, kMaxTables> tables_{};
  Ticket last_table_ = 0;
  std::uint64_t last_id_ = 0;
  bool is_stopped_ = false;
};

/// Options of a PendingCalls table. The objects that they refer to must outlive the table.
struct CallOptions {
  const env::Clock& clock;
  env::Loop& loop;
  std::optional<Duration> timeout{};  ///< caps each call's deadline
  Duration sweep_interval{};          ///< time between deadline checks; 0: check only as scheduled by sweep_at()
  /// Deadlines are checked only in periodic sweeps. If true, a call times out in the last sweep before its deadline; if
  /// false, in the first sweep at or after it.
  bool times_out_early = false;
  std::size_t max_calls = SIZE_MAX;
  std::size_t max_bytes = SIZE_MAX;
  RequestBudget* budget = nullptr;  ///< a further limit, shared with other tables
  CallRegistry* registry = nullptr;
  bool delays_stop = false;  ///< a graceful stop waits for these calls: CallRegistry::delays_stop()
};

enum class CallStatus : std::uint8_t {
  pending,
  timed_out,
  rejected,  ///< the new call exceeds a limit
  stopped,   ///< the table is shut down
};

/// A table of calls that wait for a response. `To` is the type of the completion callback, which takes a `const
/// Response&`. A callback may be empty.
template <class State, class Response, class To = Callback<const Response&>>
class PendingCalls final : public CallRegistry::Table {
 public:
  struct Call : State {
    Ticket ticket = 0;
    To to{};
    Instant began{};
    Instant deadline{};
    std::size_t bytes = 0;
    bool is_complete = false;
  };
  struct Added {
    Ticket ticket;
    Call* call;  ///< null if the call was not accepted
  };
  using OnSweep = Callback<Call&, CallStatus>;
  using OnAbandon = Callback<Call&>;

  /// Each sweep calls `on_sweep` for every pending call, oldest first. `on_sweep` is also called for a call that add()
  /// does not accept, and must end that call. Without `on_abandon`, an abandoned call is erased. If `on_abandon` is
  /// set, it is called instead, and the owner must end the call.
  PendingCalls(const CallOptions& options, OnSweep on_sweep, OnAbandon on_abandon = {})
      : options_(options),
        on_sweep_(on_sweep),
        on_abandon_(on_abandon),
        timer_(options.loop, Callback<>::to<&PendingCalls::sweep>(this)) {
    if (options_.registry != nullptr) {
      last_ticket_ = options_.registry->add(*this);
    }
    if (options_.budget != nullptr) {
      ++options_.budget->groups;
    }
  }
  ~PendingCalls() override {
    if (options_.registry != nullptr) {
      options_.registry->remove(last_ticket_);
    }
    if (options_.budget != nullptr) {
      --options_.budget->groups;
      options_.budget->bytes -= bytes_;
    }
  }

  // ---- new calls

  /// Adds a call. `bytes` is its memory use, which counts toward the limits.
  Added add(State state, Instant deadline, To to, std::size_t bytes = 0) {
    const bool fits = calls_.size() < options_.max_calls && bytes_ + bytes <= options_.max_bytes &&
                      (options_.budget == nullptr || options_.budget->admits(bytes_, bytes));
    Call& call = insert(std::move(state), deadline, std::move(to));
    const Ticket ticket = call.ticket;
    if (is_stopped_ || !fits) {
      on_sweep_(call, is_stopped_ ? CallStatus::stopped : CallStatus::rejected);
      return {ticket, nullptr};
    }
    add_bytes(call, bytes);
    sweep_later(call.began);
    return {ticket, &call};
  }
  /// Completes a call without starting it, at the end of this loop iteration.
  Ticket refuse(To to, Response response) {
    Call& call = insert(State(), Instant::max(), std::move(to));
    finish(call, std::move(response));
    return call.ticket;
  }
  /// Charges more memory to the call, without checking the limits.
  void add_bytes(Call& call, std::size_t bytes) {
    call.bytes += bytes;
    bytes_ += bytes;
    if (options_.budget != nullptr) {
      options_.budget->bytes += bytes;
    }
  }

  // ---- pending calls

  /// Returns the pending call with this ticket; null if the call has ended.
  [[nodiscard]] Call* find(Ticket ticket) {
    const auto found = calls_.find(ticket);
    return found == calls_.end() || found->second.is_complete ? nullptr : &found->second;
  }
  [[nodiscard]] Call& at(Ticket ticket) {
    Call* call = find(ticket);
    QUORATE_ASSERT(call != nullptr, "the call is pending", ticket);
    return *call;
  }
  template <class Predicate>
  [[nodiscard]] bool any_of(Predicate is_so) const {
    return std::ranges::any_of(calls_, [&](const auto& one) { return !one.second.is_complete && is_so(one.second); });
  }
  /// Visits all calls, oldest first. `visit` may end any call, and may add new ones, which are not visited.
  template <class Visit>
  void for_each(Visit visit) {
    const Ticket last = last_ticket_;
    for (auto one = calls_.begin(); one != calls_.end() && one->first <= last;) {
      const Ticket ticket = one->first;
      const std::uint64_t removals = removals_;
      if (!one->second.is_complete) {
        visit(one->second);
      }
      one = removals == removals_ ? std::next(one) : calls_.upper_bound(ticket);
    }
  }
  /// size() and bytes() include finished calls whose responses will be delivered at the end of the loop iteration.
  [[nodiscard]] std::size_t size() const { return calls_.size(); }
  [[nodiscard]] std::size_t bytes() const { return bytes_; }
  [[nodiscard]] bool has_undelivered_responses() const { return !responses_.empty(); }
  [[nodiscard]] bool delays_stop() const override { return options_.delays_stop && !calls_.empty(); }

  // ---- ending a call. Each function does nothing if the call has ended.

  /// Completes the call. Callbacks run in order at the end of this loop iteration, never inside this function.
  void finish(Call& call, Response response) {
    if (!std::exchange(call.is_complete, true)) {
      if (responses_.empty()) {
        options_.loop.defer(Callback<>::to<&PendingCalls::deliver>(this));
      }
      responses_.emplace_back(call.ticket, std::move(response));
    }
  }
  /// Like finish(), but runs the call's callback immediately. Use it only if the code that started the call is not on
  /// the stack, or allows reentrancy.
  void pass(Ticket ticket, const Response& response) {
    if (const auto found = calls_.find(ticket); found != calls_.end() && !found->second.is_complete) {
      call_back(found, response);
    }
  }
  /// Cancels the call: its callback will not run, even if the response is already queued.
  void abandon(Ticket ticket) override {
    if (Call* call = on_abandon_ ? find(ticket) : nullptr; call != nullptr) {
      call->to = To();
      on_abandon_(*call);
    } else {
      erase(ticket);
    }
  }
  /// Removes the call without a response.
  void erase(Ticket ticket) {
    if (const auto found = calls_.find(ticket); found != calls_.end()) {
      extract(found);
    }
  }
  /// Ends the pending calls with CallStatus::stopped, and delivers all responses now. Later calls are refused.
  /// A callback must not resubmit its call at once, or this function never returns: the new call is refused, and that
  /// response runs the callback again.
  void shut_down() override {
    is_stopped_ = true;
    sweep();
    while (!responses_.empty()) {
      deliver(0);
    }
  }

  // ---- sweeps

  void sweep(std::uint64_t = 0) {
    const Instant now = options_.clock.now();
    for_each([&](Call& call) {
      const bool is_late =
          options_.times_out_early ? call.deadline < now + options_.sweep_interval : call.deadline <= now;
      CallStatus call_status = CallStatus::pending;
      if (is_stopped_) {
        call_status = CallStatus::stopped;
      } else if (is_late) {
        call_status = CallStatus::timed_out;
      }
      on_sweep_(call, call_status);
    });
    sweep_later(now);
  }
  /// Schedules a sweep for `time` at the latest. Never sweeps synchronously.
  void sweep_at(Instant time) {
    if (!calls_.empty()) {
      timer_.arm_no_later_than(time);
    }
  }

 private:
  using Calls = std::map<Ticket, Call>;

  Call& insert(State&& state, Instant deadline, To&& to) {
    const Instant now = options_.clock.now();
    last_ticket_ += CallRegistry::kMaxTables;
    Call call{std::move(state), last_ticket_, std::move(to), now,
              options_.timeout ? std::min(deadline, now + *options_.timeout) : deadline};
    return calls_.emplace_hint(calls_.end(), last_ticket_, std::move(call))->second;
  }
  typename Calls::node_type extract(typename Calls::iterator call) {
    ++removals_;
    bytes_ -= call->second.bytes;
    if (options_.budget != nullptr) {
      options_.budget->bytes -= call->second.bytes;
    }
    return calls_.extract(call);
  }
  /// Removes the call from the table before invoking its callback, which may start new calls. The call stays alive
  /// meanwhile, so `response` may refer to its state.
  void call_back(typename Calls::iterator call, const Response& response) {
    if (auto ended = extract(call); ended.mapped().to) {
      ended.mapped().to(response);
    }
  }
  void deliver(std::uint64_t) {
    std::vector<std::pair<Ticket, Response>> responses = std::exchange(responses_, {});
    for (const auto& [ticket, response] : responses) {
      if (const auto found = calls_.find(ticket); found != calls_.end()) {
        call_back(found, response);
      }
    }
    if (responses_.empty()) {
      responses.clear();
      responses_ = std::move(responses);  // keeps its memory
    }
  }
  void sweep_later(Instant now) {
    if (options_.sweep_interval > Duration()) {
      sweep_at(now + options_.sweep_interval);
    }
  }

  const CallOptions options_;
  const OnSweep on_sweep_;
  const OnAbandon on_abandon_;
  Calls calls_;
  std::vector<std::pair<Ticket, Response>> responses_;
  Ticket last_ticket_ = 0;  ///< the last ticket issued; its low bits identify this table in the CallRegistry
  std::size_t bytes_ = 0;
  std::uint64_t removals_ = 0;  ///< tells for_each() that its iterator may be invalid
  bool is_stopped_ = false;
  env::Timer timer_;
};

}  // namespace quorate::service
