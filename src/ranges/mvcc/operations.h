#pragma once
// The requests to one range (Peng and Dabek, "Large-scale Incremental Processing", 2.2; TiKV's kvrpcpb.proto).
//
// Invariants:
//   1. All keys are the user's plain keys. In an interval `to` is not included; empty: the end of the range.
//   2. A write is atomic: if it has an error, it changes nothing. Each write may be repeated without harm.
//   3. A range believes the timestamps that it is given. It refuses only 0, kLatest, and a commit not after its start.
// Values. The replies are in reply.h. Layout: docs/internals/formats/ranges.md.

#include <cstddef>
#include <cstdint>
#include <variant>
#include <vector>

#include "base/bytes.h"
#include "base/result.h"
#include "ranges/mvcc/timestamp.h"

namespace quorate::ranges::mvcc {

// ---- reads

/// A read sees the versions that were committed at or before `ts`. Below the range's safe point: BelowSafePoint.
/// A lock of a put or an erasure is in its way if that transaction may commit at or before `ts`.
struct Snapshot {
  Timestamp ts = 0;                    ///< with kLatest, a primary's lock is not in the way
  std::vector<Timestamp> resolved{};   ///< transactions that are rolled back or commit after `ts`: locks are ignored
  std::vector<Timestamp> committed{};  ///< transactions that committed at or before `ts`: their locks count as versions
};

/// Reply::rows: the keys that exist or are locked, ascending, each once.
struct Get {
  std::vector<Buffer> keys{};
  Snapshot snapshot{};
};
/// Reply::rows: the keys that exist or are locked. The interval is cut to the range, and `from` must be in the range.
/// Fewer rows than `limit` mean that it has no more, unless Reply::next is set.
struct Scan {
  Buffer from{};
  Buffer to{};
  Snapshot snapshot{};
  std::uint32_t limit = 0;
  bool is_backward = false;  ///< from the last key down; then `to` must be in the range or its end, and `from` is cut
  bool keys_only = false;
  /// For a backup, only forward: the reply may end after about 1 MiB, also without a row. Reply::next continues it.
  bool is_paged = false;
};
/// Reply::locks, ascending, of all kinds. Bounds as in a Scan. It reads nothing if History says that there are none.
struct ScanLocks {
  Buffer from{};
  Buffer to{};
  Timestamp max_ts = 0;                   ///< only locks that began at or before it
  std::uint32_t limit = 0;                ///< 0: all. Fewer locks mean that there are no more
  std::vector<Timestamp> transactions{};  ///< unless empty: only locks with these start timestamps
};

// ---- writes of transactions

/// The numbers are part of the format.
enum class Assertion : std::uint8_t { none = 0, exists = 1, does_not_exist = 2 };

struct Mutation {
  /// `insert` is a put, and `check_absent` writes nothing. Both fail with AlreadyExists if the key exists.
  enum class Kind : std::uint8_t { put = 0, erase = 1, lock = 2, insert = 3, check_absent = 4 };
  /// Which commits of others are a conflict. It matters only in a pessimistic transaction.
  enum class Check : std::uint8_t {
    unlocked = 0,     ///< those after Prewrite::for_update_ts (SKIP_PESSIMISTIC_CHECK)
    locked = 1,       ///< none, because the key has the transaction's pessimistic lock (DO_PESSIMISTIC_CHECK)
    since_start = 2,  ///< those after the start (DO_CONSTRAINT_CHECK)
  };
  Kind kind = Kind::put;
  Buffer key{};
  Buffer value{};
  Assertion assertion = Assertion::none;
  Check check = Check::unlocked;
  Timestamp expected_for_update_ts = 0;  ///< unless 0: that of the pessimistic lock must be this one
};

/// Locks the keys, which must differ. Errors: some Locked, or one of WriteConflict, AlreadyExists, AssertionFailed,
/// PessimisticLockNotFound and BelowSafePoint. Reply::commit_ts is set if the keys are committed, now or earlier.
/// A restore writes each page as a one-phase commit.
struct Prewrite {
  std::vector<Mutation> mutations{};
  Buffer primary{};
  Timestamp start_ts = 0;
  std::uint64_t ttl_ms = 0;  ///< counts from the time in `start_ts`
  std::uint64_t txn_size = 0;
  Timestamp for_update_ts = 0;  ///< 0: the transaction is optimistic
  Timestamp min_commit_ts = 0;  ///< 0: readers cannot push the commit
  /// Unless 0: commit in one phase. The range raises it above `for_update_ts`, and to the `min_commit_ts` of the
  /// request and of the transaction's locks. It only locks the keys if the result is above `max_commit_ts`, or if an
  /// earlier copy of the request has locked them.
  Timestamp commit_ts = 0;
  Timestamp max_commit_ts = 0;  ///< 0: no limit
};
/// Errors: CommitTsExpired, LockNotFound, BelowSafePoint. Reply::commit_ts.
struct Commit {
  std::vector<Buffer> keys{};
  Timestamp start_ts = 0;
  Timestamp commit_ts = 0;
};
/// Leaves a mark on each key, which stops a late prewrite. Errors: AlreadyCommitted, BelowSafePoint.
struct Rollback {
  std::vector<Buffer> keys{};
  Timestamp start_ts = 0;
};
/// A Rollback of one key, unless its lock is alive (Locked) or it is committed (no error, but Reply::commit_ts).
struct Cleanup {
  Buffer key{};
  Timestamp start_ts = 0;
  Timestamp current_ts = 0;  ///< 0: whatever the lock's TTL
};
/// Asks the primary key. Alive: Reply::ttl_ms is above 0, and Reply::locks has the lock. Committed: Reply::commit_ts.
/// Else it is rolled back, unless Reply::action says otherwise. Errors: TxnNotFound, PrimaryMismatch, BelowSafePoint.
struct CheckTxnStatus {
  Buffer primary{};
  Timestamp start_ts = 0;
  Timestamp caller_start_ts = 0;  ///< the transaction must commit after it, if it can be pushed
  Timestamp current_ts = 0;       ///< a lock that is expired at this time is rolled back; kLatest: every lock
  bool rolls_back_if_missing = false;
  bool is_for_pessimistic_lock = false;  ///< the caller has met a pessimistic lock: no mark is left
  bool verifies_primary = false;
};
/// Raises the TTL and the `min_commit_ts` of a lock. Reply::ttl_ms. Error: TxnNotFound.
struct TxnHeartbeat {
  Buffer primary{};
  Timestamp start_ts = 0;
  std::uint64_t ttl_ms = 0;
  Timestamp min_commit_ts = 0;
};
/// How a transaction has ended.
struct Outcome {
  Timestamp start_ts = 0;
  Timestamp commit_ts = 0;  ///< 0: it is rolled back
};
/// Ends the locks that these transactions have on `keys`. It leaves other keys alone, and has no errors.
/// It needs a key: for a whole range, the caller repeats a ScanLocks with a limit and a Resolve. The same holds for
/// Unlock.
struct ResolveLock {
  std::vector<Buffer> keys{};
  std::vector<Outcome> outcomes{};
};

struct KeyToLock {
  Buffer key{};
  bool must_be_absent = false;  ///< else AlreadyExists
};
/// Takes pessimistic locks; it never waits. Errors: one Locked, WriteConflict, AlreadyExists or BelowSafePoint.
/// With one of the three flags, Reply::rows has a row for each key in the order of the request; see Row::exists.
struct PessimisticLock {
  std::vector<KeyToLock> keys{};
  Buffer primary{};
  Timestamp start_ts = 0;
  Timestamp for_update_ts = 0;
  std::uint64_t ttl_ms = 0;
  Timestamp min_commit_ts = 0;
  bool returns_values = false;
  bool checks_existence = false;
  bool only_if_exists = false;  ///< a key that does not exist is not locked
};
/// Removes the transaction's pessimistic locks that were taken at or before `for_update_ts`. No mark, no errors.
struct PessimisticRollback {
  std::vector<Buffer> keys{};
  Timestamp start_ts = 0;
  Timestamp for_update_ts = 0;
};
/// Erases all versions and locks at once, outside of any transaction. The whole interval must be in the range.
struct EraseRange {
  Buffer from{};
  Buffer to{};
};

// ---- the removal of old versions

/// Raises GcState::txn_safe_point and GcState::safe_point; a lower value changes nothing. The fence is at least the safe point.
/// The caller knows that no range has a lock that began below `safe_point`, or will get one. Reply::gc_state.
struct RaiseSafePoints {
  Timestamp txn_safe_point = 0;
  Timestamp safe_point = 0;
};
/// A read. One step of a pass over the range; Reply::removal has the write of that step. All requests of a pass have
/// the same Request::version. ReplyCode::mismatch unless `safe_point` is the range's: RaiseSafePoints comes first.
struct FindGarbage {
  Timestamp safe_point = 0;
  Buffer from{};              ///< empty in the first step, then RemoveGarbage::next
  Timestamp oldest_kept = 0;  ///< 0 in the first step, then RemoveGarbage::oldest_kept
};
/// Send it as it was found. It may be left out if it has no records and is not the last step. Reply::gc_state.
struct RemoveGarbage {
  Timestamp safe_point = 0;
  std::vector<Buffer> records{};  ///< keys of records, not of the user
  Buffer next{};                  ///< empty: the pass ends with this step, which updates GcState::oldest_garbage
  Timestamp oldest_kept = 0;      ///< GcState::oldest_garbage of the records that the pass has seen and kept
  std::uint64_t bytes = 0;        ///< of `records` and their values, for the estimate of the range's size
};

/// The order is part of the format: add new operations at the end.
using Operation = std::variant<Get, Scan, ScanLocks, FindGarbage, Prewrite, Commit, Rollback, Cleanup, CheckTxnStatus,
                               TxnHeartbeat, ResolveLock, PessimisticLock, PessimisticRollback, EraseRange, RaiseSafePoints, RemoveGarbage>;

/// False if it goes through the log.
[[nodiscard]] bool is_read(const Operation& operation);
/// The user's keys that it reads or writes, in its order. None if it has an interval. They point into `operation`.
[[nodiscard]] std::vector<ByteView> keys_of(const Operation& operation);
/// The bytes of its keys, values and lists.
[[nodiscard]] std::size_t size_bytes_of(const Operation& operation);
/// Fails if something is above its limit or makes no sense. The text names the field and the limit.
[[nodiscard]] Status validate(const Operation& operation);

}  // namespace quorate::ranges::mvcc
