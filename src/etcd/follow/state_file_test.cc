#include "etcd/follow/state_file.h"

#include <gtest/gtest.h>

#include "codec/crc32c.h"
#include "codec/writer.h"
#include "etcd/follow/world_for_test.h"

namespace quorate::etcd::follow::test {
namespace {

TEST(StateFile, KeepsTheStateWhenItIsGivenUp) {
  World world;
  EXPECT_EQ(world.saved(), FollowerState());
  world.save();
  world.fill_disk();
  EXPECT_FALSE(mark_given_up(world.files));
  EXPECT_EQ(world.saved(), world.state);
  EXPECT_TRUE(mark_given_up(world.files));
  EXPECT_TRUE(mark_given_up(world.files)) << "it can be repeated";
  world.state.is_given_up = true;
  EXPECT_EQ(world.saved(), world.state);
}

TEST(StateFile, AnUnreadableFileDoesNotCountAsMissing) {
  for (const std::uint64_t call : {1U, 2U, 3U}) {
    World world;
    world.save();
    world.files.failure.at = world.files.calls + call;
    EXPECT_FALSE(load_state(world.files)) << call;
  }
}

TEST(StateFile, ADamagedFileIsRefused) {
  World world;
  world.save();
  std::string& bytes = world.disk.files.at("state").durable;
  std::string wrong_checksum = bytes;
  wrong_checksum.front() ^= 1;
  codec::Writer malformed;
  malformed.u32(codec::crc32c("\xff"));
  malformed.bytes("\xff");
  for (const std::string& damaged : {std::string(), wrong_checksum, malformed.take()}) {
    bytes = damaged;
    EXPECT_TRUE(has_outcome(load_state(world.files), "error: the follower's file 'state' is damaged"));
  }
}

}  // namespace
}  // namespace quorate::etcd::follow::test
