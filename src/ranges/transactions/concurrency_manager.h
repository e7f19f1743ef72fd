#pragma once
// Chooses the timestamps of one-phase commits and of the prewrites of async commits, and keeps reads from overtaking
// them. Both are called commits here. All requests to a range's leader pass through it.
//
// Invariants:
//   1. A commit's timestamp is above that of every read of its keys that any leader has begun. This node does not know
//      the reads of earlier leaders, or of a range that was merged in. So the first commit after a range's term or
//      version has changed fetches a new timestamp from the oracle.
//   2. A commit's timestamp is at most one above a timestamp that was issued, or that the committing client supplied. A
//      read's timestamp is never used, so a reader cannot push a commit into the future.
//   3. A commit is proposed only in the term for which its timestamp was chosen.
//   4. A later read at or above the commit timestamp waits until the commit is applied, or that term is over.
// Owned by Transactions, on the loop.

#include <cstdint>
#include <map>
#include <set>
#include <utility>

#include "ranges/transactions/latches.h"
#include "ranges/transactions/timestamp_oracle.h"

namespace quorate::ranges {

class ConcurrencyManager {
 public:
  ConcurrencyManager(TransactionContext& shared, TimestampOracle& oracle)
      : shared_(shared), context_(shared.context), oracle_(oracle) {}

  /// Like KeySpace::submit(). The request must hold an mvcc::Operation.
  Ticket submit(Request request, Instant deadline, ReplyCallback to);
  /// Records a get or a scan that a follower will serve. Returns true if no commit in progress blocks it. Otherwise
  /// calls `to` later, with ReplyCode::done once those commits are applied.
  [[nodiscard]] bool admit_replica_read(Request request, ReplyCallback to);
  /// The lowest timestamp of a commit in progress; 0 if there is none. Later commits are above the oracle's highest().
  [[nodiscard]] mvcc::Timestamp lowest_commit_ts() const { return latches_.lowest_commit_ts(); }
  /// Called when a replica has a new leader or descriptor, or is being removed.
  void on_range_changed(const LocalRange& range);

 private:
  struct Held {
    Request request{};
    /// The newest latch when the request's read was recorded; later latches do not block the read.
    Latches::Id last = 0;
    Latches::Id blocker = 0;  ///< the latch that the request is waiting for
    bool is_submitted = false;
    bool is_replica_read = false;  ///< another node serves it
  };
  using Calls = service::PendingCalls<Held, Reply>;
  /// The state kept for a range that this node leads. Created at the range's first commit.
  struct LedRange {
    Term term{};
    std::uint64_t version = 0;
    /// True once a new timestamp was fetched in this term and range version. That timestamp is above those of all
    /// earlier reads.
    bool knows_all_reads = false;
    mvcc::Timestamp scan_ts = 0;  ///< the highest read timestamp of any scan of the range
  };
  /// A commit in progress, which holds a latch on its keys. The client's request may end before it does.
  struct Committing {
    Ticket ticket = 0;
    RangeId range{};
    Term term{};
    std::uint64_t version = 0;
    bool is_async = false;
  };

  /// Records what the request reads. Returns true if a commit in progress blocks that read.
  [[nodiscard]] bool note(const Request& request);
  Ticket hold(Held held, Instant deadline, ReplyCallback to);
  void proceed(Calls::Call& call);
  void begin_commit(Calls::Call& call);
  void on_probed(std::uint64_t ticket, const Reply& reply);
  void on_timestamp(std::uint64_t latch, const Result<mvcc::Timestamp>& ts);
  void propose(Latches::Id latch, Calls::Call& call);
  void on_committed(std::uint64_t latch, const Reply& reply);
  void release(Latches::Id latch);
  void on_reply(std::uint64_t ticket, const Reply& reply) { calls_.pass(ticket, reply); }
  void on_sweep(std::uint64_t, Calls::Call& call, CallStatus status);
  void on_abandon(std::uint64_t, Calls::Call& call);

  TransactionContext& shared_;
  Context& context_;
  TimestampOracle& oracle_;
  Calls calls_{shared_.call_options(), Calls::OnSweep::to<&ConcurrencyManager::on_sweep>(this),
               Calls::OnAbandon::to<&ConcurrencyManager::on_abandon>(this)};
  Latches latches_;
  std::map<Latches::Id, Committing> committing_;
  std::set<std::pair<Latches::Id, Ticket>> blocked_;
  std::map<RangeId, LedRange> led_;
};

}  // namespace quorate::ranges
