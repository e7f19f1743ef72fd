#pragma once
// The first stage of each request. It resolves an expired async commit for a client that cannot do so itself.
//
// Only client-go checks the secondary keys of an async commit correctly. Other clients would wait for its locks
// forever, or roll back its primary with Cleanup although the transaction is committed. So if such a client finds an
// expired async commit lock, this stage resolves that lock, and repeats the request. Owned by Transactions, on the
// loop.

#include <cstdint>

#include "ranges/transactions/lock_resolver.h"
#include "ranges/transactions/timestamp_check.h"

namespace quorate::ranges {

class AsyncCommitRecovery {
 public:
  AsyncCommitRecovery(TransactionContext& shared, LockResolver& resolver, TimestampCheck& next)
      : shared_(shared), resolver_(resolver), next_(next) {}

  /// For the arguments, see Transactions::submit().
  Ticket submit(Request request, Instant deadline, ReplyCallback to, Duration lock_wait);

 private:
  struct Held {
    Request request{};
    mvcc::Timestamp now = 0;  ///< the client's time, against which the lock's TTL is checked
    bool is_submitted = false;
  };
  using Calls = service::PendingCalls<Held, Reply>;

  void ask(Calls::Call& call);
  void on_reply(std::uint64_t ticket, const Reply& reply);
  void on_resolved(std::uint64_t ticket, const Result<bool>& is_resolved);
  void on_sweep(std::uint64_t, Calls::Call& call, CallStatus status);

  TransactionContext& shared_;
  LockResolver& resolver_;
  TimestampCheck& next_;
  Calls calls_{shared_.call_options(), Calls::OnSweep::to<&AsyncCommitRecovery::on_sweep>(this)};
};

}  // namespace quorate::ranges
