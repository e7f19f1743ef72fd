#include <gtest/gtest.h>

#include "backup/replay.h"
#include "env/memory/record_store.h"
#include "etcd/backup/adapter.h"
#include "etcd/store/store_world_for_test.h"
#include "simulator/fakes/loop.h"

namespace quorate::etcd {
namespace {

class EtcdCommandTraceTest : public ::testing::Test {
 protected:
  using Kind = store::CommandKind;

  EtcdCommandTraceTest() { EXPECT_TRUE(state_->machine().recover(group::kFirstGeneration)); }

  /// "+key=value@revision(detail) " for each event, with ~ for a change and - for a deletion.
  std::string trace_bytes(Kind kind, ByteView request, std::uint64_t decided = 0) {
    std::string events;
    const auto add = [&events](const quorate::backup::KeyEvent& event) {
      events += "?+~-"[std::to_underlying(event.kind)] + event.key + (event.value ? "=" + *event.value : "") + "@" +
                std::to_string(event.version) + (event.detail.empty() ? "" : "(" + std::string(event.detail) + ")") +
                " ";
    };
    const Buffer command = group::encode_command({.kind = std::to_underlying(kind), .decided = decided}, request);
    EXPECT_TRUE(trace_command(*state_, {state_->machine().applied().next(), Term(1)}, command, scope_, add));
    EXPECT_TRUE(quorate::backup::write_records(*state_));
    return events;
  }
  std::string trace(Kind kind, const auto& request, std::uint64_t decided = 0) {
    return trace_bytes(kind, wire::encode_request(request).view(), decided);
  }
  std::string put(ByteView key, ByteView value, std::int64_t lease = 0) {
    return trace(Kind::put, wire::PutRequest{.key = key, .value = value, .lease = lease});
  }
  std::string erase(ByteView key, ByteView range_end = {}) {
    return trace(Kind::delete_range, wire::DeleteRangeRequest{.key = key, .range_end = range_end});
  }

  env::MemoryRecords memory_;
  fakes::TestLoop loop_;
  fakes::TestEntropy entropy_{1};
  env::MemoryRecordStore records_{memory_, loop_, loop_, entropy_};
  const std::unique_ptr<group::OfflineState> state_ = backup_service().make_state(GroupId(1), records_);
  quorate::backup::KeyScope scope_;
};

TEST_F(EtcdCommandTraceTest, EachWriteHasItsKindValueAndRevision) {
  EXPECT_EQ(put("a", "1"), "+a=1@2 ");
  EXPECT_EQ(put("a", ""), "~a=@3 ");
  EXPECT_EQ(erase("a"), "-a@4 ");
  EXPECT_EQ(trace(Kind::compact, wire::CompactionRequest{.revision = 4}), "");
  EXPECT_EQ(put("a", "2"), "+a=2@5 ");
  EXPECT_EQ(trace(Kind::put, wire::PutRequest{.key = "a", .ignore_value = true}), "~a=2@6 ");
}

TEST_F(EtcdCommandTraceTest, ARequestWithoutAnEffectIsNoChange) {
  EXPECT_EQ(erase("a"), "");
  EXPECT_EQ(put("a", "1", /*lease=*/7), "");
}

TEST_F(EtcdCommandTraceTest, ATransactionHasTheChangesOfTheBranchThatRan) {
  put("old", "1");
  store::test::TxnBuilder txn;
  txn.compare_value(wire::CompareRequest::equal, "old", "2").put(true, {.key = "then", .value = "3"});
  txn.put(false, {.key = "else", .value = "4"}).erase(false, {.key = "old"});
  EXPECT_EQ(trace_bytes(Kind::txn, txn.bytes), "+else=4@3 -old@3 ");
}

TEST_F(EtcdCommandTraceTest, OnlyKeysInTheScopeAreReported) {
  scope_ = {.key = "b"};
  EXPECT_EQ(put("a", "1") + put("c", "1"), "");
  EXPECT_EQ(put("b2", "1"), "+b2=1@4 ");
  scope_.is_exact = true;
  EXPECT_EQ(put("b", "1"), "+b=1@5 ");
  EXPECT_EQ(erase("a", "z"), "-b@6 ");
}

TEST_F(EtcdCommandTraceTest, AKeyIsFoundInARangeDeletionThatIsReportedInParts) {
  scope_ = {.key = "k14500", .is_exact = true};
  const std::size_t keys = store::StoreOptions().max_events + 1000;
  for (std::size_t i = 0; i < keys; ++i) {
    put("k" + std::to_string(10'000 + i), "v");
  }
  EXPECT_EQ(erase("k", "l"), "-k14500@" + std::to_string(keys + 2) + " ");
}

TEST_F(EtcdCommandTraceTest, TheEndOfALeaseIsNamed) {
  for (const std::int64_t lease : {1, 2}) {
    trace(Kind::lease_grant, wire::LeaseGrantRequest{.ttl = 60, .id = lease});
    put("lock" + std::to_string(lease), "held", lease);
  }
  EXPECT_EQ(trace(Kind::lease_revoke, wire::LeaseRevokeRequest{.id = 1}), "-lock1@4(lease revoked) ");
  EXPECT_EQ(trace(Kind::lease_revoke, wire::LeaseRevokeRequest{.id = 2}, /*decided=*/1), "-lock2@5(lease expired) ");
}

}  // namespace
}  // namespace quorate::etcd
