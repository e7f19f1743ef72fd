#include "ranges/transactions/gc_worker.h"

#include "ranges/transactions/cluster_for_test.h"

namespace quorate::ranges::test {
namespace {

struct GcWorkerTest : ClusterTest {
  /// Writes two versions of each letter of `keys`. Returns a safe point at which the older ones are garbage.
  Timestamp make_garbage(ByteView keys) {
    for (const char key : keys) {
      put({&key, 1});
      put({&key, 1});
    }
    member().proposed.clear();
    return timestamp();
  }
  void collect_at(Timestamp point) {
    force_safe_point(point);
    run(options.gc_delay + 10ms);
  }
  bool can_read_at(Timestamp ts) { return submit("k", get("k", ts)).code == ReplyCode::done; }
  std::uint64_t backlog() { return transactions().gc_backlog(); }
  void await_collection() {
    until([&] { return backlog() == 0; });
  }
};

TEST_F(GcWorkerTest, EachSafePointTakesEffectAfterItsOwnDelay) {
  start();
  const Timestamp first = make_garbage("k");
  const Timestamp second = make_garbage("k");
  force_safe_point(first);
  run(options.gc_delay / 2);
  force_safe_point(second);
  run(2ms);
  EXPECT_TRUE(can_read_at(first - 1));
  run(options.gc_delay / 2);
  EXPECT_FALSE(can_read_at(first - 1));
  EXPECT_TRUE(can_read_at(second - 1));
  run(options.gc_delay);
  EXPECT_FALSE(can_read_at(second - 1));
  EXPECT_EQ(submit("k", get("k", second)).transactional().rows.size(), 1U);
}

TEST_F(GcWorkerTest, TheDelayIsAtMostTheRetention) {
  options.retention = 10ms;
  options.gc_delay = 1h;
  start();
  const Timestamp ts = timestamp();
  run(50ms);
  EXPECT_FALSE(can_read_at(ts));
}

TEST_F(GcWorkerTest, WritesOnlyForPagesWithGarbageAndForTheLastPage) {
  settings.page_bytes = 1;
  start();
  split("p");
  for (const char* key : {"a", "b", "l", "m"}) {
    put(key);
  }
  force_safe_point(make_garbage("k"));
  EXPECT_EQ(backlog(), 1U);
  run(2 * kElectionTimeout);
  EXPECT_EQ(backlog(), 0U);
  EXPECT_EQ(member().proposed, std::vector(4, kFirst)) << "the safe point, a version, its outcome, the last page";
}

TEST_F(GcWorkerTest, CorrectsTheLockCountThatASplitHasLeftWithoutAScan) {
  start();
  const Timestamp ts = timestamp();
  submit("a", prewrite("a", ts));
  split("g");
  submit("a", mvcc::Commit{{Buffer::copy_of("a")}, ts, timestamp()});
  member().proposed.clear();
  collect_at(timestamp());
  EXPECT_EQ(range_at("g").state().gc_state.locks, 0U);
  EXPECT_EQ(std::ranges::count(member().proposed, range_at("g").id), 1);
}

TEST_F(GcWorkerTest, CollectsTwoRangesAtATimeAndStopsWithTheNode) {
  start();
  split("bc");
  force_safe_point(make_garbage("abc"));
  nodes[0].disk_delay = 5ms;
  until([&] { return !member().proposed.empty(); });
  member().key_space.begin_graceful_stop();
  run(50ms);
  EXPECT_EQ(member().proposed.size(), 2U);
}

TEST_F(GcWorkerTest, ANewLeaderCollectsWhatTheOldOneHasLeft) {
  start(2);
  const Timestamp point = make_garbage("k");
  member(1).shared.context.is_stopping = true;
  collect_at(point);
  lead(group_of(kFirst), 2);
  await_collection();
}

TEST_F(GcWorkerTest, AFailedPassIsRepeatedAfterAPause) {
  start();
  split("x");
  force_safe_point(make_garbage("k"));
  process(1).store->behaviour.reads_hang_until = process(1).now() + options.gc_delay + kRequestTimeout + 10ms;
  run(options.gc_delay + kRequestTimeout + 20ms);
  split("y");  // wakes the worker
  EXPECT_EQ(std::ranges::count(member().proposed, kFirst), 1);
  await_collection();
}

TEST_F(GcWorkerTest, ASafePointThatRisesDuringAPassGetsAnotherPassAfterwards) {
  start();
  const Timestamp first = make_garbage("k");
  const Timestamp second = make_garbage("k");
  process(1).store->behaviour.reads_hang_until = process(1).now() + 4 * options.gc_delay;
  collect_at(first);
  collect_at(second);
  EXPECT_EQ(member().proposed.size(), 1U);
  run(2 * options.gc_delay);
  EXPECT_EQ(backlog(), 0U);
}

TEST_F(GcWorkerTest, LeavesASealedRangeAlone) {
  start();
  split("g");
  const Timestamp point = make_garbage("k");
  member().refuses = [](const Request&) { return true; };  // so the merge does not go on
  const Descriptor source = range_at("k").descriptor();
  const Merge merge{kFirst, range_at("a").descriptor().version, source.id, source.version, source.start, source.end};
  ASSERT_EQ(await(begin({source.id, source.version, Seal{merge, UINT32_MAX}})).code, ReplyCode::done);
  collect_at(point);
  EXPECT_EQ(member().proposed.size(), 1U);
}

TEST_F(GcWorkerTest, APassDoesNotSkipAFailedRemoval) {
  settings.page_bytes = 1;
  start();
  const Timestamp point = make_garbage("kl");
  process(1).store->behaviour.reads_hang_until = process(1).now() + 2 * options.gc_delay;
  collect_at(point);
  nodes[0].disk_delay = 1s;
  run(kRequestTimeout + kElectionTimeout / 2);
  EXPECT_EQ(transactions().counts().removals, 1U);
}

TEST_F(GcWorkerTest, APassMayEndOnAFormerLeader) {
  start();
  force_safe_point(make_garbage("k"));
  nodes[0].disk_delay = 5ms;
  until([&] { return member().proposed.size() == 2; });
  member().shared.ranges.find(kFirst)->is_leader = false;
  await_collection();
}

}  // namespace
}  // namespace quorate::ranges::test
