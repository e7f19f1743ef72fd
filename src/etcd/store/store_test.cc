#include "etcd/store/store.h"

#include <gtest/gtest.h>

#include "codec/crc32c.h"
#include "codec/field_writer.h"
#include "etcd/store/store_world_for_test.h"

namespace quorate::etcd::store {
namespace {

using test::World;

TEST(Store, put_and_get) {
  World world;
  EXPECT_EQ(world.store->revision(), 1);
  EXPECT_EQ(world.put("a", "one").revision, 2);
  EXPECT_EQ(world.put("a", "two").revision, 3);
  const Reply reply = world.range({.key = "a"});
  EXPECT_EQ(reply.revision, 3);
  // kvs { key "a", create 2, mod 3, version 2, value "two" }, count 1
  EXPECT_EQ(test::to_bytes(reply.body), std::string("\x12\x0E\x0A\x01"
                                                    "a\x10\x02\x18\x03\x20\x02\x2A\x03two\x20\x01",
                                                    18));
  const Reply old = world.range({.key = "a", .revision = 2});
  EXPECT_EQ(test::to_bytes(old.body), std::string("\x12\x0E\x0A\x01"
                                                  "a\x10\x02\x18\x02\x20\x01\x2A\x03one\x20\x01",
                                                  18));
  EXPECT_EQ(old.revision, 3);
  EXPECT_EQ(world.range({.key = "b"}).body.size(), 0U);
  ASSERT_EQ(world.observer.events.size(), 2U);
  EXPECT_EQ(world.observer.events[1].previous_revision, 2);
  EXPECT_EQ(world.observer.events[1].value, "two");
}

TEST(Store, delete_makes_a_revision_only_if_it_deletes_a_key) {
  World world;
  world.put("a", "1");
  world.put("b", "2");
  world.put("c", "3");
  EXPECT_EQ(world.erase("x").revision, 4);
  const Reply reply = world.erase("a", "c");
  EXPECT_EQ(reply.revision, 5);
  EXPECT_EQ(test::to_bytes(reply.body), std::string("\x10\x02", 2));
  EXPECT_EQ(world.store->key_count(), 1U);
  ASSERT_EQ(world.observer.events.size(), 5U);
  EXPECT_EQ(world.observer.events[3].key, "a");
  EXPECT_EQ(world.observer.events[4].key, "b");
  EXPECT_EQ(world.observer.events[4].sub_revision, 1);
  EXPECT_EQ(world.observer.events[4].type, Event::Type::erase);
}

// K-01: records and applied index are in one batch.
TEST(Store, recovers_what_was_collected) {
  World world;
  world.grant(7, 30);
  world.put("a", "1", 7);
  world.put("b", "2");
  world.erase("b");
  world.collect_all();
  const std::uint64_t hash = world.state_hash();
  EXPECT_EQ(world.start(), LogIndex(4));
  EXPECT_EQ(world.state_hash(), hash);
  EXPECT_EQ(world.store->revision(), 4);
  ASSERT_EQ(world.store->lease_keys(7).size(), 1U);
  EXPECT_EQ(world.revoke(7).revision, 5);
  EXPECT_EQ(world.store->key_count(), 0U);
}

std::int64_t hash_of(World& world, std::int64_t revision) {
  const Reply reply = world.hash_kv(revision);
  EXPECT_EQ(reply.failure, Failure::none);
  codec::FieldReader field(reply.body.view());
  EXPECT_TRUE(field.next() && field.is_varint(2));
  return field.int64();
}

/// The hashes are those of etcd 3.4.23 and 3.7.3 after the same commands.
TEST(Store, hashes_as_etcd_does) {
  World world;
  for (const char* number : {"1", "2", "3", "4", "5"}) {
    world.put(std::string("k") + number, std::string("v") + number);
  }
  EXPECT_EQ(hash_of(world, 0), 8699225);
  world.put("k1", "again");
  world.erase("k2");
  world.put("k2", "back");
  EXPECT_EQ(hash_of(world, 0), 1751626943);
  EXPECT_EQ(hash_of(world, 3), 1282520646);
  test::TxnBuilder txn;
  txn.compare(wire::CompareRequest::mod, wire::CompareRequest::greater, "k1", 0);
  txn.put(true, {.key = "a", .value = "1"}).put(true, {.key = "b", .value = "2"});
  txn.erase(true, {.key = "k3"}).range(true, {.key = "k1"});
  EXPECT_EQ(world.run(CommandKind::txn, txn.bytes).revision, 10);
  EXPECT_EQ(hash_of(world, 0), 743143197);
  world.erase("k5");
  EXPECT_EQ(hash_of(world, 0), 2304576450);
  EXPECT_EQ(world.compact(8).failure, Failure::none);
  EXPECT_EQ(hash_of(world, 0), 3548728814);
  EXPECT_EQ(hash_of(world, 9), 3566248610);
  EXPECT_EQ(world.hash_kv(5).failure, Failure::compacted);
  world.compact(10);
  EXPECT_EQ(hash_of(world, 0), 826642565);
  EXPECT_EQ(hash_of(world, 11), 826642565);
}

/// The same commands; the hashes are those of etcd 3.7.3.
TEST(Store, hashes_at_the_compacted_revision_as_before_the_compaction) {
  World world;
  for (const char* number : {"1", "2", "3", "4", "5"}) {
    world.put(std::string("k") + number, std::string("v") + number);
  }
  world.put("k1", "again");
  world.erase("k2");
  world.put("k2", "back");
  EXPECT_EQ(hash_of(world, 8), 1583637559);
  world.put("later", "one");
  EXPECT_EQ(world.compact(8).failure, Failure::none);
  EXPECT_EQ(hash_of(world, 8), 1583637559) << "while records are being removed";
  while (world.store->compact_step(1)) {
  }
  EXPECT_EQ(hash_of(world, 8), 1583637559) << "when they are gone";
  EXPECT_EQ(world.compact(9).failure, Failure::none);
  EXPECT_EQ(world.hash_kv(8).failure, Failure::compacted);
}

/// The hash as etcd computes it, from the bytes of the records. Each is one put, in the order of their revisions.
std::uint32_t hash_of_puts(const std::vector<std::string>& keys) {
  std::uint32_t hash = codec::crc32c("key");
  std::map<std::string, std::pair<std::uint64_t, std::uint64_t>> created_and_version;
  std::uint64_t revision = 1;
  for (const std::string& key : keys) {
    auto& [created, version] = created_and_version.try_emplace(key, ++revision, 0).first->second;
    codec::FieldWriter key_value;
    key_value.bytes(1, key).number(2, created).number(3, revision).number(4, ++version).bytes(5, "v");
    hash = codec::crc32c(EtcdRevisionKey({static_cast<std::int64_t>(revision), 0}, false).view(), hash);
    hash = codec::crc32c(key_value.take(), hash);
  }
  return hash;
}

TEST(Store, hashes_many_keys_and_versions_in_slices_without_reading_them) {
  World world;
  std::vector<std::string> keys;
  for (int i = 0; i < 80'000; ++i) {
    world.put(keys.emplace_back(i % 2 == 0 ? "5hot" : std::to_string(i)), "v");
  }
  world.collect_all();
  world.start();
  world.records.pending_percent = 100;  // and none arrives
  world.begin_hash_kv();
  int steps = 0;
  for (; world.step(SIZE_MAX); ++steps) {
    ASSERT_LE(steps, 7) << "the service pauses after each step";
  }
  EXPECT_EQ(hash_of(world, 0), hash_of_puts(keys));
}

TEST(Store, hashes_again_if_a_compaction_comes_between_two_slices) {
  World world;
  for (int i = 0; i < 40'000; ++i) {
    world.put("a", "v");
  }
  const auto before = hash_of(world, 0);
  world.collect_all();
  world.start();  // forgets the cached hash
  world.begin_hash_kv();
  world.compact(5000);
  while (world.step(1000)) {
  }
  const auto after = hash_of(world, 0);
  EXPECT_NE(after, before) << "the compacted versions are left out";
  world.collect_all();
  world.start();
  EXPECT_EQ(hash_of(world, 0), after);
}

}  // namespace
}  // namespace quorate::etcd::store
