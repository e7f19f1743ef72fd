#include "ranges/tikv/timestamp_streams.h"

#include <optional>

#include <gtest/gtest.h>

#include "ranges/tikv/api_for_test.h"

namespace quorate::ranges::tikv::testing {
namespace {

struct TimestampStreamsTest : ApiTest {
  TimestampStreamsTest() : ApiTest(KeySpaceKind::transactional) {}

  FakeCall& open() {
    streams->open(calls.emplace_back(*api.find("/pdpb.PD/Tso")));
    return calls.back();
  }
  static void ask(FakeCall& stream, std::uint32_t count = 1, ByteView location = "") {
    stream.owner->on_message(stream, Buffer::adopt(codec::FieldWriter().number(2, count).bytes(3, location).take()));
  }
  void give() { ranges.give(mvcc::timestamp_at(50) + kMaxTimestamps); }

  Context context{ranges, loop, loop, ClusterId(77), NodeId(1), ranges.kind};
  std::optional<TimestampStreams> streams{std::in_place, context};
};

TEST_F(TimestampStreamsTest, ARequestBeyondALimitEndsTheStream) {
  constexpr std::size_t kMaxUnread = TimestampStreams::kMaxUnreadBytes;
  const struct {
    const char* description;
    std::uint32_t count;
    const char* location;
    std::size_t unread;
    std::optional<rpc::Code> code;
  } rows[] = {
      {"at all limits", kMaxTimestamps, "global", kMaxUnread, std::nullopt},
      {"no timestamp", 0, "", 0, rpc::Code::invalid_argument},
      {"too many timestamps", kMaxTimestamps + 1, "", 0, rpc::Code::invalid_argument},
      {"local timestamps", 1, "dc1", 0, rpc::Code::unimplemented},
      {"the client does not read", 1, "", kMaxUnread + 1, rpc::Code::resource_exhausted},
  };
  for (const auto& row : rows) {
    FakeCall& stream = open();
    stream.unsent = row.unread;
    ask(stream, row.count, row.location);
    EXPECT_EQ(stream.code, row.code) << row.description;
  }
}

TEST_F(TimestampStreamsTest, IsPausedWhileTooManyRequestsWait) {
  FakeCall& stream = open();
  for (std::size_t waiting = 1; waiting <= TimestampStreams::kMaxWaiting + 1; ++waiting) {
    ask(stream);
    ASSERT_EQ(stream.is_paused, waiting >= TimestampStreams::kMaxWaiting);
  }
  give();
  EXPECT_TRUE(stream.is_paused);
  give();
  EXPECT_TRUE(!stream.is_paused && !stream.code && ranges.numbers.empty());
}

TEST_F(TimestampStreamsTest, AClosedStreamEndsAfterItsLastResponse) {
  for (const std::size_t requests : {0U, 2U}) {
    FakeCall& stream = open();
    for (std::size_t count = 0; count < requests; ++count) {
      ask(stream);
    }
    stream.owner->on_half_close(stream);
    while (!ranges.numbers.empty()) {
      give();
    }
    EXPECT_EQ(stream.messages.size(), requests);
    EXPECT_EQ(stream.code, rpc::Code::ok);
  }
}

TEST_F(TimestampStreamsTest, EndsWithAFailureOrWithTheApi) {
  ask(open());
  ranges.give(fail(ErrorCode::busy, "no leader"));
  EXPECT_EQ(calls.back().code, rpc::Code::unavailable);
  ask(open());
  streams->end_all();
  EXPECT_EQ(calls.back().code, rpc::Code::unavailable);
  ask(open());
  streams.reset();
  EXPECT_TRUE(ranges.numbers.empty());
}

}  // namespace
}  // namespace quorate::ranges::tikv::testing
