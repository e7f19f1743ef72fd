#include "group/host/group_removals.h"

#include <gtest/gtest.h>

#include "group/fakes_for_test.h"

namespace quorate::group {
namespace {

class GroupRemovalsTest : public testing::Test, public FakeHost {
 protected:
  /// Runs a removal up to its last step, which waits for the callbacks of the record store.
  void remove_until_drain(GroupId group) {
    ++log_.frames;
    removals_.begin(group, nullptr, Generation(2), Callback<>::to<&GroupRemovalsTest::on_removed>(this));
    removals_.on_durable(group);
    records_.finish_flush();
  }
  void on_removed(std::uint64_t) { ++removed_; }

  GroupRemovals removals_{node_};
  int removed_ = 0;
};

TEST_F(GroupRemovalsTest, AStoppedNodeReportsNoRemoval) {
  remove_until_drain(GroupId(1));
  remove_until_drain(GroupId(2));
  records_.drains.at(0)();
  EXPECT_EQ(removed_, 1);
  removals_.stop();
  records_.drains.at(1)();
  EXPECT_EQ(removed_, 1);
}

TEST_F(GroupRemovalsTest, RecordsAreDeletedOnceAndOnlyAfterTheRemovalIsDurable) {
  log_.unsynced_frames = 1;
  removals_.begin(GroupId(1), nullptr, Generation(2), {});
  events_.clear();
  removals_.on_durable(GroupId(1));
  log_.frames = std::exchange(log_.unsynced_frames, 0);
  removals_.on_durable(GroupId(2));
  EXPECT_EQ(events_, Events());
  removals_.on_durable(GroupId(1));
  removals_.on_durable(GroupId(1));
  EXPECT_EQ(events_, (Events{"write 1", "flush"}));
}

TEST_F(GroupRemovalsTest, TheLogForgetsAGroupAfterItsRecords) {
  removals_.resume(GroupId(1));
  records_.finish_flush();
  records_.drains.at(0)();
  EXPECT_EQ(events_, (Events{"write 1", "flush", "append 0:"}));
  EXPECT_FALSE(removals_.contains(GroupId(1)));
}

TEST_F(GroupRemovalsTest, TheLogKeepsATombstone) {
  ++log_.frames;
  removals_.retire(GroupId(1), nullptr, {}, {});
  removals_.on_durable(GroupId(1));
  records_.finish_flush();
  EXPECT_EQ(events_.back(), "flush");
}

TEST_F(GroupRemovalsTest, AFailedDeletionStopsTheNode) {
  records_.fails = true;
  removals_.resume(GroupId(1));
  EXPECT_EQ(fatal_, "the engine broke");
  EXPECT_EQ(events_, Events{"write 1"});
}

TEST_F(GroupRemovalsTest, TheLogForgetsNothingAfterAFailedFlushOrAStop) {
  removals_.resume(GroupId(1));
  removals_.resume(GroupId(2));
  records_.finish_flush(fail(ErrorCode::io, "not flushed"));
  EXPECT_EQ(fatal_, "not flushed");
  removals_.stop();
  records_.finish_flush();
  EXPECT_EQ(events_.back(), "flush");
}

}  // namespace
}  // namespace quorate::group
