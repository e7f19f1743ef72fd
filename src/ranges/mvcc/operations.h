#pragma once
// The requests to one range (Peng and Dabek, "Large-scale Incremental Processing", 2.2; TiKV's kvrpcpb.proto).
//
// Invariants:
//   1. All keys are the user's plain keys. In an interval `to` is exclusive, and empty means the end of the range.
//   2. A write is atomic: if it has an error, it changes nothing. Every write is idempotent.
//   3. A range trusts the timestamps that it is given. It refuses only 0, kLatest, and commit_ts <= start_ts.
// Plain value types. The replies are in reply.h. Layout: docs/internals/formats/ranges.md.

#include <cstddef>
#include <cstdint>
#include <variant>
#include <vector>

#include "base/bytes.h"
#include "base/result.h"
#include "ranges/mvcc/timestamp.h"

namespace quorate::ranges::mvcc {

// ---- reads

/// A read sees the versions that were committed at or before `ts`. Below the range's safe point it fails with
/// BelowSafePoint. A put or erase lock blocks the read if its transaction may commit at or before `ts`.
struct Snapshot {
  /// The read timestamp. If it is kLatest, a lock on a primary key does not block the read, except in an async commit.
  Timestamp ts = 0;
  /// The read ignores the locks of these transactions, which are rolled back or will commit after `ts`.
  std::vector<Timestamp> resolved{};
  std::vector<Timestamp> committed{};  ///< transactions that committed at or before `ts`: their locks count as versions
  bool ignores_locks = false;          ///< the isolation level "read committed": no lock blocks the read
};

/// Returns the keys that exist or are locked in Reply::rows, in ascending order and without duplicates.
struct Get {
  std::vector<Buffer> keys{};
  Snapshot snapshot{};
};
/// Scans a key interval. Reply::rows gets each key that exists or is locked. The interval is clamped to the range, and
/// `from` must be in the range. Fewer than `limit` rows means that the interval is exhausted, unless Reply::next is
/// set.
struct Scan {
  Buffer from{};
  Buffer to{};
  Snapshot snapshot{};
  std::uint32_t limit = 0;
  /// Scans in reverse. `to` must then be in the range or equal its end, and `from` is clamped to the range's start.
  bool is_backward = false;
  bool keys_only = false;
  /// If true, the reply may end after about 1 MiB, possibly with no rows, and the caller continues from Reply::next.
  /// Only for forward scans; backups use it.
  bool is_paged = false;
};
/// Returns the interval's locks of all kinds in Reply::locks, in key order. Both bounds are clamped to the range, so
/// `from` may be outside it. Reads nothing if GcState shows that there are no locks.
struct ScanLocks {
  Buffer from{};
  Buffer to{};
  Timestamp max_ts = 0;                   ///< only locks with start_ts <= max_ts
  std::uint32_t limit = 0;                ///< 0: no limit; fewer locks in the reply means that the scan is complete
  std::vector<Timestamp> transactions{};  ///< if not empty, only locks with these start timestamps
};

// ---- writes of transactions

/// Whether the client expects a key to exist. The numeric values are part of the encoding.
enum class Assertion : std::uint8_t { none = 0, exists = 1, does_not_exist = 2 };

struct Mutation {
  /// `insert` is a put, and `check_absent` writes nothing. Both fail with AlreadyExists if the key exists.
  enum class Kind : std::uint8_t { put = 0, erase = 1, lock = 2, insert = 3, check_absent = 4 };
  /// Which commits of other transactions conflict. Matters only in a pessimistic transaction.
  enum class Check : std::uint8_t {
    unlocked = 0,     ///< any commit after Prewrite::for_update_ts is a conflict (TiKV: SKIP_PESSIMISTIC_CHECK)
    locked = 1,       ///< nothing conflicts, as the transaction holds a pessimistic lock (DO_PESSIMISTIC_CHECK)
    since_start = 2,  ///< any commit after start_ts is a conflict (DO_CONSTRAINT_CHECK)
  };
  Kind kind = Kind::put;
  Buffer key{};
  Buffer value{};
  Assertion assertion = Assertion::none;
  Check check = Check::unlocked;
  Timestamp expected_for_update_ts = 0;  ///< if not 0, must equal the pessimistic lock's for_update_ts
};

/// Locks the keys, which must be distinct. Errors: one or more Locked, or one of WriteConflict, AlreadyExists,
/// AssertionFailed, PessimisticLockNotFound and BelowSafePoint. Reply::commit_ts is set if the keys are committed, now
/// or earlier.
/// Restoring a backup also uses this operation: each page of the backup is a one-phase commit.
struct Prewrite {
  std::vector<Mutation> mutations{};
  Buffer primary{};
  Timestamp start_ts = 0;
  std::uint64_t ttl_ms = 0;  ///< counts from the time in `start_ts`
  std::uint64_t txn_size = 0;
  Timestamp for_update_ts = 0;  ///< 0: the transaction is optimistic
  Timestamp min_commit_ts = 0;  ///< 0: readers cannot push the commit timestamp forward
  /// If not 0, requests a one-phase commit at this timestamp or later. The actual commit timestamp is also above
  /// `for_update_ts`, and at least the `min_commit_ts` of the request and of the transaction's locks. If that would
  /// exceed `max_commit_ts`, or if an earlier attempt has already prewritten the keys, they are only locked, as in a
  /// two-phase commit.
  Timestamp commit_ts = 0;
  Timestamp max_commit_ts = 0;  ///< 0: no limit
  /// If not 0, requests async commit: the transaction is committed once all its keys have async commit locks, at their
  /// highest `min_commit_ts`. That of a new lock is at least this value, and is raised like `commit_ts`.
  /// Reply::min_commit_ts is the highest one among the request's keys. It is 0 if one of them has an ordinary lock, for
  /// example because `max_commit_ts` is exceeded; the client must then commit in two phases. Ignored in a one-phase
  /// commit.
  Timestamp async_commit_ts = 0;
  std::vector<Buffer> secondaries{};  ///< for async commit, if the request has the primary key: all other locked keys
};
/// Commits the prewritten keys, and sets Reply::commit_ts. Errors: CommitTsExpired, LockNotFound, BelowSafePoint.
struct Commit {
  std::vector<Buffer> keys{};
  Timestamp start_ts = 0;
  Timestamp commit_ts = 0;
};
/// Writes a rollback record on each key, which rejects a late prewrite. Errors: AlreadyCommitted, BelowSafePoint.
struct Rollback {
  std::vector<Buffer> keys{};
  Timestamp start_ts = 0;
};
/// Rolls back one key. Fails with Locked if the lock has not expired, or belongs to an async commit. If the key is
/// already committed, sets Reply::commit_ts and returns no error.
struct Cleanup {
  Buffer key{};
  Timestamp start_ts = 0;
  Timestamp current_ts = 0;  ///< 0: ignore the lock's TTL
};
/// Checks the primary key. If the transaction is alive, Reply::ttl_ms is above 0 and Reply::locks has the lock. If it
/// is committed, Reply::commit_ts is set. Otherwise it is rolled back, unless Reply::action says otherwise. Errors:
/// TxnNotFound, PrimaryMismatch, BelowSafePoint.
/// An async commit lock counts as alive even if it has expired, because CheckSecondaryLocks decides the outcome.
struct CheckTxnStatus {
  Buffer primary{};
  Timestamp start_ts = 0;
  Timestamp caller_start_ts = 0;  ///< the lock's min_commit_ts, if set, is pushed above this timestamp
  Timestamp current_ts = 0;       ///< the lock is rolled back if it has expired by this time; always if kLatest
  bool rolls_back_if_missing = false;
  bool is_for_pessimistic_lock = false;  ///< the caller hit a pessimistic lock; write no rollback record
  bool verifies_primary = false;
  /// The caller has seen that an async commit fell back to two phases, so its primary lock counts as an ordinary one.
  bool forces_sync_commit = false;
  /// For a client that cannot resolve async commits: Transactions::submit() resolves an expired one before it replies.
  bool resolves_async_commit = false;
};
/// Finds the outcome of an async commit on some of its secondary keys. If all are prewritten, Reply::locks has their
/// locks. Otherwise it is empty, and the transaction is committed at Reply::commit_ts, or rolled back if that is 0: a
/// key that is not prewritten gets a rollback record. Error: BelowSafePoint.
struct CheckSecondaryLocks {
  std::vector<Buffer> keys{};
  Timestamp start_ts = 0;
};
/// Raises the TTL and the `min_commit_ts` of a lock, and returns the new TTL in Reply::ttl_ms. Error: TxnNotFound.
struct TxnHeartbeat {
  Buffer primary{};
  Timestamp start_ts = 0;
  std::uint64_t ttl_ms = 0;
  Timestamp min_commit_ts = 0;
};
/// How a transaction has ended.
struct Outcome {
  Timestamp start_ts = 0;
  Timestamp commit_ts = 0;  ///< 0 if the transaction was rolled back
};
/// Commits or rolls back the locks that these transactions hold on `keys`. Ignores other keys, and never fails.
/// The keys must be listed, as for PessimisticRollback. To cover a whole range, the caller repeatedly fetches a page of
/// locks with ScanLocks and resolves them.
struct ResolveLock {
  std::vector<Buffer> keys{};
  std::vector<Outcome> outcomes{};
};

struct KeyToLock {
  Buffer key{};
  bool must_be_absent = false;  ///< fail with AlreadyExists if the key exists
};
/// Takes pessimistic locks; it never waits. Errors: one Locked, WriteConflict, AlreadyExists or BelowSafePoint.
/// If any of the three bool fields is set, Reply::rows has a row for each key in the order of the request; see
/// Row::exists.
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
/// Removes the transaction's pessimistic locks that were taken at or before `for_update_ts`. Writes no rollback record,
/// and never fails.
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

// ---- garbage collection

/// Raises GcState::txn_safe_point and GcState::safe_point; a lower value changes nothing. The transaction safe point is
/// raised to at least the GC safe point. The caller guarantees that no range has, or will get, a lock that began below
/// `safe_point`. Returns the new state in Reply::gc_state.
struct RaiseSafePoints {
  Timestamp txn_safe_point = 0;
  Timestamp safe_point = 0;
};
/// A read that finds the next batch of garbage in a GC pass over the range. To erase the batch, submit Reply::removal.
/// All requests of a pass must have the same Request::version. Fails with ReplyCode::mismatch unless `safe_point`
/// equals the range's safe point, so send RaiseSafePoints first.
struct FindGarbage {
  Timestamp safe_point = 0;
  Buffer from{};              ///< the start key: empty in the first step, then RemoveGarbage::next
  Timestamp oldest_kept = 0;  ///< 0 in the first step, then RemoveGarbage::oldest_kept
};
/// Erases the garbage that one step of a GC pass has found, and sets Reply::gc_state. Send the request exactly as
/// FindGarbage returned it. It may be skipped if it has no records and is not the last step.
struct RemoveGarbage {
  Timestamp safe_point = 0;
  std::vector<Buffer> records{};  ///< record keys, not user keys
  /// The key at which the GC pass continues. Empty in the pass's last command, which updates GcState::oldest_garbage.
  Buffer next{};
  /// The lowest safe point at which any record kept so far in this GC pass becomes garbage; 0 if none will.
  Timestamp oldest_kept = 0;
  std::uint64_t bytes = 0;  ///< size of `records` and their values, for the range's size estimate
};

/// The encoding depends on the order of the alternatives, so add new operations at the end.
using Operation = std::variant<Get, Scan, ScanLocks, FindGarbage, Prewrite, Commit, Rollback, Cleanup, CheckTxnStatus,
                               TxnHeartbeat, ResolveLock, PessimisticLock, PessimisticRollback, EraseRange,
                               RaiseSafePoints, RemoveGarbage, CheckSecondaryLocks>;

/// True for a read; false for a write, which goes through the log.
[[nodiscard]] bool is_read(const Operation& operation);
/// The user keys that the operation reads or writes, in request order. Empty for an operation on an interval. The
/// views point into `operation`.
[[nodiscard]] std::vector<ByteView> keys_of(const Operation& operation);
/// The total size of the operation's keys, values and lists.
[[nodiscard]] std::size_t size_bytes_of(const Operation& operation);
/// Fails if a field exceeds its limit or is invalid. The text names the field and the limit.
[[nodiscard]] Status validate(const Operation& operation);
/// Fails if `value` exceeds `limit`, with a text such as "a key has 5000 bytes; the limit is 4096".
[[nodiscard]] Status check_at_most(std::string_view field, std::uint64_t value, std::string_view unit,
                                   std::size_t limit);

}  // namespace quorate::ranges::mvcc
