#pragma once
// The calls that one part has accepted and not answered yet, each with its state. One timer sweeps them.
//
// Invariants:
//   1. A call is answered once at most.
//   2. The number of calls and their bytes are bounded. A further call is late at once, and so is one after
//   shut_down().
// Owned by its part, on the loop.

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <map>
#include <utility>
#include <vector>

#include "ranges/transactions/shared.h"

namespace quorate::ranges {

template <class State, class Answer>
class Pending {
 public:
  using To = Callback<const Answer&>;
  struct Call : State {
    To to{};
    Instant deadline{};
    std::size_t bytes = 0;
  };
  /// `swept` is called for each call, twenty times in an election timeout. If the flag says that the call is late, the
  /// part ends it, unless another part is about to answer.
  Pending(Shared& shared, Callback<Ticket, Call&, bool> swept)
      : shared_(shared), context_(shared.context), swept_(swept) {}

  struct Added {
    Ticket ticket;
    Call* call;  ///< null: it was late at once
  };
  Added add(State state, Instant deadline, To to, std::size_t bytes = 0) {
    const Ticket ticket = context_.new_ticket();
    const Instant now = context_.now();
    const bool is_refused = shared_.is_stopped || bytes_ + bytes > kMostBytes ||
                            calls_.size() >= context_.node.options().service.max_pending_requests;
    Call call{std::move(state), to, std::min(deadline, now + context_.request_timeout), bytes};
    Call& added = calls_.emplace_hint(calls_.end(), ticket, std::move(call))->second;
    bytes_ += bytes;
    timer_.arm_no_later_than(now + interval());
    if (is_refused) {
      swept_(ticket, added, true);
    }
    return {ticket, is_refused ? nullptr : &added};
  }

  /// Null if it has ended.
  [[nodiscard]] Call* find(Ticket ticket) {
    const auto found = calls_.find(ticket);
    return found == calls_.end() ? nullptr : &found->second;
  }
  [[nodiscard]] bool is_empty() const { return calls_.empty() && answers_.empty(); }

  /// Ends the call, if it has not ended, and answers at the end of this loop iteration.
  void finish(Ticket ticket, Answer answer) {
    if (const To to = take(ticket)) {
      if (answers_.empty()) {
        context_.loop.defer(Callback<>::to<&Pending::deliver>(this));
      }
      answers_.emplace(ticket, std::pair(to, std::move(answer)));
    }
  }
  /// Like finish(), but answers at once. Only for the callback of another part, which is never inside a call.
  void pass(Ticket ticket, const Answer& answer) {
    if (const To to = take(ticket)) {
      to(answer);
    }
  }
  void abandon(Ticket ticket) {
    take(ticket);
    answers_.erase(ticket);
  }
  /// Call it after Shared::is_stopped is set.
  void shut_down() {
    sweep(0);
    deliver(0);
  }
  /// Calls `swept` for each call now.
  void sweep(std::uint64_t = 0) {
    const Instant next = context_.now() + interval();
    const Ticket last = context_.last_ticket;
    for (auto one = calls_.begin(); one != calls_.end() && one->first <= last;) {
      const Ticket ticket = one->first;
      swept_(ticket, one->second, shared_.is_stopped || one->second.deadline < next);
      one = calls_.upper_bound(ticket);
    }
    if (!calls_.empty()) {
      timer_.arm_no_later_than(next);
    }
  }

 private:
  static constexpr std::size_t kMostBytes = 64U << 20;

  [[nodiscard]] Duration interval() const { return context_.election_timeout / 20; }
  To take(Ticket ticket) {
    const auto call = calls_.extract(ticket);
    bytes_ -= call ? call.mapped().bytes : 0;
    return call ? call.mapped().to : To();
  }
  void deliver(std::uint64_t) {
    while (!answers_.empty()) {
      const auto answer = answers_.extract(answers_.begin());
      answer.mapped().first(answer.mapped().second);
    }
  }

  const Shared& shared_;
  Context& context_;
  const Callback<Ticket, Call&, bool> swept_;
  std::map<Ticket, Call> calls_;
  std::map<Ticket, std::pair<To, Answer>> answers_;
  std::size_t bytes_ = 0;
  env::Timer timer_{context_.loop, Callback<>::to<&Pending::sweep>(this)};
};

}  // namespace quorate::ranges
