#include "ranges/tikv/api.h"

#include <chrono>
#include <string>
#include <variant>

#include <gtest/gtest.h>

#include "codec/field_writer.h"
#include "ranges/tikv/api_for_test.h"

namespace quorate::ranges::tikv {
namespace {

using codec::FieldWriter;
using testing::at;
using testing::FakeCall;
using testing::in_batch;
using testing::Texts;
using testing::to_range;

std::string get_request() { return to_range().bytes(2, "k").take(); }
std::string put_request() { return to_range().bytes(2, "k").bytes(3, "v").take(); }

Reply found(std::string value) {
  return {.pairs = {{.key = Buffer::copy_of("k"), .value = Buffer::adopt(std::move(value))}}};
}

class TikvApiTest : public testing::ApiTest {
 protected:
  TikvApiTest() : ApiTest(KeySpaceKind::raw) {}

  std::string put_with(const Reply& reply) {
    const FakeCall& put = store("RawPut", put_request());
    ranges.reply(reply);
    return put.messages.at(0);
  }
  template <class Operation>
  const Operation& newest() {
    return std::get<Operation>(ranges.requested.rbegin()->second.first.operation);
  }
};

TEST_F(TikvApiTest, RequestsKeepTheirMeaning) {
  store("RawScan", to_range().bytes(2, "m").number(3, 10).flag(6, true).bytes(7, "h").take());
  EXPECT_EQ(newest<Scan>().from.view(), "h");
  EXPECT_EQ(newest<Scan>().to.view(), "m");
  EXPECT_EQ(ranges.requested.begin()->second.first.version, 5U);

  const std::string pair = FieldWriter().bytes(2, "k").bytes(3, "v").take();
  const auto ttl_of_second = [&](FieldWriter& ttls) {
    store("RawBatchPut", to_range().bytes(2, pair).bytes(2, pair).number(4, 3).take() + ttls.take());
    return newest<Put>().pairs.at(1).ttl_s;
  };
  EXPECT_EQ(ttl_of_second(FieldWriter().flag(5, true)), 3U);
  EXPECT_EQ(ttl_of_second(FieldWriter().number(6, 7)), 7U);
  EXPECT_EQ(ttl_of_second(FieldWriter().bytes(6, "\x07\x08")), 8U);

  store("RawCompareAndSwap", put_request());
  EXPECT_EQ(newest<CompareAndSwap>().expected, Buffer());
  store("RawCompareAndSwap", put_request() + FieldWriter().flag(4, true).take());
  EXPECT_FALSE(newest<CompareAndSwap>().expected);
}

TEST_F(TikvApiTest, WhatIsMissingIsRefusedWithAText) {
  const auto error_of = [&](const std::string& put) { return at(store("RawPut", put).messages.at(0), {2}).at(0); };
  EXPECT_EQ(error_of(to_range(1, 2).take()), kNoApiV2);
  EXPECT_TRUE(error_of(to_range().bytes(4, "lock").take()).contains("column families"));
  EXPECT_TRUE(error_of("\x0a\x7f").contains("malformed"));
  EXPECT_EQ(store("RawScan", to_range(1, 2).take()).code, rpc::Code::invalid_argument);
  EXPECT_TRUE(call("/pdpb.PD/Tso", "").text.contains("--tikv-txn-listen"));

  const FakeCall& stream = store("BatchCommands", in_batch(1, 3, "") + in_batch(2, 19, to_range(1, 2).take()));
  loop.end_iteration();
  EXPECT_TRUE(at(stream.messages.at(0), {1, 3, 2, 3}).at(0).contains("--tikv-txn-listen"));
  EXPECT_EQ(at(stream.messages.at(0), {1, 19, 1, 1}), Texts{std::string(kNoApiV2)});
  EXPECT_FALSE(stream.code);
  EXPECT_TRUE(ranges.requested.empty());
}

TEST_F(TikvApiTest, RegionErrorsTellWhereToGo) {
  const Descriptor range = ranges.table.find("k")->descriptor;
  EXPECT_EQ(at(put_with({.code = ReplyCode::not_leader, .leader = NodeId(3)}), {1, 2, 2, 2}), Texts{"3"});
  EXPECT_EQ(at(put_with({.code = ReplyCode::version_mismatch, .ranges = {range}}), {1, 5, 1, 3}), Texts{"p"});
  EXPECT_EQ(at(put_with({.code = ReplyCode::key_not_in_range, .ranges = {range}}), {1, 4, 3}), Texts{"g"});
  EXPECT_EQ(at(put_with({.code = ReplyCode::no_replica}), {1, 3, 1}), Texts{"2"});
  EXPECT_EQ(at(store("RawGet", to_range(8).take()).messages.at(0), {1, 8, 1}), Texts{"8"});
}

TEST_F(TikvApiTest, AWriteWithAnUnknownOutcomeIsNotSentAgain) {
  const FakeCall& stream = store("BatchCommands", in_batch(1, 15, put_request()));
  ranges.reply({.code = ReplyCode::unknown});
  loop.end_iteration();
  EXPECT_EQ(at(stream.messages.at(0), {1, 15, 1}), Texts{});
  EXPECT_TRUE(at(stream.messages.at(0), {1, 15, 2}).at(0).contains("may still take effect"));
  EXPECT_FALSE(stream.code);
}

TEST_F(TikvApiTest, ASealedRangeIsAskedAgainForALimitedTime) {
  const FakeCall& put = store("RawPut", put_request());
  int attempts = 0;
  for (; !ranges.requested.empty() && attempts < 100; ++attempts) {
    ranges.reply({.code = ReplyCode::sealed});
    loop.pass(std::chrono::seconds(1));
  }
  EXPECT_GT(attempts, 10);
  EXPECT_EQ(at(put.messages.at(0), {1, 12, 1}), Texts{"2"});
}

TEST_F(TikvApiTest, OnlyANodeThatReachesMostOthersSaysThatARangeIsDown) {
  ranges.members[1].health = ranges.members[2].health = NodeView::Health::down;
  EXPECT_EQ(at(put_with({.code = ReplyCode::unavailable}), {1, 2, 1}), Texts{"2"});

  ranges.members.push_back({.id = NodeId(4)});
  ranges.members.push_back({.id = NodeId(5)});
  EXPECT_EQ(at(store("RawPut", put_request()).messages.at(0), {2}),
            Texts{"quorate: range 2 has no majority: this node cannot reach n2 and n3"});

  ranges.members[1].health = NodeView::Health::up;
  EXPECT_EQ(put_with({}), "");
}

TEST_F(TikvApiTest, AStreamRespondsOutOfOrderInOneMessage) {
  const FakeCall& stream = store("BatchCommands", in_batch(7, 13, get_request()) + in_batch(8, 13, get_request()) +
                                                      in_batch(9, 255, FieldWriter().number(1, 42).take()));
  const std::string large(100'000, 'x');
  ranges.reply(found(large));
  ranges.reply(found("small"));
  loop.end_iteration();
  ASSERT_EQ(stream.messages.size(), 1U);
  EXPECT_EQ(at(stream.messages[0], {2}), Texts{"\x09\x07\x08"});
  EXPECT_EQ(at(stream.messages[0], {1, 255, 1}), Texts{"42"});
  EXPECT_EQ(at(stream.messages[0], {1, 13, 3}), (Texts{large, "small"}));
}

TEST_F(TikvApiTest, AStreamWithManyCommandsWaitsAndLeavesNothingBehind) {
  std::string batch;
  for (std::size_t i = 0; i < BatchStreams::kMaxPending; ++i) {
    batch += in_batch(i, 13, get_request());
  }
  FakeCall& stream = store("BatchCommands", batch);
  EXPECT_TRUE(stream.is_paused);
  while (ranges.requested.size() > BatchStreams::kMaxPending / 2) {
    ranges.reply({});
  }
  ranges.reply({.code = ReplyCode::busy});
  ranges.reply({});
  loop.end_iteration();
  EXPECT_FALSE(stream.is_paused);
  api.on_call_gone(stream);
  loop.pass(std::chrono::seconds(1));
  EXPECT_TRUE(ranges.requested.empty());
  EXPECT_EQ(api.commands().pending(), 0U);
}

TEST_F(TikvApiTest, AStreamEndsOnlyAfterItsLastResponse) {
  FakeCall& broken = store("BatchCommands", in_batch(1, 15, put_request()));
  api.on_message(broken, Buffer::copy_of(in_batch(2, 15, put_request()) + FieldWriter().number(2, 3).take()));
  const FakeCall& stopped = store("BatchCommands", in_batch(1, 15, put_request()));
  api.begin_graceful_stop();
  loop.end_iteration();
  EXPECT_FALSE(broken.code || stopped.code);
  ASSERT_EQ(ranges.requested.size(), 2U);
  ranges.reply({});
  ranges.reply({});
  loop.end_iteration();
  EXPECT_EQ(broken.code, rpc::Code::invalid_argument);
  EXPECT_EQ(stopped.code, rpc::Code::unavailable);
  EXPECT_EQ(broken.messages.size() + stopped.messages.size(), 2U);
}

TEST_F(TikvApiTest, AClientThatDoesNotReadGetsNoMoreLargeResponses) {
  FakeCall& get = store("RawGet", get_request());
  get.unsent = CommandDispatcher::kMaxUnreadBytes;
  ranges.reply(found(std::string(10'000, 'x')));
  loop.pass(std::chrono::seconds(10));
  EXPECT_TRUE(get.messages.empty() && ranges.requested.empty());
  get.unsent = 0;
  loop.pass(std::chrono::seconds(1));
  ASSERT_EQ(ranges.requested.size(), 1U);
  ranges.reply(found("v"));
  EXPECT_EQ(at(get.messages.at(0), {3}), Texts{"v"});
}

class TikvAdmissionTest : public testing::ApiTest {
 protected:
  TikvAdmissionTest() : ApiTest(KeySpaceKind::raw, /*has_admission=*/true) {}
};

TEST_F(TikvAdmissionTest, ALargeReadWaitsForMemoryAndASmallOnePasses) {
  const auto allowed_bytes = [&] { return ranges.requested.begin()->second.first.read.max_reply_bytes; };
  memory.set_limit_bytes(1U << 20);
  rpc::ClientMemory::Charge others(&memory, rpc::ClientMemory::Account::responses);
  others.set(1U << 20);
  const FakeCall& large = store("RawGet", get_request());
  const FakeCall& small = store("RawGet", get_request());
  EXPECT_EQ(allowed_bytes(), admission::kSmallMessageBytes);
  ranges.reply({.code = ReplyCode::busy, .needed_bytes = 300'001});
  ranges.reply(found("v"));
  loop.pass(std::chrono::seconds(10));
  EXPECT_TRUE(small.code && !large.code && ranges.requested.empty());
  others.set(0);
  loop.pass(std::chrono::milliseconds(1));
  ASSERT_EQ(ranges.requested.size(), 1U);
  EXPECT_EQ(allowed_bytes(), 300'001U);
  EXPECT_EQ(memory.bytes(), 300'001U);
  ranges.reply(found(std::string(300'000, 'x')));
  EXPECT_EQ(large.code, rpc::Code::ok);
  EXPECT_EQ(memory.bytes(), 0U);
}

TEST_F(TikvAdmissionTest, LookupsWaitForTheRangeTableOnlyWithinTheShareOfTheirAddress) {
  const std::string unknown_range = codec::FieldWriter().number(2, 999).take();
  for (int count = 0; count < 1000; ++count) {
    ASSERT_FALSE(call("/pdpb.PD/GetRegionByID", unknown_range).code);
  }
  EXPECT_EQ(call("/pdpb.PD/GetRegionByID", unknown_range).code, rpc::Code::ok);
  client_address = "10.0.0.2:1";
  EXPECT_FALSE(call("/pdpb.PD/GetRegionByID", unknown_range).code);
}

TEST_F(TikvApiTest, AStreamWithLargeRequestsPausesWhileMemoryIsShort) {
  memory.set_limit_bytes(1U << 20);
  const FakeCall& large =
      store("BatchCommands", in_batch(1, 15, to_range().bytes(2, "k").bytes(3, std::string(500'000, 'v')).take()));
  const FakeCall& small = store("BatchCommands", in_batch(1, 15, put_request()));
  loop.end_iteration();
  EXPECT_TRUE(large.is_paused && !small.is_paused);
  ranges.reply({});
  ranges.reply({});
  loop.end_iteration();
  EXPECT_FALSE(large.is_paused);
  EXPECT_EQ(memory.bytes(), 0U);
}

TEST_F(TikvApiTest, KeysAreLimitedInACommandAndOnTheNode) {
  FieldWriter request = to_range();
  for (std::size_t i = 0; i < kMaxKeys; ++i) {
    request.bytes(2, "");
  }
  const std::string max = request.take();
  EXPECT_EQ(store("RawBatchGet", max + FieldWriter().bytes(2, "k").take()).code, rpc::Code::invalid_argument);
  while (calls.size() < 40 && !store("RawBatchGet", max).code) {
    ranges.requested.rbegin()->second.first = {};
  }
  EXPECT_EQ(at(calls.back().messages.at(0), {1, 11, 2}), Texts{"2"});
}

TEST_F(TikvApiTest, PdNamesALeaderThatIsUp) {
  const auto leader = [&] { return at(pd("GetRegion", FieldWriter().bytes(2, "k")), {3, 2}); };
  EXPECT_EQ(leader(), Texts{"1"});
  ranges.leader = NodeId(3);
  EXPECT_EQ(leader(), Texts{"3"});
  ranges.members[0].health = ranges.members[2].health = NodeView::Health::down;
  EXPECT_EQ(leader(), Texts{"2"});
}

TEST_F(TikvApiTest, PdFindsNeighboursAndWaitsForAGap) {
  EXPECT_EQ(at(pd("GetPrevRegion", FieldWriter().bytes(2, "p")), {2, 1}), Texts{"2"});
  EXPECT_EQ(at(pd("GetPrevRegion", FieldWriter().bytes(2, "a")), {2}), Texts{});
  EXPECT_EQ(at(pd("ScanRegions", FieldWriter().bytes(2, "a").bytes(4, "p")), {4, 1, 1}), (Texts{"1", "2"}));
  EXPECT_EQ(at(pd("ScanRegions", FieldWriter().number(3, 1)), {2, 1}), Texts{"1"});

  ranges.add(2, "g", "k");
  const FakeCall& scan = call("/pdpb.PD/ScanRegions", "");
  const FakeCall& node = call("/pdpb.PD/GetStore", FieldWriter().number(2, 8).take());
  loop.pass(std::chrono::milliseconds(100));
  EXPECT_FALSE(scan.code);
  ranges.add(4, "k", "p");
  loop.pass(std::chrono::seconds(2));
  EXPECT_EQ(at(scan.messages.at(0), {4, 1, 1}), (Texts{"1", "2", "4", "3"}));
  EXPECT_EQ(at(node.messages.at(0), {1, 2, 2}), Texts{"invalid store ID 8, not found"});
}

}  // namespace
}  // namespace quorate::ranges::tikv
