#include "ranges/sim/transaction_text.h"

#include <array>
#include <string_view>
#include <utility>
#include <variant>

#include "base/match.h"
#include "base/text.h"

namespace quorate::ranges::simulated {
namespace {

constexpr std::array<std::string_view, 5> kMutationNames = {"put", "erase", "lock", "insert", "absent"};
constexpr std::array<std::string_view, 4> kLockKindNames = {"put", "erase", "lock", "pessimistic"};
constexpr std::array<std::string_view, 6> kActionNames = {
    "", " expired", " missing and rolled back", " pushed", " expired and unlocked", " missing"};

/// The text of a key or value, without the dots that pad a value.
std::string plain(const Buffer& bytes) { return std::string(bytes.view().substr(0, bytes.view().find('.'))); }
/// Formats a labelled timestamp, as in " at @1250.3". Empty if `ts` is 0.
std::string named(const char* name, mvcc::Timestamp ts) { return ts == 0 ? "" : " " + (name + (" " + time_text(ts))); }

std::string snapshot_text(const mvcc::Snapshot& snapshot) {
  return named("at", snapshot.ts) + (snapshot.resolved.empty() ? "" : " without ") +
         join(snapshot.resolved, " ", time_text) + (snapshot.committed.empty() ? "" : " with ") +
         join(snapshot.committed, " ", time_text);
}

std::string lock_text(const mvcc::Lock& lock) {
  return " (" + plain(lock.key) + " " + std::string(kLockKindNames[std::to_underlying(lock.kind)]) +
         named("of", lock.start_ts) + " primary " + plain(lock.primary) + " ttl " + std::to_string(lock.ttl_ms) +
         named("async", lock.is_async_commit ? lock.min_commit_ts : 0) + ")";
}

std::string prewrite_text(const mvcc::Prewrite& prewrite) {
  const auto mutation_text = [](const mvcc::Mutation& one) {
    return std::string(kMutationNames[std::to_underlying(one.kind)]) + " " + plain(one.key) +
           (one.value.empty() ? "" : "=" + plain(one.value));
  };
  return "prewrite {" + join(prewrite.mutations, ", ", mutation_text) + "}" + named("of", prewrite.start_ts) +
         " primary " + plain(prewrite.primary) + named("for update", prewrite.for_update_ts) +
         named("min", prewrite.min_commit_ts) + named("in one phase", prewrite.commit_ts) +
         named("async", prewrite.async_commit_ts) + named("max", prewrite.max_commit_ts);
}

}  // namespace

std::string time_text(mvcc::Timestamp ts) {
  return ts == mvcc::kLatest
             ? "@latest"
             : "@" + std::to_string(mvcc::physical_ms_of(ts) % 100'000) + "." + std::to_string(mvcc::logical_of(ts));
}

std::string gc_state_text(const mvcc::GcState& gc_state) {
  return std::to_string(gc_state.locks) + " locks" + named("from", gc_state.oldest_lock) +
         named("fence", gc_state.txn_safe_point) + named("safe point", gc_state.safe_point) +
         named("garbage", gc_state.oldest_garbage);
}

std::string operation_text(const mvcc::Operation& operation) {
  const std::string keys = join(mvcc::keys_of(operation), " ");
  const auto interval = [](const auto& one) { return "[" + plain(one.from) + "," + plain(one.to) + ")"; };
  const auto ended = [](const mvcc::Outcome& one) { return named("of", one.start_ts) + named("at", one.commit_ts); };
  return std::visit(
      Match{
          [&](const mvcc::Get& one) { return "get " + keys + snapshot_text(one.snapshot); },
          [&](const mvcc::Scan& one) {
            return (one.is_backward ? "scan backward " : "scan ") + interval(one) + snapshot_text(one.snapshot) +
                   " limit " + std::to_string(one.limit);
          },
          [&](const mvcc::ScanLocks& one) { return "scan locks " + interval(one) + named("up to", one.max_ts); },
          [&](const mvcc::FindGarbage& one) { return "find garbage" + named("at", one.safe_point); },
          [&](const mvcc::Prewrite& one) { return prewrite_text(one); },
          [&](const mvcc::Commit& one) { return "commit " + keys + ended({one.start_ts, one.commit_ts}); },
          [&](const mvcc::Rollback& one) { return "roll back " + keys + named("of", one.start_ts); },
          [&](const mvcc::Cleanup& one) { return "clean up " + keys + named("of", one.start_ts); },
          [&](const mvcc::CheckTxnStatus& one) {
            return "check " + keys + named("of", one.start_ts) + named("for", one.caller_start_ts) +
                   named("now", one.current_ts);
          },
          [&](const mvcc::CheckSecondaryLocks& one) { return "check secondaries " + keys + named("of", one.start_ts); },
          [&](const mvcc::TxnHeartbeat& one) { return "heartbeat " + keys + named("of", one.start_ts); },
          [&](const mvcc::ResolveLock& one) { return "resolve " + keys + join(one.outcomes, ",", ended); },
          [&](const mvcc::PessimisticLock& one) {
            return "lock " + keys + named("of", one.start_ts) + named("for update", one.for_update_ts) + " primary " +
                   plain(one.primary);
          },
          [&](const mvcc::PessimisticRollback& one) {
            return "unlock " + keys + named("of", one.start_ts) + named("for update", one.for_update_ts);
          },
          [&](const mvcc::EraseRange& one) { return "erase " + interval(one); },
          [&](const mvcc::RaiseSafePoints& one) {
            return "raise" + named("fence", one.txn_safe_point) + named("safe point", one.safe_point);
          },
          [&](const mvcc::RemoveGarbage& one) {
            return "remove " + std::to_string(one.records.size()) + " records" + named("at", one.safe_point);
          }},
      operation);
}

std::string reply_text(const mvcc::Reply& reply) {
  const auto row_text = [](const mvcc::Row& row) {
    return " " + plain(row.key) + (row.is_locked || !row.exists ? "" : "=" + plain(row.value));
  };
  const auto error_text = [](const mvcc::KeyError& error) {
    const auto* locked = std::get_if<mvcc::Locked>(&error);
    return locked != nullptr ? lock_text(locked->lock) : " (" + mvcc::text_of(error) + ")";
  };
  return join(reply.rows, "", row_text) + join(reply.errors, "", error_text) + join(reply.locks, "", lock_text) +
         named("committed", reply.commit_ts) + named("async", reply.min_commit_ts) +
         std::string(kActionNames[std::to_underlying(reply.action)]);
}

}  // namespace quorate::ranges::simulated
