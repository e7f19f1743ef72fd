// Failures of real systems (by their ids in docs/internals/scenarios.md) and guarantees of the store, one test each.
#include <utility>

#include <gtest/gtest.h>

#include "codec/added_fields.h"
#include "etcd/store/store_world_for_test.h"
#include "etcd/wire/reply.h"

namespace quorate::etcd::store {
namespace {

using test::TxnBuilder;
using test::World;

const ByteView kAll("\0", 1);

std::string value_of(World& world, ByteView key) {
  const Reply reply = world.range({.key = key});
  codec::FieldReader field(reply.body.view());
  wire::KeyValue kv;
  if (!field.next() || !field.is_bytes(2) || !wire::read_key_value(field.bytes(), kv)) {
    return "(none)";
  }
  return std::string(kv.value);
}

// A revision has more records than one batch may have. A crash between two batches leaves the state before it.
TEST(StoreScenario, a_large_revision_reaches_the_engine_in_parts) {
  constexpr int kKeys = 12'000;
  World world;
  for (int i = 0; i < kKeys; ++i) {
    world.put("k" + std::to_string(i), "v");
  }
  world.collect_all();
  const std::uint64_t before = world.state_hash();
  const LogIndex index = world.store->applied();
  const std::size_t batches = world.records.batches.size();
  world.erase("k", "l");
  const std::uint64_t after = world.state_hash();
  world.collect_all();
  ASSERT_GE(world.records.batches.size(), batches + 3);
  world.records.crash(batches + 2);
  ASSERT_GT(world.records.record_count(), static_cast<std::size_t>(kKeys) + 1000) << "some of its records are there";
  EXPECT_EQ(world.start(), index);
  EXPECT_EQ(world.state_hash(), before);
  EXPECT_LT(world.records.record_count(), static_cast<std::size_t>(kKeys) + 10) << "the command may be skipped";
  world.erase("k", "l");
  EXPECT_EQ(world.state_hash(), after);
  world.collect_all();
  world.start();
  EXPECT_EQ(world.state_hash(), after);
}

// A large command must not block the loop: it pauses when a call's work budget is exhausted. Its events take bounded
// memory.
TEST(StoreScenario, large_commands_pause) {
  constexpr int kKeys = 100;
  World world({.max_events = 16});
  world.work = 10;
  int pauses = 0;
  world.between = [&pauses] { ++pauses; };
  TxnBuilder txn;
  for (int i = 0; i < kKeys; ++i) {
    txn.put(true, {.key = "k" + std::to_string(i), .value = "v", .lease = 5});
  }
  world.grant(5, 60);
  world.run(CommandKind::txn, txn.bytes);
  EXPECT_GE(std::exchange(pauses, 0), 9) << "a transaction";
  world.erase("k", "l");
  EXPECT_GE(std::exchange(pauses, 0), 9) << "a deletion";
  world.run(CommandKind::txn, txn.bytes);
  pauses = 0;
  world.revoke(5);
  EXPECT_GE(pauses, 9) << "the end of a lease";
  EXPECT_EQ(world.store->key_count(), 0U);
  EXPECT_EQ(world.observer.events.size(), 4U * kKeys);
  EXPECT_EQ(world.observer.largest_batch, 16U);
}

// A read-only transaction sees the latest versions, so it must wait rather than see half of a command.
TEST(StoreScenario, a_transaction_of_reads_waits_for_the_command_in_progress) {
  World world;
  world.put("a", "1");
  world.put("b", "1");
  const std::string read = TxnBuilder().range(true, {.key = kAll, .range_end = kAll}).bytes;
  world.work = 1;
  bool has_paused = false;
  world.between = [&] {
    Reply reply;
    EXPECT_EQ(world.store->read_txn(read, reply, Callback<>::to<&World::on_ready>(&world)), group::WorkStatus::pending);
    has_paused = true;
  };
  world.erase("a", "c");
  EXPECT_TRUE(has_paused);
  EXPECT_GT(world.readies, 0U) << "the read is called at the end of the command";
}

// Pages of 5 keys take one step. Pages of 20 are scans.
TEST(StoreScenario, only_the_first_page_of_a_list_counts_the_keys) {
  for (const std::int64_t limit : {5, 20}) {
    World world({.max_read_keys = 10});
    World plain;
    for (World* each : {&world, &plain}) {
      for (int i = 100; i < 300; ++i) {
        each->put("k" + std::to_string(i), "value");
      }
      each->erase("k150", "k170");
      each->put("k2000", "later");
    }
    for (std::int64_t first = 100; first < 300; first += limit) {
      const std::string key = first == 100 ? "k" : "k" + std::to_string(first - 1) + '\0';
      const wire::RangeRequest page{.key = key, .range_end = "l", .limit = limit, .revision = 201};
      group::Work work{100};
      const group::WorkStatus progress = world.store->scan(wire::encode_request(page))->prepare(work, {});
      EXPECT_EQ(progress == group::WorkStatus::done, first > 100);
      EXPECT_EQ(world.range(page).body, plain.range(page).body);
    }
    EXPECT_EQ(world.scans, limit == 5 ? 1U : 10U);
  }
}

// Its response has the same bytes as that of a command.
TEST(StoreScenario, a_large_transaction_of_reads_takes_many_steps) {
  World world({.max_read_keys = 10});
  for (int i = 0; i < 100; ++i) {
    world.put("k" + std::to_string(i), "value " + std::to_string(i));
  }
  using wire::CompareRequest;
  using wire::RangeRequest;
  const RangeRequest all = {.key = "k", .range_end = "l"};
  const RangeRequest newest = {.key = "k",
                               .range_end = "l",
                               .limit = 20,
                               .sort_order = RangeRequest::descend,
                               .sort_target = RangeRequest::by_mod};
  TxnBuilder nested;
  nested.compare(CompareRequest::version, CompareRequest::equal, "k1", 7)
      .range(false, newest)
      .range(false, {.key = "x"});
  TxnBuilder txn;
  txn.compare_value(CompareRequest::equal, "k5", "value 5").range(true, {.key = "k7"}).range(true, all);
  txn.txn(true, nested).range(true, {.key = "k", .range_end = "l", .count_only = true}).range(true, {.key = "none"});
  const Buffer expected = world.run(CommandKind::txn, txn.bytes).body;
  EXPECT_EQ(world.read_txn(txn.bytes).body, expected);
  EXPECT_EQ(world.scans, 1U);
  world.collect_all();
  world.start();  // with nothing in memory
  EXPECT_EQ(world.read_txn(txn.bytes).body, expected);

  Reply reply;
  ASSERT_EQ(world.store->read_txn(txn.bytes, reply, Callback<>::to<&World::on_ready>(&world)),
            group::WorkStatus::paused);
  const std::shared_ptr<IncrementalScan> scan = world.store->scan_txn(Buffer::copy_of(txn.bytes));
  int steps = 1;
  for (group::Work work{10}; scan->prepare(work, {}) != group::WorkStatus::done; work = {10}) {
    ++steps;
  }
  EXPECT_GE(steps, 40) << "it finds and measures 100 keys twice";
}

// A scan keeps its revision readable. A snapshot that replaces the state invalidates the scan.
TEST(StoreScenario, a_walk_keeps_its_revision_until_its_end) {
  World world({.max_read_keys = 2});
  for (const char* key : {"a", "b", "c", "d"}) {
    world.put(key, "old");
  }
  const Buffer request = wire::encode_request(wire::RangeRequest{.key = kAll, .range_end = kAll});
  const Buffer expected = world.range({.key = kAll, .range_end = kAll}).body;
  std::shared_ptr<IncrementalScan> scan = world.store->scan(request);
  world.erase("a", "d");
  world.put("d", "new");
  world.compact(world.store->revision());
  EXPECT_TRUE(world.store->compact_step(100)) << "it waits for the walk";
  world.collect_all();
  EXPECT_EQ(world.read_all(*scan), expected);
  scan.reset();
  while (world.store->compact_step(100)) {
  }
  world.collect_all();
  EXPECT_EQ(world.records.record_count(), 2U);
}

// K-04: a transaction with an invalid operation changes nothing.
TEST(StoreScenario, a_transaction_with_one_bad_operation_changes_nothing) {
  World world;
  world.put("a", "1");
  const std::uint64_t hash = world.state_hash();
  const auto expect_nothing = [&](const TxnBuilder& txn, Failure failure) {
    world.store->skip(world.store->applied().next());
    const Reply reply = world.run(CommandKind::txn, txn.bytes);
    EXPECT_EQ(reply.failure, failure);
    EXPECT_EQ(reply.revision, 2);
    EXPECT_EQ(world.store->revision(), 2);
    EXPECT_EQ(value_of(world, "a"), "1");
    EXPECT_EQ(world.observer.events.size(), 1U);
  };
  expect_nothing(TxnBuilder().put(true, {.key = "a", .value = "2"}).put(true, {.key = "b", .lease = 9}),
                 Failure::lease_not_found);
  expect_nothing(TxnBuilder().put(true, {.key = "a", .value = "2"}).put(true, {.key = "b", .ignore_value = true}),
                 Failure::key_not_found);
  expect_nothing(TxnBuilder().put(true, {.key = "a", .value = "2"}).range(true, {.key = "b", .revision = 99}),
                 Failure::future_revision);
  expect_nothing(TxnBuilder().put(true, {.key = "a", .value = "2"}).op(true, 1, "\x0A"), Failure::malformed);
  EXPECT_NE(world.state_hash(), hash);  // only the applied index changed
}

// K-06: extreme numbers get the same response on every replica.
TEST(StoreScenario, extreme_numbers) {
  World world;
  world.put("a", "1");
  EXPECT_EQ(world.grant(-7, -100).failure, Failure::none);
  EXPECT_EQ(world.store->leases().at(0).id, -7);
  EXPECT_EQ(world.store->leases().at(0).granted_ttl, 2);
  EXPECT_EQ(world.grant(0, 10).failure, Failure::lease_not_found);
  EXPECT_EQ(world.grant(8, 9'000'000'001).failure, Failure::lease_ttl_too_large);
  EXPECT_EQ(world.grant(8, 9'000'000'000).failure, Failure::none);
  EXPECT_EQ(world.grant(8, 5).failure, Failure::lease_exists);
  EXPECT_EQ(world.put("a", "x", INT64_MIN).failure, Failure::lease_not_found);
  EXPECT_EQ(world.compact(-1).failure, Failure::compacted);
  EXPECT_EQ(world.compact(INT64_MAX).failure, Failure::future_revision);
  EXPECT_EQ(world.range({.key = "a", .limit = INT64_MIN, .revision = INT64_MIN}).failure, Failure::none);
  EXPECT_EQ(world.range({.key = "a", .range_end = "b", .limit = INT64_MAX}).failure, Failure::none);
  EXPECT_EQ(world.range({.key = "a", .range_end = "b", .limit = INT64_MAX, .sort_order = 2}).failure, Failure::none);
  EXPECT_EQ(world.range({.key = "a", .revision = INT64_MAX}).failure, Failure::future_revision);
  EXPECT_EQ(world.hash_kv(INT64_MIN).failure, Failure::none);
  EXPECT_EQ(world.hash_kv(INT64_MAX).failure, Failure::future_revision);
  EXPECT_EQ(world.range({.key = "b", .range_end = "a"}).body.size(), 0U);
  EXPECT_EQ(world.compact(0).failure, Failure::none);  // succeeds only once
  EXPECT_EQ(world.compact(0).failure, Failure::compacted);
  EXPECT_EQ(world.run(CommandKind::put, "\x0A").failure, Failure::malformed);
  EXPECT_EQ(world.store->revision(), 2);
}

TEST(StoreScenario, recent_values_of_other_keys_do_not_fill_a_page_of_history) {
  World world;
  for (int i = 0; i < 5; ++i) {
    world.put("pod", std::string(100, 'p'));
    world.put("node", "n");
  }
  EXPECT_EQ(world.store->history({.from = {2, 0}, .key = "node", .max_bytes = 200}, {}).events.size(), 5U);
  EXPECT_EQ(world.store->history({.from = {2, 0}, .key = "pod", .max_bytes = 200}, {}).events.size(), 2U);
}

// A watcher waits between two pages, for prev_kv or for its client. Meanwhile the first missing record arrives.
TEST(StoreScenario, history_on_disk_is_read_in_large_pages_even_if_none_is_pending) {
  World world;
  for (int i = 0; i < 300; ++i) {
    world.put("pod", std::string(10'000, 'p'));
  }
  world.collect_all();
  world.start();
  world.records.pending_percent = 100;
  int pages = 0;
  for (std::int64_t next = 2; next <= world.store->revision(); ++pages) {
    next = world.store->history({.from = {next, 0}, .key = "pod"}, {}).next_revision;
    world.records.arrive();
  }
  EXPECT_LT(pages, 10);
}

// W-02: a compaction exactly at a deletion keeps the deletion for a watch that starts there.
TEST(StoreScenario, a_deletion_at_the_compacted_revision_is_still_in_the_history) {
  World world;
  world.put("a", "1");
  world.put("b", "1");
  world.erase("a");
  EXPECT_EQ(world.compact(4).failure, Failure::none);
  while (world.store->compact_step(10)) {
  }
  const HistoryPage page = world.store->history({.from = {4, 0}, .key = "a"}, {});
  ASSERT_EQ(page.events.size(), 1U);
  EXPECT_EQ(page.events[0].type, Event::Type::erase);
  EXPECT_EQ(page.events[0].previous_revision, 0);  // compacted
  EXPECT_EQ(page.next_revision, 5);
  world.put("c", "1");
  world.compact(5);
  while (world.store->compact_step(10)) {
  }
  world.collect_all();
  EXPECT_EQ(world.records.record_count(), 3U);  // b, c and meta
}

TEST(StoreScenario, a_compaction_erases_overwritten_history_as_ranges) {
  World world;
  for (int i = 0; i < 6000; ++i) {
    world.put(i == 3000 ? "written once" : "lease" + std::to_string(i % 10), "v");
  }
  world.collect_all();
  world.records.batches.clear();
  world.compact(world.store->revision());
  while (world.store->compact_step(100)) {
  }
  world.collect_all();
  EXPECT_EQ(world.records.record_count(), 12U);  // with meta
  std::size_t erasures = 0;
  for (const env::RecordBatch& batch : world.records.batches) {
    erasures +=
        batch.ops.size() - std::ranges::count(batch.ops, env::RecordBatch::Op::Kind::put, &env::RecordBatch::Op::kind);
  }
  EXPECT_LT(erasures, 200U);
}

// K-03: a transaction reads at an explicit revision, which may be compacted. It has the same result on every replica,
// whatever is in memory or in the engine, and however far the compaction got.
TEST(StoreScenario, a_read_at_a_revision_inside_a_transaction_is_the_same_on_all_replicas) {
  const auto fill = [](World& world) {
    for (int i = 2; i <= 9; ++i) {
      world.put("a", std::to_string(i));
    }
    EXPECT_EQ(world.compact(6).failure, Failure::none);
  };
  World in_memory;
  fill(in_memory);
  World compacted;
  fill(compacted);
  while (compacted.store->compact_step(10)) {
  }
  World restarted({.recent_bytes = 0, .cache_bytes = 0});
  fill(restarted);
  restarted.collect_all();
  restarted.start();
  restarted.records.pending_percent = 100;
  for (std::int64_t revision = 0; revision <= 12; ++revision) {
    SCOPED_TRACE(revision);
    TxnBuilder txn;
    txn.put(true, {.key = "b", .value = "x"}).range(true, {.key = "a", .revision = revision});
    const Reply expected = in_memory.run(CommandKind::txn, txn.bytes);
    Failure wanted = Failure::none;
    if (revision > 0 && revision < 6) {
      wanted = Failure::compacted;
    } else if (revision > in_memory.store->revision() + 1) {
      wanted = Failure::future_revision;
    }
    EXPECT_EQ(expected.failure, wanted) << static_cast<int>(expected.failure);
    for (World* other : {&compacted, &restarted}) {
      const Reply reply = other->run(CommandKind::txn, txn.bytes);
      EXPECT_EQ(reply.failure, expected.failure);
      EXPECT_EQ(reply.revision, expected.revision);
      EXPECT_EQ(test::to_bytes(reply.body), test::to_bytes(expected.body));
      EXPECT_EQ(other->state_hash(), in_memory.state_hash());
    }
  }
}

// N-07: after a crash the engine contains some prefix of the applied entries. Applying the later ones again gives the
// same state, with versions and leases. A part of a transaction is never visible.
TEST(StoreScenario, replaying_entries_that_the_engine_has_changes_nothing) {
  std::vector<Buffer> commands;
  const auto add = [&commands](CommandKind kind, const Buffer& request) {
    commands.push_back(World::command(kind, request.view()));
  };
  for (std::int64_t i = 1; i <= 6; ++i) {
    add(CommandKind::lease_grant, wire::encode_request(wire::LeaseGrantRequest{.ttl = 60, .id = i}));
    add(CommandKind::put, wire::encode_request(wire::PutRequest{.key = "a", .value = "v", .lease = i}));
    TxnBuilder txn;
    txn.put(true, {.key = "t1", .value = std::to_string(i)}).put(true, {.key = "t2", .value = std::to_string(i)});
    commands.push_back(World::command(CommandKind::txn, txn.bytes));
    add(CommandKind::delete_range, wire::encode_request(wire::DeleteRangeRequest{.key = i % 2 == 0 ? "a" : "z"}));
    if (i % 3 == 0) {
      add(CommandKind::lease_revoke, wire::encode_request(wire::LeaseRevokeRequest{.id = i}));
      add(CommandKind::compact, wire::encode_request(wire::CompactionRequest{.revision = 2 * i}));
    }
  }
  const auto apply_up_to = [&commands](World& world, std::size_t to) {
    while (world.store->applied().value() < to) {
      const LogIndex next = world.store->applied().next();
      world.apply_at({next, Term(4)}, commands[next.value() - 1]);
    }
  };
  World whole;
  std::vector<std::uint64_t> hashes = {whole.state_hash()};
  for (std::size_t i = 1; i <= commands.size(); ++i) {
    apply_up_to(whole, i);
    hashes.push_back(whole.state_hash());
  }
  for (std::size_t given = 0; given <= commands.size(); ++given) {
    for (const std::size_t applied : {given, std::min(given + 3, commands.size()), commands.size()}) {
      SCOPED_TRACE("the engine has " + std::to_string(given) + " of " + std::to_string(applied));
      World world;
      apply_up_to(world, applied);
      world.collect(LogIndex(given));
      EXPECT_EQ(world.start(), LogIndex(given));
      EXPECT_EQ(world.state_hash(), hashes[given]);
      EXPECT_EQ(value_of(world, "t1"), value_of(world, "t2"));
      apply_up_to(world, commands.size());
      EXPECT_EQ(world.state_hash(), hashes.back());
    }
  }
}

// E-04: a suspended leader revokes a lease in a term that has ended.
TEST(StoreScenario, an_expiry_has_effect_only_in_the_term_that_saw_it) {
  World world;
  world.grant(5, 10);
  world.put("a", "1", 5);
  EXPECT_EQ(world.revoke(5, Term(3)).failure, Failure::lease_not_found);  // entries in these tests have term 4
  EXPECT_EQ(world.store->key_count(), 1U);
  EXPECT_TRUE(world.observer.revoked.empty());
  EXPECT_EQ(world.revoke(5, Term(4)).failure, Failure::none);
  EXPECT_EQ(world.store->key_count(), 0U);
  EXPECT_EQ(world.observer.revoked, std::vector<std::int64_t>({5}));
}

TEST(StoreScenario, a_lease_takes_its_keys_in_ascending_order_in_one_revision) {
  World world;
  world.grant(5, 10);
  for (const char* key : {"d", "a", "c", "b"}) {
    world.put(key, "1", 5);
  }
  world.put("b", "2");  // put without a lease, which detaches the key
  world.erase("c");
  world.observer.events.clear();
  EXPECT_EQ(world.revoke(5).revision, 8);
  ASSERT_EQ(world.observer.events.size(), 2U);
  EXPECT_EQ(world.observer.events[0].key, "a");
  EXPECT_EQ(world.observer.events[1].key, "d");
  EXPECT_EQ(world.observer.events[1].sub_revision, 1);
  EXPECT_EQ(world.grant(6, 10).revision, 8);
  EXPECT_EQ(world.revoke(6).revision, 8);  // no keys, so no new revision
}

TEST(StoreScenario, alarms_stay_until_exactly_they_are_disarmed) {
  World world;
  using wire::AlarmRequest;
  const auto alarm = [&world](std::int32_t action, std::uint64_t member, std::int32_t type) {
    return world.run(CommandKind::alarm,
                     wire::encode_request(AlarmRequest{.action = action, .member = member, .alarm = type}).view());
  };
  EXPECT_EQ(alarm(AlarmRequest::activate, 7, AlarmRequest::none).body.size(), 0U);
  EXPECT_EQ(test::to_bytes(alarm(AlarmRequest::activate, 7, AlarmRequest::no_space).body), "\x12\x04\x08\x07\x10\x01");
  EXPECT_EQ(alarm(AlarmRequest::activate, 7, AlarmRequest::no_space).body.size(), 6U);
  EXPECT_EQ(alarm(AlarmRequest::deactivate, 8, AlarmRequest::no_space).body.size(), 0U);
  world.collect_all();
  world.start();
  EXPECT_EQ(world.store->alarms(), std::vector<Alarm>({{7, 1}}));
  EXPECT_EQ(alarm(AlarmRequest::deactivate, 7, AlarmRequest::no_space).body.size(), 6U);
  EXPECT_TRUE(world.store->alarms().empty());
}

TEST(StoreScenario, records_of_entries_that_are_not_durable_stay_in_memory) {
  World world;
  world.put("a", "1");
  world.put("a", "2");
  world.put("a", "3");
  world.collect(LogIndex(2));
  EXPECT_EQ(world.store->applied(), LogIndex(3));
  EXPECT_EQ(world.start(), LogIndex(2));
  EXPECT_EQ(world.store->revision(), 3);
  EXPECT_EQ(value_of(world, "a"), "2");
  // Nothing new: no batch at all.
  env::RecordBatch batch;
  world.store->collect(LogIndex(9), batch);
  EXPECT_TRUE(batch.empty());
  world.store->skip(LogIndex(3));
  world.store->collect(LogIndex(9), batch);
  EXPECT_EQ(batch.ops.size(), 1U);  // only the applied index
}

TEST(StoreScenario, members_have_their_urls_and_a_removed_one_is_remembered) {
  World world;
  const std::vector<NodeId> three = {NodeId(1), NodeId(2), NodeId(3)};
  const std::vector<group::MemberWithUrls> member_urls = {
      {NodeId(1), "http://a:1"}, {NodeId(2), "http://b:1"}, {NodeId(3), "http://c:1"}};
  world.store->configure(world.store->applied().next(), {.all = three, .urls = member_urls});
  EXPECT_EQ(world.store->member_urls().at(NodeId(2)).view(), "http://b:1");
  const std::vector<NodeId> two = {NodeId(1), NodeId(3)};
  world.store->configure(world.store->applied().next(), {.all = two});
  world.store->configure(world.store->applied().next(), {.all = two});
  EXPECT_EQ(world.store->member_urls().at(NodeId(2)).view(), " http://b:1");
  world.collect_all();
  world.start();
  ASSERT_EQ(world.store->member_urls().size(), 3U);
  EXPECT_EQ(world.store->member_urls().at(NodeId(3)).view(), "http://c:1");
  EXPECT_EQ(world.store->member_urls().at(NodeId(2)).view(), " http://b:1");
}

// K-02.
TEST(StoreScenario, a_compaction_is_erased_only_with_its_command) {
  World world;
  world.put("a", "1");
  world.put("a", "2");
  world.collect_all();
  world.compact(3);
  while (world.store->compact_step(10)) {
  }
  world.collect(LogIndex(2));  // the Compact entry at 3 is not durable here
  EXPECT_EQ(world.records.record_count(), 3U);
  world.collect(LogIndex(3));
  EXPECT_EQ(world.records.record_count(), 2U);
}

TEST(StoreScenario, a_plain_put_never_asks_the_engine) {
  World world({.recent_bytes = 0, .cache_bytes = 0});
  world.put("a", "1");
  world.collect_all();
  world.put("z", "1");
  world.collect_all();
  world.collect_all();  // frees the records that the engine received before
  world.records.pending_percent = 100;
  const std::uint64_t before = world.readies;
  EXPECT_EQ(world.put("a", "2").failure, Failure::none);
  EXPECT_EQ(world.readies, before);
  const auto previous = wire::encode_request(wire::PutRequest{.key = "z", .value = "2", .prev_kv = true});
  EXPECT_GT(world.run(CommandKind::put, previous.view()).body.size(), 0U);
  EXPECT_EQ(world.readies, before + 1);
}

TEST(StoreScenario, unwanted_replies_cause_no_reads) {
  World world({.recent_bytes = 0, .cache_bytes = 0});
  world.put("a", "1");
  world.collect_all();
  world.put("z", "1");
  world.collect_all();
  world.collect_all();  // frees the records that the engine received before
  world.observer.wants = false;
  world.records.pending_percent = 100;
  TxnBuilder txn;
  txn.range(true, {.key = "a"})
      .erase(true, {.key = "a", .prev_kv = true})
      .put(true, {.key = "z", .value = "2", .prev_kv = true});
  (void)world.run(CommandKind::txn, txn.bytes);
  EXPECT_EQ(world.readies, 0U);
  EXPECT_EQ(world.store->key_count(), 1U);
}

TEST(StoreScenario, a_record_is_readable_until_it_is_compacted) {
  World world;
  world.put("a", "1");
  world.put("a", "2");
  const Buffer pair = world.store->record_at({2, 0}, 0, {}).value;
  wire::KeyValue kv;
  ASSERT_TRUE(wire::read_key_value(pair.view(), kv));
  EXPECT_EQ(kv.value, "1");
  EXPECT_EQ(world.store->record_at({3, 0}, world.store->compact_revision(), {}).state, env::Lookup::State::value);
  EXPECT_EQ(world.store->record_at({3, 1}, world.store->compact_revision(), {}).state, env::Lookup::State::absent);
  EXPECT_EQ(world.store->record_at({9, 0}, world.store->compact_revision(), {}).state, env::Lookup::State::absent);
  world.compact(3);
  EXPECT_EQ(world.store->record_at({2, 0}, world.store->compact_revision(), {}).state, env::Lookup::State::absent);
  EXPECT_EQ(world.store->record_at({3, 0}, world.store->compact_revision(), {}).state, env::Lookup::State::value);
}

TEST(StoreScenario, counts_and_limits_over_many_keys) {
  World world;
  for (int i = 0; i < 1000; ++i) {
    world.put("k" + std::to_string(1000 + i), "v");
  }
  world.erase("k1100", "k1200");
  const Reply reply = world.range({.key = kAll, .range_end = kAll, .limit = 1, .sort_order = 2, .keys_only = true});
  // { key k1999, ... }, more, count 900
  EXPECT_EQ(reply.body.view().substr(0, 9), ByteView("\x12\x0F\x0A\x05k1999", 9));
  EXPECT_EQ(reply.body.view().substr(reply.body.size() - 5), ByteView("\x18\x01\x20\x84\x07", 5));
  const Reply count = world.range({.key = "k1050", .range_end = "k1250", .count_only = true});
  EXPECT_EQ(test::to_bytes(count.body), "\x20\x64");
}

TEST(StoreScenario, a_lost_record_is_detected) {
  for (const std::size_t lost : {0U, 1U, 2U}) {
    World world;
    world.put("a", "1");
    (void)world.run(CommandKind::txn, TxnBuilder().put(true, {.key = "b"}).put(true, {.key = "c"}).bytes);
    world.collect_all();
    env::RecordBatch batch;
    batch.erase(world.records.batches[0].ops[lost].key);
    ASSERT_TRUE(world.records.write(std::move(batch)).has_value());
    const auto store = make_store(GroupId(3), world.records, {}, world.observer);
    const Result<LogIndex> result = store->recover(group::kFirstGeneration);
    ASSERT_FALSE(result.has_value()) << lost;
    EXPECT_EQ(result.error().code, ErrorCode::corrupt);
    EXPECT_NE(result.error().text.find("is missing; the store is at revision 3"), std::string::npos);
  }
}

TEST(StoreScenario, records_of_a_later_version_are_skipped_or_refused) {
  const Buffer first = group::RecordSpace{GroupId(3), group::kFirstGeneration}.first();
  for (const unsigned char kind : {0x90, 0x11}) {
    World world;
    world.put("a", "1");
    world.collect_all();
    env::RecordBatch batch;
    batch.put(Buffer::copy_of(std::string(first.view()) + static_cast<char>(kind)), Buffer::copy_of("later"));
    ASSERT_TRUE(world.records.write(std::move(batch)).has_value());
    const auto store = make_store(GroupId(3), world.records, {}, world.observer);
    const Result<LogIndex> result = store->recover(group::kFirstGeneration);
    EXPECT_EQ(result.has_value(), kind >= 0x80);
    if (!result) {
      EXPECT_EQ(result.error().code, ErrorCode::newer_format);
      EXPECT_NE(result.error().text.find("of kind 17"), std::string::npos) << result.error().text;
    }
  }
}

TEST(StoreRecords, have_added_fields_behind_their_values) {
  const auto with_fields = [](const Buffer& value, bool is_critical) {
    codec::Writer writer;
    writer.bytes(value.view());
    codec::write_added_field(writer, 2, "skipped");
    if (is_critical) {
      codec::write_critical_field(writer, 4, 9, "");
    }
    return writer.take();
  };
  const Buffer meta = encode_meta({.applied = LogIndex(7), .revision = 4, .compact_revision = 2});
  EXPECT_EQ(decode_meta(with_fields(meta, false))->applied, LogIndex(7));
  EXPECT_EQ(decode_lease(with_fields(encode_lease(60), false)), 60);
  EXPECT_TRUE(check_alarm(with_fields(Buffer::copy_of("\1"), false)));
  for (const Error& error :
       {decode_meta(with_fields(meta, true)).error(), decode_lease(with_fields(encode_lease(60), true)).error(),
        check_alarm(with_fields(Buffer::copy_of("\1"), true)).error()}) {
    EXPECT_EQ(error.code, ErrorCode::newer_format);
    EXPECT_NE(error.text.find("field 4, which version 9 has added"), std::string::npos) << error.text;
  }
  EXPECT_EQ(decode_meta(std::string(meta.view()) + "?").error().code, ErrorCode::corrupt);
}

TEST(StoreScenario, damaged_records_are_refused) {
  World world;
  world.put("a", "1");
  world.collect_all();
  env::RecordBatch batch = world.records.batches[0];
  std::string value(batch.ops[0].value.view());
  value[0] = static_cast<char>(value[0] | 0x40);
  batch.ops = {{env::RecordBatch::Op::Kind::put, batch.ops[0].key, Buffer::copy_of(value)}};
  ASSERT_TRUE(world.records.write(std::move(batch)).has_value());
  const auto store = make_store(GroupId(3), world.records, {}, world.observer);
  const Result<LogIndex> result = store->recover(group::kFirstGeneration);
  ASSERT_FALSE(result.has_value());
  EXPECT_EQ(result.error().code, ErrorCode::newer_format);
}

}  // namespace
}  // namespace quorate::etcd::store
