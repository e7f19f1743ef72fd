#pragma once
// Resolves locks on the server side: it checks each lock's primary key, and commits or rolls back the lock (Peng and
// Dabek, "Large-scale Incremental Processing", 2.2). It runs on any node.
//
// Invariant: a prewritten lock is always resolved with the outcome of its primary. If the primary has an async commit
// lock, that outcome depends on whether all its secondary keys are prewritten.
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
  /// The progress of checking the secondary keys of an async commit.
  struct Secondaries {
    std::vector<Buffer> unchecked{};    ///< ascending; processed from the back
    mvcc::Timestamp min_commit_ts = 0;  ///< the highest one of the locks so far
  };
  struct Resolving {
    std::vector<mvcc::Lock> locks{};             ///< the remaining locks, processed from the back
    mvcc::Timestamp now = 0;                     ///< the time against which TTLs are checked; 0: not known yet
    std::optional<mvcc::Timestamp> commit_ts{};  ///< outcome of the transaction of `locks.back()`; 0: rolled back
    std::optional<Secondaries> secondaries{};    ///< set while they are checked for that transaction
    mvcc::Timestamp fallen_back = 0;             ///< an async commit that is known to have fallen back to two phases
    std::size_t sent = 0;  ///< how many of the last `locks` or secondaries the pending request has
    bool is_paused = false;
    bool has_left_some = false;
    std::string reason = "no timestamp was received, or too many calls are pending";
  };
  using Calls = service::PendingCalls<Resolving, Result<bool>>;

  void on_timestamp(std::uint64_t ticket, const Result<mvcc::Timestamp>& now);
  void proceed(Calls::Call& call);
  [[nodiscard]] mvcc::Operation write_for(Resolving& call, const Descriptor& range) const;
  [[nodiscard]] mvcc::Operation next_secondaries(Resolving& call, const Descriptor& range) const;
  void on_status(std::uint64_t ticket, const Reply& reply);
  void on_secondaries(std::uint64_t ticket, const Reply& reply);
  void on_written(std::uint64_t ticket, const Reply& reply);
  void on_sweep(std::uint64_t, Calls::Call& call, CallStatus status);

  TransactionContext& shared_;
  TimestampOracle& oracle_;
  Calls calls_{shared_.call_options(), Calls::OnSweep::to<&LockResolver::on_sweep>(this)};
};

}  // namespace quorate::ranges
