#pragma once
// A stage of each request. It rejects timestamps in the future and below the safe point. For a ResolveLock or a
// PessimisticRollback that lists no keys, it scans the locks page by page, and issues a write for each page's keys.
//
// The range table stores the window of timestamps that the oracle has reserved. A timestamp in that window is accepted
// without asking the oracle, although it may not have been issued yet. So a bogus timestamp that is accepted is at most
// one window ahead. A timestamp beyond the window is compared with a fresh one from the oracle.
// Owned by Transactions, on the loop.

#include <cstdint>

#include "ranges/transactions/replica_reads.h"

namespace quorate::ranges {

class TimestampCheck {
 public:
  TimestampCheck(TransactionContext& shared, TimestampOracle& oracle, ReplicaReads& next)
      : shared_(shared), oracle_(oracle), next_(next) {}

  /// Checks the request's timestamps, and passes it to the next stage. For the arguments, see Transactions::submit().
  Ticket submit(Request request, Instant deadline, ReplyCallback to, Duration lock_wait);

 private:
  struct Held {
    Request request{};
    Duration lock_wait{};
    Ticket inner = 0;  ///< the pending sub-call, such as a timestamp request or a lock scan; 0 if none yet
    Buffer from{};     ///< where the next page of locks begins
    bool is_last_page = false;
  };
  using Calls = service::PendingCalls<Held, Reply>;

  [[nodiscard]] bool is_surely_reached(const mvcc::Operation& operation) const;
  /// Returns the request's timestamp if it is too old for the GC safe point; otherwise 0.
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
  ReplicaReads& next_;
  Calls calls_{shared_.call_options(), Calls::OnSweep::to<&TimestampCheck::on_sweep>(this),
               Calls::OnAbandon::to<&TimestampCheck::on_abandon>(this)};
};

}  // namespace quorate::ranges
