#include "ranges/transactions/read_set.h"

#include <algorithm>

#include "base/match.h"

namespace quorate::ranges {
namespace {

mvcc::Timestamp unless_latest(mvcc::Timestamp ts) { return ts == mvcc::kLatest ? 0 : ts; }
mvcc::Timestamp one_before(mvcc::Timestamp ts) { return ts == 0 ? 0 : ts - 1; }

}  // namespace

ReadSet read_set_of(const mvcc::Operation& operation) {
  ReadSet read;
  std::visit(Match{[&](const mvcc::Get& one) { read = {unless_latest(one.snapshot.ts), mvcc::keys_of(operation)}; },
                   [&](const mvcc::Scan& one) {
                     read.ts = unless_latest(one.snapshot.ts);
                     read.interval = ReadSet::Interval{one.from.view(), one.to.view()};
                   },
                   // Counts as a read at `for_update_ts`. If the lock is lost, the prewrite detects only the commits
                   // after that timestamp, so a one-phase commit must not get an earlier one.
                   [&](const mvcc::PessimisticLock& one) { read = {one.for_update_ts, mvcc::keys_of(operation)}; },
                   [&](const mvcc::Prewrite& one) {
                     for (const mvcc::Mutation& mutation : one.mutations) {
                       if (mutation.kind == mvcc::Mutation::Kind::check_absent) {
                         read.ts = one.start_ts;
                         read.keys.push_back(mutation.key.view());
                       }
                     }
                   },
                   [](const auto&) {}},
             operation);
  return read;
}

mvcc::Timestamp snapshot_of(const Request& request) {
  const auto* get = request.transactional<mvcc::Get>();
  const auto* scan = request.transactional<mvcc::Scan>();
  if (get != nullptr) {
    return get->snapshot.ts;
  }
  if (scan != nullptr) {
    return scan->snapshot.ts;
  }
  return 0;
}

mvcc::Timestamp highest_timestamp_of(const mvcc::Operation& operation) {
  const auto of_locks = [](const auto& one) {
    return std::max({one.start_ts, one.for_update_ts, one_before(one.min_commit_ts)});
  };
  return std::visit(
      Match{[](const mvcc::Get& one) { return unless_latest(one.snapshot.ts); },
            [](const mvcc::Scan& one) { return unless_latest(one.snapshot.ts); },
            [&](const mvcc::Prewrite& one) { return of_locks(one); },
            [&](const mvcc::PessimisticLock& one) { return of_locks(one); },
            [](const mvcc::Commit& one) { return one_before(one.commit_ts); },
            [](const mvcc::Rollback& one) { return one.start_ts; },
            [](const mvcc::Cleanup& one) { return one.start_ts; },
            [](const mvcc::CheckSecondaryLocks& one) { return one.start_ts; },
            [](const mvcc::CheckTxnStatus& one) { return std::max(one.start_ts, unless_latest(one.caller_start_ts)); },
            [](const mvcc::TxnHeartbeat& one) { return one_before(one.min_commit_ts); },
            [](const mvcc::ResolveLock& one) {
              const auto last = std::ranges::max_element(one.outcomes, {}, &mvcc::Outcome::commit_ts);
              return last == one.outcomes.end() ? mvcc::Timestamp() : one_before(last->commit_ts);
            },
            [](const auto&) { return mvcc::Timestamp(); }},
      operation);
}

std::vector<Buffer> released_keys_of(const mvcc::Operation& operation) {
  std::vector<Buffer> keys;
  std::visit(
      Match{[&](const mvcc::Commit& one) { keys = one.keys; }, [&](const mvcc::Rollback& one) { keys = one.keys; },
            [&](const mvcc::ResolveLock& one) { keys = one.keys; },
            [&](const mvcc::PessimisticRollback& one) { keys = one.keys; },
            [&](const mvcc::CheckSecondaryLocks& one) { keys = one.keys; },
            [&](const mvcc::Cleanup& one) { keys.push_back(one.key); },
            [&](const mvcc::CheckTxnStatus& one) { keys.push_back(one.primary); },
            [&](const mvcc::Prewrite& one) {
              for (const mvcc::Mutation& mutation : one.mutations) {
                if (one.commit_ts != 0 && one.for_update_ts != 0) {
                  keys.push_back(mutation.key);
                }
              }
            },
            [](const auto&) {}},
      operation);
  return keys;
}

}  // namespace quorate::ranges
