#pragma once
// One node's part of the transactions of a transactional key space: everything that a single range cannot decide in its
// log. The clients' port, the operators' calls and the simulator use only this class and the key space.
//
// Invariants:
//   1. Every call is answered exactly once, by its deadline at the latest, and never inside the call.
//   2. A timestamp is greater than each one that any node had handed out before it was asked for.
//   3. A one-phase commit never changes what a read of any timestamp has returned.
//   4. No lock below the safe point is left, and the safe point never passes a hold.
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

/// The most timestamps of one call. They all have the same physical part.
inline constexpr std::uint32_t kMaxTimestamps = 1U << 17;

/// ErrorCode::invalid: the text says what is wrong with the call. ErrorCode::busy: no leader or no majority until the
/// deadline, too many calls, or the node stops; a change may still take effect.
using TimestampTo = Callback<const Result<mvcc::Timestamp>&>;

/// Why the safe point does not move now.
enum class GcBlocker : std::uint8_t {
  none,    ///< it follows the retention, or there was no transaction since
  client,  ///< a client sets it, or must do so because there is no retention
  service_safe_point,
  range,  ///< a range does not take the fence, or its old locks cannot be resolved
};

struct SafePointStatus {
  /// The cluster's time, estimated without a message. Not a timestamp for a transaction. 0: none was handed out yet.
  mvcc::Timestamp now = 0;
  GcBlocker gc_blocker = GcBlocker::none;
  Duration overdue{};  ///< by so much the safe point is older than the retention and its step allow; else 0
  std::string reason{};   ///< for operators; it names the hold or the range. Empty with GcBlocker::none
};

/// One of the locks of a range that are older than TransactionOptions::old_lock_after.
struct OldLock {
  RangeId range{};
  mvcc::Lock lock{};
};

/// Since this node's start, or at present.
struct TransactionCounts {
  std::uint64_t timestamps = 0;        ///< handed out while this node had the window
  std::uint64_t timestamp_rounds = 0;  ///< read rounds for them
  std::uint64_t windows = 0;           ///< writes to the directory for them
  std::uint64_t one_phase_commits = 0;
  std::uint64_t one_phase_rounds = 0;     ///< one-phase commits that needed a new timestamp
  std::uint64_t one_phase_fallbacks = 0;  ///< those that became an ordinary prewrite
  std::uint64_t lock_waiters = 0;         ///< at present
  std::uint64_t lock_waits = 0;
  std::uint64_t lock_wait_timeouts = 0;
  std::uint64_t deadlocks = 0;       ///< told to clients of this node
  std::uint64_t resolved_locks = 0;  ///< by this node itself, for the safe point or for resolve()
  std::uint64_t safe_points = 0;     ///< committed while this node led the directory
  std::uint64_t removals = 0;        ///< slices of old versions, while this node led their range
};

class Transactions {
 public:
  /// `key_space` is transactional and not open yet. Destroy this object just before it, in the same loop iteration.
  Transactions(KeySpace& key_space, TransactionOptions options);
  ~Transactions();
  Transactions(const Transactions&) = delete;
  Transactions& operator=(const Transactions&) = delete;
  // It starts, shuts down and closes with the key space. KeySpace::has_pending_requests() and abandon() cover its calls too.

  // ---- calls. They end at `deadline`, or after the node's request timeout.
  /// On any node. The answer is the last of `count` consecutive timestamps, 1 to kMaxTimestamps.
  Ticket timestamps(std::uint32_t count, Instant deadline, TimestampTo to);
  /// On any node: one timestamp above `floor`. The cluster's time jumps there if it must. For a restore.
  Ticket timestamp_above(mvcc::Timestamp floor, Instant deadline, TimestampTo to);
  /// KeySpace::submit(), which must not be called directly; KeySpace::route() may be. In addition:
  ///   - A request with a timestamp that the cluster has not reached yet is ReplyCode::invalid.
  ///   - A Prewrite with any `commit_ts` but 0 commits in one phase. This call chooses the timestamp.
  ///   - A Resolve or an Unlock without keys is for the whole range. It is not atomic.
  ///   - PessimisticLock waits for another transaction's lock, for `lock_wait` and at most for TransactionOptions::lock_wait.
  ///     Then it ends with Locked. It may also end with Deadlock.
  Ticket submit(Request request, Instant deadline, ReplyCallback to, Duration lock_wait = {});
  /// On any node. Commits or rolls back `locks`, as their primaries say. A transaction whose lock has expired is rolled
  /// back. The answer is true if all are gone; false if some transaction still lives: read again after a pause.
  Ticket resolve(std::vector<mvcc::Lock> locks, Instant deadline, Callback<const Result<bool>&> to);
  /// On any node: PD's UpdateGCSafePoint. The safe point follows soon, as far as the holds allow. The answer is the
  /// highest one that was asked for or reached. ErrorCode::invalid if `safe_point` is in the future.
  Ticket raise_safe_point(mvcc::Timestamp safe_point, Instant deadline, TimestampTo to);
  /// On any node: PD's UpdateServiceGCSafePoint. For `ttl` the safe point does not pass `at`; so reads at `at` succeed.
  /// It replaces a hold of the same name. A `ttl` of 0 releases it. The answer is `at`; or the fence if that is
  /// greater, and then nothing has changed. Afterwards state() has the result.
  Ticket set_service_safe_point(std::string name, mvcc::Timestamp at, Duration ttl, Instant deadline, TimestampTo to);

  // ---- what this node knows
  [[nodiscard]] KeySpace& key_space() const;
  [[nodiscard]] const TransactionOptions& options() const;
  /// The fence, the safe point and the holds in this node's directory. Expired holds may still be listed.
  [[nodiscard]] const TransactionState& state() const;
  [[nodiscard]] SafePointStatus status() const;
  /// The node that serves timestamps: the directory's leader. Zero if this node knows none.
  [[nodiscard]] NodeId timestamp_leader() const;
  /// How far timestamps have been carried ahead of most nodes' wall clocks.
  [[nodiscard]] Duration timestamp_lead() const;
  /// In the ranges that this node leads, ascending by range. They are looked for four times in `old_lock_after`.
  [[nodiscard]] std::vector<OldLock> old_locks() const;
  [[nodiscard]] TransactionCounts counts() const;

 private:
  struct Parts;
  std::unique_ptr<Parts> parts_;
};

}  // namespace quorate::ranges
