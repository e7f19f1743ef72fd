// Tests transactional ranges against a plain model: random requests in any order, while old versions are removed, with
// splits, merges, crashes and snapshots.

#include <algorithm>
#include <array>
#include <iterator>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <variant>
#include <vector>

#include <gtest/gtest.h>

#include "ranges/mvcc/key_encoding.h"
#include "ranges/store/transaction_model_for_test.h"
#include "ranges/store/world_for_test.h"

namespace quorate::ranges {
namespace {

using mvcc::Timestamp;
using mvcc::TransactionModel;

constexpr RangeId kFirstOfModel = ids_of(KeySpaceKind::transactional).first;

/// Formats the reply as the model does.
std::string text_of_reply(const Reply& whole) {
  constexpr std::array kErrors = {"locked",  "conflict", "exists",    "", "expired", "not found",
                                  "no lock", "lost",     "committed", "", "too old"};
  const mvcc::Reply& reply = whole.transactional();
  if (whole.code != ReplyCode::done) {
    return reply.errors.empty() ? "refused: " + whole.reason : kErrors.at(reply.errors.front().index());
  }
  if (reply.ttl_ms != 0) {
    return "alive";
  }
  std::string text = TransactionModel::done(reply.commit_ts);
  const auto add_lock = [&](const mvcc::Lock& lock) {
    text.append(lock.key.view()).append(" locked by " + std::to_string(lock.start_ts) + ";");
  };
  auto error = reply.errors.begin();
  for (const mvcc::Row& row : reply.rows) {
    if (row.is_locked) {
      add_lock(std::get<mvcc::Locked>(*error++).lock);
    } else {
      text.append(row.key.view()).append(row.exists ? "=" : " absent").append(row.value.view()).append(";");
    }
  }
  std::ranges::for_each(reply.locks, add_lock);
  return text;
}

class TransactionModelRun {
 public:
  explicit TransactionModelRun(std::uint64_t seed) : world_(seed, 200, kFirstOfModel) { world_.hash_every = 32; }

