#pragma once
// One node's part of the transactions of a transactional key space: everything that a single range cannot decide in its
// log. The TiKV port, the admin API and the simulator use only this class and the key space.
//
// Invariants:
//   1. Every call completes exactly once, by its deadline at the latest, and never inside the call.
//   2. A timestamp is greater than every timestamp that any node issued before it was requested.
//   3. A one-phase or async commit never changes what a read of any timestamp has returned.
//   4. No lock remains below the safe point, and the safe point never passes a service safe point.
// Pure: the server and the simulator run the same object. Owned by the node::Service that owns the key space.

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "ranges/range_table/transaction_state.h"
#include "ranges/service/key_space.h"
#include "ranges/transactions/options.h"

namespace quorate::ranges {

/// Maximum number of timestamps per call. They all have the same physical part.
inline constexpr std::uint32_t kMaxTimestamps = 1U << 17;

/// Receives a timestamp or an error. ErrorCode::invalid: the text says what is wrong with the call. ErrorCode::busy: no
/// leader or quorum before the deadline, too many calls, or the node is stopping; a change may still take effect.
using TimestampTo = Callback<const Result<mvcc::Timestamp>&>;

/// Why the safe point is not advancing.
enum class GcBlocker : std::uint8_t {
  none,    ///< not blocked: the safe point trails the clock by the retention period, or the cluster is idle
  client,  ///< a client controls the safe point, or must do so because the retention is 0
  service_safe_point,
  range,  ///< a range has not applied the transaction safe point, or its old locks cannot be resolved
};

struct SafePointStatus {
  /// The cluster's time, estimated locally without asking another node. Must not be used as a transaction's timestamp.
  /// 0 if the cluster has not issued any timestamp yet.
  mvcc::Timestamp now = 0;
  GcBlocker gc_blocker = GcBlocker::none;
  Duration overdue{};    ///< how far `gc_blocker` has delayed the safe point beyond its normal lag; 0 if it has not
  std::string reason{};  ///< For operators: names the service safe point or the range. Empty for GcBlocker::none.
};

/// One of the locks of a range that are older than TransactionOptions::old_lock_after.
struct OldLock {
  RangeId range{};
  mvcc::Lock lock{};
};

/// Transaction metrics: gauges, and counters since this node started.
struct TransactionCounts {
  std::uint64_t timestamps = 0;        ///< timestamps that this node has issued
  std::uint64_t timestamp_rounds = 0;  ///< ReadIndex rounds for timestamps
  std::uint64_t windows = 0;           ///< timestamp windows reserved
  std::uint64_t one_phase_commits = 0;
  std::uint64_t one_phase_rounds = 0;     ///< one-phase commits and async prewrites that had to ask the oracle
  std::uint64_t one_phase_fallbacks = 0;  ///< one-phase commits that fell back to an ordinary prewrite
  std::uint64_t async_prewrites = 0;
  std::uint64_t async_fallbacks = 0;  ///< prewrites of async commits that took ordinary locks
  std::uint64_t replica_reads = 0;    ///< reads that this node began as a follower, with a ReadIndex round
  std::uint64_t stale_reads = 0;      ///< reads that this node served without another node
  std::uint64_t lock_waiters = 0;     ///< gauge: requests that are now waiting for a lock
  std::uint64_t lock_waits = 0;
  std::uint64_t lock_wait_timeouts = 0;
  std::uint64_t deadlocks = 0;       ///< reported to clients of this node
  std::uint64_t resolved_locks = 0;  ///< locks that this node resolved for GC or for resolve()
  std::uint64_t safe_points = 0;     ///< how often the safe point advanced while this node led the range table
  std::uint64_t removals = 0;        ///< GC batches that this node proposed
};

class Transactions {
 public:
  /// `key_space` must be transactional and not open yet. Destroy this object just before the key space, in the same
  /// loop iteration.
  Transactions(KeySpace& key_space, TransactionOptions options);
  ~Transactions();
  Transactions(const Transactions&) = delete;
  Transactions& operator=(const Transactions&) = delete;
  // This object starts, shuts down and closes with the key space. KeySpace::has_pending_requests() and
  // KeySpace::abandon() also apply to the calls below.

