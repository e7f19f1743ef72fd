#include "etcd/service/quota.h"

#include <gtest/gtest.h>

#include "etcd/store/store_world_for_test.h"

namespace quorate::service {
namespace {

TEST(QuotaCost, CountsTheLargerBranchOfATransaction) {
  const codec::PutRequest request{.key = "key", .value = "value"};
  EXPECT_EQ(quota_cost(kv::CommandKind::put, codec::encode_request(request).view()), 256U + 8U);
  kv::test::TxnBuilder txn;
  txn.put(true, request).txn(true, kv::test::TxnBuilder().put(false, request).put(false, request)).put(false, request);
  EXPECT_EQ(quota_cost(kv::CommandKind::txn, txn.bytes), 3U * 264U);
  EXPECT_EQ(quota_cost(kv::CommandKind::lease_grant, ""), 64U);
}

TEST(QuotaCost, IsZeroForWritesThatCannotGrowTheStore) {
  const codec::DeleteRangeRequest request{.key = "k"};
  EXPECT_EQ(quota_cost(kv::CommandKind::txn, kv::test::TxnBuilder().erase(true, request).bytes), 0U);
  EXPECT_EQ(quota_cost(kv::CommandKind::delete_range, codec::encode_request(request).view()), 0U);
  EXPECT_EQ(quota_cost(kv::CommandKind::compact, ""), 0U);
}

}  // namespace
}  // namespace quorate::service