  void step() {
    const RangeId range = world_.some_range();
    const std::uint64_t choice = between(0, 99);
    if (choice < 8) {
      world_.collect(range, LogIndex(between(1, world_.state_machine(range).applied().value())));
    } else if (choice < 14) {
      merges += world_.merge_step(range, 1500, 30'000) ? 1U : 0U;
    } else if (choice < 15) {
      world_.send_snapshot(range);
    } else if (choice < 16) {
      world_.crash();
      waiting_.clear();
    } else if (state_of(range).is_sealed()) {
      return;
    } else if (choice < 18) {
      split(range);
    } else if (choice < 20) {
      raise_safe_points(range);
    } else if (choice < 32) {
      pass_step(range);
    } else if (choice < 55) {
      read(range);
    } else {
      write(range);
    }
  }

  /// After a final safe point, only the current versions remain. The bounds in GcState decide which ranges are skipped.
  void finish() {
    while (!state_of(kFirstOfModel).descriptor.end.empty() && !::testing::Test::HasFailure()) {
      world_.collect(world_.some_range());
      world_.merge_step(world_.some_range(), 1U << 30, 1U << 30);
    }
    txn_safe_point_ = now_ += 10;
    raise_safe_point();
    raise_safe_points(kFirstOfModel);
    for (passes_.clear(); state_of(kFirstOfModel).gc_state.may_have_garbage_at(safe_point_);) {
      pass_step(kFirstOfModel);
    }
    std::size_t records = 0;
    for (const auto& [name, key] : model_.keys) {
      const std::optional<std::string> value = key.value_at(mvcc::kLatest);
      if (value) {
        records += value->size() > mvcc::kMaxInlineBytes ? 2U : 1U;
      }
    }
    for (const auto at = world_.state_machine(kFirstOfModel).records().scan({}, {}, {}); at->valid(); at->next()) {
      --records;
    }
    EXPECT_EQ(records, 0U);
    EXPECT_EQ(state_of(kFirstOfModel).gc_state.oldest_garbage + state_of(kFirstOfModel).gc_state.locks, 0U);
    world_.loop.pass(std::chrono::seconds(1));
    EXPECT_TRUE(waiting_.empty());
  }

  std::uint64_t merges = 0;
  std::uint64_t removed = 0;

 private:
  struct Limits {
    Timestamp txn_safe_point = 0;
    Timestamp safe_point = 0;
  };
  struct Pass {
    std::uint64_t version = 0;
    mvcc::RemoveGarbage step{};
    bool is_found = false;
  };

  std::uint64_t between(std::uint64_t min, std::uint64_t max) { return world_.random.between(min, max); }
  bool one_in(std::uint64_t count) { return between(1, count) == 1; }
  const RangeState& state_of(RangeId range) { return world_.state_machine(range).state(); }

  /// Some keys are prefixes of others, including at a group boundary of the encoding.
  std::vector<std::string> keys_of(RangeId range, ByteView from = {}, ByteView to = {}) {
    std::vector<std::string> keys = {"", "a", std::string("a\0", 2), "b", "bbbbbbbb", "bbbbbbbbb", "c", "d", "\xFF"};
    std::erase_if(keys, [&](const std::string& key) {
      return key < from || (!to.empty() && key >= to) || !state_of(range).descriptor.contains(mvcc::encode_key(key));
    });
    return keys;
  }
  Buffer some_key(RangeId range) {
    const std::vector<std::string> keys = keys_of(range);
    return bytes_of(keys[between(0, keys.size() - 1)]);
  }
  /// Often the start timestamp of the key's lock. It may coincide with a commit timestamp.
  Timestamp some_start(const Buffer& key) {
    const auto& lock = model_.keys[std::string(key.view())].lock;
    if (lock && !one_in(4)) {
      return lock->start_ts;
    }
    if (one_in(2)) {
      return ++now_;
    }
    return between(std::max(safe_point_, now_ - 8), now_);
  }
  /// A merge may raise the safe points of a key, but nothing lowers them. The bounds hide no lock.
  const mvcc::GcState& gc_state_of(RangeId range) {
    const mvcc::GcState& gc_state = state_of(range).gc_state;
    for (const std::string& key : keys_of(range)) {
      const auto& lock = model_.keys[key].lock;
      EXPECT_TRUE(!lock || gc_state.may_have_locks_below(lock->start_ts + 1));
      EXPECT_LE(std::exchange(limits_[key].txn_safe_point, gc_state.txn_safe_point), gc_state.txn_safe_point);
      EXPECT_LE(std::exchange(limits_[key].safe_point, gc_state.safe_point), gc_state.safe_point);
    }
    return gc_state;
  }

  void check(RangeId range, const auto& operation) {
    model_.txn_safe_point = gc_state_of(range).txn_safe_point;
    EXPECT_EQ(text_of_reply(world_.apply(range, operation)), model_.run(operation));
  }

  void write(RangeId range) {
    const Buffer key = some_key(range);
    const Timestamp start_ts = some_start(key);
    const Timestamp commit_ts = one_in(3) ? between(start_ts + 1, now_ + 1) : ++now_ + 1;
    const std::uint64_t choice = between(0, 99);
    if (choice < 45) {
      prewrite(range, key, start_ts);
    } else if (choice < 65) {
      check(range, mvcc::Commit{{key}, start_ts, commit_ts});
    } else if (choice < 70) {
      check(range, mvcc::Rollback{{key}, start_ts});
    } else if (choice < 78) {
      check(range, mvcc::CheckTxnStatus{key, start_ts, now_, one_in(3) ? mvcc::kLatest : now_, one_in(2)});
    } else if (choice < 84) {
      check(range, mvcc::ResolveLock{{key, some_key(range)}, {{now_ + 1, 0}, {start_ts, one_in(3) ? 0 : commit_ts}}});
    } else if (choice < 94) {
      check(range, mvcc::PessimisticLock{.keys = {{key}},
                                         .start_ts = start_ts,
                                         .for_update_ts = between(start_ts, now_),
                                         .returns_values = true,
                                         .only_if_exists = one_in(4)});
    } else if (const Buffer other = some_key(range); choice < 98 || other.empty()) {
      check(range, mvcc::PessimisticRollback{{key, other}, start_ts, now_});
    } else {
      check(range, mvcc::EraseRange{key, other});
    }
  }

  void prewrite(RangeId range, const Buffer& key, Timestamp start_ts) {
    mvcc::Prewrite prewrite{.primary = bytes_of("elsewhere"), .start_ts = start_ts, .ttl_ms = 1};
    for (const Buffer& one : {key, some_key(range)}) {
      if (prewrite.mutations.empty() || (one != key && one_in(2))) {
        const auto kind = static_cast<mvcc::Mutation::Kind>(one_in(2) ? 0 : between(0, 3));
        const std::string value =
            std::to_string(between(0, 999)) + std::string(one_in(5) ? mvcc::kMaxInlineBytes : 0, '.');
        prewrite.mutations.push_back({.kind = kind,
                                      .key = one,
                                      .value = bytes_of(one_in(9) ? "" : value),
                                      .check = mvcc::Mutation::Check::locked});
      }
    }
    prewrite.for_update_ts = one_in(4) ? start_ts : 0;
    prewrite.min_commit_ts = one_in(2) ? start_ts + 1 : 0;
    prewrite.commit_ts = one_in(2) ? now_ += 3 : 0;
    do {
      check(range, prewrite);
    } while (one_in(5));
  }

  /// The reply may come after later steps, and must show the keys as they are now.
  void read(RangeId range) {
    const Timestamp safe_point = gc_state_of(range).safe_point;
    const mvcc::Snapshot snapshot{one_in(5) ? mvcc::kLatest : between(std::max<Timestamp>(safe_point, 2) - 2, now_),
                                  {now_, between(now_ - 8, now_)},
                                  {between(now_ - 8, now_)}};
    mvcc::Scan scan{some_key(range), one_in(2) ? Buffer() : some_key(range),
                    snapshot,        static_cast<std::uint32_t>(between(0, 6)),
                    one_in(2),       one_in(4)};
    std::vector<std::string> keys = keys_of(range, scan.from.view(), scan.to.view());
    mvcc::Operation operation = scan;
    if (one_in(2)) {
      const mvcc::Get get{{some_key(range), some_key(range), some_key(range)}, snapshot};
      keys = keys_of(range);
      std::erase_if(keys,
                    [&](const std::string& key) { return std::ranges::count(get.keys, key, &Buffer::view) == 0; });
      operation = get;
      scan = {.limit = 3};
    } else if (scan.is_backward) {
      std::ranges::reverse(keys);
    }
    std::string wanted = TransactionModel::done(0);
    for (auto key = keys.begin(); key != keys.end() && scan.limit > 0; ++key) {
      const std::string row = model_.row(*key, snapshot, scan.keys_only);
      scan.limit -= row.empty() ? 0U : 1U;
      wanted += row;
    }
    waiting_[++reads_] = snapshot.ts < safe_point ? "too old" : wanted;
    world_.reader->read(world_.state_machine(range),
                        decode_request(encode_request(world_.request(range, operation))).value(),
                        Callback<Reply&&>::to<&TransactionModelRun::on_read>(this, reads_));
  }
  void on_read(std::uint64_t number, Reply&& reply) {
    EXPECT_EQ(text_of_reply(decode_reply(encode_reply(reply)).value()), waiting_.extract(number).mapped());
  }

  void split(RangeId range) {
    const std::string key = mvcc::encode_bound(some_key(range).view());
    if (key > state_of(range).descriptor.start && !state_of(range).merge) {
      EXPECT_EQ(world_.apply(range, Split{{bytes_of(key)}, RangeId(++last_id_)}).code, ReplyCode::done);
    }
  }

  void raise_safe_points(RangeId range) {
    if (one_in(2) && raise_safe_point()) {
      txn_safe_point_ = std::max(txn_safe_point_, now_ - 6);
    }
    EXPECT_EQ(world_.apply(range, mvcc::RaiseSafePoints{txn_safe_point_, safe_point_}).code, ReplyCode::done);
  }

  /// Sets the transaction safe point on all ranges, and resolves their older locks. False if a range cannot accept it
  /// now.
  bool raise_safe_point() {
    for (const auto& [range, replica] : world_.replicas) {
      if (replica.state_machine == nullptr ||
          world_.apply(range, mvcc::RaiseSafePoints{txn_safe_point_}).code != ReplyCode::done) {
        return false;
      }
      if (world_.state_machine(range).has_pending_child_for(state_of(range).descriptor.end)) {
        world_.collect(range);  // its children come later in this loop
      }
      std::string wanted = TransactionModel::done(0);
      for (const std::string& key : keys_of(range)) {
        if (const auto& lock = model_.keys[key].lock; lock && lock->start_ts < txn_safe_point_) {
          wanted += key + " locked by " + std::to_string(lock->start_ts) + ";";
        }
      }
      const Reply reply = world_.read(range, mvcc::ScanLocks{.max_ts = txn_safe_point_ - 1});
      EXPECT_EQ(text_of_reply(reply), wanted);
      for (const mvcc::Lock& lock : reply.transactional().locks) {
        check(range, mvcc::ResolveLock{{lock.key}, {{lock.start_ts, one_in(2) ? 0 : lock.start_ts + 1}}});
      }
    }
    safe_point_ = txn_safe_point_;
    return true;
  }

  /// Finds garbage, or removes what an earlier step has found.
  void pass_step(RangeId range) {
    const RangeState& state = state_of(range);
    Pass& pass = passes_[range];
    if (pass.version != state.descriptor.version || pass.step.safe_point != state.gc_state.safe_point) {
      pass = {state.descriptor.version, {.safe_point = state.gc_state.safe_point}};
    }
    const mvcc::RemoveGarbage step = pass.step;
    if (std::exchange(pass.is_found, !pass.is_found)) {
      EXPECT_EQ(world_.apply(range, step).code, ReplyCode::done);
      removed += step.records.size();
      pass.version = step.next.empty() ? 0 : pass.version;
    } else {
      pass.step =
          world_.read(range, mvcc::FindGarbage{step.safe_point, step.next, step.oldest_kept}).transactional().removal;
    }
  }

  RangeWorld world_;
  TransactionModel model_;
  Timestamp now_ = 20;
  Timestamp txn_safe_point_ = 1;
  Timestamp safe_point_ = 1;
  std::map<std::string, Limits> limits_;
  std::map<RangeId, Pass> passes_;
  std::map<std::uint64_t, std::string> waiting_;  ///< the expected replies to the reads in progress
  std::uint64_t reads_ = 0;
  std::uint64_t last_id_ = kFirstOfModel.value();
};

TEST(TransactionModel, RangesBehaveLikePlainPercolator) {
  std::uint64_t merges = 0;
  std::uint64_t removed = 0;
  for (std::uint64_t seed = 1; seed <= 12 && !HasFailure(); ++seed) {
    SCOPED_TRACE(seed);
    TransactionModelRun run(seed);
    for (int step = 0; step < 700 && !HasFailure(); ++step) {
      run.step();
    }
    run.finish();
    merges += run.merges;
    removed += run.removed;
  }
  EXPECT_GT(merges, 5U);
  EXPECT_GT(removed, 200U);
}

}  // namespace
}  // namespace quorate::ranges
