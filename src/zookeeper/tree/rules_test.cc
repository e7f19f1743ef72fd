// Boundary tests for the rules on permissions, quotas and TTLs: each condition is tested from both sides.

#include <gtest/gtest.h>

#include "zookeeper/tree/store_world_for_test.h"
#include "zookeeper/tree/write.h"

namespace quorate::zookeeper::tree {
namespace {

class TreeRules : public ::testing::Test {
 protected:
  /// An ACL that grants everyone all permissions except these.
  static Acl without(std::uint32_t permissions) { return {{31 & ~permissions, {"world", "anyone"}}}; }
  static Acl without(Permission permission) { return without(std::to_underlying(permission)); }
  static Acl only(Permission permission) { return without(~std::to_underlying(permission)); }
  static std::string with_limit(ByteView path) { return test::erase_body(path, 100); }

  ErrorCode write(Operation operation, ByteView body) { return world.write(client, operation, body, decided).error; }
  ErrorCode create(const test::Creation& creation) { return world.create(client, creation, decided).error; }
  ErrorCode set(ByteView path, ByteView data) { return write(Operation::set_data, test::set_data_body(path, data)); }
  /// Like the leader's own requests, this skips permission checks.
  ErrorCode tool(Operation operation, ByteView body) {
    return world.apply(CommandKind::tool, encode(ToolCommand{std::to_underlying(operation), body})).error;
  }
  void set_acl(ByteView path, const Acl& list) {
    ASSERT_EQ(tool(Operation::set_acl, test::set_acl_body(path, list)), ErrorCode::ok);
  }
  ReadResult read(Operation operation, ByteView body) const {
    return execute_read(world.store->tree(), operation, body, Caller(client.identities), client.session);
  }
  void limit(const std::string& target, const std::string& limits) {
    create({.path = "/zookeeper/quota" + target});
    create({.path = "/zookeeper/quota" + target + "/zookeeper_limits", .data = limits});
    create({.path = "/zookeeper/quota" + target + "/zookeeper_stats"});
  }

