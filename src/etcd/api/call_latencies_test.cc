#include "etcd/api/call_latencies.h"

#include <gtest/gtest.h>

#include "etcd/rpc.pb.h"

namespace quorate::etcd {
namespace {

TEST(RequestText, HasKeysButNoValues) {
  etcdserverpb::PutRequest put;
  put.set_key("user/1");
  put.set_value("a secret");
  put.set_lease(7);
  EXPECT_EQ(request_text("/etcdserverpb.KV/Put", put.SerializeAsString()), R"(key:"user/1" value_size:8 lease:7)");

  etcdserverpb::TxnRequest txn;
  txn.add_compare()->set_key("lock");
  *txn.add_success()->mutable_request_put() = put;
  txn.add_failure()->mutable_request_range()->set_key("lock");
  EXPECT_EQ(request_text("/etcdserverpb.KV/Txn", txn.SerializeAsString()),
            R"(compare:< key:"lock" > success:<request_put:< key:"user/1" value_size:8 lease:7 >> )"
            R"(failure:<request_range:< key:"lock" >>)");
}

TEST(RequestText, IsShortForLongRequests) {
  etcdserverpb::TxnRequest txn;
  for (int i = 0; i < 100; ++i) {
    txn.add_success()->mutable_request_range()->set_key(std::string(10'000, 'k'));
  }
  const std::string text = request_text("/etcdserverpb.KV/Txn", txn.SerializeAsString());
  EXPECT_GT(text.size(), 500U);
  EXPECT_LT(text.size(), 1500U);
}

TEST(ClientVersions, AreLimitedInNumber) {
  ClientVersions versions;
  versions.count("", false);
  versions.count("3.6", false);
  versions.count("3.6", true);
  ASSERT_EQ(versions.rows().size(), 2U);
  EXPECT_EQ(versions.rows()[0].version, "unknown");
  EXPECT_EQ(versions.rows()[1].unary, 1U);
  EXPECT_EQ(versions.rows()[1].stream, 1U);
  for (int i = 0; i < 1000; ++i) {
    versions.count("invented " + std::to_string(i), false);
  }
  EXPECT_LE(versions.rows().size(), 32U);
  EXPECT_EQ(versions.rows().back().version, "other");
}

}  // namespace
}  // namespace quorate::etcd
