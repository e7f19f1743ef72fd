#include "etcd/follow/spool.h"

#include <gtest/gtest.h>

#include "etcd/follow/world_for_test.h"

namespace quorate::etcd::follow::test {
namespace {

/// Opens a spool, and appends the entries 11 to 16 in pairs. Each has four bytes of data.
Spool filled_spool(World& world, SpoolOptions options = {}) {
  Spool spool = Spool::open(world.files, options).value();
  EXPECT_EQ(spool.base_index(), 0U);
  for (const std::uint64_t previous : {10U, 12U, 14U}) {
    EXPECT_TRUE(spool.append(previous, entries_between(previous + 1, previous + 2, "data")));
  }
  return spool;
}

/// Returns the indexes of a batch, or the error.
std::string batch_after(Spool& spool, std::uint64_t after) {
  const Result<std::vector<EtcdEntry>> entries = spool.read(after);
  if (!entries) {
    return entries.error().text;
  }
  std::vector<std::string> indexes;
  for (const EtcdEntry& entry : *entries) {
    indexes.push_back(std::to_string(entry.index));
  }
  return quorate::join(indexes, " ");
}

TEST(Spool, ReadsFromAnyIndexInAnyOrder) {
  for (const std::uint64_t segment_bytes : {1U, 1000U}) {
    World world;
    Spool spool = filled_spool(world, {.segment_bytes = segment_bytes, .batch_entries = 3});
    EXPECT_EQ(batch_after(spool, 11), "12 13 14");
    EXPECT_EQ(batch_after(spool, 13), "14 15 16");
    EXPECT_EQ(batch_after(spool, 10), "11 12 13");
    EXPECT_EQ(batch_after(spool, 16), "");
    EXPECT_EQ(batch_after(spool, 9), "the spool lacks entry 10 of etcd's log");
  }
}

TEST(Spool, ABatchExceedsItsSizeOnlyWithASingleEntry) {
  for (const auto& [batch_bytes, expected] : {std::pair{1U, "11"}, {7U, "11"}, {8U, "11 12"}}) {
    World world;
    Spool spool = filled_spool(world, {.batch_bytes = batch_bytes});
    EXPECT_EQ(batch_after(spool, 10), expected) << batch_bytes;
  }
}

TEST(Spool, DeletesOnlyReleasedSegmentsAndNeverTheLast) {
  World world;
  Spool spool = filled_spool(world, {.segment_bytes = 1});
  for (const auto& [released, base] : {std::pair{11U, 10U}, {12U, 12U}, {16U, 14U}}) {
    EXPECT_TRUE(spool.release(released));
    EXPECT_EQ(Spool::open(world.files, {}).value().base_index(), base) << released;
  }
}

TEST(Spool, ContinuesAfterTheLastIntactEntry) {
  const struct {
    const char* description;
    void (*damage)(std::string&);
    std::uint64_t last_index;
  } cases[] = {
      {"no damage", [](std::string&) {}, 16},
      {"a torn header", [](std::string& bytes) { bytes += "abc"; }, 16},
      {"a torn entry", [](std::string& bytes) { bytes.pop_back(); }, 15},
      {"a changed byte", [](std::string& bytes) { ++bytes.back(); }, 15},
      {"a size beyond the end", [](std::string& bytes) { ++bytes[bytes.size() / 6 * 5]; }, 15},
      {"zeros", [](std::string& bytes) { bytes.append(20, '\0'); }, 16},
      {"earlier entries", [](std::string& bytes) { bytes += std::string(bytes); }, 16},
      {"an empty segment", [](std::string& bytes) { bytes.clear(); }, 10},
  };
  for (const auto& [description, damage, last_index] : cases) {
    SCOPED_TRACE(description);
    World world;
    filled_spool(world);
    world.disk.lose_power([](const auto&) { return fakes::TestDisk::Ranges(); });
    damage(world.disk.files.at("spool/11").durable);
    Spool spool = Spool::open(world.files, {}).value();
    ASSERT_EQ(spool.last_index(), last_index);
    EXPECT_TRUE(spool.append(last_index, entries_between(last_index + 1, 17)));
    EXPECT_EQ(batch_after(spool, 10), "11 12 13 14 15 16 17");
  }
}

TEST(Spool, NeverSkipsADamagedEntry) {
  World world;
  Spool spool = filled_spool(world, {.segment_bytes = 1});
  ++world.disk.files.at("spool/13").durable.back();
  EXPECT_EQ(batch_after(spool, 10), "the spool lacks entry 14 of etcd's log");
}

TEST(Spool, IgnoresOtherFiles) {
  World world;
  world.disk.files = {{"spool/new", {}}, {"spool/0", {}}};
  EXPECT_EQ(filled_spool(world).base_index(), 10U);
}

TEST(Spool, ItsFolderMayExistAlready) {
  for (const ErrorCode code : {ErrorCode::already_exists, ErrorCode::io}) {
    World world;
    world.files.failure = {.at = 1, .code = code};
    EXPECT_EQ(Spool::open(world.files, {}).has_value(), code == ErrorCode::already_exists);
  }
}

TEST(Spool, LeavesTheReserveFree) {
  World world;
  const Spool spool = filled_spool(world, {.reserve_bytes = 50});
  EXPECT_TRUE(spool.has_space()) << "the size of the disk is unknown";
  world.files.reported_space = {.free_bytes = 51, .total_bytes = 100};
  EXPECT_TRUE(spool.has_space());
  --world.files.reported_space.free_bytes;
  EXPECT_FALSE(spool.has_space());
}

}  // namespace
}  // namespace quorate::etcd::follow::test
