#pragma once
// Resolves locks on the server side: it checks each lock's primary key, and commits or rolls back the lock (Peng and
// Dabek, "Large-scale Incremental Processing", 2.2). It runs on any node.
//
// Invariant: a prewritten lock is always resolved with the outcome of its primary.
// Owned by Transactions, on the loop.

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "ranges/transactions/timestamp_oracle.h"

namespace quorate::ranges {

class LockResolver {
 public:
  using To = Callback<const Result<bool>&>;
  enum class Ends : std::uint8_t {
    expired,  ///< roll back only expired transactions; live ones keep their locks
    all,      ///< roll back live transactions too; used for locks below the transaction safe point
  };

  LockResolver(TransactionContext& shared, TimestampOracle& oracle) : shared_(shared), oracle_(oracle) {}

  /// See Transactions::resolve().
  Ticket resolve(std::vector<mvcc::Lock> locks, Ends ends, Instant deadline, To to);

 private:
  struct Resolving {
    std::vector<mvcc::Lock> locks{};             ///< the remaining locks, processed from the back
    mvcc::Timestamp now = 0;                     ///< the time against which TTLs are checked; 0: not known yet
    std::optional<mvcc::Timestamp> commit_ts{};  ///< outcome of the transaction of `locks.back()`; 0: rolled back
    std::size_t sent = 0;                        ///< how many of the last `locks` the pending write resolves
    bool is_paused = false;
    bool has_left_some = false;
    std::string reason = "no timestamp was received, or too many calls are pending";
  };
  using Calls = service::PendingCalls<Resolving, Result<bool>>;

  void on_timestamp(std::uint64_t ticket, const Result<mvcc::Timestamp>& now);
  void proceed(Calls::Call& call);
  [[nodiscard]] mvcc::Operation write_for(Resolving& call, const Descriptor& range) const;
  void on_status(std::uint64_t ticket, const Reply& reply);
  void on_written(std::uint64_t ticket, const Reply& reply);
  void on_sweep(std::uint64_t, Calls::Call& call, CallStatus status);

  TransactionContext& shared_;
  TimestampOracle& oracle_;
  Calls calls_{shared_.call_options(), Calls::OnSweep::to<&LockResolver::on_sweep>(this)};
};

}  // namespace quorate::ranges
