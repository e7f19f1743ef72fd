#include "zookeeper/tree/store.h"

#include <array>

#include <gtest/gtest.h>

#include "base/version.h"
#include "codec/added_fields.h"
#include "codec/writer.h"
#include "group/state_machine/lease_checkpoint.h"
#include "zookeeper/tree/ip_address.h"
#include "zookeeper/tree/path.h"
#include "zookeeper/tree/store_world_for_test.h"

namespace quorate::zookeeper::tree {
namespace {

using test::Client;
using test::World;
using Strings = std::vector<std::string>;

std::string error(ErrorCode code) { return std::to_string(std::to_underlying(code)); }

TEST(znode_store, begins_as_a_new_zookeeper) {
  World world;
  const Client nobody;
  EXPECT_EQ(test::read_names(world.read(nobody, Operation::get_children, "/").body), Strings{"zookeeper"});
  EXPECT_EQ(test::read_names(world.read(nobody, Operation::get_children, "/zookeeper").body),
            (Strings{"config", "quota"}));
  EXPECT_EQ(world.stat("/"), (Stat{.cversion = -1, .child_count = 1}));
}

TEST(znode_store, keeps_stats_as_zookeeper_does) {
  World world;
  Client client = world.connect();
  const std::int64_t first = (std::int64_t{1} << 32) + 1;
  EXPECT_EQ(world.store->zxid(), first) << "the new session";
  EXPECT_EQ(world.create(client, {.path = "/a", .data = "xyz"}).zxid, first + 1);
  EXPECT_EQ(world.stat("/a"), (Stat{.czxid = first + 1,
                                    .mzxid = first + 1,
                                    .ctime_ms = 1001,
                                    .mtime_ms = 1001,
                                    .data_length = 3,
                                    .pzxid = first + 1}));
  world.create(client, {.path = "/a/b"});
  world.write(client, Operation::set_data, test::set_data_body("/a", "longer"));
  world.write(client, Operation::set_acl, test::set_acl_body("/a", test::kOpen));
  world.write(client, Operation::erase, test::erase_body("/a/b"));
  EXPECT_EQ(world.stat("/a"), (Stat{.czxid = first + 1,
                                    .mzxid = first + 3,
                                    .ctime_ms = 1001,
                                    .mtime_ms = 1003,
                                    .version = 1,
                                    .cversion = 2,
                                    .aversion = 1,
                                    .data_length = 6,
                                    .pzxid = first + 5}));
  EXPECT_EQ(world.events, (Strings{"+/a", "+/a/b", "=/a", "!/a", "-/a/b"}));
}

TEST(znode_store, tells_null_from_empty_data) {
  World world;
  Client client = world.connect();
  world.create(client, {.path = "/null", .data = std::nullopt});
  world.create(client, {.path = "/empty"});
  EXPECT_EQ(world.read(client, Operation::get_data, "/null").body.substr(0, 4), "\xFF\xFF\xFF\xFF");
  EXPECT_EQ(world.read(client, Operation::get_data, "/empty").body.substr(0, 4), std::string(4, '\0'));
}

TEST(znode_store, zxids_continue_without_gaps_and_begin_anew_with_a_term) {
  World world;
  Client client = world.connect();
  const std::int64_t opened = world.store->zxid();
  EXPECT_EQ(world.write(client, Operation::erase, test::erase_body("/none")).zxid, opened + 1) << "a failure takes one";
  world.term = Term(7);
  EXPECT_EQ(world.create(client, {.path = "/a"}).zxid, (std::int64_t{7} << 32) + 1);
}

TEST(znode_store, zxids_go_on_in_the_same_term_when_their_lower_32_bits_end) {  // ZOOKEEPER-1277
  constexpr std::int64_t kEpoch = std::int64_t{1} << 32;
  World world;
  world.term = Term(7);
  world.store->begin_restore(group::kFirstGeneration);
  const std::string key(1, static_cast<char>(RecordKind::state));
  ASSERT_TRUE(world.store->restore(key, encode(StateRecord{.index = {}, .zxid = 8 * kEpoch - 3})));
  ASSERT_TRUE(world.store->finish_restore());
  world.store->adopt_restored();
  Client client = world.connect();
  EXPECT_EQ(world.create(client, {.path = "/a"}).zxid, 8 * kEpoch - 1);
  EXPECT_EQ(world.create(client, {.path = "/b"}).zxid, 8 * kEpoch);
  EXPECT_EQ(world.create(client, {.path = "/c"}).zxid, 8 * kEpoch + 1);
  world.term = Term(8);
  EXPECT_EQ(world.create(client, {.path = "/d"}).zxid, 8 * kEpoch + 2) << "the next term uses no zxid again";
  world.term = Term(9);
  EXPECT_EQ(world.create(client, {.path = "/e"}).zxid, 9 * kEpoch + 1);
}

TEST(znode_store, numbers_sequential_nodes_by_all_children_ever_created) {
  World world;
  Client client = world.connect();
  EXPECT_EQ(world.created(client, {.path = "/q"}), "/q");
  EXPECT_EQ(world.created(client, {.path = "/q/n-", .mode = CreateMode::persistent_sequential}), "/q/n-0000000000");
  EXPECT_EQ(world.created(client, {.path = "/q/other"}), "/q/other");
  world.write(client, Operation::erase, test::erase_body("/q/other"));
  EXPECT_EQ(world.created(client, {.path = "/q/", .mode = CreateMode::ephemeral_sequential}), "/q/0000000002");
}

TEST(znode_store, checks_in_the_order_of_zookeeper) {
  World world;
  Client client = world.connect();
  const Acl read_only{{1, {"world", "anyone"}}};
  const Acl unknown{{31, {"nonsense", "x"}}};
  world.create(client, {.path = "/locked", .acl = read_only});
  world.create(client, {.path = "/e", .mode = CreateMode::ephemeral});
  EXPECT_EQ(world.created(client, {.path = "nowhere", .acl = unknown}), error(ErrorCode::bad_arguments));
  EXPECT_EQ(world.created(client, {.path = "/none/x", .acl = unknown}), error(ErrorCode::invalid_acl));
  EXPECT_EQ(world.created(client, {.path = "/none/."}), error(ErrorCode::no_node));
  EXPECT_EQ(world.created(client, {.path = "/locked/."}), error(ErrorCode::no_auth));
  EXPECT_EQ(world.created(client, {.path = "/e/."}), error(ErrorCode::bad_arguments));
  EXPECT_EQ(world.created(client, {.path = "/e/x"}), error(ErrorCode::no_children_for_ephemerals));
  EXPECT_EQ(world.created(client, {.path = "/e"}), error(ErrorCode::node_exists));
  EXPECT_EQ(world.created(client, {.path = "/"}), error(ErrorCode::node_exists));
  EXPECT_EQ(world.write(client, Operation::erase, test::erase_body("/zookeeper")).error, ErrorCode::bad_arguments);
  EXPECT_EQ(world.write(client, Operation::erase, test::erase_body("/locked/x")).error, ErrorCode::no_auth);
  EXPECT_EQ(world.write(client, Operation::erase, test::erase_body("/locked", 3)).error, ErrorCode::bad_version);
  EXPECT_EQ(world.write(client, Operation::set_data, test::set_data_body("/locked", "x", 3)).error, ErrorCode::no_auth);
}

TEST(znode_store, hides_nodes_and_password_hashes_from_strangers) {
  World world;
  Client owner = world.connect();
  owner.identities = Caller::encode({{"ip", "127.0.0.1"}, {"digest", "me:secret"}});
  world.create(owner, {.path = "/mine", .acl = {{31, {"auth", ""}}}});
  world.create(owner, {.path = "/shown", .acl = {{31, {"auth", ""}}, {1, {"ip", "10.1.0.0/16"}}}});
  Client stranger = world.connect();
  EXPECT_EQ(world.read(stranger, Operation::get_data, "/mine").error, ErrorCode::no_auth);
  EXPECT_EQ(world.read(owner, Operation::get_data, "/mine").error, ErrorCode::ok);
  stranger.identities = Caller::encode({{"ip", "10.1.2.3"}});
  EXPECT_EQ(world.read(stranger, Operation::get_data, "/mine").error, ErrorCode::no_auth);
  EXPECT_TRUE(world.read(stranger, Operation::get_acl, "/shown").body.contains("me:x"));
  EXPECT_FALSE(world.read(stranger, Operation::get_acl, "/shown").body.contains("secret"));
  EXPECT_TRUE(world.read(owner, Operation::get_acl, "/shown").body.contains("me:secret"));
  EXPECT_EQ(world.create(stranger, {.path = "/x", .acl = {{31, {"auth", ""}}}}).error, ErrorCode::invalid_acl)
      << "an address proves nothing";
}

TEST(znode_store, ends_sessions_with_their_ephemerals) {
  World world;
  Client client = world.connect();
  Client other = world.connect();
  world.create(client, {.path = "/e1", .mode = CreateMode::ephemeral});
  world.create(other, {.path = "/e2", .mode = CreateMode::ephemeral});
  world.create(client, {.path = "/e3", .mode = CreateMode::ephemeral});
  world.write(other, Operation::erase, test::erase_body("/e3"));
  EXPECT_EQ(world.stat("/e1").ephemeral_owner, client.session);
  EXPECT_EQ(test::read_names(world.read(client, Operation::get_ephemerals, "/").body), Strings{"/e1"});
  EXPECT_EQ(world.end(client).error, ErrorCode::ok);
  EXPECT_FALSE(world.exists("/e1"));
  EXPECT_TRUE(world.exists("/e2"));
  EXPECT_EQ(world.ended, std::vector{client.session});
  EXPECT_EQ(world.create(client, {.path = "/late"}).error, ErrorCode::session_expired);
}

TEST(znode_store, deletes_many_ephemerals_in_steps_with_the_same_result) {
  constexpr int kNodes = 50;
  World at_once;
  World in_steps;
  World crashed;
  crashed.crashes_when_paused = true;
  for (World* const world : {&at_once, &in_steps, &crashed}) {
    Client client = world->connect();
    for (int i = 0; i < kNodes; ++i) {
      world->create(client, {.path = "/" + std::to_string(i), .mode = CreateMode::ephemeral});
    }
    world->events.clear();
    world->work_units = world == &at_once ? UINT64_MAX : 10;
    const Reply closed = world->end(client);
    EXPECT_EQ(closed.zxid, world == &crashed ? 0 : world->store->zxid());
  }
  EXPECT_EQ(at_once.pauses, 0);
  EXPECT_GT(in_steps.pauses, kNodes / 10);
  EXPECT_EQ(in_steps.events, at_once.events);
  EXPECT_EQ(in_steps.hash(), at_once.hash());
  EXPECT_EQ(crashed.hash(), at_once.hash());
  in_steps.save(in_steps.store->applied());
  in_steps.restart();
  EXPECT_EQ(in_steps.hash(), at_once.hash());
}

TEST(znode_store, applies_writes_of_the_last_connection_in_their_order) {
  World world;
  Client before = world.connect();
  Client now = world.connect(before.session);
  EXPECT_EQ(now.session, before.session);
  EXPECT_EQ(world.create(before, {.path = "/old"}).error, ErrorCode::session_moved);
  const std::int64_t zxid = world.store->zxid();
  now.sequence = 1;
  EXPECT_TRUE(world.create(now, {.path = "/second"}).is_out_of_order);
  EXPECT_EQ(world.store->zxid(), zxid);
  now.sequence = 0;
  EXPECT_EQ(world.created(now, {.path = "/first"}), "/first");
  EXPECT_EQ(world.created(now, {.path = "/second"}), "/second");
}

TEST(znode_store, refuses_a_wrong_password) {
  World world;
  const Client client = world.connect();
  const ConnectCommand thief{.session = client.session, .timeout_ms = 1, .password = "fedcba9876543210"};
  EXPECT_EQ(world.apply(CommandKind::connect, encode(thief)).error, ErrorCode::session_expired);
  EXPECT_EQ(world.store->find_session(client.session)->connect_index, client.connect_index);
}

TEST(znode_store, expires_only_for_its_leader_and_only_the_silent) {
  World world;
  const Client client = world.connect();
  const ExpireCommand expire{client.session, client.connect_index};
  world.apply(CommandKind::expire, encode(expire), world.term.value() + 1);
  EXPECT_TRUE(world.ended.empty()) << "another term";
  world.connect(client.session);
  world.apply(CommandKind::expire, encode(expire), world.term.value());
  EXPECT_TRUE(world.ended.empty()) << "the client has come back";
  world.apply(CommandKind::expire, encode(ExpireCommand{client.session, world.log.size() - 1}), world.term.value());
  EXPECT_EQ(world.ended, std::vector{client.session});
}

TEST(znode_store, keeps_idle_times_and_the_fence_across_a_restart) {
  World world;
  const Client client = world.connect();
  const auto checkpoint = [&](std::uint64_t idle_ms) {
    codec::Writer request;
    group::add_to_checkpoint(request, client.session, idle_ms);
    world.apply(CommandKind::checkpoint, request.take_buffer(), world.term.value());
    world.save(LogIndex(world.log.size()));
    world.restart();
    return world.store->find_session(client.session)->idle_ms;
  };
  world.term = Term(5);
  EXPECT_EQ(checkpoint(100), 1U);
  EXPECT_EQ(checkpoint(200), 200U);
  world.term = Term(4);
  world.apply(CommandKind::expire, encode(ExpireCommand{client.session, client.connect_index}), 4);
  ASSERT_TRUE(world.ended.empty());
  EXPECT_EQ(checkpoint(300), 200U);
  world.term = Term(5);
  world.connect(client.session);
  EXPECT_EQ(checkpoint(400), 1U) << "the leader may have proposed it before it applied the reconnection";
}

TEST(znode_store, applies_a_multi_completely_or_not_at_all) {
  World world;
  Client client = world.connect();
  world.create(client, {.path = "/old", .data = "1"});
  const std::uint64_t before = world.store->tree().nodes().size();
  const Stat root = world.stat("/");
  const Stat old = world.stat("/old");
  const std::vector<test::MultiOperation> good{
      {Operation::create, test::create_body({.path = "/p"})},
      {Operation::create2, test::create_body({.path = "/p/s", .mode = CreateMode::persistent_sequential})},
      {Operation::set_data, test::set_data_body("/old", "2", 0)},
      {Operation::check, test::check_body("/old", 1)},
      {Operation::erase, test::erase_body("/old")}};
  std::vector<test::MultiOperation> bad = good;
  bad.insert(bad.end() - 1, {Operation::check, test::check_body("/old", 7)});
  world.events.clear();
  const Reply failed = world.write(client, Operation::multi, test::multi_body(bad));
  EXPECT_EQ(failed.error, ErrorCode::ok);
  EXPECT_EQ(test::multi_errors(failed.body.view()), (std::vector<std::int32_t>{0, 0, 0, 0, -103, -2}));
  EXPECT_EQ(world.events, Strings());
  EXPECT_EQ(world.store->tree().nodes().size(), before);
  EXPECT_EQ(world.stat("/"), root);
  EXPECT_EQ(world.stat("/old"), old);
  const Reply done = world.write(client, Operation::multi, test::multi_body(good));
  EXPECT_EQ(test::multi_errors(done.body.view()), (std::vector<std::int32_t>{0, 0, 0, 0, 0}));
  EXPECT_EQ(world.events, (Strings{"+/p", "+/p/s0000000000", "=/old", "-/old"}));
  const Reply strange =
      world.write(client, Operation::multi, test::multi_body({{Operation::get_data, test::read_body("/")}}));
  EXPECT_EQ(strange.error, ErrorCode::marshalling_error);
  EXPECT_EQ(test::multi_errors(world.write(client, Operation::multi, test::multi_body({})).body.view()).size(), 0U);
}

TEST(znode_store, saves_a_node_once_for_each_entry) {
  constexpr std::size_t kWrites = 20'000;  // with a large node at the end, each copy would take memory
  World world;
  Client client = world.connect();
  world.create(client, {.path = "/a"});
  world.save(world.store->applied());
  const test::MultiOperation write{Operation::set_data, test::set_data_body("/a", "x")};
  world.write(client, Operation::multi, test::multi_body(std::vector(kWrites, write)));
  env::RecordBatch batch;
  EXPECT_EQ(world.store->collect(world.store->applied(), batch), world.store->applied());
  EXPECT_EQ(batch.ops.size(), 3U) << "the node, the session and the state";
}

TEST(znode_store, puts_off_saving_only_while_the_same_nodes_change) {
  constexpr int kNodes = 100;
  World world(kNewestVersion, 3);
  Client client = world.connect();
  const auto collected = [&] {
    env::RecordBatch batch;
    static_cast<void>(world.store->collect(world.store->applied(), batch));
    const std::size_t records = batch.ops.size();
    EXPECT_TRUE(world.records.write(std::move(batch)).has_value());
    return records;
  };
  const auto set_all = [&] {
    for (int i = 0; i < kNodes; ++i) {
      world.write(client, Operation::set_data, test::set_data_body("/a" + std::to_string(i), "x"));
    }
  };
  for (int i = 0; i < kNodes; ++i) {
    world.create(client, {.path = "/a" + std::to_string(i)});
  }
  EXPECT_GT(collected(), 0U) << "new nodes do not wait";
  for (int round = 0; round < 3; ++round) {
    set_all();
    EXPECT_EQ(collected(), 0U);
  }
  set_all();
  EXPECT_EQ(collected(), kNodes + 2U) << "each node once, the session and the state";
  set_all();
  EXPECT_EQ(collected(), 0U);
  EXPECT_EQ(collected(), kNodes + 2U) << "the writes have ended";
  const std::uint64_t hash = world.hash();
  world.restart();
  EXPECT_EQ(world.hash(), hash);
}

TEST(znode_store, lets_the_cleaner_delete_only_containers_and_nodes_with_a_time_to_live) {
  World world;
  Client client = world.connect();
  world.create(client, {.path = "/c", .mode = CreateMode::container});
  world.create(client, {.path = "/t", .mode = CreateMode::persistent_with_ttl, .ttl_ms = 5});
  world.create(client, {.path = "/p"});
  world.create(client, {.path = "/c/child"});
  EXPECT_EQ(world.stat("/c").ephemeral_owner, 0);
  EXPECT_EQ(world.create(client, {.path = "/x", .ttl_ms = 5}).error, ErrorCode::bad_arguments);
  EXPECT_EQ(world.create(client, {.path = "/x", .mode = CreateMode::persistent_with_ttl}).error,
            ErrorCode::bad_arguments);
  EXPECT_EQ(world.create(client, {.path = "/x", .mode = CreateMode::persistent_with_ttl, .ttl_ms = 5}, 0).error,
            ErrorCode::unimplemented);
  const auto clean = [&](ByteView path) {
    JuteWriter body;
    body.string(path);
    return world
        .apply(CommandKind::tool, encode(ToolCommand{std::to_underlying(Operation::delete_container), body.view()}))
        .error;
  };
  EXPECT_EQ(clean("/c"), ErrorCode::not_empty);
  EXPECT_EQ(clean("/p"), ErrorCode::bad_version);
  EXPECT_EQ(clean("/t"), ErrorCode::ok);
  EXPECT_EQ(world.store->tree().owned_by(Tree::kTimeToLive).size(), 0U);
  EXPECT_EQ(world.store->tree().owned_by(Tree::kContainer).size(), 1U);
}

TEST(znode_store, tells_which_state_is_durable_without_the_log) {
  World world;
  Client client = world.connect();
  world.create(client, {.path = "/a"});
  const std::int64_t first = world.store->zxid();
  const LogIndex index = world.store->applied();
  world.save(index);
  world.create(client, {.path = "/b"});
  world.save(world.store->applied());
  world.store->on_saved(index);
  EXPECT_EQ(world.saved_zxid, first);
  world.restart();
  world.store->on_saved(world.store->applied());
  EXPECT_EQ(world.saved_zxid, world.store->zxid());
}

TEST(znode_store, counts_and_limits_a_subtree_with_a_quota) {
  World world;
  Client client = world.connect();
  constexpr std::uint64_t kEnforced = std::to_underlying(LeaderFlags::enforces_quota);
  world.create(client, {.path = "/a", .data = "12"});
  world.create(client, {.path = "/a/b", .data = "345"});
  world.create(client, {.path = "/zookeeper/quota/a"});
  world.create(client, {.path = "/zookeeper/quota/a/zookeeper_limits",
                        .data = "count=-1,bytes=-1=;byteHardLimit=8;countHardLimit=3"});
  world.create(client, {.path = "/zookeeper/quota/a/zookeeper_stats", .data = "count=0,bytes=0"});
  const auto usage = [&] {
    return world.store->tree().nodes().data(world.store->tree().nodes().find("/zookeeper/quota/a/zookeeper_stats"));
  };
  EXPECT_EQ(usage(), "count=2,bytes=5");
  EXPECT_EQ(world.create(client, {.path = "/a/c", .data = "6789"}, kEnforced).error, ErrorCode::quota_exceeded);
  EXPECT_EQ(world.create(client, {.path = "/a/c", .data = "678"}, kEnforced).error, ErrorCode::ok);
  EXPECT_EQ(world.create(client, {.path = "/a/d"}, kEnforced).error, ErrorCode::quota_exceeded);
  EXPECT_EQ(world.write(client, Operation::set_data, test::set_data_body("/a/c", "67890"), kEnforced).error,
            ErrorCode::quota_exceeded);
  EXPECT_EQ(usage(), "count=3,bytes=8");
  world.save(world.store->applied());
  world.restart();
  EXPECT_EQ(usage(), "count=3,bytes=8");
  EXPECT_EQ(world.create(client, {.path = "/a/d"}).error, ErrorCode::ok) << "not enforced";
  EXPECT_EQ(usage(), "count=4,bytes=8");
}

TEST(znode_store, quotas_within_a_quota_count_the_same_after_a_restart) {
  World world;
  Client client = world.connect();
  const auto begin_quota = [&](const std::string& target) {
    const std::string place = "/zookeeper/quota" + target;
    world.create(client, {.path = place});
    world.create(client, {.path = place + "/zookeeper_limits", .data = "count=9"});
    world.create(client, {.path = place + "/zookeeper_stats"});
  };
  const auto usage = [&](const std::string& target) {
    const Tree& tree = world.store->tree();
    return tree.nodes().data(tree.nodes().find("/zookeeper/quota" + target + "/zookeeper_stats"));
  };
  world.create(client, {.path = "/a"});
  begin_quota("/a");
  world.create(client, {.path = "/a/b"});
  begin_quota("/a/b");
  world.create(client, {.path = "/a/b/c", .data = "123"});
  EXPECT_EQ(usage("/a"), "count=3,bytes=3");
  EXPECT_EQ(usage("/a/b"), "count=2,bytes=3");
  world.write(client, Operation::erase, test::erase_body("/zookeeper/quota/a/b/zookeeper_limits"));
  world.create(client, {.path = "/a/b/d"});
  EXPECT_EQ(usage("/a"), "count=4,bytes=3");
  EXPECT_EQ(usage("/a/b"), "count=2,bytes=3") << "it ended before";
  const std::uint64_t before = world.hash();
  world.save(world.store->applied());
  world.restart();
  EXPECT_EQ(world.hash(), before);
}

TEST(znode_store, a_multi_that_fails_leaves_the_text_of_a_quota_as_it_was) {
  World world;
  Client client = world.connect();
  world.create(client, {.path = "/zookeeper/quota/a"});
  world.create(client, {.path = "/zookeeper/quota/a/zookeeper_stats", .data = "x"});
  const std::uint64_t before = world.store->tree().nodes().data_bytes();
  const test::Creation limits{.path = "/zookeeper/quota/a/zookeeper_limits", .data = "count=9"};
  world.write(client, Operation::multi,
              test::multi_body({{Operation::create, test::create_body(limits)},
                                {Operation::check, test::check_body("/missing", 0)}}));
  EXPECT_FALSE(world.exists(limits.path));
  EXPECT_EQ(world.store->tree().nodes().data_bytes(), before);
  const std::uint64_t hash = world.hash();
  world.save(world.store->applied());
  world.restart();
  EXPECT_EQ(world.hash(), hash);
}

TEST(znode_store, the_engine_gets_many_or_large_records_in_several_batches) {
  World world;
  const auto is_one_batch = [&] {
    env::RecordBatch batch;
    const bool has_all = world.store->collect(world.store->applied(), batch) == world.store->applied();
    world.save(world.store->applied());
    return has_all;
  };
  std::array<Client, 3> ending;
  for (Client& client : ending) {
    client = world.connect();
    for (int i = 0; i < 3000; ++i) {
      world.create(client, {.path = "/e-", .mode = CreateMode::ephemeral_sequential});
    }
  }
  EXPECT_FALSE(is_one_batch()) << "new nodes";
  for (Client& client : ending) {
    world.end(client);
  }
  EXPECT_FALSE(is_one_batch()) << "sessions that end";
  Client client = world.connect();
  for (int i = 0; i < 100; ++i) {
    const std::string name = "/a" + std::to_string(i);
    world.create(client, {.path = name, .acl = {{31, {"digest", ":" + std::string(30'000, 'x')}}}});
  }
  EXPECT_FALSE(is_one_batch()) << "access lists";
  const std::string large(600'000, 'x');
  const auto set = [&](ByteView path, ByteView data) {
    EXPECT_EQ(world.write(client, Operation::set_data, test::set_data_body(path, data)).error, ErrorCode::ok);
  };
  for (int i = 0; i < 3; ++i) {
    world.create(client, {.path = "/b" + std::to_string(i)});
    set("/b" + std::to_string(i), "");
    set("/b" + std::to_string(i), large);
  }
  EXPECT_FALSE(is_one_batch()) << "nodes that grow";
  for (int i = 0; i < 3; ++i) {
    set("/b0", large);
  }
  EXPECT_TRUE(is_one_batch()) << "a node that changes again and again";
}

TEST(znode_store, refuses_damaged_records) {
  World world;
  world.store->begin_restore(Generation(2));
  EXPECT_FALSE(world.store->restore("", "").has_value());
  EXPECT_FALSE(world.store->restore("\x02/a/b", "\x01").has_value());
  EXPECT_FALSE(world.store->finish_restore().has_value()) << "no record of the state";
  world.store->abandon_restore();
}

TEST(znode_store_death, an_older_program_stops_at_a_newer_command) {
  World world(3);
  EXPECT_DEATH((void)world.apply(CommandKind::checkpoint, {}),
               "unknown kind 7, which a newer version has added; this node runs as version 3");
  EXPECT_DEATH((void)world.apply(static_cast<CommandKind>(200), {}), "unknown kind 200");
}

TEST(znode_store, names_the_critical_field_that_it_does_not_know) {
  codec::Writer fields;
  codec::write_critical_field(fields, 4, 9, "");
  codec::Writer value;
  value.u8(2);  // the format with added fields
  value.sized_bytes(fields.view());
  World world;
  world.store->begin_restore(Generation(2));
  for (const char* const key : {"\x01", "\x02/a", "\x03/a",
                                "\x04"
                                "12345678"}) {
    const Status refused = world.store->restore(key, value.view());
    ASSERT_FALSE(refused.has_value());
    EXPECT_EQ(refused.error().code, quorate::ErrorCode::newer_format);
    EXPECT_TRUE(refused.error().text.ends_with(" with field 4, which version 9 has added; this program knows version " +
                                               std::to_string(kNewestVersion)))
        << refused.error().text;
  }
  world.store->abandon_restore();
}

TEST(paths, follow_the_rules_of_zookeeper) {
  for (const std::string_view good : {"/", "/a", "/a/b.c", "/...", "/.a/..b", "/\xC3\xA9", "/ "}) {
    EXPECT_TRUE(is_valid_path(good)) << good;
  }
  for (const std::string_view bad : {"", "a", "/a/", "//a", "/a//b", "/.", "/a/..", "/a/./b", "/\x1F", "/\x7F",
                                     "/\xC2\x85", "/\xEE\x80\x80", "/\xEF\xBF\xBF", "/\xF0\x9F\x98\x80", "/\xFF"}) {
    EXPECT_FALSE(is_valid_path(bad)) << bad;
  }
}

TEST(ip_ranges, match_by_their_first_bits) {
  EXPECT_TRUE(is_in_ip_range("10.1.2.3", "10.1.0.0/16"));
  EXPECT_FALSE(is_in_ip_range("10.2.2.3", "10.1.0.0/16"));
  EXPECT_TRUE(is_in_ip_range("10.1.2.3", "10.1.2.3"));
  EXPECT_TRUE(is_in_ip_range("10.1.2.3", "10.1.2.2/31"));
  EXPECT_TRUE(is_in_ip_range("fe80::1", "fe80::/10"));
  EXPECT_TRUE(is_in_ip_range("::ffff:1.2.3.4", "::ffff:102:304"));
  EXPECT_FALSE(is_in_ip_range("10.1.2.3", "::/0")) << "another kind of address";
  for (const std::string_view bad : {"", "1.2.3", "1.2.3.4.5", "256.1.1.1", "1.2.3.4/33", "1.2.3.4/", ":::", "1::2::3",
                                     "1:2:3:4:5:6:7", "12345::", "::/129", "1:2:3:4:5:6:7:"}) {
    EXPECT_FALSE(is_ip_range(bad)) << bad;
  }
}

}  // namespace
}  // namespace quorate::zookeeper::tree
