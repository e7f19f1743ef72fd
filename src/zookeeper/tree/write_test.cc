// The arguments and results of each write. Permissions, quotas and expiry are in rules_test.cc.

#include "zookeeper/tree/write.h"

#include <gtest/gtest.h>

#include "zookeeper/tree/requests_for_test.h"

namespace quorate::zookeeper::tree {
namespace {

/// A tree with the container /a, its child /a/b, and the ephemeral node /e.
struct WrittenTree {
  static constexpr std::int64_t kSession = 7;

  WrittenTree() {
    write(Operation::create, test::create_body({.path = "/a", .mode = CreateMode::container}));
    write(Operation::create, test::create_body({.path = "/a/b"}));
    write(Operation::create, test::create_body({.path = "/e", .mode = CreateMode::ephemeral}));
  }
  ErrorCode write(Operation operation, ByteView body) {
    tree.finish();
    stamp = {stamp.zxid + 1, stamp.time_ms + 1000};
    JuteWriter out;
    const ErrorCode error = apply_write(tree, operation, body, {Caller({}), kSession, rules, stamp}, out);
    result = out.take();
    return error;
  }
  [[nodiscard]] std::string stat_of(ByteView path) const {
    JuteWriter out;
    tree.stat(tree.nodes().find(path)).write(out);
    return out.take();
  }
  [[nodiscard]] std::uint64_t hash() const {
    Hasher hasher;
    tree.hash_into(hasher);
    return hasher.value();
  }

