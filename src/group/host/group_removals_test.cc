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

}  // namespace
}  // namespace quorate::group
