#include "zookeeper/tree/long_response.h"

#include <algorithm>
#include <memory>
#include <random>

#include <gtest/gtest.h>

#include "zookeeper/tree/requests_for_test.h"

namespace quorate::zookeeper::tree {
namespace {

constexpr std::int64_t kOwner = 7;

class LongResponseTest : public ::testing::Test {
 protected:
  NodeIndex create(const std::string& path, ByteView data = "", std::int64_t owner = 0) {
    const NodeIndex parent = tree->nodes().find(path.substr(0, path.rfind('/')));
    return tree->create(parent, path, data, tree->acls().use(test::kOpen), owner, {++zxid, 0});
  }
  /// Creates children of /d; kOwner owns every second one. Returns their names, sorted.
  std::vector<std::string> fill(int count, std::size_t name_bytes) {
    create("/d");
    std::vector<std::string> names;
    for (int i = 0; i < count; ++i) {
      names.push_back(std::to_string(i) + std::string(name_bytes, 'n'));
      create("/d/" + names.back(), std::to_string(i), i % 2 == 0 ? kOwner : 0);
    }
    std::ranges::sort(names);
    return names;
  }
  void hide(NodeIndex node) { tree->set_acl(node, tree->acls().use({{31, {"ip", "10.0.0.1"}}})); }
  ReadResult read(Operation operation, ByteView body) const {
    return execute_read(*tree, operation, body, Caller(identities), kOwner);
  }
  /// Changes of all kinds to /d and its children. Some are rolled back.
  void change_at_random() {
    std::vector<NodeIndex> children;
    const NodeIndex parent = tree->nodes().find("/d");
    for (NodeIndex child = tree->nodes().extra(parent).first_child; child != kNoNode;
         child = tree->nodes().at(child).next) {
      children.push_back(child);
    }
    std::ranges::shuffle(children, random);
    const bool fails = random() % 3 == 0;
    hide(children.back());
    tree->begin();
    for (std::size_t i = 0; i < children.size() / 8; ++i) {
      const std::string path = tree->nodes().path(children[i]);
      const bool is_leaf = tree->nodes().extra(children[i]).child_count == 0;
      switch (random() % 4) {
        case 0: tree->set_data(children[i], path, "changed", {++zxid, 0}); break;
        case 1: create(path + "/" + std::to_string(zxid)); break;
        case 2: create("/d/new" + std::to_string(zxid), "new", kOwner); break;
        default: is_leaf ? tree->erase(children[i], {++zxid, 0}) : void();
      }
    }
    fails ? tree->roll_back() : tree->commit();
    tree->finish();
  }
  static std::string list_with_data(char filter) { return test::read_body("/d") + filter + "\1\1"; }

