#include "ranges/sim/transactions/history_recorder.h"

#include <algorithm>
#include <variant>

#include "base/match.h"
#include "base/text.h"
#include "ranges/mvcc/key_encoding.h"
#include "ranges/sim/clients.h"
#include "ranges/sim/event_text.h"
#include "ranges/sim/transaction_text.h"

namespace quorate::ranges::simulated {
namespace {

/// The keys of the transactions and of the tables, ascending.
const Keys& all_keys() {
  static const Keys kAll = [] {
    Keys keys = transaction_keys();
    for (const Table& table : tables()) {
      keys.insert(keys.end(), table.keys.begin(), table.keys.end());
    }
    std::ranges::sort(keys);
    return keys;
  }();
  return kAll;
}

}  // namespace

Timestamp read_ts_of(const mvcc::Operation& operation) {
  const auto* get = std::get_if<mvcc::Get>(&operation);
  const auto* scan = std::get_if<mvcc::Scan>(&operation);
  if (get != nullptr) {
    return get->snapshot.ts;
  }
  if (scan != nullptr) {
    return scan->snapshot.ts;
  }
  return 0;
}

const Keys& transaction_keys() {
  static const Keys kAll = [] {
    Keys keys;
    for (std::uint64_t number = 1; number < kKeys; number += 5) {
      keys.push_back(key_of(number));
      if (number % 2 == 0) {
        // An edge case for the key encoding: this key fills a whole 8-byte group, and has another key as its prefix.
        keys.push_back(key_of(number) + "-long");
      }
    }
    return keys;
  }();
  return kAll;
}

const std::vector<Table>& tables() {
  static const std::vector<Table> kTables = {{{"k32", "k33", "k33-long", "k35"}, "k36"},
                                             {{"k77", "k78", "k78-long", "k79"}, ""}};
  return kTables;
}

// ---- writes ---------------------------------------------------------------------------------------------

void HistoryRecorder::on_command_applied(const mvcc::Operation& operation, const Reply& reply) {
  const mvcc::Reply& result = reply.transactional();
  take_errors(checker_.now(), operation, result);
  for (const mvcc::KeyError& error : result.errors) {
    if (const auto* failed = std::get_if<mvcc::AssertionFailed>(&error)) {
      cluster_.trace({"sim.assertion_failed"});
      cluster_.check(checker_.on_assertion_failed(std::string(failed->key.view()), failed->assertion));
    }
  }
  if (reply.code != ReplyCode::done) {
    return;
  }
  std::visit(
      Match{[&](const mvcc::Prewrite& prewrite) {
              if (prewrite.commit_ts != 0 && result.commit_ts != 0) {
                take_commit(prewrite.start_ts, result.commit_ts, "sim.one_phase_commit");
              } else if (result.min_commit_ts != 0 && !checker_.is_committed(prewrite.start_ts)) {
                const Timestamp commit_ts =
                    checker_.on_async_locks(prewrite.start_ts, mvcc::keys_of(operation), result.min_commit_ts);
                if (commit_ts != 0) {
                  take_commit(prewrite.start_ts, commit_ts, "sim.async_commit");
                }
              }
            },
            [&](const mvcc::Commit& commit) { take_commit(commit.start_ts, result.commit_ts, "sim.two_phase_commit"); },
            [&](const mvcc::ResolveLock& resolve) {
              for (const mvcc::Outcome& outcome : resolve.outcomes) {
                cluster_.trace({outcome.commit_ts == 0 ? "sim.lock_rolled_back" : "sim.lock_committed"});
              }
            },
            [&](const mvcc::EraseRange& erase) {
              cluster_.trace({"sim.interval_destroyed"});
              checker_.on_destroyed(erase.from.view(), erase.to.view());
            },
            [&](const mvcc::RaiseSafePoints& limits) { take_safe_point(limits.safe_point); },
            [&](const mvcc::RemoveGarbage& removal) {
              cluster_.result().trace_points["sim.record_removed"] += removal.records.size();
            },
            [](const auto&) {}},
      operation);
  take_outcomes(checker_.now(), operation, result);
}

void HistoryRecorder::take_commit(Timestamp start_ts, Timestamp commit_ts, std::string_view trace_point) {
  if (!checker_.is_committed(start_ts)) {
    cluster_.trace({trace_point});
  }
  cluster_.check(checker_.on_commit(start_ts, commit_ts));
}

void HistoryRecorder::take_outcomes(const Before& before, const mvcc::Operation& operation, const mvcc::Reply& reply) {
  const auto ends = [&](Timestamp start_ts, Timestamp commit_ts) {
    cluster_.check(checker_.on_outcome({start_ts, commit_ts}));
  };
  const auto locks = [&](Timestamp start_ts) { cluster_.check(checker_.on_lock(before, start_ts)); };
  std::visit(Match{[&](const mvcc::Prewrite& one) {
                     reply.commit_ts == 0 ? locks(one.start_ts) : ends(one.start_ts, reply.commit_ts);
                   },
                   [&](const mvcc::PessimisticLock& one) { locks(one.start_ts); },
                   [&](const mvcc::Commit& one) { ends(one.start_ts, reply.commit_ts); },
                   [&](const mvcc::Rollback& one) { ends(one.start_ts, 0); },
                   [&](const mvcc::Cleanup& one) { ends(one.start_ts, reply.commit_ts); },
                   [&](const mvcc::CheckTxnStatus& one) {
                     if (reply.ttl_ms == 0 && reply.action != mvcc::Action::expired_unlocked &&
                         reply.action != mvcc::Action::missing_ignored) {
                       ends(one.start_ts, reply.commit_ts);
                     }
                   },
                   [&](const mvcc::CheckSecondaryLocks& one) {
                     if (reply.locks.empty()) {
                       ends(one.start_ts, reply.commit_ts);
                     }
                   },
                   [&](const mvcc::ResolveLock& one) {
                     for (const mvcc::Outcome& outcome : one.outcomes) {
                       // Ignore transactions below the safe point. Their reported outcome may be wrong, which is
                       // harmless because they have no locks left.
                       if (outcome.start_ts >= checker_.now().safe_point) {
                         ends(outcome.start_ts, outcome.commit_ts);
                       }
                     }
                   },
                   [](const auto&) {}},
             operation);
}

void HistoryRecorder::take_errors(const Before& before, const mvcc::Operation& operation, const mvcc::Reply& reply) {
  for (const mvcc::KeyError& error : reply.errors) {
    cluster_.check(std::visit(
        Match{[&](const mvcc::Locked& one) { return checker_.on_lock(before, one.lock.start_ts); },
              [&](const mvcc::LockNotFound& one) { return checker_.on_outcome({one.start_ts, 0}); },
              [&](const mvcc::AlreadyCommitted& one) { return checker_.on_outcome({one.start_ts, one.commit_ts}); },
              [&](const mvcc::Deadlock& one) {
                cluster_.trace({"sim.deadlock"});
                return checker_.on_deadlock(std::get<mvcc::PessimisticLock>(operation).start_ts, one.cycle);
              },
              [&](const mvcc::BelowSafePoint&) {
                cluster_.trace({"sim.below_safe_point"});
                poll_range_tables();
                return read_ts_of(operation) == 0 ? "" : checker_.on_read_refused(read_ts_of(operation));
              },
              [](const auto&) { return std::string(); }},
        error));
  }
}

// ---- responses------------------------------------------------------------------------------------------

void HistoryRecorder::on_completed(const Before& before, const Descriptor& range, const mvcc::Operation& operation,
                                   const Reply& reply) {
  // A read at a timestamp that was not issued yet may be refused. If it is served, later commits may change its result.
  const auto* check = std::get_if<mvcc::CheckTxnStatus>(&operation);
  const Timestamp read_ts = check != nullptr ? check->caller_start_ts : read_ts_of(operation);
  const bool is_in_future = read_ts > before.floor && read_ts != mvcc::kLatest;
  if (reply.code == ReplyCode::invalid && !is_in_future) {
    cluster_.fail("RG-2: " + operation_text(operation) + " is answered with " + text_of(reply));
  }
  const mvcc::Reply& result = reply.transactional();
  take_errors(before, operation, result);
  if (reply.code != ReplyCode::done || is_in_future) {
    return;
  }
  take_outcomes(before, operation, result);
  for (const mvcc::Lock& lock : result.locks) {
    cluster_.check(checker_.on_lock(before, lock.start_ts));
  }
  if (const auto* get = std::get_if<mvcc::Get>(&operation)) {
    Keys keys = copies_of(mvcc::keys_of(operation));
    std::ranges::sort(keys);
    take_rows(before, get->snapshot, keys, true, result);
  } else if (const auto* scan = std::get_if<mvcc::Scan>(&operation)) {
    take_scan(before, range, *scan, result);
  }
}

void HistoryRecorder::take_scan(const Before& before, const Descriptor& range, const mvcc::Scan& scan,
                                const mvcc::Reply& reply) {
  const ByteView to = reply.next.empty() ? scan.to.view() : reply.next.view();
  Keys keys;
  for (const std::string& key : all_keys()) {
    const bool is_in_scan = key >= scan.from.view() && (to.empty() || key < to);
    if (is_in_scan && range.contains(mvcc::encode_key(key))) {
      keys.push_back(key);
    }
  }
  if (scan.is_backward) {
    std::ranges::reverse(keys);
  }
  if (reply.rows.size() >= scan.limit) {
    const auto last = std::ranges::find(keys, reply.rows[scan.limit - 1].key.view());
    keys.erase(last == keys.end() ? last : last + 1, keys.end());
  }
  take_rows(before, scan.snapshot, keys, !scan.keys_only, reply);
}

void HistoryRecorder::take_rows(const Before& before, const mvcc::Snapshot& snapshot, const Keys& keys, bool has_values,
                                const mvcc::Reply& reply) {
  auto row = reply.rows.begin();
  for (const std::string& key : keys) {
    if (row == reply.rows.end() || row->key.view() != key) {
      cluster_.check(checker_.on_read(before, snapshot, {key}));
      continue;
    }
    if (!row->is_locked) {
      const auto value = has_values ? std::optional(std::string(row->value.view())) : std::nullopt;
      cluster_.check(checker_.on_read(before, snapshot, {key, true, value}));
    }
    ++row;
  }
  if (row != reply.rows.end()) {
    cluster_.fail("TX-2: a read of " + join(keys, " ") + " has other rows, or another order:" + reply_text(reply));
  }
}

// ---- the safe point -------------------------------------------------------------------------------------

void HistoryRecorder::poll_range_tables() {
  for (const Server* server : cluster_.servers(&Server::is_running)) {
    const TransactionState& state = transactions_of(*server).state();
    take_safe_point(state.safe_point);
    if (!state.service_safe_points.empty() && state.service_safe_points.front().at == state.txn_safe_point &&
        state.txn_safe_point > blocked_txn_safe_point_) {
      blocked_txn_safe_point_ = state.txn_safe_point;
      cluster_.trace({"sim.service_safe_point_in_force"});
    }
  }
}

void HistoryRecorder::take_safe_point(Timestamp safe_point) {
  if (safe_point > checker_.now().safe_point) {
    cluster_.log_event("the safe point is " + time_text(safe_point));
    cluster_.trace({"sim.safe_point"});
    cluster_.check(checker_.on_safe_point(safe_point));
  }
}

}  // namespace quorate::ranges::simulated
