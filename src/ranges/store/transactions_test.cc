// Tests the transaction rules that the model does not cover, and the limits.

#include <string>
#include <utility>
#include <variant>
#include <vector>

#include <gtest/gtest.h>

#include "ranges/mvcc/key_encoding.h"
#include "ranges/store/world_for_test.h"

namespace quorate::ranges {
namespace {

using mvcc::Action;
using mvcc::Mutation;
using mvcc::Timestamp;
using mvcc::timestamp_at;

class TransactionalRange : public ::testing::Test {
 protected:
  static constexpr RangeId kRange = ids_of(KeySpaceKind::transactional).first;

  mvcc::Reply write(mvcc::Operation operation) { return world_.apply(kRange, std::move(operation)).transactional(); }
  mvcc::Reply read(mvcc::Operation operation) { return world_.read(kRange, std::move(operation)).transactional(); }
  template <class Error>
  bool fails_with(mvcc::Operation operation) {
    const Reply reply = world_.apply(kRange, std::move(operation));
    return reply.code == ReplyCode::mismatch && std::holds_alternative<Error>(reply.transactional().errors.at(0));
  }
  mvcc::Prewrite put(const Buffer& key, Timestamp start_ts, Timestamp commit_ts, const std::string& value = "v") {
    return {.mutations = {{.key = key, .value = bytes_of(value)}},
            .primary = a_,
            .start_ts = start_ts,
            .ttl_ms = 50,
            .commit_ts = commit_ts};
  }

