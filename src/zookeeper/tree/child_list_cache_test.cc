#include "zookeeper/tree/child_list_cache.h"

#include <string>
#include <vector>

#include <gtest/gtest.h>

#include "zookeeper/tree/long_response.h"
#include "zookeeper/tree/read.h"
#include "zookeeper/tree/requests_for_test.h"

namespace quorate::zookeeper::tree {
namespace {

class ChildListCacheTest : public ::testing::Test {
 protected:
  NodeIndex create(const std::string& path) {
    const NodeIndex parent = tree.nodes().find(path.substr(0, path.rfind('/')));
    return tree.create(parent, path, "", tree.acls().use(test::kOpen), 0, {++zxid, 0});
  }
  NodeIndex fill(const std::string& parent, int count, std::size_t name_bytes = 0) {
    const NodeIndex node = create(parent);
    for (int i = 0; i < count; ++i) {
      create(parent + "/" + std::to_string(i) + std::string(name_bytes, 'n'));
    }
    return node;
  }
  [[nodiscard]] ReadResult read(const std::string& path) const {
    return execute_read(tree, Operation::get_children, test::read_body(path), Caller(identities), 0);
  }
  /// Reads often enough to fill the cache, and expects the same names each time.
  [[nodiscard]] std::vector<std::string> names(const std::string& path) const {
    const std::string first = read(path).body;
    EXPECT_EQ(read(path).body, first);
    EXPECT_EQ(read(path).body, first);
    return test::read_names(first);
  }

  Tree tree;
  const std::string identities = Caller::encode({});
  std::int64_t zxid = 0;
};

TEST_F(ChildListCacheTest, RepeatedReadsVisitEachChildOnceAndInSlices) {
  const NodeIndex parent = fill("/d", 1000);
  const NodeIndex small = fill("/small", 10);
  ChildListCache cache;
  for (const auto& [visited, is_found] : {std::pair{0U, false}, {600U, false}, {400U, true}, {0U, true}}) {
    std::size_t names_left = 600;
    EXPECT_FALSE(cache.find(tree.nodes(), small, names_left).has_value());
    EXPECT_EQ(cache.find(tree.nodes(), parent, names_left).has_value(), is_found);
    EXPECT_EQ(600 - names_left, visited);
  }
}

TEST_F(ChildListCacheTest, KeepsNoListAboveItsLimit) {
  const NodeIndex parent = fill("/d", 1000, ChildListCache::kMaxBytes / 300);
  ChildListCache cache;
  std::size_t names_left = 1000;
  for (int i = 0; i < 3; ++i) {
    EXPECT_FALSE(cache.find(tree.nodes(), parent, names_left).has_value());
  }
  EXPECT_EQ(names_left, 700U);
}

TEST_F(ChildListCacheTest, ACachedListNeedsNoLongResponse) {
  fill("/d", 10'000);
  const std::string walked = read("/d").long_body->read_all();
  EXPECT_EQ(read("/d").long_body->read_all(), walked);
  EXPECT_EQ(read("/d").body, walked);
}

TEST_F(ChildListCacheTest, AReadSeesEveryChangeOfTheList) {
  fill("/d", 300);
  fill("/e", 400);
  const std::vector<std::string> before = names("/d");
  const NodeIndex added = create("/d/new");
  EXPECT_EQ(names("/d").back(), "new");
  tree.erase(added, {++zxid, 0});
  EXPECT_EQ(names("/d"), before);
  tree.begin();
  tree.erase(tree.nodes().find("/d/7"), {++zxid, 0});
  EXPECT_EQ(names("/d").size(), 299U);
  tree.roll_back();
  EXPECT_EQ(names("/d"), before);
  tree.retire(tree.nodes().find("/d/7"), {++zxid, 0});
  EXPECT_EQ(names("/d").size(), 299U);
  EXPECT_EQ(names("/e").size(), 400U);
}

}  // namespace
}  // namespace quorate::zookeeper::tree