  std::unique_ptr<Tree> tree = std::make_unique<Tree>();
  const std::string identities = Caller::encode({{"ip", "127.0.0.1"}});
  std::int64_t zxid = 0;
  std::mt19937 random{1};
};

TEST_F(LongResponseTest, EphemeralsUnderANarrowPrefixCostNoWalkOfTheOthers) {
  fill(40'000, 0);
  create("/locks");
  create("/locks/a-1", "", kOwner);
  create("/locks/a-2", "", kOwner + 1);
  create("/locks/ab");
  create("/locks/ab/c", "", kOwner);
  create("/locks/b", "", kOwner);
  using Paths = std::vector<std::string>;
  for (const auto& [prefix, paths] : {std::pair{"/lo", Paths{"/locks/a-1", "/locks/ab/c", "/locks/b"}},
                                      {"/locks/a", Paths{"/locks/a-1", "/locks/ab/c"}},
                                      {"/locks/ab/", Paths{"/locks/ab/c"}},
                                      {"//locks", Paths()},
                                      {"/none/", Paths()}}) {
    const ReadResult result = read(Operation::get_ephemerals, test::read_body(prefix));
    EXPECT_EQ(test::read_names(result.body), paths) << prefix;
    EXPECT_LT(result.visited, 10U) << prefix;
  }
  const ReadResult among_siblings = read(Operation::get_ephemerals, test::read_body("/d/1234"));
  ASSERT_NE(among_siblings.long_body, nullptr);
  EXPECT_EQ(test::read_names(among_siblings.long_body->read_all()),
            (Paths{"/d/1234", "/d/12340", "/d/12342", "/d/12344", "/d/12346", "/d/12348"}));
}

TEST_F(LongResponseTest, HasAllNamesInBoundedSlices) {
  const std::vector<std::string> names = fill(20'000, 0);
  const ReadResult result = read(Operation::get_children, test::read_body("/d"));
  ASSERT_NE(result.long_body, nullptr);
  EXPECT_LT(result.visited, 10'000U);
  LongResponse& response = *result.long_body;
  std::string body;
  while (!response.is_read()) {
    const std::uint64_t before = response.visited();
    response.is_measured() ? void(body += response.read()) : response.measure();
    EXPECT_LT(response.visited() - before, 10'000U);
  }
  EXPECT_EQ(body.size(), response.size_bytes());
  EXPECT_EQ(test::read_names(body), names);
}

TEST_F(LongResponseTest, ShowsTheStateOfItsRequestWhateverChanges) {
  const std::vector<test::MultiOperation> requests{
      {Operation::get_children2, test::read_body("/d")},
      {Operation::get_ephemerals, test::read_body("/d")},
      {Operation::list_with_data, list_with_data(0)},
      {Operation::list_with_data, list_with_data(2)},
      {Operation::multi_read, test::multi_body({{Operation::get_children, test::read_body("/d")},
                                                {Operation::get_data, test::read_body("/large")},
                                                {Operation::exists, test::read_body("/none")},
                                                {Operation::list_with_data, list_with_data(1)}})}};
  for (const auto& [operation, request] : requests) {
    tree = std::make_unique<Tree>();
    fill(500, 4000);
    const NodeIndex large = create("/large", std::string(2U << 20, 'x'));
    const ReadResult undisturbed = read(operation, request);
    ASSERT_NE(undisturbed.long_body, nullptr);
    const std::string expected = undisturbed.long_body->read_all();
    const std::shared_ptr<LongResponse> response = read(operation, request).long_body;
    tree->set_data(large, "/large", "small", {++zxid, 0});
    std::string body;
    while (!response->is_read()) {
      change_at_random();
      response->is_measured() ? void(body += response->read()) : response->measure();
    }
    EXPECT_GT(body.size(), LongResponse::kSliceBytes);
    EXPECT_TRUE(body == expected) << std::to_underlying(operation);
  }
}

TEST_F(LongResponseTest, AChildThatMayNotBeReadFailsOnlyItsOwnRead) {
  const std::vector<std::string> names = fill(10'000, 0);
  hide(tree->nodes().find("/d/0"));  // the last one in the list
  const std::shared_ptr<LongResponse> alone = read(Operation::list_with_data, list_with_data(0)).long_body;
  ASSERT_NE(alone, nullptr);
  EXPECT_EQ(alone->read_all(), "");
  EXPECT_EQ(alone->error(), ErrorCode::no_auth);

  const std::string body =
      read(Operation::multi_read, test::multi_body({{Operation::list_with_data, list_with_data(0)},
                                                    {Operation::get_children, test::read_body("/d")}}))
          .long_body->read_all();
  JuteReader in(body);
  EXPECT_EQ(MultiHeader::read(in).type, std::to_underlying(Operation::error));
  EXPECT_EQ(in.int32(), std::to_underlying(ErrorCode::no_auth));
  EXPECT_EQ(MultiHeader::read(in).type, std::to_underlying(Operation::get_children));
  EXPECT_EQ(test::read_names(in.rest()), names);
}

TEST_F(LongResponseTest, AResponseThatFitsNoFrameIsAnError) {
  create("/large", std::string(1U << 20, 'x'));
  const test::MultiOperation get{Operation::get_data, test::read_body("/large")};
  const ReadResult result = read(Operation::multi_read, test::multi_body(std::vector(2048, get)));
  ASSERT_NE(result.long_body, nullptr);
  EXPECT_EQ(result.long_body->read_all(), "");
  EXPECT_EQ(result.long_body->error(), ErrorCode::bad_arguments);
}

TEST_F(LongResponseTest, AMultiReadCannotWalkOneListWithoutEnd) {
  fill(10'000, 0);
  const test::MultiOperation list{Operation::get_children, test::read_body("/d")};
  const ReadResult result = read(Operation::multi_read, test::multi_body(std::vector(200, list)));
  ASSERT_NE(result.long_body, nullptr);
  EXPECT_EQ(result.long_body->read_all().size(), 0U);
  EXPECT_EQ(result.long_body->error(), ErrorCode::bad_arguments);
}

TEST_F(LongResponseTest, ManyModestReadersHaveALimitToo) {
  constexpr std::size_t kBytes = FrozenReaders::kFewBytes * 3 / 4;
  const NodeIndex large = create("/large", std::string(kBytes, 'x'));
  const test::MultiOperation get{Operation::get_data, test::read_body("/large")};
  std::vector<std::shared_ptr<LongResponse>> responses;
  while (responses.size() < FrozenReaders::kMaxBytes / 4 * 5 / kBytes + 10) {
    responses.push_back(read(Operation::multi_read, test::multi_body({get, get})).long_body);
  }
  tree->set_data(large, "/large", "", {++zxid, 0});
  EXPECT_GE(std::ranges::count_if(responses, &LongResponse::is_lost), 10);
}

TEST_F(LongResponseTest, ReadersThatKeepTooMuchOfAnOldStateAreLost) {
  constexpr std::size_t kBytes = 8U << 20;
  constexpr std::size_t kFitting = FrozenReaders::kMaxBytes / kBytes - 1;
  fill(10'000, 0);
  const NodeIndex large = create("/large", std::string(kBytes, 'x'));
  std::vector<std::shared_ptr<LongResponse>> responses;
  for (std::size_t i = 0; i < kFitting + 3; ++i) {
    responses.push_back(read(Operation::get_data, test::read_body("/large")).long_body);
  }
  const std::shared_ptr<LongResponse> modest = read(Operation::get_children, test::read_body("/d")).long_body;
  tree->set_data(large, "/large", "", {++zxid, 0});
  tree->erase(tree->nodes().find("/d/1"), {++zxid, 0});
  EXPECT_EQ(std::ranges::count_if(responses, &LongResponse::is_lost), 3);
  EXPECT_FALSE(modest->is_lost());
  tree.reset();
  EXPECT_TRUE(modest->is_lost()) << "as when a snapshot replaces the state";
}

}  // namespace
}  // namespace quorate::zookeeper::tree