  RangeWorld world_{1, 1000, kRange};
  const Buffer a_ = bytes_of("a");
  const Buffer b_ = bytes_of("b");
};

TEST(EncodedKeys, AreThoseOfTheClients) {
  EXPECT_EQ(mvcc::encode_key("abc"), std::string("abc\0\0\0\0\0\xFA", 9));
  EXPECT_EQ(mvcc::encode_key("12345678"), std::string("12345678\xFF\0\0\0\0\0\0\0\0\xF7", 18));
  EXPECT_EQ(mvcc::decode_key(mvcc::encode_key("123456789")), "123456789");
  for (const ByteView bad :
       {ByteView("12345678\xFF"), ByteView("12345678\xFE"), ByteView("12345678\x01"), ByteView()}) {
    EXPECT_FALSE(mvcc::decode_key(bad).has_value());
  }
}

TEST(GcState, LocksThatARecoveryHasRestoredMayBeBelowTheSafePoint) {
  mvcc::GcState usual{.locks = 2, .oldest_lock = 5, .newest_lock = 20};
  mvcc::GcState recovered{.locks = 2, .oldest_lock = 5, .newest_lock = mvcc::kLatest};
  usual.raise_safe_points(10, 10);
  recovered.raise_safe_points(10, 10);
  EXPECT_EQ(usual.oldest_lock, 10U) << "older locks were resolved before the safe point moved";
  EXPECT_EQ(recovered.oldest_lock, 5U);
}

TEST_F(TransactionalRange, RefusesWhatMakesNoSense) {
  mvcc::Prewrite twice = put(a_, 5, 0);
  twice.mutations.push_back(twice.mutations.front());
  const std::vector<Operation> invalid = {Put{{{a_, a_}}},
                                          Split{{a_}, RangeId(kRange.value() + 1)},
                                          Split{{bytes_of(mvcc::encode_key(""))}, RangeId(kRange.value() + 1)},
                                          twice,
                                          put(a_, 0, 0),
                                          put(a_, 5, 5),
                                          put(a_, 5, mvcc::kLatest),
                                          put(bytes_of(std::string(mvcc::kMaxUserKeyBytes + 1, 'k')), 5, 0),
                                          mvcc::Commit{{a_}, 5, 0},
                                          mvcc::ResolveLock{{a_}, {{5, 4}}},
                                          mvcc::CheckTxnStatus{a_, 5, mvcc::kLatest - 1},
                                          mvcc::Get{{a_}}};
  for (const Operation& operation : invalid) {
    EXPECT_EQ(world_.apply(kRange, operation).code, ReplyCode::invalid) << &operation - invalid.data();
  }
  EXPECT_FALSE(validate({RangeId(1), 1, put(a_, 5, 0)}).has_value());

  ASSERT_EQ(world_.apply(kRange, Split{{bytes_of(mvcc::encode_key("b"))}, RangeId(kRange.value() + 1)}).code,
            ReplyCode::done);
  EXPECT_EQ(world_.apply(kRange, put(b_, 5, 0)).code, ReplyCode::key_not_in_range);
  EXPECT_EQ(world_.apply(kRange, mvcc::EraseRange{a_, bytes_of("c")}).code, ReplyCode::key_not_in_range);
  EXPECT_EQ(world_.read(kRange, mvcc::Scan{.to = b_, .limit = 1, .is_backward = true}).code, ReplyCode::done);
}

TEST_F(TransactionalRange, ALockLivesForItsTtlAndItsHeartbeats) {
  const Timestamp start_ts = timestamp_at(1000);
  write(put(a_, start_ts, 0));
  write(put(b_, start_ts, 0));
  EXPECT_EQ(write(mvcc::CheckTxnStatus{a_, start_ts, 0, timestamp_at(1050)}).ttl_ms, 50U);
  EXPECT_EQ(write(mvcc::TxnHeartbeat{a_, start_ts, 80}).ttl_ms, 80U);
  EXPECT_EQ(write(mvcc::TxnHeartbeat{a_, start_ts, 60}).ttl_ms, 80U);
  EXPECT_TRUE(fails_with<mvcc::Locked>(mvcc::Cleanup{a_, start_ts, timestamp_at(1080)}));
  EXPECT_TRUE(
      fails_with<mvcc::PrimaryMismatch>(mvcc::CheckTxnStatus{b_, start_ts, 0, mvcc::kLatest, false, false, true}));

  const mvcc::Reply latest = read(mvcc::Get{{a_, b_}, {mvcc::kLatest}});
  ASSERT_EQ(latest.rows.size(), 1U) << "only the secondary may be committed already";
  EXPECT_TRUE(latest.rows[0].is_locked && latest.rows[0].key == b_);

  EXPECT_EQ(write(mvcc::CheckTxnStatus{a_, start_ts, 0, timestamp_at(1081)}).action, Action::expired_rolled_back);
  EXPECT_TRUE(fails_with<mvcc::TxnNotFound>(mvcc::TxnHeartbeat{a_, start_ts, 90}));
}

TEST_F(TransactionalRange, AnExpiredPessimisticLockGoesWithoutAMark) {
  const mvcc::PessimisticLock lock{.keys = {{a_}}, .primary = a_, .start_ts = 5, .for_update_ts = 6};
  const mvcc::CheckTxnStatus check{a_, 5, 0, mvcc::kLatest, true, true};
  write(lock);
  EXPECT_EQ(write(check).action, Action::expired_unlocked);
  EXPECT_EQ(write(check).action, Action::missing_ignored);
  EXPECT_TRUE(write(lock).errors.empty());

  mvcc::Prewrite prewrite = put(a_, 5, 0);
  prewrite.mutations[0].expected_for_update_ts = 7;
  EXPECT_TRUE(fails_with<mvcc::PessimisticLockNotFound>(prewrite));
}

TEST_F(TransactionalRange, ACommitInOnePhaseComesAfterReadersThatHavePushedIt) {
  write(mvcc::PessimisticLock{.keys = {{a_}}, .primary = a_, .start_ts = 5, .for_update_ts = 6, .min_commit_ts = 7});
  EXPECT_EQ(write(mvcc::CheckTxnStatus{a_, 5, 20, 20}).action, Action::min_commit_ts_pushed);
  EXPECT_EQ(write(put(a_, 5, 10)).commit_ts, 21U);

  mvcc::Prewrite limited = put(b_, 30, 40);
  limited.max_commit_ts = 39;
  EXPECT_EQ(write(limited).commit_ts, 0U);
  EXPECT_EQ(read(mvcc::ScanLocks{.max_ts = 30, .transactions = {30}}).locks.size(), 1U);
  EXPECT_EQ(read(mvcc::ScanLocks{.max_ts = 30, .transactions = {29}}).locks.size(), 0U);
}

TEST_F(TransactionalRange, APushedTransactionCommitsAfterItsReader) {
  mvcc::Prewrite prewrite = put(a_, 5, 0);
  prewrite.min_commit_ts = 6;
  write(prewrite);
  write(mvcc::CheckTxnStatus{a_, 5, 20, 20});
  EXPECT_TRUE(read(mvcc::Get{{a_}, {20}}).rows.empty());
  EXPECT_TRUE(fails_with<mvcc::CommitTsExpired>(mvcc::Commit{{a_}, 5, 20}));
  EXPECT_EQ(write(mvcc::Commit{{a_}, 5, 21}).commit_ts, 21U);
}

TEST_F(TransactionalRange, ReadCommittedIgnoresLocks) {
  write(put(a_, 2, 3, "old"));
  write(put(a_, 5, 0, "new"));
  EXPECT_TRUE(read(mvcc::Get{{a_}, {.ts = 20}}).rows.at(0).is_locked);
  EXPECT_EQ(read(mvcc::Get{{a_}, {.ts = 20, .ignores_locks = true}}).rows.at(0).value.view(), "old");
}

TEST_F(TransactionalRange, APageOfLocksFitsInAReplyDespiteTheirSecondaryKeys) {
  for (const char* key : {"a", "b", "c"}) {
    mvcc::Prewrite prewrite = put(bytes_of(key), 5, 0);
    prewrite.primary = bytes_of(key);
    prewrite.async_commit_ts = 6;
    prewrite.secondaries.assign(1000, bytes_of(std::string(7000, 's')));
    write(prewrite);
  }
  const mvcc::Reply page = read(mvcc::ScanLocks{.max_ts = 5});
  ASSERT_EQ(page.locks.size(), 3U);
  EXPECT_TRUE(page.locks[0].is_async_commit);
}

TEST_F(TransactionalRange, APassKeepsWhatIsWrittenMeanwhile) {
  write(mvcc::Rollback{{a_}, 5});
  write(mvcc::RaiseSafePoints{10, 10});
  const mvcc::RemoveGarbage step = read(mvcc::FindGarbage{10}).removal;
  ASSERT_EQ(step.records.size(), 2U);
  write(put(a_, 11, 12));
  write(put(a_, 13, 14));
  EXPECT_EQ(write(step).gc_state.oldest_garbage, 13U);
  EXPECT_EQ(read(mvcc::Get{{a_}, {12}}).rows.size(), 1U);
}

TEST_F(TransactionalRange, ChecksWhetherKeysExist) {
  write(put(a_, 5, 6));
  mvcc::Prewrite prewrite = put(b_, 7, 8);
  prewrite.mutations.push_back({.kind = Mutation::Kind::check_absent, .key = a_});
  EXPECT_TRUE(fails_with<mvcc::AlreadyExists>(prewrite));
  EXPECT_TRUE(
      fails_with<mvcc::AlreadyExists>(mvcc::PessimisticLock{.keys = {{a_, true}}, .start_ts = 7, .for_update_ts = 7}));
  prewrite.mutations[1].key = bytes_of("c");
  prewrite.mutations[0].assertion = mvcc::Assertion::exists;
  EXPECT_TRUE(fails_with<mvcc::AssertionFailed>(prewrite));
  prewrite.mutations[0].assertion = mvcc::Assertion::does_not_exist;
  EXPECT_EQ(write(prewrite).commit_ts, 8U);

  EXPECT_EQ(write(put(bytes_of("c"), 7, 9)).commit_ts, 9U) << "the check has left nothing";
}

TEST_F(TransactionalRange, NeverGuessesAnOutcomeThatItHasRemoved) {
  write(put(a_, 5, 6));
  write(put(a_, 7, 8));
  write(mvcc::RaiseSafePoints{10, 10});
  EXPECT_EQ(write(put(a_, 5, 11)).commit_ts, 6U);
  EXPECT_EQ(world_.read(kRange, mvcc::FindGarbage{9}).code, ReplyCode::mismatch);
  EXPECT_EQ(write(read(mvcc::FindGarbage{10}).removal).gc_state.oldest_garbage, 0U);

  EXPECT_TRUE(fails_with<mvcc::BelowSafePoint>(put(a_, 5, 11)));
  EXPECT_TRUE(fails_with<mvcc::BelowSafePoint>(mvcc::Commit{{a_}, 5, 6}));
  EXPECT_TRUE(fails_with<mvcc::BelowSafePoint>(mvcc::Rollback{{a_}, 5}));
  EXPECT_TRUE(fails_with<mvcc::BelowSafePoint>(mvcc::CheckTxnStatus{a_, 5, 0, 20, true}));
}

TEST_F(TransactionalRange, SplitsOnlyBetweenKeysAndScansInPages) {
  const std::string value(600, 'v');
  for (Timestamp ts = 2; ts < 40; ts += 2) {
    write(put(a_, ts, ts + 1, value));
  }
  EXPECT_TRUE(world_.measure(kRange, 1000).split_keys.empty());
  write(put(b_, 2, 3, value));
  write(put(bytes_of("c"), 2, 3));
  const Measurement measurement = world_.measure(kRange, 1000);
  ASSERT_FALSE(measurement.split_keys.empty());
  EXPECT_EQ(measurement.split_keys[0].view(), mvcc::encode_key("b"));
  EXPECT_EQ(measurement.measured.size_bytes, world_.state_machine(kRange).state().size_bytes);

  const mvcc::Reply first = read(mvcc::Scan{.snapshot = {10}, .limit = 9, .is_paged = true});
  ASSERT_EQ(first.rows.size(), 2U);
  EXPECT_EQ(first.rows[0].commit_ts, 9U);
  const mvcc::Reply last = read(mvcc::Scan{.from = first.next, .snapshot = {10}, .limit = 9, .is_paged = true});
  EXPECT_EQ(last.rows.size(), 1U);
  EXPECT_TRUE(last.next.empty());
}

}  // namespace
}  // namespace quorate::ranges
