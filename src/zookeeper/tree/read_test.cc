// The arguments and results of each read. Permissions are in rules_test.cc.

#include "zookeeper/tree/read.h"

#include <gtest/gtest.h>

#include "zookeeper/tree/requests_for_test.h"

namespace quorate::zookeeper::tree {
namespace {

/// A tree with /a, and its ephemeral child /a/b that nobody may read.
class ZnodeRead : public ::testing::Test {
 protected:
  static constexpr std::int64_t kSession = 7;

  ZnodeRead() {
    add("/a", "data");
    tree.create(tree.nodes().find("/a"), "/a/b", "secret", tree.acls().use({{1, {"sasl", "other"}}}), kSession, {});
  }
  void add(ByteView path, ByteView data = "") { tree.create(kRoot, path, data, tree.acls().use(test::kOpen), 0, {}); }
  [[nodiscard]] ReadResult read(Operation operation, ByteView body) const {
    return execute_read(tree, operation, body, Caller(identities), kSession);
  }
  [[nodiscard]] ReadResult read_many(std::size_t count, const test::MultiOperation& one) const {
    return read(Operation::multi_read, test::multi_body(std::vector(count, one)));
  }
  static std::string number(std::int32_t value) {
    JuteWriter out;
    out.int32(value);
    return out.take();
  }
  static std::string text(const std::string& value) { return number(static_cast<std::int32_t>(value.size())) + value; }
  static std::string header(MultiHeader value) {
    JuteWriter out;
    value.write(out);
    return out.take();
  }

  Tree tree;
  const std::string identities = Caller::encode({{"digest", "alice:hash"}, {"ip", "fd00::1"}});
};

TEST_F(ZnodeRead, EachOperationHasTheSameResultAloneAndInAMultiRead) {
  JuteWriter out;
  tree.stat(tree.nodes().find("/a")).write(out);
  const std::string stat = out.take();
  const std::string names = number(1) + text("b");
  const std::string watched = test::read_body("/a", true);
  const struct {
    Operation operation;
    std::string request;
    std::string response;
    bool fits_multi;
  } rows[] = {
      {Operation::exists, watched, stat, true},
      {Operation::get_data, watched, text("data") + stat, true},
      {Operation::get_children, watched, names, true},
      {Operation::get_children2, watched, names + stat, true},
      {Operation::list_filtered, watched + '\0', names + stat, true},
      {Operation::list_with_data, watched + std::string(3, '\0'), names + stat + number(0) + number(0), true},
      {Operation::list_recursive, text("/a") + number(9), number(0), true},
      {Operation::get_acl, text("/a"), encode_acl(test::kOpen) + stat, false},
      {Operation::get_all_children_number, text("/a"), number(1), false},
      {Operation::get_ephemerals, text(" \t"), number(1) + text("/a/b"), false},
      {Operation::get_ephemerals, text("/x"), number(0), false},
      {Operation::who_am_i, "", Caller::encode({{"digest", "alice"}, {"ip", "fd00::1"}}), false},
  };
  for (const auto& row : rows) {
    const std::int32_t type = std::to_underlying(row.operation);
    SCOPED_TRACE(type);
    const ReadResult alone = read(row.operation, row.request);
    EXPECT_EQ(alone.body, row.response);
    EXPECT_EQ(alone.wants_watch, row.request.starts_with(watched));
    EXPECT_EQ(read_many(1, {row.operation, row.request}).body,
              row.fits_multi ? header({type, false, 0}) + row.response + header({.is_last = true}) : "");
  }
  EXPECT_FALSE(read(Operation::exists, test::read_body("/a", false)).wants_watch);
}

TEST_F(ZnodeRead, AnInvalidReadGetsItsError) {
  const std::string with_zero = test::read_body(ByteView("/a\0", 3));
  EXPECT_EQ(read(Operation::exists, with_zero).error, ErrorCode::bad_arguments);
  EXPECT_EQ(read(Operation::get_data, with_zero).error, ErrorCode::no_node);
  EXPECT_EQ(read(Operation::exists, test::read_body("/keeper/api_version")).error, ErrorCode::no_node);
  EXPECT_EQ(read(Operation::get_data, text("/a")).error, ErrorCode::marshalling_error);
  EXPECT_EQ(read(Operation::multi_read, test::multi_body({}).substr(0, 8)).error, ErrorCode::marshalling_error);
}

TEST_F(ZnodeRead, AForbiddenPartOfAMultiReadIsReplacedByAnError) {
  const std::int32_t code = std::to_underlying(ErrorCode::no_auth);
  const std::string refused = header({-1, false, code}) + number(code) + header({.is_last = true});
  EXPECT_EQ(read_many(1, {Operation::get_data, test::read_body("/a/b")}).body, refused);
  EXPECT_EQ(read_many(1, {Operation::list_with_data, test::read_body("/a") + "\2\1\1"}).body, refused);
}

TEST_F(ZnodeRead, CountingCostsNothingForTheRoot) {
  EXPECT_EQ(read(Operation::get_all_children_number, text("/")).visited, 0U);
  EXPECT_EQ(read(Operation::get_all_children_number, text("/a")).visited, 1U);
}

TEST_F(ZnodeRead, LongResultsAreBuiltInSlicesOrRefused) {
  const std::string megabyte(1U << 20, 'x');
  add("/large", megabyte);
  add("/" + megabyte);
  EXPECT_NE(read_many(20, {Operation::get_data, test::read_body("/large")}).long_body, nullptr);
  EXPECT_NE(read_many(20, {Operation::get_children, test::read_body("/")}).long_body, nullptr);
  EXPECT_EQ(read_many(20, {Operation::list_recursive, text("/") + number(99)}).error, ErrorCode::bad_arguments);
}

TEST_F(ZnodeRead, AMultiReadStopsAfterAMillionHiddenNodes) {
  for (int i = 0; i < 1000; ++i) {
    tree.create(kRoot, "/" + std::to_string(i), "", tree.acls().use({{1, {"sasl", "other"}}}), 0, {});
  }
  EXPECT_EQ(read_many(1010, {Operation::list_recursive, text("/") + number(99)}).error, ErrorCode::bad_arguments);
}

TEST_F(ZnodeRead, SmallValuesCountOnlyWithTheirOwnSize) {
  add("/small", std::string(64, 'x'));
  EXPECT_GT(read_many(80'000, {Operation::get_data, test::read_body("/small")}).body.size(), 80'000U * 64);
}

}  // namespace
}  // namespace quorate::zookeeper::tree
