// Requests over many keys: each call does a bounded amount of work, and the result is that of a single step.
#include <gtest/gtest.h>

#include "etcd/store/store_world_for_test.h"
#include "etcd/wire/reply.h"

namespace quorate::etcd::store {
namespace {

using test::TxnBuilder;
using test::World;
using wire::CompareRequest;
using wire::RangeRequest;

class Slices : public ::testing::Test {
 protected:
  static constexpr int kKeys = 3200;
  static constexpr std::uint64_t kWork = 10;
  /// The minimum number of calls to visit all keys, at 16 keys per unit of work.
  static constexpr int kCallsOfOnePass = kKeys / (kWork * 16) - 1;
  static constexpr std::int64_t kLease = 5;

  static std::string key(int i) { return "k" + std::to_string(10'000 + i); }

  void fill(ByteView value) {
    for (World* world : {&sliced, &whole}) {
      world->grant(kLease, 100);
      for (int i = 0; i < kKeys; ++i) {
        world->put(key(i), value, kLease);
      }
    }
    sliced.work = kWork;
    sliced.between = [this] { ++pauses_; };
  }
  void evict_records() {
    sliced.collect_all();
    sliced.start();
    sliced.records.pending_percent = 50;
  }
  /// Returns how often the command stopped.
  int run(CommandKind kind, ByteView request) {
    const Reply expected = whole.run(kind, request);
    const Reply got = sliced.run(kind, request);
    EXPECT_EQ(got.failure, Failure::none);
    EXPECT_TRUE(got.body == expected.body);
    EXPECT_EQ(sliced.state_hash(), whole.state_hash());
    return std::exchange(pauses_, 0);
  }
  /// Prepares a scan, and calls `between` after each step. Returns the number of steps.
  int prepare(IncrementalScan& scan, const std::function<void(int)>& between) {
    int steps = 0;
    for (group::Work work{kWork * 16};
         scan.prepare(work, Callback<>::to<&World::on_ready>(&sliced)) != group::WorkStatus::done;
         work = {kWork * 16}) {
      sliced.records.arrive();
      between(steps++);
    }
    return steps;
  }

  World sliced{{.recent_bytes = 0, .cache_bytes = 0, .max_read_keys = 100}};
  World whole{{.max_read_keys = SIZE_MAX / 2, .max_read_bytes = SIZE_MAX}};

 private:
  int pauses_ = 0;
};

TxnBuilder all_values_are(ByteView value) {
  using test::field;
  using test::number_field;
  return {field(1, number_field(2, CompareRequest::value) + field(3, "k") + field(7, value) + field(64, "l"))};
}

TEST_F(Slices, comparisons_of_a_command) {
  fill("v");
  TxnBuilder nested;
  nested.compare(CompareRequest::version, CompareRequest::equal, "k", 1, "l").put(true, {.key = "nested"});
  TxnBuilder txn;
  txn.compare(CompareRequest::mod, CompareRequest::greater, "k", 0, "l").put(true, {.key = key(7), .value = "v"});
  EXPECT_GE(run(CommandKind::txn, txn.txn(true, nested).bytes), 2 * kCallsOfOnePass);
  EXPECT_EQ(sliced.store->key_count(), kKeys + 1U) << "nested comparisons see the state before the transaction";

  EXPECT_GE(run(CommandKind::txn, all_values_are("v").put(true, {.key = "a"}).bytes), kKeys / (2 * kWork));
  evict_records();
  run(CommandKind::txn, all_values_are("v").put(true, {.key = key(kKeys - 1), .value = "other"}).bytes);
  run(CommandKind::txn, all_values_are("v").put(false, {.key = "b"}).bytes);
  EXPECT_EQ(sliced.store->key_count(), kKeys + 3U);
}

TEST_F(Slices, a_range_in_a_command_sees_the_earlier_operations_only) {
  fill("v");
  const RangeRequest all{.key = "k", .range_end = "l"};
  const RangeRequest oldest{.key = "k",
                            .range_end = "l",
                            .limit = 1,
                            .sort_order = RangeRequest::ascend,
                            .sort_target = RangeRequest::by_create};
  EXPECT_GE(run(CommandKind::txn, TxnBuilder().put(true, {.key = "k"}).range(true, oldest).bytes), kCallsOfOnePass);
  evict_records();
  TxnBuilder txn;
  txn.put(true, {.key = "k1"}).txn(true, TxnBuilder().range(true, all)).erase(true, {.key = key(3)}).range(true, all);
  EXPECT_GE(run(CommandKind::txn, txn.put(true, {.key = "k2"}).bytes), 2 * kCallsOfOnePass);
}

TEST_F(Slices, a_put_that_copies_a_large_previous_value_ends_the_slice) {
  fill(std::string(kWork * 256, 'v'));
  TxnBuilder txn;
  for (int i = 0; i < 5; ++i) {
    txn.put(true, {.key = key(i), .ignore_value = true});
  }
  EXPECT_GE(run(CommandKind::txn, txn.bytes), 4);
}

TEST_F(Slices, the_previous_pairs_of_a_deletion_are_not_joined) {
  const std::string value(1000, 'v');
  fill(value);
  std::string expected = test::number_field(2, kKeys / 2);
  for (int i = 0; i < kKeys / 2; ++i) {
    const std::string name = key(i);
    const wire::KeyValue pair{name, i + 2, i + 2, 1, value, kLease};
    std::string bytes(wire::key_value_size(pair), 0);
    wire::write_key_value(bytes.data(), pair);
    expected += test::field(3, bytes);
  }
  const std::string middle = key(kKeys / 2);
  run(CommandKind::delete_range,
      wire::encode_request(wire::DeleteRangeRequest{.key = "k", .range_end = middle, .prev_kv = true}).view());
  EXPECT_TRUE(sliced.observer.reply->body.view() == expected);
  run(CommandKind::txn, TxnBuilder().erase(true, {.key = "k", .range_end = "l", .prev_kv = true}).bytes);
  EXPECT_EQ(sliced.observer.streamed_replies, 2);
}

TEST_F(Slices, comparisons_of_a_read_keep_their_revision_while_keys_change) {
  fill("v");
  TxnBuilder txn = all_values_are("v");
  txn.compare(CompareRequest::lease, CompareRequest::equal, "k", kLease, "l")
      .compare(CompareRequest::version, CompareRequest::equal, "k", 1, "l")
      .range(true, {.key = key(kKeys - 1)})
      .range(true, {.key = key(0), .revision = 2});
  evict_records();
  Reply reply;
  group::WorkStatus progress = group::WorkStatus::pending;
  sliced.until_done([&](Callback<> ready) {
    progress = sliced.store->read_txn(txn.bytes, reply, ready);
    return progress != group::WorkStatus::pending;
  });
  ASSERT_EQ(progress, group::WorkStatus::paused);
  const std::shared_ptr<IncrementalScan> scan = sliced.store->scan_txn(Buffer::copy_of(txn.bytes));
  const int steps = prepare(*scan, [this](int step) {
    step % 2 == 0 ? sliced.put(key(kKeys - 1 - step), "other") : sliced.erase(key(kKeys - 1 - step));
    sliced.compact(sliced.store->revision());
    sliced.step(1000);
    sliced.collect_all();
  });
  EXPECT_GE(steps, 3 * kCallsOfOnePass);
  EXPECT_EQ(sliced.read_all(*scan), whole.read_txn(txn.bytes).body);

  TxnBuilder compacted;
  compacted.compare(CompareRequest::mod, CompareRequest::greater, "k", 0, "l").range(true, {.key = "k", .revision = 2});
  EXPECT_EQ(sliced.read_txn(compacted.bytes).failure, Failure::compacted);
}

TEST_F(Slices, the_keys_of_a_lease_are_those_at_the_start_of_the_walk) {
  fill("v");
  ASSERT_TRUE(sliced.store->is_large_lease(kLease));
  std::string expected = "head";
  for (int i = 0; i < kKeys; ++i) {
    expected += test::field(5, key(i));
  }
  const std::shared_ptr<IncrementalScan> scan = sliced.store->scan_lease(kLease, Buffer::copy_of("head"), {});
  const int steps = prepare(*scan, [this](int step) {
    sliced.put(key(kKeys - 1 - step), "without the lease");
    sliced.put(key(kKeys - 1 - 2 * step), "with it again", kLease);
    sliced.put(key(kKeys - 1 - step) + "new", "", kLease);
    sliced.erase(key(step));
    if (step == kCallsOfOnePass / 2) {
      sliced.revoke(kLease);
    }
  });
  EXPECT_GE(steps, kCallsOfOnePass);
  EXPECT_TRUE(sliced.read_all(*scan).view() == expected);
}

}  // namespace
}  // namespace quorate::etcd::store
