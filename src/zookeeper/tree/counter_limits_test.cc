// The tree's 32-bit counters at their limits. store_test.cc has the lower half of a zxid.

#include <cstdint>
#include <string>
#include <utility>

#include <gtest/gtest.h>

#include "zookeeper/tree/store_world_for_test.h"

namespace quorate::zookeeper::tree {
namespace {

class ZnodeCounterLimits : public ::testing::Test {
 protected:
  ZnodeCounterLimits() { world.create(client, {.path = "/q"}); }

  /// Restarts with this record of /q.
  void age(RecordKind kind, std::string record) {
    world.save(LogIndex(world.log.size()));
    const group::RecordSpace space{GroupId(1), world.generation};
    env::RecordBatch batch;
    batch.ops.push_back(
        {env::RecordBatch::Op::Kind::put, record_key(space.first(), kind, "/q"), Buffer::adopt(std::move(record))});
    ASSERT_TRUE(world.records.write(std::move(batch)).has_value());
    world.restart();
  }
  void set_sequence(std::uint32_t next) { age(RecordKind::children, encode(ChildrenImage{world.store->zxid(), next})); }
  std::string enqueue() { return world.created(client, {.path = "/q/", .mode = CreateMode::persistent_sequential}); }
  void expect_the_same_after_a_restart() {
    const std::uint64_t before = world.hash();
    world.save(LogIndex(world.log.size()));
    ASSERT_NO_FATAL_FAILURE(world.restart());
    EXPECT_EQ(world.hash(), before);
  }

  test::World world;
  test::Client client = world.connect();
};

TEST_F(ZnodeCounterLimits, SequenceNumbersBecomeNegative) {
  set_sequence(INT32_MAX);
  EXPECT_EQ(enqueue(), "/q/2147483647");
  EXPECT_EQ(enqueue(), "/q/-2147483648");
  EXPECT_EQ(world.stat("/q").cversion, 0) << "2^31 + 1 creations and 2^31 - 1 deletions";
  expect_the_same_after_a_restart();
}

TEST_F(ZnodeCounterLimits, ASequenceNumberThatWrapsToZeroIsSaved) {
  set_sequence(UINT32_MAX);
  EXPECT_EQ(enqueue(), "/q/-000000001");
  expect_the_same_after_a_restart();
  EXPECT_EQ(enqueue(), "/q/0000000000");
}

TEST_F(ZnodeCounterLimits, ANodeWhoseSequenceNumberWrappedToZeroLeavesNoRecord) {
  set_sequence(UINT32_MAX);
  world.write(client, Operation::erase, test::erase_body(enqueue()));
  EXPECT_EQ(world.write(client, Operation::erase, test::erase_body("/q")).error, ErrorCode::ok);
  expect_the_same_after_a_restart();
}

TEST_F(ZnodeCounterLimits, VersionsWrapAroundAndSkipTheWildcard) {
  for (const auto& [before, after] : {std::pair{INT32_MAX, INT32_MIN}, std::pair{-2, 0}}) {
    const Tree& tree = world.store->tree();
    NodeImage image = tree.image(tree.nodes().find("/q"));
    image.version = image.aversion = before;
    age(RecordKind::node, encode(image, tree.acls()));
    world.write(client, Operation::set_data, test::set_data_body("/q", "x"));
    world.write(client, Operation::set_acl, test::set_acl_body("/q", test::kOpen));
    expect_the_same_after_a_restart();
    EXPECT_EQ(world.stat("/q").version, after);
    EXPECT_EQ(world.stat("/q").aversion, after);
  }
}

TEST_F(ZnodeCounterLimits, ASessionIdDoesNotRepeatWithTheLowerHalfOfTheLogIndex) {
  constexpr std::int64_t kEntries = std::int64_t{1} << 32;
  world.end(client);
  world.store->begin_restore(group::kFirstGeneration);
  const std::string key(1, static_cast<char>(RecordKind::state));
  ASSERT_TRUE(world.store->restore(key, encode(StateRecord{.index = LogIndex(kEntries)})));
  ASSERT_TRUE(world.store->finish_restore());
  world.store->adopt_restored();
  const Buffer& connect = world.log.front().command;
  group::Work work;
  ASSERT_EQ(world.store->apply({LogIndex(kEntries + 1), world.term}, connect, work, {}), group::WorkStatus::done);
  EXPECT_EQ(world.connected, client.session + kEntries);
}

}  // namespace
}  // namespace quorate::zookeeper::tree