  Tree tree;
  WriteRules rules;
  Stamp stamp;
  std::string result;
};

TEST(ZnodeWrite, AnInvalidWriteGetsItsErrorAndChangesNothing) {
  using Op = Operation;
  using enum ErrorCode;
  using test::check_body, test::create_body, test::erase_body, test::multi_body, test::set_acl_body,
      test::set_data_body;
  const auto with_mode = [](int mode) { return create_body({.path = "/n", .mode = static_cast<CreateMode>(mode)}); };
  const auto truncated = [](const std::string& body) { return body.substr(0, body.size() - 1); };
  const struct {
    const char* description;
    Op operation;
    std::string body;
    ErrorCode expected;
  } rows[] = {
      {"negative mode", Op::create, with_mode(-1), bad_arguments},
      {"unknown mode", Op::create, with_mode(kLastCreateMode + 1), bad_arguments},
      {"a TTL without its mode", Op::create_ttl, create_body({.path = "/n", .ttl_ms = 0}), bad_arguments},
      {"the path is checked first", Op::create, create_body({.path = "n", .acl = {}}), bad_arguments},
      {"empty ACL", Op::create, create_body({.path = "/n", .acl = {}}), invalid_acl},
      {"empty ACL", Op::create_if_not_exists, create_body({.path = "/a", .acl = {}}), invalid_acl},
      {"no parent", Op::create, create_body({.path = "/x/y"}), no_node},
      {"invalid name", Op::create, create_body({.path = "/."}), bad_arguments},
      {"existing node", Op::create, create_body({.path = "/a"}), node_exists},
      {"ephemeral parent", Op::create, create_body({.path = "/e/n"}), no_children_for_ephemerals},
      {"relative path", Op::erase, erase_body("e"), bad_arguments},
      {"no parent", Op::erase, erase_body("/x/y"), no_node},
      {"no node", Op::erase, erase_body("/x"), no_node},
      {"another version", Op::erase, erase_body("/e", 1), bad_version},
      {"children", Op::erase, erase_body("/a"), not_empty},
      {"truncated", Op::erase, truncated(erase_body("/e", 0)), marshalling_error},
      {"the root's other name", Op::erase_recursive, erase_body("", 100), bad_arguments},
      {"no parent", Op::erase_recursive, erase_body("/x/y", 100), ok},
      {"above the limit", Op::erase_recursive, erase_body("/a", 1), not_empty},
      {"no node", Op::delete_container, erase_body("/x"), no_node},
      {"children", Op::delete_container, erase_body("/a"), not_empty},
      {"persistent node", Op::delete_container, erase_body("/a/b"), bad_version},
      {"ephemeral node", Op::delete_container, erase_body("/e"), bad_version},
      {"empty path", Op::set_data, set_data_body("", "x"), bad_arguments},
      {"no node", Op::set_data, set_data_body("/x", "x"), no_node},
      {"another version", Op::set_data, set_data_body("/a", "x", 1), bad_version},
      {"empty path", Op::set_acl, set_acl_body("", test::kOpen), bad_arguments},
      {"empty ACL", Op::set_acl, set_acl_body("/a", {}), invalid_acl},
      {"no node", Op::set_acl, set_acl_body("/x", test::kOpen), no_node},
      {"another version", Op::set_acl, set_acl_body("/a", test::kOpen, 1), bad_version},
      {"empty path", Op::check, check_body("", -1), bad_arguments},
      {"another version", Op::check, check_body("/a", 1), bad_version},
      {"another version", Op::check_stat, check_body("/a", 1) + std::string(68, '\xFF'), bad_version},
      {"setACL inside", Op::multi, multi_body({{Op::set_acl, set_acl_body("/a", test::kOpen)}}), marshalling_error},
      {"negative mode", Op::multi, multi_body({{Op::create, with_mode(-1)}}), marshalling_error},
      {"unknown mode", Op::multi, multi_body({{Op::create, with_mode(kLastCreateMode + 1)}}), marshalling_error},
      {"truncated", Op::multi, truncated(multi_body({{Op::erase, erase_body("/e")}})), marshalling_error},
  };
  WrittenTree written;
  const std::uint64_t before = written.hash();
  for (const auto& row : rows) {
    SCOPED_TRACE(std::to_string(std::to_underlying(row.operation)) + ": " + row.description);
    EXPECT_EQ(written.write(row.operation, row.body), row.expected);
    EXPECT_EQ(written.result, "");
    ASSERT_EQ(written.hash(), before);
  }
}

TEST(ZnodeWrite, TheModeDecidesNameAndOwner) {
  const struct {
    CreateMode mode;
    const char* path;
    std::int64_t owner;
    std::int64_t ttl_ms = -1;
  } rows[] = {
      {CreateMode::persistent, "/a/n", 0},
      {CreateMode::persistent_sequential, "/a/n0000000001", 0},
      {CreateMode::ephemeral, "/a/n", WrittenTree::kSession},
      {CreateMode::ephemeral_sequential, "/a/n0000000001", WrittenTree::kSession},
      {CreateMode::container, "/a/n", Tree::kContainer},
      {CreateMode::persistent_with_ttl, "/a/n", Tree::kTimeToLive | 5, 5},
      {CreateMode::persistent_sequential_with_ttl, "/a/n0000000001", Tree::kTimeToLive | 5, 5},
  };
  for (const auto& row : rows) {
    SCOPED_TRACE(std::to_underlying(row.mode));
    const std::string body = test::create_body({.path = "/a/n", .mode = row.mode, .ttl_ms = row.ttl_ms});
    WrittenTree written;
    written.write(Operation::multi, test::multi_body({{Operation::create_ttl, body}}));
    const NodeIndex node = written.tree.nodes().find(row.path);
    ASSERT_NE(node, kNoNode);
    EXPECT_EQ(written.tree.nodes().extra(node).owner, row.owner);
    written.rules.allows_ttl = false;
    EXPECT_EQ(written.write(Operation::create_ttl, body) == ErrorCode::unimplemented, row.ttl_ms > 0);
  }
}

TEST(ZnodeWrite, ASequenceNumberIsPaddedAfterItsSign) {
  WrittenTree written;
  written.tree.set_children(kRoot, {.created = UINT32_MAX});
  for (const char* const path : {"/-000000001", "/0000000000"}) {
    written.write(Operation::create, test::create_body({.path = "/", .mode = CreateMode::persistent_sequential}));
    EXPECT_EQ(JuteReader(written.result).string(), path);
  }
}

TEST(ZnodeWrite, EachOperationHasItsResult) {
  const std::string creation = test::create_body({.path = "/n"});
  const std::string path("\0\0\0\2/n", 6);
  const struct {
    Operation operation;
    std::string body;
    std::string first_field;
    const char* stat_of;
  } rows[] = {
      {Operation::create, creation, path, nullptr},
      {Operation::create_if_not_exists, creation, path, nullptr},
      {Operation::create_container, creation, path, "/n"},
      {Operation::set_data, test::set_data_body("/a", "x", 0), "", "/a"},
      {Operation::set_acl, test::set_acl_body("/a", test::kOpen, 0), "", "/a"},
      {Operation::check, test::check_body("/a", 0), "", nullptr},
  };
  for (const auto& row : rows) {
    SCOPED_TRACE(std::to_underlying(row.operation));
    WrittenTree written;
    ASSERT_EQ(written.write(row.operation, row.body), ErrorCode::ok);
    EXPECT_EQ(written.result, row.first_field + (row.stat_of != nullptr ? written.stat_of(row.stat_of) : ""));
  }
}

TEST(ZnodeWrite, AMultiReportsEachOperationAndAppliesAllOrNone) {
  const test::MultiOperation creation{Operation::create_container, test::create_body({.path = "/n"})};
  const test::MultiOperation deletion{Operation::erase, test::erase_body("/e")};
  WrittenTree written;
  written.write(Operation::multi, test::multi_body({deletion, deletion, creation}));
  EXPECT_EQ(test::multi_errors(written.result), (std::vector{0, std::to_underlying(ErrorCode::no_node),
                                                             std::to_underlying(ErrorCode::runtime_inconsistency)}));
  written.write(Operation::multi, test::multi_body({deletion, creation}));
  JuteReader in(written.result);
  EXPECT_EQ(MultiHeader::read(in).type, std::to_underlying(Operation::erase));
  EXPECT_EQ(MultiHeader::read(in).type, std::to_underlying(Operation::create2));
}

TEST(ZnodeWrite, AWriteAboveTheBudgetIsRolledBack) {
  WrittenTree written;
  const std::uint64_t before = written.hash();
  written.rules.budget = {};
  EXPECT_EQ(written.write(Operation::erase_recursive, test::erase_body("/a", 100)), ErrorCode::bad_arguments);
  written.write(Operation::multi, test::multi_body({{Operation::erase, test::erase_body("/e")}}));
  EXPECT_EQ(written.hash(), before);
}

TEST(ZnodeWrite, ACheckOfTheStatComparesEveryField) {
  WrittenTree written;
  const std::string stat = written.stat_of("/a");
  EXPECT_EQ(written.write(Operation::check_stat, test::check_body("/a", -1) + stat), ErrorCode::ok);
  for (std::size_t at = 0; at < stat.size(); ++at) {
    std::string other = stat;
    ++other[at];
    EXPECT_EQ(written.write(Operation::check_stat, test::check_body("/a", -1) + other), ErrorCode::bad_version) << at;
  }
}

TEST(ZnodeWrite, AnAclIsCheckedForSizeAndNamesBeforeItIsLogged) {
  const auto is_refused = [](const std::string& user) {
    return has_invalid_acl(Operation::set_acl, test::set_acl_body("/a", {{1, {"sasl", user}}}), Caller({}));
  };
  const std::string longest((32U << 10) - 16, 'x');
  EXPECT_FALSE(is_refused(longest));
  EXPECT_TRUE(is_refused(longest + "x"));
  EXPECT_TRUE(is_refused("a@R@S"));
  EXPECT_FALSE(has_invalid_acl(Operation::multi, "short", Caller({})));
}

TEST(ZnodeWrite, GrowthIsWhatAWriteStoresBeyondWhatItFrees) {
  Tree tree;
  tree.create(kRoot, "/a", std::string(1000, 'x'), tree.acls().use(test::kOpen), 0, {});
  const auto growth = [&](const test::MultiOperation& one) {
    return growth_of(tree, one.operation, one.body, Caller({}));
  };
  const auto of_multi = [&](const std::vector<test::MultiOperation>& all) {
    return growth({Operation::multi, test::multi_body(all)});
  };
  const auto setting = [](ByteView path, std::size_t bytes) {
    return test::MultiOperation{Operation::set_data, test::set_data_body(path, std::string(bytes, 'y'))};
  };
  const auto creation = [](std::size_t bytes) {
    return test::MultiOperation{Operation::create, test::create_body({.path = "/b", .data = std::string(bytes, 'y')})};
  };
  const test::MultiOperation deletion{Operation::erase, test::erase_body("/a")};
  EXPECT_EQ(growth(deletion), Growth::none);
  EXPECT_EQ(growth(setting("/a", 0)), Growth::none);
  EXPECT_EQ(growth(setting("/a", 1000)), Growth::rewrite);
  EXPECT_EQ(growth(setting("/a", 1001)), Growth::adds);
  EXPECT_EQ(growth(creation(0)), Growth::adds);
  EXPECT_EQ(growth({Operation::set_acl, test::set_acl_body("/a", test::kOpen)}), Growth::rewrite);
  EXPECT_EQ(growth({Operation::set_acl, test::set_acl_body("/a", {{1, {"digest", "a:b"}}})}), Growth::adds);
  EXPECT_EQ(growth({Operation::multi, "short"}), Growth::none);
  EXPECT_EQ(of_multi({deletion, setting("/", 0)}), Growth::none);
  EXPECT_EQ(of_multi({deletion, creation(1000)}), Growth::rewrite);
  EXPECT_EQ(of_multi({deletion, creation(1001)}), Growth::adds);
  EXPECT_EQ(of_multi({setting("/a", 0), setting("/a", 0), creation(1500)}), Growth::adds);
  EXPECT_EQ(of_multi({{Operation::try_erase, test::erase_body("/a", 7)}, creation(0)}), Growth::adds);
}

}  // namespace
}  // namespace quorate::zookeeper::tree
