#pragma once
// The first stop of each request. It refuses timestamps in the future and below the safe point. It turns a
// Resolve or an Unlock without keys into pages of ScanLocks and of writes with keys.
//
// A timestamp within the directory's window passes without a message, although it may not be handed out yet. So a wrong
// one is at most a window ahead. Any other is compared with a new timestamp.
// Owned by Transactions, on the loop.

#include <cstdint>

#include "ranges/transactions/lock_wait_manager.h"

namespace quorate::ranges {

class TimestampCheck {
 public:
  TimestampCheck(TransactionContext& shared, TimestampOracle& oracle, LockWaitManager& next) : shared_(shared), oracle_(oracle), next_(next) {}

  /// See Transactions::submit().
  Ticket submit(Request request, Instant deadline, ReplyCallback to, Duration lock_wait);

 private:
  struct Held {
    Request request{};
    Duration lock_wait{};
    Ticket inner = 0;  ///< the call of another part that it waits for; 0: none yet
    Buffer from{};     ///< where the next page of locks begins
    bool is_last_page = false;
  };
  using Calls = service::PendingCalls<Held, Reply>;

  [[nodiscard]] bool is_surely_reached(const mvcc::Operation& operation) const;
  /// The timestamp for which the safe point refuses the request; 0: it does not.
  [[nodiscard]] mvcc::Timestamp too_old_timestamp_of(const Request& request) const;
  void on_timestamp(std::uint64_t ticket, const Result<mvcc::Timestamp>& now);
  void admit(Calls::Call& call);
  void scan_page(Calls::Call& call);
  void on_page(std::uint64_t ticket, const Reply& reply);
  void on_page_written(std::uint64_t ticket, const Reply& reply);
  void on_reply(std::uint64_t ticket, const Reply& reply) { calls_.pass(ticket, reply); }
  void on_sweep(std::uint64_t, Calls::Call& call, CallStatus status);
  void on_abandon(std::uint64_t, Calls::Call& call);

  TransactionContext& shared_;
  TimestampOracle& oracle_;
  LockWaitManager& next_;
  Calls calls_{shared_.call_options(), Calls::OnSweep::to<&TimestampCheck::on_sweep>(this),
               Calls::OnAbandon::to<&TimestampCheck::on_abandon>(this)};
};

}  // namespace quorate::ranges
