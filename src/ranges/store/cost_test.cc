// Short requests for keys with large records stay within their budget, and have the same result when they are replayed.

#include <set>

#include <gtest/gtest.h>

#include "base/cost_meter.h"
#include "ranges/store/world_for_test.h"
#include "simulator/fakes/heap_peak_for_test.h"

namespace quorate::ranges {
namespace {

constexpr RangeId kCostlyRange = ids_of(KeySpaceKind::transactional).first;
constexpr Cost kSmallBudget{.work = 1, .bytes = 32U << 10};
constexpr mvcc::Timestamp kCostlyStart = 10;

/// Stores keys whose values, primary keys or lists of secondaries may be large.
std::vector<Buffer> store_costly_keys(RangeWorld& world) {
  const auto one_of = [&](std::vector<std::size_t> sizes) { return sizes[world.random.between(0, sizes.size() - 1)]; };
  const Buffer value = bytes_of(std::string(one_of({1, 1200, 20'000}), 'v'));
  const Buffer long_key = bytes_of(std::string(7000, 'p'));
  const std::uint64_t lock = world.random.between(0, 5);
  std::vector<Buffer> keys;
  for (std::size_t i = one_of({1, 10, 60}); i > 0; --i) {
    const Buffer key = keys.emplace_back(bytes_of(std::to_string(i)));
    const std::vector<mvcc::Mutation> put = {{.key = key, .value = value}};
    world.apply(kCostlyRange, mvcc::Prewrite{.mutations = put, .primary = key, .start_ts = 1, .commit_ts = 2});
    if (lock < 3) {
      world.apply(kCostlyRange,
                  mvcc::Prewrite{.mutations = put,
                                 .primary = lock == 0 ? long_key : key,
                                 .start_ts = kCostlyStart,
                                 .async_commit_ts = 11,
                                 .secondaries = lock == 1 ? std::vector<Buffer>(600) : std::vector(3, long_key)});
    }
  }
  world.collect(kCostlyRange);
  return keys;
}

mvcc::Operation costly_write(RangeWorld& world, const std::vector<Buffer>& keys) {
  const Buffer primary = bytes_of(std::string(world.random.between(0, 1) * 7000, 'p'));
  mvcc::Prewrite erase{.primary = primary,
                       .start_ts = kCostlyStart + world.random.between(0, 1),
                       .commit_ts = 20 * world.random.between(0, 1)};
  mvcc::PessimisticLock lock{.primary = primary, .start_ts = kCostlyStart, .for_update_ts = 20, .returns_values = true};
  const bool repeats = world.random.between(0, 1) == 0;
  for (const Buffer& key : keys) {
    erase.mutations.push_back({.kind = mvcc::Mutation::Kind::erase, .key = key});
    lock.keys.push_back({repeats ? keys[0] : key});
  }
  const std::vector<mvcc::Operation> writes = {erase,
                                               lock,
                                               mvcc::Commit{keys, kCostlyStart, 20},
                                               mvcc::Rollback{keys, kCostlyStart + 1},
                                               mvcc::ResolveLock{keys, {{kCostlyStart, 20}}},
                                               mvcc::CheckSecondaryLocks{keys, kCostlyStart},
                                               mvcc::TxnHeartbeat{keys[0], kCostlyStart, 5000},
                                               mvcc::CheckTxnStatus{keys[0], kCostlyStart}};
  return writes[world.random.between(0, writes.size() - 1)];
}

TEST(RangeCost, CostlyWritesStayWithinTheBudget) {
  std::set<ReplyCode> results;
  for (std::uint64_t seed = 1; seed <= 150; ++seed) {
    RangeWorld world(seed, RangeReader::kPageBytes, kCostlyRange);
    world.hash_every = UINT64_MAX;
    const std::vector<Buffer> keys = store_costly_keys(world);
    const Request write = world.request(kCostlyRange, costly_write(world, keys));
    ASSERT_TRUE(validate(write).has_value());
    const std::uint64_t changes = world.state_machine(kCostlyRange).records().changes();
    world.logged_budget = PackedBudget::pack(kSmallBudget);
    world.spent_work = 0;
    ReplyCode code{};
    const std::uint64_t allocated = fakes::heap_peak_of([&] { code = world.apply(write).code; });
    results.insert(code);
    EXPECT_LT(allocated, 4 * kSmallBudget.bytes + 1024 * keys.size()) << seed;
    EXPECT_LT(world.spent_work, 3 * keys.size() + kSmallBudget.bytes / 1024) << seed;
    if (code == ReplyCode::invalid) {
      EXPECT_EQ(world.state_machine(kCostlyRange).records().changes(), changes) << seed;
      world.logged_budget = 0;
      EXPECT_NE(world.apply(write).code, ReplyCode::invalid) << "an entry from before budgets";
    }
    world.crash();
  }
  EXPECT_EQ(results, (std::set{ReplyCode::done, ReplyCode::mismatch, ReplyCode::invalid}));
}

TEST(RangeCost, AGetReadsARepeatedKeyOnce) {
  const Buffer key = bytes_of("k");
  const Buffer value = bytes_of(std::string(1U << 20, 'v'));
  RangeWorld raw(1);
  raw.apply(RangeId(1), Put{{{key, value}}});
  EXPECT_LT(fakes::heap_peak_of([&] { raw.read(RangeId(1), Get{std::vector(1000, key)}); }), 8 * value.size());
  RangeWorld txn(1, RangeReader::kPageBytes, kCostlyRange);
  txn.apply(kCostlyRange, mvcc::Prewrite{.mutations = {{.key = key, .value = value}}, .start_ts = 1, .commit_ts = 2});
  EXPECT_LT(fakes::heap_peak_of([&] { txn.read(kCostlyRange, mvcc::Get{std::vector(1000, key), {.ts = 3}}); }),
            8 * value.size());
}

}  // namespace
}  // namespace quorate::ranges
