// The operations of ClickHouse Keeper. Their bytes are written here field by field, as in ClickHouse's source.

#include <gtest/gtest.h>

#include "zookeeper/tree/store_world_for_test.h"

namespace quorate::zookeeper::tree {
namespace {

using test::Client;
using test::World;
using Strings = std::vector<std::string>;

std::string limited(ByteView path, std::int32_t limit) {
  JuteWriter out;
  out.string(path);
  out.int32(limit);
  return out.take();
}

std::string list_request(ByteView path, std::string_view options) {
  JuteWriter out;
  out.string(path);
  out.boolean(false);
  out.encoded(options);
  return out.take();
}

class KeeperTest : public ::testing::Test {
 protected:
  KeeperTest() : client_(world_.connect()) {
    world_.create(client_, {.path = "/a", .data = "1"});
    world_.create(client_, {.path = "/a/b", .data = "2"});
    world_.create(client_, {.path = "/a/b/c"});
    world_.create(client_, {.path = "/a/e", .data = "3", .mode = CreateMode::ephemeral});
  }
  ErrorCode write(Operation operation, ByteView body) { return world_.write(client_, operation, body).error; }
  ReadResult read(Operation operation, ByteView body) const {
    return execute_read(world_.store->tree(), operation, body, Caller(client_.identities, false), client_.session);
  }
  /// The error of the only operation in a multi.
  std::int32_t check(Operation operation, const std::string& body) {
    return test::multi_errors(
               world_.write(client_, Operation::multi, test::multi_body({{operation, body}})).body.view())
        .front();
  }

