#include "etcd/store/records/record_reader.h"

#include <gtest/gtest.h>

#include "etcd/store/store_world_for_test.h"

namespace quorate::etcd::store {
namespace {

using State = env::Lookup::State;

class RecordReaderTest : public ::testing::Test {
 protected:
  RecordReaderTest() {
    records_.pending_percent = 100;
    env::RecordBatch batch;
    for (std::int64_t main = 2; main < 2 + kRecords; ++main) {
      const RevisionKey key = keys_.revision({main, 0});
      batch.put(Buffer::copy_of({key.data(), key.size()}), Buffer::copy_of(std::to_string(main)));
    }
    EXPECT_TRUE(records_.write(std::move(batch)).has_value());
  }
  static constexpr std::int64_t kRecords = 10'000;

  void ready(std::uint64_t token) { readies_.push_back(token); }
  Callback<> to(std::uint64_t token) { return Callback<>::to<&RecordReaderTest::ready>(this, token); }

  test::FakeRecords records_;
  RecordKeys keys_{{GroupId(1), Generation(1)}};
  RecentRecords recent_{20'000, 1 << 20};
  ValueCache cache_{0};
  // No cache: the reader itself must keep arrived records for the next attempt
  RecordReader reader_{keys_, records_, recent_, cache_};
  std::vector<std::uint64_t> readies_;
};

TEST_F(RecordReaderTest, calls_back_once_when_all_missing_records_arrived) {
  Buffer value;
  reader_.begin();
  EXPECT_EQ(reader_.read({5, 0}, value), State::pending);
  EXPECT_EQ(reader_.read({6, 0}, value), State::pending);
  EXPECT_FALSE(reader_.complete());
  EXPECT_EQ(reader_.finish(to(1)), group::WorkStatus::pending);
  records_.arrive();
  EXPECT_EQ(readies_, std::vector<std::uint64_t>({1}));
  reader_.begin();
  EXPECT_EQ(reader_.read({5, 0}, value), State::value);
  EXPECT_EQ(value.view(), "5");
  EXPECT_EQ(reader_.read({6, 0}, value), State::value);
  EXPECT_EQ(reader_.finish(to(2)), group::WorkStatus::done);
  // The record was kept for that attempt only.
  reader_.begin();
  EXPECT_EQ(reader_.read({5, 0}, value), State::pending);
}

TEST_F(RecordReaderTest, each_attempt_gets_its_own_callback) {
  Buffer value;
  reader_.begin();
  (void)reader_.read({5, 0}, value);
  (void)reader_.finish(to(1));
  reader_.begin();
  (void)reader_.read({7, 0}, value);
  (void)reader_.finish(to(2));
  records_.arrive();
  EXPECT_EQ(readies_, std::vector<std::uint64_t>({1, 2}));
}

TEST_F(RecordReaderTest, a_read_larger_than_all_bounds_gets_further_each_time) {
  int attempts = 0;
  for (bool done = false; !done; ++attempts) {
    ASSERT_LT(attempts, 10);
    reader_.begin();
    std::int64_t sum = 0;
    for (std::int64_t main = 2; main < 2 + kRecords; ++main) {
      Buffer value;
      if (reader_.read({main, 0}, value) == State::value) {
        sum += static_cast<std::int64_t>(value.size());
      }
    }
    done = reader_.finish(to(3)) == group::WorkStatus::done;
    EXPECT_EQ(done, sum == 8 + 90 * 2 + 900 * 3 + (kRecords - 998) * 4 + (kRecords + 2 - 10'000));
    records_.arrive();
  }
  EXPECT_EQ(attempts, 4);  // 10,000 in steps of 4096, and the attempt that finds all of them
}

TEST_F(RecordReaderTest, records_stay_in_memory_for_an_attempt_that_keeps_all) {
  Buffer value;
  records_.pending_percent = 0;
  reader_.begin(true);
  EXPECT_EQ(reader_.read({9, 0}, value), State::value);
  records_.pending_percent = 100;
  EXPECT_EQ(reader_.read({9, 0}, value), State::value);
  EXPECT_EQ(reader_.finish({}), group::WorkStatus::done);
}

TEST(ValueCache, is_bounded_and_forgets_the_oldest) {
  ValueCache cache(64 * 100);
  const Buffer value = Buffer::copy_of(std::string(100, 'v'));
  Buffer found;
  for (std::int64_t i = 1; i <= 5000; ++i) {
    cache.insert({i, 0}, value);
    EXPECT_TRUE(cache.find({i, 0}, found));
    EXPECT_LE(cache.bytes(), 64U * 100U);
  }
  EXPECT_FALSE(cache.find({1, 0}, found));
  cache.insert({9000, 0}, Buffer::copy_of(std::string(101, 'v')));
  EXPECT_FALSE(cache.find({9000, 0}, found));  // too large: it must not evict the others
  cache.clear();
  EXPECT_EQ(cache.bytes(), 0U);
}

TEST(ValueCache, a_full_cache_keeps_all_records_of_a_read_ahead) {
  ValueCache cache(1U << 20);  // for about 870 values
  const Buffer value = Buffer::copy_of(std::string(1000, 'v'));
  for (std::int64_t i = 1; i <= 5000; ++i) {
    cache.insert({i, 0}, value);
  }
  Buffer found;
  for (std::int64_t i = 4800; i <= 5000; ++i) {
    EXPECT_TRUE(cache.find({i, 0}, found)) << i;
  }
}

TEST(RecentRecords, keeps_uncollected_records_and_a_bounded_rest) {
  RecentRecords recent(2, 450);
  const auto block = [](int i) { return Buffer::copy_of(std::string(100, static_cast<char>('a' + i))); };
  recent.append({2, 0}, block(0));
  recent.append({2, 1}, block(1));
  recent.append({3, 0}, block(2));
  recent.append({4, 0}, block(3));
  recent.trim();
  EXPECT_EQ(recent.bytes(), 800U);
  EXPECT_EQ(recent.find({2, 1})->view()[0], 'b');
  EXPECT_EQ(recent.find({2, 2}), nullptr);
  EXPECT_EQ(recent.find({5, 0}), nullptr);
  int collected = 0;
  const auto count = [&collected](const Buffer&) { ++collected; };
  std::size_t budget = 600;  // for two records, because a block costs more than its bytes
  EXPECT_FALSE(recent.collect(3, budget, count));
  EXPECT_EQ(collected, 2);
  budget = 600;
  EXPECT_TRUE(recent.collect(3, budget, count));
  EXPECT_EQ(collected, 3);
  EXPECT_NE(recent.find({2, 0}), nullptr);  // the batch may not have been written to the engine yet
  recent.trim();
  EXPECT_EQ(recent.find({2, 0}), nullptr);
  EXPECT_NE(recent.find({3, 0}), nullptr);
  EXPECT_EQ(recent.bytes(), 400U);
}

}  // namespace
}  // namespace quorate::etcd::store
