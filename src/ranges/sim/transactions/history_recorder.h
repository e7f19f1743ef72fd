#pragma once
// Reports each reply to the checker, even if no client waits for it any more. It counts the events of transactions
// (`sim.` trace points), and fails the run at a violation.
//
// Owned by the clients.

#include <string>
#include <string_view>
#include <vector>

#include "ranges/sim/range_observer.h"
#include "ranges/sim/transactions/checker.h"

namespace quorate::ranges::simulated {

using Keys = std::vector<std::string>;

/// The timestamp of a snapshot read; 0 for other operations.
[[nodiscard]] Timestamp read_ts_of(const mvcc::Operation& operation);

/// The keys that transactions use, ascending.
[[nodiscard]] const Keys& transaction_keys();

/// An interval that has none of transaction_keys(), and that a TableClient restores and destroys.
struct Table {
  Keys keys;        ///< ascending
  std::string end;  ///< exclusive; empty means unbounded
};
[[nodiscard]] const std::vector<Table>& tables();

class HistoryRecorder {
 public:
  using Before = TransactionChecker::Before;

  HistoryRecorder(Cluster& cluster, TransactionChecker& checker) : cluster_(cluster), checker_(checker) {}

  /// Called when a write is applied for the first time, on any replica. The write may come from a client or from a
  /// server.
  void on_command_applied(const mvcc::Operation& operation, const Reply& reply);
  /// Called when a server responds to a request that was made for `range`.
  void on_completed(const Before& before, const Descriptor& range, const mvcc::Operation& operation,
                    const Reply& reply);
  /// Reads the safe point from the range tables of all servers.
  void poll_range_tables();

 private:
  void take_errors(const Before& before, const mvcc::Operation& operation, const mvcc::Reply& reply);
  /// Reports the outcomes and locks that the reply implies to the checker. Call it only if the operation succeeded.
  void take_outcomes(const Before& before, const mvcc::Operation& operation, const mvcc::Reply& reply);
  void take_scan(const Before& before, const Descriptor& range, const mvcc::Scan& scan, const mvcc::Reply& reply);
  /// Checks the rows that a read returned. `keys` are the keys that it covered, in the order in which it read them.
  void take_rows(const Before& before, const mvcc::Snapshot& snapshot, const Keys& keys, bool has_values,
                 const mvcc::Reply& reply);
  void take_commit(Timestamp start_ts, Timestamp commit_ts, std::string_view trace_point);
  void take_safe_point(Timestamp safe_point);

  Cluster& cluster_;
  TransactionChecker& checker_;
  /// The last value at which a service safe point held back the transaction safe point.
  Timestamp blocked_txn_safe_point_ = 0;
};

}  // namespace quorate::ranges::simulated