  World world_;
  Client client_;
};

TEST_F(KeeperTest, CreatesOnlyWhatIsMissing) {
  EXPECT_EQ(write(Operation::create_if_not_exists, test::create_body({.path = "/a", .data = "new"})), ErrorCode::ok);
  EXPECT_EQ(world_.stat("/a").version, 0);
  EXPECT_EQ(write(Operation::create_if_not_exists, test::create_body({.path = "/n"})), ErrorCode::ok);
  EXPECT_EQ(world_.stat("/n").data_length, 0);
  EXPECT_EQ(write(Operation::create_if_not_exists, test::create_body({.path = "/x/y"})), ErrorCode::no_node);
}

TEST_F(KeeperTest, DeletesATreeUpToALimit) {
  EXPECT_EQ(write(Operation::erase_recursive, limited("/a", 3)), ErrorCode::not_empty);
  EXPECT_EQ(world_.stat("/a").child_count, 2);
  world_.events.clear();
  EXPECT_EQ(write(Operation::erase_recursive, limited("/a", 4)), ErrorCode::ok);
  EXPECT_EQ(world_.events.size(), 4U);
  EXPECT_EQ(world_.events.front(), "-/a/b/c");
  EXPECT_EQ(world_.events.back(), "-/a");
  EXPECT_EQ(write(Operation::erase_recursive, limited("/a", 4)), ErrorCode::ok) << "there is nothing";
  EXPECT_EQ(write(Operation::erase_recursive, limited("/zookeeper", 100)), ErrorCode::bad_arguments);
}

TEST_F(KeeperTest, LooksOnlyAtAsManyNodesAsItMayDelete) {
  constexpr std::int32_t kNodes = 1000;
  for (std::int32_t i = 0; i < kNodes; ++i) {
    world_.create(client_, {.path = "/a/b/" + std::to_string(i)});
  }
  EXPECT_EQ(write(Operation::erase_recursive, limited("/a/b", 10)), ErrorCode::not_empty);
  EXPECT_EQ(world_.spent, 1U);
  EXPECT_EQ(write(Operation::erase_recursive, limited("/a/b", kNodes)), ErrorCode::not_empty);
  EXPECT_GT(world_.spent, 10U) << "other entries wait longer after this one";
  EXPECT_EQ(write(Operation::erase_recursive, limited("/a/b", kNodes + 2)), ErrorCode::ok);
}

TEST_F(KeeperTest, DeletesIfItCan) {
  EXPECT_EQ(write(Operation::try_erase, test::erase_body("/none")), ErrorCode::ok);
  EXPECT_EQ(write(Operation::try_erase, test::erase_body("/a")), ErrorCode::ok) << "it has children";
  EXPECT_EQ(write(Operation::try_erase, test::erase_body("/a/e", 7)), ErrorCode::ok) << "another version";
  EXPECT_EQ(world_.stat("/a").child_count, 2);
  EXPECT_EQ(write(Operation::try_erase, test::erase_body("/a/e", 0)), ErrorCode::ok);
  EXPECT_EQ(world_.stat("/a").child_count, 1);
}

TEST_F(KeeperTest, ChecksInsideAMulti) {
  EXPECT_EQ(check(Operation::check_not_exists, test::check_body("/none", -1)), 0);
  EXPECT_EQ(check(Operation::check_not_exists, test::check_body("/a", 5)), 0);
  EXPECT_EQ(check(Operation::check_not_exists, test::check_body("/a", 0)), std::to_underlying(ErrorCode::node_exists));
  const auto with_stat = [](const Stat& stat) {
    JuteWriter out;
    out.encoded(test::check_body("/a", -1));
    stat.write(out);
    return out.take();
  };
  Stat wanted{-1, -1, -1, -1, -1, -1, -1, -1, -1, 2, -1};
  EXPECT_EQ(check(Operation::check_stat, with_stat(wanted)), 0);
  wanted.child_count = 3;
  EXPECT_EQ(check(Operation::check_stat, with_stat(wanted)), std::to_underlying(ErrorCode::bad_version));
}

TEST_F(KeeperTest, ListsWhatIsAskedFor) {
  const auto names = [&](char filter) {
    return test::read_names(read(Operation::list_filtered, list_request("/a", {&filter, 1})).body);
  };
  EXPECT_EQ(names(0), (Strings{"b", "e"}));
  EXPECT_EQ(names(1), Strings{"b"});
  EXPECT_EQ(names(2), Strings{"e"});
  EXPECT_EQ(test::read_names(read(Operation::list_recursive, limited("/a", 100)).body),
            (Strings{"/a/b", "/a/b/c", "/a/e"}));
  EXPECT_EQ(test::read_names(read(Operation::list_recursive, limited("/a", 1)).body).size(), 1U);

  const std::string body = read(Operation::list_with_data, list_request("/a", std::string_view("\2\1\1", 3))).body;
  JuteReader in(body);
  EXPECT_EQ(in.count(1), 1U);
  EXPECT_EQ(in.string(), "e");
  EXPECT_EQ(Stat::read(in).child_count, 2);
  EXPECT_EQ(in.count(1), 1U);
  EXPECT_EQ(Stat::read(in).ephemeral_owner, client_.session);
  EXPECT_EQ(in.count(1), 1U);
  EXPECT_EQ(in.string(), "3");
  EXPECT_TRUE(in.ok() && in.at_end());
}

TEST_F(KeeperTest, StopsAtAListThatIsTooLong) {
  constexpr std::size_t kNodes = 200;
  const std::string parent = "/" + std::string(100'000, 'x');
  world_.create(client_, {.path = parent});
  for (std::size_t i = 0; i < kNodes; ++i) {
    world_.create(client_, {.path = parent + "/" + std::to_string(i)});
  }
  const ReadResult listed = read(Operation::list_recursive, limited(parent, 1000));
  EXPECT_EQ(listed.error, ErrorCode::bad_arguments);
  EXPECT_LT(listed.visited, kNodes);
  EXPECT_EQ(test::read_names(read(Operation::list_recursive, limited(parent, 100)).body).size(), 100U);
}

TEST_F(KeeperTest, AFailedReadInAMultiReadKeepsItsType) {
  const std::string request = test::multi_body({{Operation::exists, test::read_body("/none")}});
  const ReadResult result = execute_read(world_.store->tree(), Operation::multi_read, request,
                                         Caller(client_.identities, false), client_.session, ReadErrors::as_keeper);
  JuteReader in(result.body);
  const MultiHeader first = MultiHeader::read(in);
  EXPECT_EQ(first.type, std::to_underlying(Operation::exists));
  EXPECT_EQ(first.error, std::to_underlying(ErrorCode::no_node));
  EXPECT_TRUE(MultiHeader::read(in).is_last && in.at_end());
}

TEST_F(KeeperTest, ReportsItsFeatures) {
  EXPECT_EQ(read(Operation::get_data, test::read_body("/keeper/feature_flags")).body.substr(0, 6),
            std::string("\0\0\0\2\xFB\xF0", 6));
  EXPECT_EQ(read(Operation::get_data, test::read_body("/keeper")).error, ErrorCode::no_node);
}

}  // namespace
}  // namespace quorate::zookeeper::tree
