// Costly transactions stay within their budget, and have the same result on replicas that differ in everything local.

#include <gtest/gtest.h>

#include "etcd/store/store_world_for_test.h"
#include "etcd/store/validate.h"
#include "simulator/fakes/heap_peak_for_test.h"

namespace quorate::etcd::store::test {
namespace {

constexpr Cost kSmallBudget{.work = 16U << 10, .bytes = 64U << 10};
constexpr std::uint64_t kLoggedBudget = PackedBudget::pack(kSmallBudget);

/// Many small keys below "k", most of them deleted, and a few large values below "v".
void fill_for_costs(World& world) {
  for (int i = 1000; i < 9000; ++i) {
    world.put("k" + std::to_string(i), "x");
  }
  world.erase("k1200", "k8800");
  for (int i = 0; i < 20; ++i) {
    world.put("v" + std::to_string(i), std::string(10'000, 'x'));
  }
  world.compact(world.store->revision());
}

TxnBuilder costly_txn(std::mt19937_64& random) {
  TxnBuilder txn;
  const std::uint64_t shape = random() % 5;
  for (std::uint64_t i = random() % 20; i > 0; --i) {
    TxnBuilder nested;
    for (std::uint64_t j = random() % 20; j > 0; --j) {
      switch (shape) {
        case 0: nested.compare(wire::CompareRequest::mod, wire::CompareRequest::greater, "k", 0, "w"); break;
        case 1: nested.compare(wire::CompareRequest::mod, wire::CompareRequest::equal, "k2", 0, "k8"); break;
        case 2: nested.compare_value(wire::CompareRequest::not_equal, "v1", "y"); break;
        case 3:
          nested.range(true, {.key = "k",
                              .range_end = "w",
                              .limit = static_cast<std::int64_t>(random() % 9),
                              .sort_order = wire::RangeRequest::descend,
                              .sort_target = static_cast<std::int32_t>(random() % 5)});
          break;
        default: break;
      }
    }
    const std::string key = (shape == 4 ? "v" : "k10") + std::to_string(shape == 4 ? i : 10 + i);
    txn.txn(true, nested.put(true, {.key = key, .prev_kv = true, .ignore_value = true}));
  }
  return txn;
}

TEST(CommandCost, CostlyTransactionsStayWithinTheBudgetAndAgreeOnAllReplicas) {
  World origin({.reply_budget = kSmallBudget});
  World other({.recent_bytes = 0, .cache_bytes = 0});
  fill_for_costs(origin);
  fill_for_costs(other);
  while (other.step(1000)) {  // only this replica removes the deleted keys
  }
  other.observer.wants = false;
  other.records.pending_percent = 30;
  other.work = 7;

  std::mt19937_64 random(1);
  std::set<Failure> results;
  for (int i = 0; i < 100; ++i) {
    const TxnBuilder txn = costly_txn(random);
    ASSERT_EQ(validate_txn(txn.bytes, 128), Failure::none);
    const std::uint64_t size = origin.store->size_bytes();
    const std::int64_t revision = origin.store->revision();
    const Buffer command = World::command(CommandKind::txn, txn.bytes, kLoggedBudget);
    group::Work work;
    const std::uint64_t allocated = fakes::heap_peak_of([&] {
      while (origin.store->apply({origin.store->applied().next(), Term(4)}, command, work, {}) !=
             group::WorkStatus::done) {
      }
    });
    // The response exceeds its budget by the last range, which may have all large values, and is copied once.
    EXPECT_LT(allocated, 2 * (kSmallBudget.bytes + txn.bytes.size() + 20 * 10'000)) << i;
    const Reply& reply = *origin.observer.reply;
    results.insert(reply.failure);
    EXPECT_LT(UINT64_MAX - work.left, kSmallBudget.work / 8) << i;  // a unit of group::Work is 16 keys
    EXPECT_LT(origin.store->size_bytes() - size, kSmallBudget.bytes + txn.bytes.size()) << i;
    EXPECT_LT(reply.body.size(), kSmallBudget.bytes + txn.bytes.size()) << i;
    if (reply.failure == Failure::too_much_work || reply.failure == Failure::too_many_bytes) {
      EXPECT_EQ(origin.store->revision(), revision);
    }
    other.collect_all();
    other.run(CommandKind::txn, txn.bytes, kLoggedBudget);
    ASSERT_EQ(origin.state_hash(), other.state_hash()) << i;
  }
  EXPECT_EQ(results,
            (std::set{Failure::none, Failure::too_much_work, Failure::too_many_bytes, Failure::reply_dropped}));
}

TEST(CommandCost, AnEntryFromBeforeBudgetsHasNoLimit) {
  World world({.reply_budget = kSmallBudget});
  fill_for_costs(world);
  TxnBuilder txn;
  for (int i = 0; i < 100; ++i) {
    txn.compare(wire::CompareRequest::mod, wire::CompareRequest::greater, "k", 0, "w");
  }
  EXPECT_EQ(world.run(CommandKind::txn, txn.bytes, kLoggedBudget).failure, Failure::too_much_work);
  EXPECT_EQ(world.run(CommandKind::txn, txn.bytes, 0).failure, Failure::none)
      << "an entry of an early release has no budget";
}

}  // namespace
}  // namespace quorate::etcd::store::test
