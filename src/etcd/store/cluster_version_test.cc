// How the cluster version follows the members' versions. See docs/internals/design/membership.md#the-cluster-version.

#include <gtest/gtest.h>

#include "etcd/store/records/version_record.h"
#include "etcd/store/store_world_for_test.h"

namespace quorate::etcd::store {
namespace {

using test::World;

const std::vector<NodeId> kBoth = {NodeId(5), NodeId(6)};

/// Member `node` publishes that it runs as `version`.
void publish(World& world, std::uint64_t node, quorate::Version version) {
  world.apply_at({world.store->applied().next(), Term(4)},
                 group::encode_command({.kind = std::to_underlying(CommandKind::publish_member),
                                        .request = {NodeId(node), Incarnation(2), 17},
                                        .time = {},
                                        .decided = 0},
                                       with_version(Buffer::copy_of("\x12\x01n"), version).view()));
}

void raise(World& world, quorate::Version version, const std::vector<NodeId>& members = kBoth) {
  (void)world.run(CommandKind::raise_version, encode_version_raise({version, members}).view());
}

TEST(ClusterVersion, a_member_publishes_its_version_behind_the_fields_of_etcd) {
  const Buffer member = Buffer::copy_of("\x12\x01n");
  EXPECT_EQ(with_version(member, 0).view(), member.view()) << "as a program from before versions were counted";
  EXPECT_EQ(with_version(member, 1).view(), ByteView("\x12\x01n\xC0\x3E\x01"));
  EXPECT_EQ(published_version(with_version(member, 300).view()), 300U);
  EXPECT_EQ(published_version(member.view()), 0U);
  EXPECT_EQ(published_version({}), 0U);
}

TEST(ClusterVersion, is_raised_when_all_members_have_published_it) {
  World world;
  EXPECT_EQ(world.store->cluster_version(), 0U);
  publish(world, 5, 1);
  raise(world, 1);
  EXPECT_EQ(world.store->cluster_version(), 0U) << "member 6 has never started";
  publish(world, 6, 0);
  raise(world, 1);
  EXPECT_EQ(world.store->cluster_version(), 0U) << "member 6 runs an older program";
  publish(world, 6, 1);
  EXPECT_EQ(world.store->cluster_version(), 0U) << "only a command raises it, for all replicas at the same index";
  const int changes = world.observer.version_changes;
  raise(world, 1);
  EXPECT_EQ(world.store->cluster_version(), 1U);
  EXPECT_EQ(world.observer.version_changes, changes + 1);
}

TEST(ClusterVersion, never_falls) {
  World world;
  publish(world, 5, 1);
  raise(world, 1, {NodeId(5)});
  publish(world, 5, 0);
  publish(world, 6, 0);
  EXPECT_EQ(world.store->cluster_version(), 1U);
  raise(world, 1);
  EXPECT_EQ(world.store->cluster_version(), 1U);
}

TEST(ClusterVersion, survives_a_restart) {
  World world;
  publish(world, 5, 1);
  const std::uint64_t before = world.state_hash();
  raise(world, 1, {NodeId(5)});
  EXPECT_NE(world.state_hash(), before);
  world.collect_all();
  const std::uint64_t after = world.state_hash();
  world.start();
  EXPECT_EQ(world.store->cluster_version(), 1U);
  EXPECT_EQ(world.state_hash(), after);
}

TEST(ClusterVersion, an_older_program_refuses_the_records) {
  World world;
  world.put("a", "1");
  publish(world, 5, 1);
  world.collect_all();
  const auto older = make_store(GroupId(3), world.records, {.version = 0}, world.observer);
  EXPECT_TRUE(older->recover(group::kFirstGeneration).has_value()) << "until the version is raised, it may go back";
  raise(world, 1, {NodeId(5)});
  world.collect_all();
  const auto again = make_store(GroupId(3), world.records, {.version = 0}, world.observer);
  const Result<LogIndex> refused = again->recover(group::kFirstGeneration);
  ASSERT_FALSE(refused.has_value());
  EXPECT_EQ(refused.error().code, ErrorCode::newer_format) << "not damaged";
  EXPECT_EQ(refused.error().text,
            "the cluster has version 1 because all its members were upgraded, but this binary runs as version 0; "
            "restart with the newer binary");
}

TEST(ClusterVersionDeathTest, an_older_program_stops_at_a_newer_command) {
  World world({.version = 0});
  EXPECT_DEATH(raise(world, 1), "unknown kind 9, which a newer version has added; this node runs as version 0");
  World present({.version = 1});
  EXPECT_DEATH((void)present.run(CommandKind::standby, {}), "unknown kind 13");
  publish(present, 5, 2);
  EXPECT_DEATH(raise(present, 2, {NodeId(5)}), "start this node with the newer program again");
}

TEST(ClusterVersion, malformed_bytes_change_nothing) {
  EXPECT_FALSE(read_version_raise({}).has_value());
  EXPECT_FALSE(read_version_raise("\x08\x01").has_value()) << "no members";
  EXPECT_FALSE(read_version_raise("\x08").has_value());
  EXPECT_FALSE(read_version_record({}).has_value());
  EXPECT_EQ(read_version_record("\x01\x02\x03new")->version, 1U) << "later versions may add fields";
  EXPECT_EQ(read_version_record("\x09whatever")->version, 9U);
  World world;
  EXPECT_EQ(world.run(CommandKind::raise_version, "\x08").failure, Failure::malformed);
}

}  // namespace
}  // namespace quorate::etcd::store
