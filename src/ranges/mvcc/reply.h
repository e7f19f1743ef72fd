#pragma once
// The replies of a range to the operations of transactions, beside its verdict.
//
// An operation that fails has ReplyCode::mismatch and at least one error. A read that meets locks has ReplyCode::done:
// those rows are marked, and each has a Locked error, in the same order.
// Values. Layout: docs/internals/formats/ranges.md.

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
  /// The numbers are part of the format. Only the first two are in the way of a read.
  enum class Kind : std::uint8_t { put = 0, erase = 1, lock = 2, pessimistic = 3 };
  Kind kind = Kind::put;
  Buffer key{};
  Buffer primary{};
  Timestamp start_ts = 0;
  std::uint64_t ttl_ms = 0;  ///< counts from the time in `start_ts`
  std::uint64_t txn_size = 0;
  Timestamp for_update_ts = 0;
  Timestamp min_commit_ts = 0;
};

// ---- errors. `start_ts` is that of the transaction that has asked.

/// Another transaction has the key.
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
/// A reader has pushed the transaction. It may commit with a later timestamp.
struct CommitTsExpired {
  Buffer key{};
  Timestamp start_ts = 0;
  Timestamp attempted_commit_ts = 0;
  Timestamp min_commit_ts = 0;
};
/// The primary key has no lock of this transaction. After a CheckTxnStatus: and no outcome either.
struct TxnNotFound {
  Buffer primary{};
  Timestamp start_ts = 0;
};
/// To a Commit: the transaction is rolled back, or has never prewritten the key (TiKV: `retryable`).
struct LockNotFound {
  Buffer key{};
  Timestamp start_ts = 0;
};
/// To a Prewrite: the pessimistic lock is gone, and the key was written since the start (TiKV: `abort`).
struct PessimisticLockNotFound {
  Buffer key{};
  Timestamp start_ts = 0;
};
/// To a Rollback (TiKV: `abort`).
struct AlreadyCommitted {
  Buffer key{};
  Timestamp start_ts = 0;
  Timestamp commit_ts = 0;
};
/// To a CheckTxnStatus: the key's lock names another primary.
struct PrimaryMismatch {
  Lock lock{};
};
/// A read is below the safe point, a new lock below the fence, or the outcome of a transaction may be removed already.
/// So it does not say that an earlier copy of the request has failed (TiKV: `abort`).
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
/// Waiting for `lock` would close a cycle. A range never says this; the node that lets requests wait does.
struct Deadlock {
  Lock lock{};
  Buffer held_key{};  ///< a key of the asking transaction, for which another one in the cycle waits
  std::vector<Wait> cycle{};
};

/// The order is part of the format: add new errors at the end.
using KeyError =
    std::variant<Locked, WriteConflict, AlreadyExists, AssertionFailed, CommitTsExpired, TxnNotFound, LockNotFound,
                 PessimisticLockNotFound, AlreadyCommitted, PrimaryMismatch, BelowSafePoint, Deadlock>;

/// One sentence for a person. It has the timestamps, but no keys.
[[nodiscard]] std::string text_of(const KeyError& error);

// ---- replies

struct Row {
  Buffer key{};
  Buffer value{};
  Timestamp commit_ts = 0;  ///< 0 if it was read from the lock of a committed transaction
  bool is_locked = false;   ///< then it has only its key
  bool exists = true;       ///< false only after PessimisticLock
};

/// The effect of a CheckTxnStatus. The numbers are those of kvrpcpb.Action.
enum class Action : std::uint8_t {
  none = 0,
  expired_rolled_back = 1,
  missing_rolled_back = 2,
  min_commit_ts_pushed = 3,  ///< the caller may ignore the transaction's locks
  expired_unlocked = 4,      ///< a pessimistic lock was removed; the transaction has no outcome yet
  missing_ignored = 5,       ///< the transaction has no outcome yet
};

struct Reply {
  std::vector<KeyError> errors{};
  std::vector<Row> rows{};
  std::vector<Lock> locks{};
  Timestamp commit_ts = 0;
  std::uint64_t ttl_ms = 0;
  Action action = Action::none;
  Buffer next{};  ///< of a paged Scan: the `from` of the next page; empty: the interval has no more in this range
  GcState gc_state{};
  RemoveGarbage removal{};

  /// About the bytes of its keys and values.
  [[nodiscard]] std::size_t size_bytes() const;
};

}  // namespace quorate::ranges::mvcc
