#pragma once
// The replies of a range to transactional operations, in addition to the reply code.
//
// An operation that fails has ReplyCode::mismatch and at least one error. A read that encounters locks has
// ReplyCode::done: the locked rows are marked, and the reply has one Locked error for each, in row order.
// Plain value types. Layout: docs/internals/formats/ranges.md.

#include <cstddef>
#include <cstdint>
#include <string>
#include <variant>
#include <vector>

#include "base/bytes.h"
#include "ranges/mvcc/gc_state.h"
#include "ranges/mvcc/operations.h"
#include "ranges/mvcc/timestamp.h"

namespace quorate::ranges::mvcc {

struct Lock {
  /// The numeric values are part of the encoding. Only `put` and `erase` locks block readers.
  enum class Kind : std::uint8_t { put = 0, erase = 1, lock = 2, pessimistic = 3 };
  Kind kind = Kind::put;
  Buffer key{};
  Buffer primary{};
  Timestamp start_ts = 0;
  std::uint64_t ttl_ms = 0;  ///< counts from the time in `start_ts`
  std::uint64_t txn_size = 0;
  Timestamp for_update_ts = 0;
  Timestamp min_commit_ts = 0;
  bool is_async_commit = false;  ///< if true, `min_commit_ts` is final
  /// The other keys of an async commit. Set only for its primary lock, in a reply to CheckTxnStatus.
  std::vector<Buffer> secondaries{};
};

// ---- errors. `start_ts` identifies the requesting transaction.

/// Another transaction has locked the key.
struct Locked {
  Lock lock{};
};
struct WriteConflict {
  /// The numbers are those of kvrpcpb.WriteConflict.Reason.
  enum class Reason : std::uint8_t { optimistic = 1, pessimistic_retry = 2, self_rolled_back = 3, lazy_check = 5 };
  Reason reason = Reason::optimistic;
  Buffer key{};
  Buffer primary{};
  Timestamp start_ts = 0;
  Timestamp conflict_start_ts = 0;
  Timestamp conflict_commit_ts = 0;
};
struct AlreadyExists {
  Buffer key{};
};
struct AssertionFailed {
  Buffer key{};
  Timestamp start_ts = 0;
  Assertion assertion = Assertion::none;
  Timestamp existing_start_ts = 0;
  Timestamp existing_commit_ts = 0;
};
/// A reader has pushed min_commit_ts. The transaction may retry the commit with a later timestamp.
struct CommitTsExpired {
  Buffer key{};
  Timestamp start_ts = 0;
  Timestamp attempted_commit_ts = 0;
  Timestamp min_commit_ts = 0;
};
/// The primary key has no lock of this transaction. For CheckTxnStatus: nor a commit or rollback record.
struct TxnNotFound {
  Buffer primary{};
  Timestamp start_ts = 0;
};
/// Reply to Commit: the transaction is rolled back, or has never prewritten the key (TiKV: `retryable`).
struct LockNotFound {
  Buffer key{};
  Timestamp start_ts = 0;
};
/// Prewrite error: the transaction's pessimistic lock is gone, and the key was written after the transaction started.
/// TiKV reports this as `abort`.
struct PessimisticLockNotFound {
  Buffer key{};
  Timestamp start_ts = 0;
};
/// Reply to Rollback: the transaction has already committed the key (TiKV: `abort`).
struct AlreadyCommitted {
  Buffer key{};
  Timestamp start_ts = 0;
  Timestamp commit_ts = 0;
};
/// Reply to CheckTxnStatus: the key's lock names another primary.
struct PrimaryMismatch {
  Lock lock{};
};
/// The timestamp is too old (TiKV: `abort`): a read is below the GC safe point, a new lock is below the transaction
/// safe point, or GC may have removed the transaction's outcome. An earlier attempt may still have succeeded.
struct BelowSafePoint {
  Timestamp ts = 0;
  Timestamp safe_point = 0;
};
/// The transaction `start_ts` waits for the lock of `holder_ts` on `key`.
struct Wait {
  Timestamp start_ts = 0;
  Timestamp holder_ts = 0;
  Buffer key{};
};
/// Waiting for `lock` would close a cycle. Returned by the LockWaitManager, never by a range.
struct Deadlock {
  Lock lock{};
  Buffer held_key{};  ///< a key of the requester that another transaction in the cycle waits for
  std::vector<Wait> cycle{};
};

/// A transactional error on one key. The order of the alternatives is part of the wire format: add new ones at the end.
using KeyError =
    std::variant<Locked, WriteConflict, AlreadyExists, AssertionFailed, CommitTsExpired, TxnNotFound, LockNotFound,
                 PessimisticLockNotFound, AlreadyCommitted, PrimaryMismatch, BelowSafePoint, Deadlock>;

/// A human-readable message. It contains the timestamps, but no keys.
[[nodiscard]] std::string text_of(const KeyError& error);

// ---- replies

struct Row {
  Buffer key{};
  Buffer value{};
  Timestamp commit_ts = 0;  ///< 0 if the value was read from the lock of a committed transaction
  bool is_locked = false;   ///< if true, only `key` is set
  bool exists = true;       ///< can be false only in a reply to PessimisticLock
};

/// The effect of a CheckTxnStatus. The numbers are those of kvrpcpb.Action.
enum class Action : std::uint8_t {
  none = 0,
  expired_rolled_back = 1,
  missing_rolled_back = 2,
  min_commit_ts_pushed = 3,  ///< the caller may ignore the transaction's locks
  expired_unlocked = 4,      ///< a pessimistic lock was removed; the transaction has no outcome yet
  missing_ignored = 5,       ///< no lock was found and nothing was written; the transaction has no outcome yet
};

struct Reply {
  std::vector<KeyError> errors{};
  std::vector<Row> rows{};
  std::vector<Lock> locks{};
  Timestamp commit_ts = 0;
  std::uint64_t ttl_ms = 0;
  Action action = Action::none;
  Buffer next{};  ///< For a paged Scan: the `from` of the next page. Empty if the interval is exhausted in this range.
  GcState gc_state{};
  RemoveGarbage removal{};
  Timestamp min_commit_ts = 0;  ///< see Prewrite::async_commit_ts

  /// The approximate size of its keys and values.
  [[nodiscard]] std::size_t size_bytes() const;
};

}  // namespace quorate::ranges::mvcc