  test::World world;
  test::Client client = world.connect();
  std::uint64_t decided = std::to_underlying(LeaderFlags::allows_ttl) | std::to_underlying(LeaderFlags::enforces_quota);
};

// ---- permissions

TEST_F(TreeRules, EachWriteNeedsOnePermissionOnOneNode) {
  struct Case {
    Operation operation;
    std::string body;
    std::string node;
    Permission permission;
  };
  const std::vector<Case> cases{
      {Operation::create, test::create_body({.path = "/a/new"}), "/a", Permission::create},
      {Operation::create_if_not_exists, test::create_body({.path = "/a/b"}), "/a", Permission::create},
      {Operation::erase, test::erase_body("/a/b"), "/a", Permission::erase},
      {Operation::try_erase, test::erase_body("/a/b"), "/a", Permission::erase},
      {Operation::erase_recursive, with_limit("/a/b"), "/a", Permission::erase},
      {Operation::erase_recursive, with_limit("/a"), "/a", Permission::erase},
      {Operation::erase_recursive, with_limit("/a"), "/a/b", Permission::erase},
      {Operation::set_data, test::set_data_body("/a", "x"), "/a", Permission::write},
      {Operation::set_acl, test::set_acl_body("/a", test::kOpen), "/a", Permission::admin},
      {Operation::check, test::check_body("/a", -1), "/a", Permission::read},
      {Operation::check_not_exists, test::check_body("/a", 99), "/a", Permission::read}};
  for (const Case& one : cases) {
    SCOPED_TRACE(std::to_string(std::to_underlying(one.operation)) + " " + one.node);
    ASSERT_EQ(create({.path = "/a"}), ErrorCode::ok);
    create({.path = "/a/b"});
    set_acl(one.node, without(one.permission));
    EXPECT_EQ(write(one.operation, one.body), ErrorCode::no_auth);
    EXPECT_TRUE(world.exists("/a/b"));
    set_acl(one.node, only(one.permission));
    EXPECT_EQ(write(one.operation, one.body), ErrorCode::ok);
    tool(Operation::erase_recursive, with_limit("/a"));
  }
}

TEST_F(TreeRules, OneOperationOfAMultiDoesNotLendItsPermissionToTheNext) {
  create({.path = "/a", .acl = only(Permission::read)});
  const Reply reply = world.write(client, Operation::multi,
                                  test::multi_body({{Operation::check, test::check_body("/a", -1)},
                                                    {Operation::set_data, test::set_data_body("/a", "x")}}));
  EXPECT_EQ(test::multi_errors(reply.body.view()), (std::vector{0, std::to_underlying(ErrorCode::no_auth)}));
}

TEST_F(TreeRules, OnlyTheLeaderDecidesThatListsAreSkipped) {
  create({.path = "/a", .acl = without(Permission::all)});
  EXPECT_EQ(set("/a", "x"), ErrorCode::no_auth);
  decided = std::to_underlying(LeaderFlags::skips_acl);
  EXPECT_EQ(set("/a", "x"), ErrorCode::ok);
}

TEST_F(TreeRules, NobodyDeletesTheNodesThatAlwaysExist) {
  EXPECT_EQ(tool(Operation::erase, test::erase_body("/zookeeper/config")), ErrorCode::bad_arguments);
  EXPECT_EQ(tool(Operation::erase_recursive, with_limit("/zookeeper")), ErrorCode::bad_arguments);
  EXPECT_EQ(tool(Operation::delete_container, test::read_body("/zookeeper/config")), ErrorCode::no_node);
}

TEST_F(TreeRules, EachReadNeedsThePermissionToRead) {
  create({.path = "/a"});
  const std::string body = test::read_body("/a") + std::string(3, '\0');  // long enough for each of them
  for (const Operation operation : {Operation::exists, Operation::get_data, Operation::get_children,
                                    Operation::get_children2, Operation::get_all_children_number,
                                    Operation::list_filtered, Operation::list_with_data, Operation::list_recursive}) {
    set_acl("/a", without(Permission::read));
    EXPECT_EQ(read(operation, body).error, ErrorCode::no_auth) << std::to_underlying(operation);
    set_acl("/a", only(Permission::read));
    EXPECT_EQ(read(operation, body).error, ErrorCode::ok) << std::to_underlying(operation);
  }
  set_acl("/a", without(Permission::read));
  const std::string multi =
      read(Operation::multi_read, test::multi_body({{Operation::get_data, test::read_body("/a")}})).body;
  EXPECT_EQ(test::multi_errors(multi), std::vector{std::to_underlying(ErrorCode::no_auth)});
}

TEST_F(TreeRules, AnAccessListIsShownToReadersAndAdministrators) {
  create({.path = "/a"});
  const auto shown = [this](Acl list) {
    list.push_back({1, {"digest", "alice:hash"}});
    set_acl("/a", list);
    const ReadResult result = read(Operation::get_acl, test::read_body("/a"));
    return result.error == ErrorCode::ok ? decode_acl(result.body)->back().grantee.id : "refused";
  };
  EXPECT_EQ(shown(only(Permission::admin)), "alice:hash");
  EXPECT_EQ(shown(without(Permission::admin)), "alice:x");
  EXPECT_EQ(shown(without(std::to_underlying(Permission::admin) | std::to_underlying(Permission::read))), "refused");
}

TEST_F(TreeRules, ListsShowOnlyTheNameOfAChildThatMayNotBeRead) {
  create({.path = "/a"});
  create({.path = "/a/secret", .acl = without(Permission::read)});
  create({.path = "/a/secret/below"});
  const auto list = [this](char filter, char stats, char data) {
    return read(Operation::list_with_data, test::read_body("/a") + filter + stats + data).error;
  };
  EXPECT_EQ(list(0, 0, 0), ErrorCode::ok);
  EXPECT_EQ(list(1, 0, 0), ErrorCode::no_auth);
  EXPECT_EQ(list(0, 1, 0), ErrorCode::no_auth);
  EXPECT_EQ(list(0, 0, 1), ErrorCode::no_auth);
  EXPECT_EQ(read(Operation::list_filtered, test::read_body("/a") + '\2').error, ErrorCode::no_auth);
  EXPECT_TRUE(test::read_names(read(Operation::list_recursive, with_limit("/a")).body).empty());
}

TEST_F(TreeRules, AListNamesOnlyIdentitiesThatCanBeProved) {
  const std::string anonymous = Caller::encode({{"ip", "10.0.0.1"}, {"super", ""}});
  const auto is_valid = [&anonymous](const Identity& grantee) {
    return resolve_acl({{1, {"world", "anyone"}}, {31, grantee}}, Caller(anonymous)).has_value();
  };
  for (const Identity& grantee :
       std::vector<Identity>{{"digest", "a:b"}, {"ip", "10.0.0.0/8"}, {"sasl", "a"}, {"x509", "CN=a"}}) {
    EXPECT_TRUE(is_valid(grantee)) << grantee.scheme;
  }
  for (const Identity& grantee : std::vector<Identity>{{"world", "alice"},
                                                       {"digest", "a"},
                                                       {"digest", "a:b:c"},
                                                       {"ip", "a"},
                                                       {"sasl", ""},
                                                       {"super", "a"},
                                                       {"auth", ""}}) {
    EXPECT_FALSE(is_valid(grantee)) << grantee.scheme << ":" << grantee.id;
  }
  EXPECT_FALSE(resolve_acl({}, Caller(anonymous)));
}

TEST_F(TreeRules, ListsOfImportedNodesAreReadAsInZooKeeper) {
  const Caller caller(client.identities);
  EXPECT_TRUE(caller.may(Permission::write, Acl()));
  EXPECT_FALSE(caller.may(Permission::write, {{31, {"world", "alice"}}}));
  EXPECT_FALSE(caller.may(Permission::write, {{31, {"sasl", "anyone"}}}));
}

TEST_F(TreeRules, TheListsOfAMultiHaveALimitTogether) {
  const std::string identities = Caller::encode({{"digest", "a:" + std::string(16U << 10, 'x')}});
  const test::MultiOperation one{Operation::create, test::create_body({.path = "/a", .acl = {{31, {"auth", ""}}}})};
  EXPECT_FALSE(has_invalid_acl(Operation::multi, test::multi_body(std::vector(1000, one)), Caller(identities)));
  EXPECT_TRUE(has_invalid_acl(Operation::multi, test::multi_body(std::vector(1024, one)), Caller(identities)));
}

// ---- quotas

TEST_F(TreeRules, AHardLimitStopsOnlyGrowthOfWhatItLimits) {
  create({.path = "/count"});
  create({.path = "/count/a"});
  limit("/count", "countHardLimit=1");
  EXPECT_EQ(create({.path = "/count/b"}), ErrorCode::quota_exceeded);
  EXPECT_EQ(set("/count/a", "more data"), ErrorCode::ok);

  create({.path = "/bytes", .data = "12345"});
  limit("/bytes", "byteHardLimit=3");
  EXPECT_EQ(create({.path = "/bytes/empty"}), ErrorCode::ok);
  EXPECT_EQ(create({.path = "/bytes/a", .data = "1"}), ErrorCode::quota_exceeded);
  EXPECT_EQ(set("/bytes", "123456"), ErrorCode::quota_exceeded);
  EXPECT_EQ(set("/bytes", "1234"), ErrorCode::ok);
  decided = 0;
  EXPECT_EQ(set("/bytes", "123456"), ErrorCode::ok) << "not enforced";
  EXPECT_EQ(create({.path = "/count/b"}), ErrorCode::ok) << "not enforced";
}

TEST_F(TreeRules, AQuotaFollowsItsLimitsAndItsNodes) {
  create({.path = "/a"});
  limit("/a", "countHardLimit=2");
  EXPECT_EQ(create({.path = "/a/1"}), ErrorCode::ok);
  EXPECT_EQ(create({.path = "/a/1/deep"}), ErrorCode::quota_exceeded);
  write(Operation::erase, test::erase_body("/a/1"));
  EXPECT_EQ(create({.path = "/a/2"}), ErrorCode::ok);
  set("/zookeeper/quota/a/zookeeper_limits", "countHardLimit=3;byteHardLimit=4");
  EXPECT_EQ(create({.path = "/a/3"}), ErrorCode::ok);
  EXPECT_EQ(set("/a/2", "1234"), ErrorCode::ok);
  EXPECT_EQ(set("/a/3", "1"), ErrorCode::quota_exceeded);
  write(Operation::erase, test::erase_body("/zookeeper/quota/a/zookeeper_limits"));
  EXPECT_EQ(create({.path = "/a/4"}), ErrorCode::ok);
}

TEST_F(TreeRules, OnlyNodesOutsideOfZookeeperHaveQuotas) {
  EXPECT_EQ(Quotas::target_of_limits("/zookeeper/quota/zookeepers/zookeeper_limits"), "/zookeepers");
  for (const char* const path :
       {"/zookeeper/quota/zookeeper/zookeeper_limits", "/zookeeper/quota/zookeeper/a/zookeeper_limits",
        "/zookeeper/other/a/zookeeper_limits", "/zookeeper/quota/a/b"}) {
    EXPECT_EQ(Quotas::target_of_limits(path), "") << path;
  }
}

TEST_F(TreeRules, AMultiBeginsOneQuota) {
  std::vector<test::MultiOperation> operations;
  for (const std::string path : {"/a", "/b"}) {
    create({.path = path});
    create({.path = "/zookeeper/quota" + path});
    operations.push_back(
        {Operation::create, test::create_body({.path = "/zookeeper/quota" + path + "/zookeeper_limits"})});
  }
  operations.insert(operations.begin() + 1, {Operation::create, test::create_body({.path = "/no_quota"})});
  EXPECT_EQ(test::multi_errors(world.write(client, Operation::multi, test::multi_body(operations)).body.view()),
            (std::vector{0, 0, std::to_underlying(ErrorCode::bad_arguments)}));
}

TEST_F(TreeRules, ASoftLimitIsPassedByCountOrByBytes) {
  const auto is_above = [](Usage soft, Usage usage) {
    return Quotas::Quota{.limits = {.soft = soft}, .usage = usage}.is_above_soft_limit();
  };
  EXPECT_FALSE(is_above({-1, -1}, {9, 9}));
  EXPECT_FALSE(is_above({2, 2}, {2, 2}));
  EXPECT_TRUE(is_above({2, 2}, {3, 2}));
  EXPECT_TRUE(is_above({2, 2}, {2, 3}));
}

// ---- expiry

TEST_F(TreeRules, ATimeToLiveHasARange) {
  const auto create_with = [this](std::int64_t ttl_ms) {
    return create({.path = "/t", .mode = CreateMode::persistent_sequential_with_ttl, .ttl_ms = ttl_ms});
  };
  EXPECT_EQ(create_with(0), ErrorCode::bad_arguments);
  EXPECT_EQ(create_with(1), ErrorCode::ok);
  EXPECT_EQ(create_with(Tree::kMaxTimeToLive), ErrorCode::ok);
  EXPECT_EQ(create_with(Tree::kMaxTimeToLive + 1), ErrorCode::bad_arguments);
}

TEST_F(TreeRules, ANodeLivesForItsWholeTimeAfterTheLastWrite) {
  const auto clean_at = [this](std::int64_t time_ms, ByteView path) {
    world.fixed_time_ms = time_ms;
    return tool(Operation::delete_container, test::read_body(path));
  };
  world.fixed_time_ms = 1000;
  create({.path = "/t", .mode = CreateMode::persistent_with_ttl, .ttl_ms = 100});
  create({.path = "/c", .mode = CreateMode::container});
  create({.path = "/e", .mode = CreateMode::ephemeral});
  EXPECT_EQ(clean_at(1000, "/c"), ErrorCode::ok) << "a container has no time";
  world.fixed_time_ms = 1050;
  set("/t", "x");
  EXPECT_EQ(clean_at(1150, "/t"), ErrorCode::bad_version);
  EXPECT_EQ(clean_at(1151, "/t"), ErrorCode::ok);
  EXPECT_EQ(clean_at(9000, "/e"), ErrorCode::bad_version);
}

}  // namespace
}  // namespace quorate::zookeeper::tree