  // ---- calls. They time out at `deadline`, or after the node's request timeout.
  /// Works on any node. The result is the last of `count` consecutive timestamps, 1 to kMaxTimestamps.
  Ticket timestamps(std::uint32_t count, Instant deadline, TimestampTo to);
  /// Works on any node. Returns one timestamp above `floor`, advancing the cluster's time if necessary. For restores.
  Ticket timestamp_above(mvcc::Timestamp floor, Instant deadline, TimestampTo to);
  /// Submits a request. Use this instead of KeySpace::submit() (KeySpace::route() needs no such wrapper). It adds these
  /// rules:
  ///   - A request with a timestamp that the cluster has not reached yet is ReplyCode::invalid.
  ///   - For a Prewrite with a nonzero `commit_ts` or `async_commit_ts`, this call chooses that timestamp.
  ///   - A follower may serve a Get or a Scan, if Request::read allows it. The result is the same as on the leader.
  ///   - A Cleanup, or a CheckTxnStatus with `resolves_async_commit`, resolves an expired async commit.
  ///   - A ResolveLock or PessimisticRollback without keys covers the whole range. It is not atomic.
  ///   - PessimisticLock waits for another transaction's lock, for at most the lesser of `lock_wait` and
  ///     TransactionOptions::lock_wait. Then it fails with Locked. It may also fail with Deadlock.
  Ticket submit(Request request, Instant deadline, ReplyCallback to, Duration lock_wait = {});
  /// Works on any node. Commits or rolls back `locks` according to their primaries. A transaction whose lock has
  /// expired is rolled back. The result is true if all locks are resolved. If false, some transaction is still alive;
  /// retry the read after a pause.
  Ticket resolve(std::vector<mvcc::Lock> locks, Instant deadline, Callback<const Result<bool>&> to);
  /// Implements PD's UpdateGCSafePoint; works on any node. The GC safe point advances to `safe_point` asynchronously,
  /// as far as the service safe points allow. The result is the highest safe point requested or reached. Fails with
  /// ErrorCode::invalid if `safe_point` is in the future.
  Ticket raise_safe_point(mvcc::Timestamp safe_point, Instant deadline, TimestampTo to);
  /// Like raise_safe_point(), for an operator: it does not suspend the retention.
  Ticket raise_safe_point_once(mvcc::Timestamp safe_point, Instant deadline, TimestampTo to);
  /// Implements PD's AdvanceTxnSafePoint; works on any node. Raises the transaction safe point, as far as the service
  /// safe points allow, and returns it. The GC safe point does not follow by itself. Fails like raise_safe_point().
  Ticket raise_txn_safe_point(mvcc::Timestamp txn_safe_point, Instant deadline, TimestampTo to);
  /// PD's UpdateServiceGCSafePoint; works on any node. Keeps the GC safe point at or below `at` for the duration `ttl`,
  /// so that reads at `at` succeed. Replaces the service safe point with the same name; a `ttl` of 0 removes it. The
  /// result is `at`, or the transaction safe point if that is greater, in which case nothing has changed. state() then
  /// reflects the result.
  Ticket set_service_safe_point(std::string name, mvcc::Timestamp at, Duration ttl, Instant deadline, TimestampTo to);
  /// A timestamp at which this node's followers usually serve stale reads by themselves. It is 0 at first, and advances
  /// for TransactionOptions::safe_timestamps_last after each call.
  [[nodiscard]] mvcc::Timestamp safe_timestamp();

  // ---- this node's view
  [[nodiscard]] KeySpace& key_space() const;
  [[nodiscard]] const TransactionOptions& options() const;
  /// The safe points in this node's range table. Expired service safe points may still be listed.
  [[nodiscard]] const TransactionState& state() const;
  [[nodiscard]] SafePointStatus status() const;
  /// This node serves stale reads of the range by itself up to this timestamp. 0 if it has none, or no replica.
  [[nodiscard]] mvcc::Timestamp safe_timestamp_of(RangeId range) const;
  /// The node that serves timestamps: the range table's leader. Zero if this node knows none.
  [[nodiscard]] NodeId timestamp_leader() const;
  /// How far timestamps are ahead of most nodes' wall clocks.
  [[nodiscard]] Duration timestamp_lead() const;
  /// Returns locks older than `old_lock_after`: at most one for each range that this node leads, sorted by range. The
  /// list is refreshed four times per `old_lock_after`.
  [[nodiscard]] std::vector<OldLock> old_locks() const;
  /// How many of the ranges on this node may have garbage below the safe point. Visits all ranges.
  [[nodiscard]] std::uint64_t gc_backlog() const;
  [[nodiscard]] TransactionCounts counts() const;

 private:
  struct Parts;
  std::unique_ptr<Parts> parts_;
};

}  // namespace quorate::ranges
