// A batch of writes has the same effect as one entry per write.

#include <random>

#include <gtest/gtest.h>

#include "zookeeper/tree/store_world_for_test.h"

namespace quorate::zookeeper::tree {
namespace {

struct BatchedWrite {
  Operation operation = Operation::set_data;
  std::string body;
};
using BatchedWrites = std::vector<BatchedWrite>;

BatchedWrite creation_of(const std::string& path, CreateMode mode = CreateMode::persistent) {
  return {Operation::create, test::create_body({.path = path, .mode = mode})};
}

Buffer batch_of(test::Client& client, const BatchedWrites& writes) {
  codec::Writer encoded;
  for (const BatchedWrite& write : writes) {
    append_write(encoded, std::to_underlying(write.operation), write.body);
  }
  return encode(WriteBatchCommand{.session = client.session,
                                  .connect_index = client.connect_index,
                                  .sequence = std::exchange(client.sequence, client.sequence + writes.size()) + 1,
                                  .identities = client.identities,
                                  .writes = encoded.view()});
}

std::vector<Reply> apply_batch(test::World& world, test::Client& client, const BatchedWrites& writes) {
  world.replies.clear();
  world.apply(CommandKind::write_batch, batch_of(client, writes));
  return world.replies;
}

BatchedWrites random_writes(std::mt19937& random) {
  BatchedWrites writes(1 + random() % 12);
  for (BatchedWrite& write : writes) {
    const std::string path = std::array{"/a", "/a/b", "/c"}[random() % 3];
    const std::string data = std::to_string(random());
    const std::array choices{
        creation_of(path),
        creation_of(path, CreateMode::ephemeral_sequential),
        BatchedWrite{Operation::erase, test::erase_body(path)},
        BatchedWrite{Operation::set_data, test::set_data_body(path, data)},
        BatchedWrite{Operation::set_data, "malformed"},
        BatchedWrite{Operation::multi, test::multi_body({{Operation::set_data, test::set_data_body("/a", data)},
                                                         {Operation::erase, test::erase_body(path)}})}};
    write = choices[random() % choices.size()];
  }
  return writes;
}

TEST(znode_batch, has_the_replies_events_and_state_of_single_writes) {
  std::mt19937 random(1);
  test::World batched;
  test::World single;
  batched.fixed_time_ms = single.fixed_time_ms = 5000;
  test::Client batching_client = batched.connect();
  test::Client single_client = single.connect();
  for (int round = 0; round < 200; ++round) {
    batched.work_units = 1 + random() % 8;
    const BatchedWrites writes = random_writes(random);
    const std::vector<Reply> replies = apply_batch(batched, batching_client, writes);
    ASSERT_EQ(replies.size(), writes.size());
    for (std::size_t i = 0; i < writes.size(); ++i) {
      const Reply expected = single.write(single_client, writes[i].operation, writes[i].body);
      EXPECT_EQ(std::tie(replies[i].error, replies[i].zxid, replies[i].body),
                std::tie(expected.error, expected.zxid, expected.body));
      EXPECT_EQ(replies[i].is_last, i + 1 == writes.size());
    }
    ASSERT_EQ(batched.events, single.events);
    ASSERT_EQ(batched.hash(), single.hash());
  }
  EXPECT_GT(batched.pauses, 100);
  EXPECT_EQ(batched.log.size() + batched.store->additional_writes(), single.log.size());
}

TEST(znode_batch, changes_nothing_if_an_earlier_write_is_missing) {
  test::World world;
  test::Client client = world.connect();
  const std::uint64_t before = world.hash();
  ++client.sequence;
  const std::vector<Reply> replies = apply_batch(world, client, {creation_of("/a"), creation_of("/b")});
  EXPECT_EQ(std::ranges::count_if(replies, &Reply::is_out_of_order), 2);
  EXPECT_EQ(world.hash(), before);
}

TEST(znode_batch, may_end_its_session_before_its_last_write) {
  test::World world;
  world.work_units = 1;
  test::Client client = world.connect();
  const std::vector<Reply> replies = apply_batch(world, client,
                                                 {creation_of("/a", CreateMode::ephemeral),
                                                  creation_of("/b", CreateMode::ephemeral),
                                                  {Operation::close_session, ""},
                                                  creation_of("/late")});
  ASSERT_EQ(replies.size(), 4U);
  EXPECT_EQ(replies[2].error, ErrorCode::ok);
  EXPECT_FALSE(replies[2].is_last);
  EXPECT_EQ(replies[3].error, ErrorCode::session_expired);
  EXPECT_FALSE(world.exists("/a") || world.exists("/b") || world.exists("/late"));
}

TEST(znode_batch, is_complete_after_a_crash_between_its_writes) {
  test::World world;
  test::Client client = world.connect();
  const std::int64_t before = world.store->zxid();
  world.work_units = 1;
  world.crashes_when_paused = true;
  apply_batch(world, client, {creation_of("/a"), creation_of("/b"), creation_of("/c")});
  EXPECT_TRUE(world.exists("/a") && world.exists("/b") && world.exists("/c"));
  EXPECT_EQ(world.store->zxid(), before + 3);
}

TEST(znode_batch, is_forgotten_when_a_snapshot_replaces_the_state) {
  test::World world;
  test::Client client = world.connect();
  const Buffer command = group::encode_command({.kind = std::to_underlying(CommandKind::write_batch)},
                                               batch_of(client, {creation_of("/a"), creation_of("/b")}).view());
  group::Work work{1};
  ASSERT_EQ(world.store->apply({LogIndex(2), Term(1)}, command, work, {}), group::WorkStatus::paused);
  EXPECT_TRUE(world.store->is_readable());
  world.store->begin_restore(Generation(2));
  world.store->adopt_restored();
  EXPECT_FALSE(world.store->is_applying());
}

TEST(znode_batch, changes_nothing_if_it_is_cut_off_or_empty) {
  test::World world;
  test::Client client = world.connect();
  const std::uint64_t before = world.hash();
  const Buffer whole = batch_of(client, {creation_of("/a"), creation_of("/b")});
  client.sequence = 0;
  for (const Buffer& bytes : {whole.slice(0, whole.size() - 1), batch_of(client, {})}) {
    const Reply reply = world.apply(CommandKind::write_batch, bytes);
    EXPECT_NE(reply.error, ErrorCode::ok);
    EXPECT_TRUE(reply.is_last);
  }
  EXPECT_EQ(world.hash(), before);
}

}  // namespace
}  // namespace quorate::zookeeper::tree
