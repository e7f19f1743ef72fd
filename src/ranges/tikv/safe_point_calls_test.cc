#include "ranges/tikv/safe_point_calls.h"

#include <string>

#include <gtest/gtest.h>

#include "ranges/tikv/api_for_test.h"
#include "ranges/tikv/pd_responses.h"

namespace quorate::ranges::tikv::testing {
namespace {

struct SafePointCallsTest : ApiTest {
  using enum SafePointCall;
  using Fields = codec::FieldWriter;

  SafePointCallsTest() : ApiTest(KeySpaceKind::transactional) {
    ranges.state.timestamp_window.time_ms = 1000;
    ranges.state.txn_safe_point = 30;
    ranges.state.safe_point = 20;
    ranges.state.service_safe_points = {{"a", 40, 8000}, {"global/b", 50, UINT64_MAX}, {"expired", 60, 1000}};
  }
  FakeCall& serve(SafePointCall kind, Fields request) {
    FakeCall& made = calls.emplace_back(*api.find("/pdpb.PD/GetGCState"));
    safe_points->serve(kind, made, request.take());
    return made;
  }
  Texts response_of(Fields fields) const { return {pd_header(context.pd_cluster()) + fields.take()}; }
  static bool has_pd_error(const FakeCall& made) { return !at(made.messages.at(0), {1, 2}).empty(); }
  static std::string barrier(ByteView name, mvcc::Timestamp ts, std::int64_t ttl_s) {
    return Fields().bytes(1, name).number(2, ts).number_if_set(3, ttl_s).take();
  }
  static std::string scope(std::uint64_t keyspace = UINT32_MAX) { return Fields().number(1, keyspace).take(); }
  static Fields key() { return Fields().bytes(1, kSafePointKey); }

