#include <chrono>
#include <cstddef>
#include <cstdint>
#include <string>
#include <utility>

#include <gtest/gtest.h>

#include "codec/field_writer.h"
#include "ranges/mvcc/key_encoding.h"
#include "ranges/tikv/api_for_test.h"

namespace quorate::ranges::tikv {
namespace {

using codec::FieldWriter;
using testing::at;
using testing::FakeCall;
using testing::in_batch;
using testing::Texts;
using testing::to_range;

// Fields of BatchCommands.
constexpr std::uint32_t kInBatchGet = 1, kInBatchPrewrite = 3, kInBatchCommit = 4, kInBatchStatus = 25;

std::string mutation_of(std::uint64_t op, const std::string& key) {
  return FieldWriter().number(1, op).bytes(2, key).bytes(3, "v").number(4, 2).take();
}
FieldWriter prewrite_request() { return to_range().bytes(2, mutation_of(0, "k")).bytes(3, "k").number(4, 10); }
std::string commit_request() { return to_range().number(2, 10).bytes(3, "k").number(4, 11).take(); }
Reply failure_with(mvcc::KeyError error) { return reply_of({.errors = {std::move(error)}}); }

class TikvTxnApiTest : public testing::ApiTest {
 protected:
  TikvTxnApiTest() : ApiTest(KeySpaceKind::transactional) {}

