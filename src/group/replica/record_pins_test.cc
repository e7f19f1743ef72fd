// A view for a backup contains everything that was applied when it was requested.

#include "group/replica/record_pins.h"

#include <gtest/gtest.h>

#include "env/memory/record_store.h"
#include "simulator/fakes/files.h"
#include "simulator/fakes/loop.h"

namespace quorate::group {
namespace {

constexpr RecordSpace kSpace{GroupId(1), Generation(2)};

class RecordPinsTest : public testing::Test {
 protected:
  void write(const RecordSpace& space, std::string_view name) {
    env::RecordBatch batch;
    batch.put(Buffer::adopt(std::string(space.first().view()) + std::string(name)), Buffer::copy_of("v"));
    ASSERT_TRUE(records_.write(std::move(batch)));
  }
  void on_pinned(std::uint64_t number, PinnedRecords records) {
    std::string names;
    for (const auto& walk : {records.first, records.second}) {
      for (; walk->valid(); walk->next()) {
        names += walk->key().substr(kSpaceBytes);
      }
      names += '/';
    }
    got_[number] = names + std::to_string(records.index.value());
  }
  void request_pin(std::uint64_t number, std::uint64_t min_index) {
    pins_.request_pin(LogIndex(min_index), Callback<PinnedRecords>::to<&RecordPinsTest::on_pinned>(this, number));
  }

  fakes::TestLoop loop_;
  fakes::TestEntropy entropy_{1};
  env::MemoryRecords memory_;
  env::MemoryRecordStore records_{memory_, loop_, loop_, entropy_};
  RecordPins pins_{records_};
  std::map<std::uint64_t, std::string> got_;
};

TEST_F(RecordPinsTest, WaitsUntilTheEngineHasAllAppliedEntries) {
  write(kSpace, "a");
  request_pin(1, 4);
  request_pin(2, 6);
  pins_.serve(kSpace, LogIndex(3));
  EXPECT_TRUE(got_.empty());
  write(kSpace, "b");
  pins_.serve(kSpace, LogIndex(5));
  EXPECT_EQ(got_, (std::map<std::uint64_t, std::string>{{1, "ab/ab/5"}}));
  got_.clear();
  write(kSpace, "c");
  pins_.serve(kSpace, LogIndex(6));
  EXPECT_EQ(got_, (std::map<std::uint64_t, std::string>{{2, "abc/abc/6"}}));
}

TEST_F(RecordPinsTest, ShowsNothingOfOtherGroupsAndGenerations) {
  write({GroupId(1), Generation(1)}, "old");
  write(kSpace, "a");
  write({GroupId(1), Generation(3)}, "new");
  write({GroupId(2), Generation(2)}, "other");
  request_pin(1, 1);
  pins_.serve(kSpace, LogIndex(1));
  EXPECT_EQ(got_[1], "a/a/1");
}

TEST_F(RecordPinsTest, RunsNoCallbackAfterAStop) {
  request_pin(1, 1);
  pins_.stop();
  pins_.serve(kSpace, LogIndex(1));
  EXPECT_TRUE(got_.empty());
}

}  // namespace
}  // namespace quorate::group