  Context context{ranges, loop, loop, ClusterId(77), NodeId(1), ranges.kind, &admission};
  std::optional<SafePointCalls> safe_points{std::in_place, context};
};

TEST_F(SafePointCallsTest, EachUpdateChangesItsOwnSafePoint) {
  const struct {
    SafePointCall kind;
    Fields request;
    const char* change;
    mvcc::Timestamp result;
    Fields response;
  } rows[] = {
      {update_gc_safe_point, Fields().number(2, 35), "gc at 35", 36, Fields().number(2, 36)},
      {advance_gc_safe_point, Fields().bytes(2, scope()).number(3, 30), "gc at 30", 30,
       Fields().number(2, 20).number(3, 20)},
      {advance_txn_safe_point, Fields().number(3, 35), "txn at 35", 35, Fields().number(2, 30).number(3, 35)},
      {advance_txn_safe_point, Fields().number(3, 45), "txn at 45", 40,
       Fields().number(2, 30).number(3, 40).bytes(4, "GCBarrier { BarrierID: \"a\" }")},
      {put_key, key().bytes(2, "25"), "txn at 25", 30, Fields()},
      {update_service_safe_point, Fields().bytes(2, "c").number(3, 9).number(4, 45), "c for 9 s at 45", 45,
       Fields().bytes(2, "a").number(3, 7).number(4, 40)},
      {update_service_safe_point, Fields().bytes(2, "c").number(3, 9).number(4, 25), "c for 9 s at 25", 30,
       Fields().number(4, 30)},
      {set_barrier, Fields().bytes(3, "a").number(4, 45).number(5, 9), "a for 9 s at 45", 45,
       Fields().bytes(2, barrier("a", 45, 9))},
      {set_global_barrier, Fields().bytes(2, "a").number(3, 45).number(4, 9), "global/a for 9 s at 45", 45,
       Fields().bytes(2, barrier("a", 45, 9))},
      {delete_barrier, Fields().bytes(3, "a").number(5, 9), "a for 0 s at 0", 0,
       Fields().bytes(2, barrier("a", 40, 7))},
      {delete_global_barrier, Fields().bytes(2, "b"), "global/b for 0 s at 0", 0,
       Fields().bytes(2, barrier("b", 50, INT64_MAX))},
      {delete_global_barrier, Fields(), " for 0 s at 0", 0, Fields()},
  };
  for (const auto& row : rows) {
    const FakeCall& made = serve(row.kind, row.request);
    ASSERT_EQ(ranges.last_change, row.change);
    ranges.give(row.result);
    EXPECT_EQ(made.messages, response_of(row.response)) << row.change;
  }
}

TEST_F(SafePointCallsTest, AnInvalidUpdateChangesNothing) {
  const struct {
    const char* description;
    SafePointCall kind;
    Fields request;
  } rows[] = {
      {"beyond the transaction safe point", advance_gc_safe_point, Fields().number(3, 31)},
      {"a keyspace", advance_txn_safe_point, Fields().bytes(2, scope(1))},
      {"keyspace 0, which has no field", advance_txn_safe_point, Fields().bytes(2, Fields().number(9, 1).take())},
      {"a malformed scope", advance_txn_safe_point, Fields().bytes(2, scope() + "\x0a")},
      {"a barrier without a TTL", set_barrier, Fields().bytes(3, "a").number(4, 45)},
      {"not a number", put_key, key().bytes(2, "35x")},
  };
  for (const auto& row : rows) {
    const FakeCall& made = serve(row.kind, row.request);
    ASSERT_TRUE(ranges.numbers.empty()) << row.description;
    EXPECT_TRUE(row.kind == put_key ? made.code == rpc::Code::invalid_argument : has_pd_error(made)) << row.description;
  }
  serve(update_gc_safe_point, Fields().bytes(1, Fields().number(1, 78).take()).number(2, 25));
  EXPECT_TRUE(ranges.numbers.empty()) << "a client of another cluster";
}

TEST_F(SafePointCallsTest, AClientLearnsThatItsBarrierWasNotSet) {
  const Fields request = Fields().bytes(3, "c").number(4, 29).number(5, 9);
  serve(set_barrier, request);
  ranges.give(30U);
  EXPECT_TRUE(has_pd_error(calls.back()));
  serve(set_barrier, request);
  ranges.give(fail(ErrorCode::busy, "no leader"));
  EXPECT_EQ(calls.back().code, rpc::Code::unavailable);
}

TEST_F(SafePointCallsTest, TheLastServiceSafePointMayBeGoneBeforeTheResponse) {
  const FakeCall& blocked = serve(advance_txn_safe_point, Fields().number(3, 45));
  const FakeCall& removal = serve(update_service_safe_point, Fields().bytes(2, "a"));
  ranges.state.service_safe_points.clear();
  ranges.give(40U);
  ranges.give(0U);
  EXPECT_EQ(blocked.messages, response_of(Fields().number(2, 30).number(3, 40)));
  EXPECT_EQ(removal.messages, response_of(Fields().number(4, 30)));
}

TEST_F(SafePointCallsTest, TheStateListsTheRequestedBarriersUnlessTheyHaveExpired) {
  const std::string local = serve(get_gc_state, Fields()).messages.at(0);
  EXPECT_EQ(at(local, {2, 5, 1}), Texts{"a"});
  EXPECT_EQ(at(local, {3}), Texts{});
  const std::string global = serve(get_gc_state, Fields().flag(3, true).flag(4, true)).messages.at(0);
  EXPECT_EQ(at(global, {2, 5}), Texts{});
  EXPECT_EQ(at(global, {3, 1, 1}), Texts{"b"});
  EXPECT_EQ(at(serve(get_key, key()).messages.at(0), {2, 5}), Texts{"30"});
}

TEST_F(SafePointCallsTest, UpdatesWaitForTheirTurnAndEndWithTheApi) {
  for (std::size_t count = 0; count < 1001; ++count) {
    serve(update_gc_safe_point, Fields());
  }
  EXPECT_EQ(ranges.numbers.size(), 1000U);
  EXPECT_FALSE(calls.back().code);
  ranges.give(1);
  loop.pass(std::chrono::milliseconds(1));
  EXPECT_EQ(ranges.numbers.size(), 1000U);
  safe_points.reset();
  EXPECT_TRUE(ranges.numbers.empty());
}

}  // namespace
}  // namespace quorate::ranges::tikv::testing