  std::string unary(const std::string& name, const std::string& request, const Reply& reply) {
    const FakeCall& made = store(name, request);
    ranges.reply(reply);
    return made.messages.at(0);
  }
  FakeCall& streamed(std::uint32_t field, const std::string& request, const Reply& reply) {
    FakeCall& stream = store("BatchCommands", in_batch(1, field, request));
    ranges.reply(reply);
    loop.end_iteration();
    return stream;
  }
  std::string refusal_of(const std::string& name, FieldWriter& request) {
    return at(store(name, request.take()).messages.at(0), {2, 3}).at(0);
  }
  template <class Operation>
  const Operation& newest() {
    return *ranges.requested.rbegin()->second.first.transactional<Operation>();
  }
};

TEST_F(TikvTxnApiTest, PdsLeaderIsTheNodeThatServesTimestamps) {
  ranges.leader = NodeId(3);
  EXPECT_EQ(at(call("/pdpb.PD/GetMembers", "").messages.at(0), {3, 2}), Texts{"3"});
  ranges.leader = NodeId();
  EXPECT_TRUE(call("/pdpb.PD/GetMembers", "").messages.empty());
}

TEST_F(TikvTxnApiTest, RequestsKeepTheirMeaning) {
  const std::string constraint = FieldWriter().number(1, 1).number(2, 12).take();
  const std::string pessimistic = prewrite_request()
                                      .bytes(2, mutation_of(4, "m"))
                                      .number(9, 13)
                                      .bytes(7, "\x01\x02\x01")
                                      .bytes(16, constraint)
                                      .take();
  store("KvPrewrite", pessimistic);
  const mvcc::Mutation second = newest<mvcc::Prewrite>().mutations.at(1);
  EXPECT_EQ(second.kind, mvcc::Mutation::Kind::insert);
  EXPECT_EQ(second.check, mvcc::Mutation::Check::since_start);
  EXPECT_EQ(second.expected_for_update_ts, 12U);
  EXPECT_EQ(second.assertion, mvcc::Assertion::none);
  store("KvPrewrite", pessimistic + FieldWriter().number(15, 1).take());
  EXPECT_EQ(newest<mvcc::Prewrite>().mutations.at(1).assertion, mvcc::Assertion::does_not_exist);

  const std::string context = FieldWriter().bytes(13, "\x07\x08").number(22, 9).take();
  store("KvScan", FieldWriter().bytes(1, context).bytes(2, "m").number(4, 20).flag(6, true).bytes(7, "h").take());
  EXPECT_EQ(newest<mvcc::Scan>().from.view(), "h");
  EXPECT_EQ(newest<mvcc::Scan>().snapshot.resolved.size(), 2U);
  EXPECT_EQ(newest<mvcc::Scan>().snapshot.committed.at(0), 9U);
  EXPECT_FALSE(newest<mvcc::Scan>().snapshot.ignores_locks);
  store("KvScan", FieldWriter().bytes(1, FieldWriter().number(7, 1).take()).take());
  EXPECT_TRUE(newest<mvcc::Scan>().snapshot.ignores_locks);

  const auto wait_of = [&](std::int64_t ms) {
    store("KvPessimisticLock", to_range().bytes(2, mutation_of(5, "k")).number_if_set(8, ms).take());
    return ranges.lock_wait;
  };
  EXPECT_EQ(wait_of(-1), Duration());
  EXPECT_EQ(wait_of(7), std::chrono::milliseconds(7));
  EXPECT_GT(wait_of(0), std::chrono::minutes(1));
  EXPECT_EQ(wait_of(INT64_MAX), wait_of(0));
}

TEST_F(TikvTxnApiTest, OnlyThePrimaryOfAnAsyncCommitGetsTheSecondaryKeys) {
  const std::string checked = mutation_of(6, "m");
  store("KvPrewrite", prewrite_request().bytes(2, checked).flag(11, true).bytes(12, "m").bytes(12, "z").take());
  EXPECT_EQ(newest<mvcc::Prewrite>().secondaries.size(), 2U);
  EXPECT_EQ(newest<mvcc::Prewrite>().mutations.at(1).kind, mvcc::Mutation::Kind::lock);
  ranges.reply(reply_of({.commit_ts = 12, .min_commit_ts = 12}));
  EXPECT_EQ(calls.back().messages.at(0), FieldWriter().number(3, 12).take());

  store("KvPrewrite", to_range().bytes(2, mutation_of(0, "m")).bytes(3, "k").flag(11, true).bytes(12, "m").take());
  EXPECT_TRUE(newest<mvcc::Prewrite>().secondaries.empty());
  ranges.reply({.code = ReplyCode::unknown});
  EXPECT_EQ(calls.back().code, rpc::Code::unavailable);
}

TEST_F(TikvTxnApiTest, AKeyThatMustBeAbsentHasTheSameErrorInAnAsyncCommit) {
  const Reply failed = reply_of({.errors = {mvcc::AssertionFailed{.key = Buffer::copy_of("m")}}});
  const std::string request = prewrite_request().bytes(2, mutation_of(6, "m")).flag(11, true).take();
  EXPECT_EQ(at(unary("KvPrewrite", request, failed), {2, 5, 1}), Texts{"m"});
}

TEST_F(TikvTxnApiTest, ACommitTimestampIsReturnedOnlyOnRequest) {
  const Reply found = reply_of({.rows = {{.key = Buffer::copy_of("k"), .commit_ts = 15}}});
  EXPECT_EQ(at(unary("KvGet", to_range().bytes(2, "k").flag(4, true).take(), found), {7}), Texts{"15"});
  EXPECT_EQ(at(unary("KvGet", to_range().bytes(2, "k").take(), found), {7}), Texts{});
  EXPECT_EQ(at(unary("KvBatchGet", to_range().bytes(2, "k").take(), found), {2, 4}), Texts{});
}

TEST_F(TikvTxnApiTest, AFailedCheckOfSecondaryLocksDoesNotLookLikeARollback) {
  constexpr std::uint32_t kInBatchSecondaries = 33;
  const std::string request = to_range().bytes(2, "k").number(3, 10).take();
  for (const Reply& reply : {failure_with(mvcc::BelowSafePoint{10, 20}), Reply{.code = ReplyCode::invalid}}) {
    EXPECT_EQ(at(streamed(kInBatchSecondaries, request, reply).messages.at(0), {1, kInBatchSecondaries, 1}).size(), 1U);
  }
}

TEST_F(TikvTxnApiTest, ALargeResponseIsSentInSlicesWhileOthersWait) {
  constexpr std::uint32_t kInBatchScan = 2;
  const auto slice = [](const std::string& key, std::uint64_t next) {
    Reply reply = reply_of({.rows = {{Buffer::copy_of(key), Buffer::copy_of("value")}}});
    reply.view = next;
    return reply;
  };
  FakeCall& stream = streamed(kInBatchScan, to_range().take(), {.code = ReplyCode::invalid, .needs_slices = true});
  EXPECT_TRUE(ranges.requested.begin()->second.first.read.is_sliced);
  for (const Reply& reply : {Reply{.view = 7}, slice("h", 9), slice("i", 0)}) {
    ranges.reply(reply);
  }
  stream.unsent = SlicedResponse::kMaxUnsentBytes;
  ranges.reply(slice("h", 10));
  EXPECT_TRUE(ranges.requested.empty());

  api.on_message(stream, Buffer::copy_of(in_batch(2, kInBatchGet, to_range().bytes(2, "k").take())));
  ranges.reply(reply_of({}));
  loop.end_iteration();
  stream.unsent = 0;
  loop.pass(std::chrono::milliseconds(10));
  ranges.reply(slice("i", 0));
  loop.end_iteration();
  ASSERT_EQ(stream.messages.size(), 2U);
  EXPECT_EQ(at(stream.messages[0], {1, kInBatchScan, 2, 2}), (Texts{"h", "i"}));
  EXPECT_EQ(at(stream.messages[0], {2}), Texts{"1"});
}

TEST_F(TikvTxnApiTest, ASlicedResponseEndsWithItsClient) {
  FakeCall& scan = store("KvScan", to_range().take());
  ranges.reply({.code = ReplyCode::invalid, .needs_slices = true});
  ranges.reply({.view = 7});
  api.on_call_gone(scan);
  EXPECT_TRUE(ranges.requested.empty());
  EXPECT_EQ(ranges.ended_views, (std::vector<std::uint64_t>{7, 8}));
}

TEST_F(TikvTxnApiTest, AConnectionGetsFewSlicedResponsesAtOnce) {
  std::vector<FakeCall*> scans;
  for (int count = 0; count <= CommandDispatcher::kMaxSlicedOfConnection; ++count) {
    scans.push_back(&store("KvScan", to_range().take()));
  }
  for (std::size_t count = 0; count < scans.size(); ++count) {
    ranges.reply({.code = ReplyCode::invalid, .needs_slices = true});
  }
  EXPECT_EQ(ranges.requested.size(), scans.size() - 1);
  api.on_call_gone(*scans.front());
  loop.pass(std::chrono::milliseconds(10));
  EXPECT_EQ(ranges.requested.size(), scans.size() - 1);
}

TEST_F(TikvTxnApiTest, RegionsAreLookedUpInBatches) {
  const auto key = [](const char* plain) { return mvcc::encode_key(plain); };
  const std::string found =
      pd("QueryRegion", FieldWriter().bytes(4, key("z")).bytes(4, "").bytes(5, key("h")).bytes(5, "").number(3, 2));
  EXPECT_EQ(at(found, {2}), (Texts{"3", "1"}));
  EXPECT_EQ(at(found, {3}), (Texts{"1", "0"}));
  EXPECT_EQ(at(found, {4, 2, 1, 1}), (Texts{"3", "1", "2"}));

  const auto scan = [&](std::initializer_list<std::pair<const char*, const char*>> intervals, std::uint64_t limit) {
    FieldWriter request;
    for (const auto& [from, to] : intervals) {
      request.bytes(3, FieldWriter().bytes(1, mvcc::encode_bound(from)).bytes(2, mvcc::encode_bound(to)).take());
    }
    return at(pd("BatchScanRegions", request.number(4, limit)), {2, 1, 1});
  };
  EXPECT_EQ(scan({{"a", "b"}, {"c", "g"}, {"q", ""}}, 0), (Texts{"1", "3"}));
  EXPECT_EQ(scan({{"a", "b"}, {"g", "h"}}, 0), (Texts{"1", "2"}));
  EXPECT_EQ(scan({{"", ""}}, 2), (Texts{"1", "2"}));
}

TEST_F(TikvTxnApiTest, WhatCannotBeHonouredIsRefused) {
  EXPECT_TRUE(refusal_of("KvPrewrite", prewrite_request().bytes(2, mutation_of(7, "m"))).contains("takes only"));
  EXPECT_TRUE(refusal_of("KvPrewrite", prewrite_request().number(9, 13)).contains("pessimistic_actions"));
  EXPECT_TRUE(refusal_of("KvPrewrite", prewrite_request().bytes(100, "\x01")).contains("files"));
  EXPECT_TRUE(refusal_of("KvPessimisticLock", to_range().number(14, 1)).contains("fair locking"));
  EXPECT_TRUE(refusal_of("KvPessimisticLock", to_range().bytes(2, mutation_of(8, "k"))).contains("shared locks"));
  EXPECT_TRUE(refusal_of("KvGet", FieldWriter().bytes(1, FieldWriter().number(7, 2).take())).contains("RCCheckTS"));
  const std::string many = FieldWriter().bytes(13, std::string(kMaxKeys + 1, '\x01')).take();
  EXPECT_TRUE(refusal_of("KvGet", FieldWriter().bytes(1, many)).contains("at most"));
  EXPECT_TRUE(at(store("RawGet", to_range().take()).messages.at(0), {2}).at(0).contains("--tikv-raw-listen"));
  EXPECT_EQ(store("KvDeleteRange", to_range().flag(4, true).take()).messages, Texts{""});
  EXPECT_TRUE(ranges.requested.empty());

  const FakeCall& fallback = streamed(kInBatchPrewrite, prewrite_request().flag(11, true).take(), {});
  EXPECT_EQ(at(fallback.messages.at(0), {1, kInBatchPrewrite}), Texts{""});
}

TEST_F(TikvTxnApiTest, ACommitWithAnUnknownOutcomeEndsInAGrpcError) {
  const Reply unknown{.code = ReplyCode::unknown};
  FakeCall& stream = store("BatchCommands",
                           in_batch(1, kInBatchCommit, commit_request()) + in_batch(2, kInBatchGet, to_range().take()));
  ranges.reply(unknown);
  loop.end_iteration();
  EXPECT_EQ(stream.code, rpc::Code::unavailable);
  EXPECT_TRUE(stream.messages.empty() && ranges.requested.empty());

  EXPECT_EQ(streamed(kInBatchPrewrite, prewrite_request().flag(13, true).take(), unknown).code, rpc::Code::unavailable);
  const FakeCall& first_phase = streamed(kInBatchPrewrite, prewrite_request().take(), unknown);
  EXPECT_EQ(at(first_phase.messages.at(0), {1, kInBatchPrewrite, 1, 7}).size(), 1U);
  EXPECT_FALSE(first_phase.code);
}

TEST_F(TikvTxnApiTest, ACommitGetsAKeyErrorOnlyIfNoCopyOfItHasCommitted) {
  const auto has_key_error = [&](const Reply& reply) {
    const std::string response = streamed(kInBatchCommit, commit_request(), reply).messages.at(0);
    EXPECT_NE(at(response, {1, kInBatchCommit}), Texts{""});
    return !at(response, {1, kInBatchCommit, 2}).empty();
  };
  EXPECT_TRUE(has_key_error(failure_with(mvcc::LockNotFound{})));
  EXPECT_FALSE(has_key_error(failure_with(mvcc::BelowSafePoint{})));
  ranges.members[1].health = ranges.members[2].health = NodeView::Health::down;
  ranges.members.push_back({.id = NodeId(4)});
  ranges.members.push_back({.id = NodeId(5)});
  EXPECT_FALSE(has_key_error({.code = ReplyCode::unavailable}));
}

TEST_F(TikvTxnApiTest, OnlyAPrewriteThatAskedForOnePhaseLearnsOfItsCommit) {
  const Reply committed = reply_of({.commit_ts = 15});
  EXPECT_EQ(at(unary("KvPrewrite", prewrite_request().flag(13, true).take(), committed), {4}), Texts{"15"});
  EXPECT_EQ(unary("KvPrewrite", prewrite_request().take(), committed), "");
}

TEST_F(TikvTxnApiTest, OnlyClientGoCanBeToldThatThereIsNoOutcomeYet) {
  const std::string request = to_range().bytes(2, "k").flag(8, true).take();
  store("KvCheckTxnStatus", request);
  EXPECT_FALSE(newest<mvcc::CheckTxnStatus>().is_for_pessimistic_lock);
  store("BatchCommands", in_batch(1, kInBatchStatus, request));
  EXPECT_TRUE(newest<mvcc::CheckTxnStatus>().is_for_pessimistic_lock);
}

TEST_F(TikvTxnApiTest, AMissingPrimaryIsRolledBackForTheRustClientAfterThreeSeconds) {
  for (const std::uint64_t age_ms : {3000U, 3001U}) {
    store("KvCheckTxnStatus", to_range().bytes(2, "k").number(3, 10).number(5, age_ms << 18).take());
    EXPECT_EQ(newest<mvcc::CheckTxnStatus>().rolls_back_if_missing, age_ms > 3000);
  }
}

TEST_F(TikvTxnApiTest, TheErrorsOfAScanAreInItsPairs) {
  const Buffer key = Buffer::copy_of("k");
  Reply rows = reply_of({.errors = {mvcc::Locked{{.key = key, .start_ts = 7}}},
                         .rows = {{.key = Buffer::copy_of("j")}, {.key = key, .is_locked = true}}});
  const std::string response = unary("KvScan", to_range().take(), rows);
  EXPECT_EQ(at(response, {2, 2}), (Texts{"j", "k"}));
  EXPECT_EQ(at(response, {2, 1, 1, 2}), Texts{"7"});
  for (const char* const name : {"KvScan", "KvBatchGet"}) {
    EXPECT_EQ(at(unary(name, to_range().take(), failure_with(mvcc::BelowSafePoint{})), {2, 1, 3}).size(), 1U);
  }
}

TEST_F(TikvTxnApiTest, WaitingRequestsShareTheNextBatchOfTimestamps) {
  const auto count = [](std::uint64_t n) { return FieldWriter().number(2, n).take(); };
  FakeCall& stream = call("/pdpb.PD/Tso", count(1));
  for (const std::uint32_t n : {2U, 3U, kMaxTimestamps}) {
    api.on_message(stream, Buffer::copy_of(count(n)));
  }
  EXPECT_EQ(ranges.give(mvcc::timestamp_at(50)), 1U);
  EXPECT_EQ(ranges.give(mvcc::timestamp_at(51) + 14), 5U);
  ASSERT_EQ(stream.messages.size(), 3U);
  EXPECT_EQ(at(stream.messages[1] + stream.messages[2], {3, 1}), (Texts{"51", "51"}));
  EXPECT_EQ(at(stream.messages[1] + stream.messages[2], {3, 2}), (Texts{"11", "14"}));

  for (std::size_t i = 1; i < TimestampStreams::kMaxWaiting; ++i) {
    api.on_message(stream, Buffer::copy_of(count(1)));
  }
  EXPECT_TRUE(stream.is_paused);
  ranges.give(fail(ErrorCode::busy, "no leader"));
  EXPECT_EQ(stream.code, rpc::Code::unavailable);
  EXPECT_EQ(call("/pdpb.PD/Tso", count(0)).code, rpc::Code::invalid_argument);
}

TEST_F(TikvTxnApiTest, ClientsLearnTheSafePointAndWhetherTheirServiceSafePointCounts) {
  ranges.state = {.txn_safe_point = 30, .safe_point = 20, .service_safe_points = {{.name = "backup", .at = 40}}};
  const auto lowest_after = [&](mvcc::Timestamp at_ts, mvcc::Timestamp response) {
    const FakeCall& service_safe_point =
        call("/pdpb.PD/UpdateServiceGCSafePoint", FieldWriter().number(4, at_ts).take());
    ranges.give(response);
    return at(service_safe_point.messages.at(0), {4});
  };
  EXPECT_EQ(lowest_after(50, 50), Texts{"40"});
  EXPECT_EQ(lowest_after(25, 30), Texts{"30"});
  const std::string range = "/etcdserverpb.KV/Range";
  EXPECT_EQ(at(call(range, FieldWriter().bytes(1, kSafePointKey).take()).messages.at(0), {2, 5}), Texts{"30"});
  EXPECT_EQ(call(range, FieldWriter().bytes(1, "other").take()).code, rpc::Code::unimplemented);
}

TEST_F(TikvTxnApiTest, RangesBeginOnlyAtEncodedKeys) {
  EXPECT_EQ(call("/pdpb.PD/SplitRegions", FieldWriter().bytes(2, "k").take()).code, rpc::Code::invalid_argument);
  store("SplitRegion", to_range().bytes(3, "k").take());
  EXPECT_EQ(ranges.splits.begin()->second.first.keys, Texts{mvcc::encode_key("k")});
}

TEST_F(TikvTxnApiTest, AnIntervalIsDestroyedRangeByRangeAlsoAfterASplit) {
  const FakeCall& destroy = store("UnsafeDestroyRange", FieldWriter().bytes(2, "a").bytes(3, "x").take());
  std::string steps;
  for (const ReplyCode code :
       {ReplyCode::done, ReplyCode::version_mismatch, ReplyCode::done, ReplyCode::done, ReplyCode::done}) {
    const mvcc::EraseRange step = newest<mvcc::EraseRange>();
    steps += std::string(step.from.view()) + std::string(step.to.view()) + " ";
    if (code == ReplyCode::version_mismatch) {
      ranges.add(2, "g", "k");
      ranges.add(4, "k", "p");
    }
    ranges.reply({.code = code});
    loop.pass(std::chrono::seconds(1));
  }
  EXPECT_EQ(steps, "ag gp gk kp px ");
  EXPECT_EQ(destroy.messages, Texts{""});
}

}  // namespace
}  // namespace quorate::ranges::tikv
