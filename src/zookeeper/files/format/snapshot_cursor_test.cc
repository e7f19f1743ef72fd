// A snapshot file generated from a store's records contains the tree as it was when the cursor was created.

#include "zookeeper/files/format/snapshot_cursor.h"

#include <utility>

#include <gtest/gtest.h>

#include "zookeeper/tree/store_world_for_test.h"

namespace quorate::zookeeper::files {
namespace {

using tree::test::Client;
using tree::test::World;

struct Summary {
  std::int64_t digest = 0;
  std::uint64_t hash = 0;  ///< includes the nodes below /zookeeper
  std::size_t sessions = 0;
  std::int64_t zxid = 0;
  friend bool operator==(const Summary&, const Summary&) = default;
};

Summary summary_of(const tree::Tree& tree, std::size_t sessions, std::int64_t zxid) {
  Hasher hasher;
  tree.hash_into(hasher);
  return {digest_of(tree), hasher.value(), sessions, zxid};
}

Summary summary_of(const World& world) {
  return summary_of(world.store->tree(), world.store->sessions().size(), world.store->zxid());
}

class SnapshotCursorTest : public ::testing::Test {
 protected:
  [[nodiscard]] SnapshotCursor open() {
    world_.save(LogIndex(world_.log.size()));
    const group::RecordSpace space{GroupId(1), group::kFirstGeneration};
    return SnapshotCursor(world_.records, world_.records.scan(space.first().view(), space.end_key().view()));
  }
  /// Reads the whole file, and decodes its state.
  Summary read(SnapshotCursor file) {
    std::string bytes;
    for (pages_ = 0; file.valid(); ++pages_) {
      const Result<env::RecordPage> page = read_page(file, 1);
      EXPECT_TRUE(page.has_value()) << page.error().text;
      bytes += page->bytes.substr(page->sizes.front().key);
    }
    ServerState state;
    const Status outcome = read_snapshot_file([&]() -> Result<std::string> { return std::exchange(bytes, {}); }, state);
    EXPECT_TRUE(outcome.has_value()) << outcome.error().text;
    return summary_of(state.tree, state.sessions.size(), file.zxid());
  }

  World world_;
  Client client_ = world_.connect();
  int pages_ = 0;
};

TEST_F(SnapshotCursorTest, ANewTreeHasTheNodesThatAlwaysExist) { EXPECT_EQ(read(open()), summary_of(world_)); }

TEST_F(SnapshotCursorTest, TheFileIsTheStateOfOneMoment) {
  Client other = world_.connect();
  const tree::Acl hers{{1, {"digest", "her:hash"}}, {31, {"world", "anyone"}}};
  for (const char* path : {"/a", "/a/b", "/a-b", "/a/b/c", "/a-b/c", "/z", "/zookeeper/quota/a"}) {
    EXPECT_EQ(world_.created(client_, {.path = path, .acl = hers}), path);
  }
  world_.created(client_, {.path = "/empty", .data = std::nullopt});
  world_.created(client_, {.path = "/a/mine", .mode = tree::CreateMode::ephemeral});
  world_.created(client_, {.path = "/a/timed", .mode = tree::CreateMode::persistent_with_ttl, .ttl_ms = 1000});
  world_.created(client_, {.path = "/a/n-", .mode = tree::CreateMode::persistent_sequential});
  world_.write(client_, tree::Operation::erase, tree::test::erase_body("/a-b/c"));
  world_.write(client_, tree::Operation::set_data, tree::test::set_data_body("/", "top"));
  world_.write(client_, tree::Operation::set_acl, tree::test::set_acl_body("/", hers));
  for (int i = 0; i < 50; ++i) {
    world_.created(client_, {.path = "/z/" + std::to_string(i), .data = std::string(100'000, 'x')});
  }
  const Summary before = summary_of(world_);
  SnapshotCursor file = open();
  world_.write(client_, tree::Operation::erase, tree::test::erase_body("/z/7"));
  world_.created(client_, {.path = "/later"});
  world_.end(other);
  world_.save(LogIndex(world_.log.size()));
  EXPECT_EQ(read(std::move(file)), before);
  EXPECT_GT(pages_, 20) << "one step must not take long";
  EXPECT_EQ(read(open()), summary_of(world_));
}

}  // namespace
}  // namespace quorate::zookeeper::files
