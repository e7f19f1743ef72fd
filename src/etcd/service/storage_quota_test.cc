#include "etcd/service/storage_quota.h"

#include <gtest/gtest.h>

#include "etcd/service/cluster_for_test.h"
#include "etcd/store/store_world_for_test.h"
#include "simulator/fakes/heap_peak_for_test.h"

namespace quorate::etcd {
namespace {

std::uint64_t cost_in_empty_store(store::CommandKind kind, ByteView request) {
  return quota_cost(kind, request, *store::test::World().store).bytes();
}

TEST(QuotaCost, CountsTheLargerBranchOfATransaction) {
  const wire::PutRequest request{.key = "key", .value = "value"};
  EXPECT_EQ(cost_in_empty_store(store::CommandKind::put, wire::encode_request(request).view()), 256U + 8U);
  store::test::TxnBuilder txn;
  txn.put(true, request)
      .txn(true, store::test::TxnBuilder().put(false, request).put(false, request))
      .put(false, request);
  EXPECT_EQ(cost_in_empty_store(store::CommandKind::txn, txn.bytes), 3U * 264U);
  EXPECT_EQ(cost_in_empty_store(store::CommandKind::lease_grant, ""), 64U);
}

TEST(QuotaCost, IsZeroForWritesThatCannotGrowTheStore) {
  const wire::DeleteRangeRequest request{.key = "k"};
  EXPECT_EQ(cost_in_empty_store(store::CommandKind::txn, store::test::TxnBuilder().erase(true, request).bytes), 0U);
  EXPECT_EQ(cost_in_empty_store(store::CommandKind::delete_range, wire::encode_request(request).view()), 0U);
  EXPECT_EQ(cost_in_empty_store(store::CommandKind::compact, ""), 0U);
}

TEST(QuotaCost, ALargeWriteRaisesNoAlarmInAStoreWithRoom) {
  KvConfig config;
  config.quota_bytes = 19'000;
  config.max_request_bytes = 15'000;
  test::Cluster cluster(3, config);
  cluster.elect(1);
  cluster.settle();
  EXPECT_EQ(cluster.put(1, "a", std::string(18'000, 'x')).response.outcome, service::Outcome::request_too_large);
  const test::Submitted& fitting = cluster.put(1, "a", std::string(10'000, 'x'));
  cluster.settle();
  EXPECT_TRUE(fitting.ok());
  EXPECT_TRUE(cluster[1].store->alarms().empty());
}

TEST(QuotaCost, CostlyConcurrentTransactionsStayWithinTheQuota) {
  constexpr std::uint64_t kValueBytes = 50'000;
  KvConfig config;
  config.quota_bytes = 20 * kValueBytes;
  std::mt19937_64 random(1);
  for (int round = 0; round < 10; ++round) {
    test::Cluster cluster(3, config);
    cluster.elect(1);
    for (int key = 0; key < 5; ++key) {
      cluster.put(1, std::to_string(key), std::string(random() % kValueBytes, 'x'));
    }
    cluster.settle();
    const std::uint64_t allocated = fakes::heap_peak_of([&] {
      cluster.commits = false;
      for (std::uint64_t i = random() % 100; i > 0; --i) {
        store::test::TxnBuilder txn;
        for (std::uint64_t key = random() % 5; key < 5; ++key) {
          txn.put(true, {.key = std::to_string(key), .ignore_value = random() % 100 != 0});
          txn = random() % 4 == 0 ? store::test::TxnBuilder().txn(true, txn) : txn;
        }
        cluster.submit([&](service::ResponseCallback to) {
          return cluster[1 + i % 3].service->txn(Buffer::copy_of(txn.bytes), Instant::max(), to);
        });
      }
      cluster.settle();
      cluster.commits = true;
      cluster.commit();
      cluster.pass(std::chrono::seconds(1));
    });
    EXPECT_LE(cluster[1].store->size_bytes(), config.quota_bytes) << round;
    EXPECT_LT(allocated / cluster.nodes.size(), 2 * config.quota_bytes) << round;
  }
}

}  // namespace
}  // namespace quorate::etcd
