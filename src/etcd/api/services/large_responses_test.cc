// Range responses that are built while they are sent: one message for the client, one chunk at a time for the server.

#include "etcd/api/services/large_responses.h"

#include "etcd/api/server/api_fixture_for_test.h"

namespace quorate::etcd {
namespace {

/// Returns a response's bytes in chunks. The test can make it wait before each chunk.
class FakeScan final : public group::StreamedReply {
 public:
  explicit FakeScan(std::string body) : body_(std::move(body)) {}
  std::uint64_t size_bytes() const override { return body_.size(); }
  std::uint64_t held_bytes() const override { return held; }
  group::WorkStatus read(Buffer& chunk, Callback<> ready) override {
    if (waits) {
      waiting = ready;
      return group::WorkStatus::pending;
    }
    chunk = Buffer::copy_of(body_.substr(given, chunk_bytes));
    given += chunk.size();
    return group::WorkStatus::done;
  }
  bool is_lost() const override { return lost; }

  std::uint64_t held = 0;
  std::size_t given = 0;
  std::size_t chunk_bytes = 600'000;
  bool waits = false;
  bool lost = false;
  Callback<> waiting;

 private:
  std::string body_;
};

class LargeResponsesTest : public ApiTest {
 protected:
  LargeResponsesTest() {
    for (int i = 0; i < 40; ++i) {
      expected.add_kvs()->set_value(std::string(100'000, static_cast<char>('a' + i % 26)));
    }
    expected.set_count(40);
    scan = std::make_shared<FakeScan>(expected.SerializeAsString());
  }
  std::int32_t send_request() { return unary("/etcdserverpb.KV/Range", pb::RangeRequest()); }
  void respond_with_walk() { respond(0, {.revision = 9, .term = Term(3), .body = {}, .streamed_reply = scan}); }

  pb::RangeResponse expected;
  std::shared_ptr<FakeScan> scan;
};

TEST_F(LargeResponsesTest, a_client_gets_one_message) {
  const std::int32_t stream = send_request();
  scan->waits = true;
  respond_with_walk();
  EXPECT_EQ(scan->given, 0U);
  scan->waits = false;
  scan->waiting();
  run();
  pb::RangeResponse got = message<pb::RangeResponse>(stream);
  EXPECT_EQ(got.header().revision(), 9);
  got.clear_header();
  EXPECT_EQ(got.SerializeAsString(), expected.SerializeAsString());
  EXPECT_EQ(response(stream).status(), "0");
  EXPECT_EQ(scan.use_count(), 1);
}

TEST_F(LargeResponsesTest, a_range_stream_sends_each_piece_as_a_message) {
  scan->chunk_bytes = 6 * (expected.ByteSizeLong() / 40);  // whole pairs
  pb::RangeRequest request;
  request.set_key("a");
  const std::int32_t stream = unary("/etcdserverpb.KV/RangeStream", request);
  respond_with_walk();
  EXPECT_EQ(response(stream).status(), "0");
  ASSERT_EQ(response(stream).messages.size(), 7U);
  pb::RangeResponse merged;
  for (std::size_t i = 0; i < 7; ++i) {
    const auto part = message<pb::RangeStreamResponse>(stream, i).range_response();
    EXPECT_EQ(part.has_header(), i == 6);
    EXPECT_EQ(part.count(), i == 6 ? 40 : 0);
    merged.MergeFrom(part);
  }
  EXPECT_EQ(merged.header().revision(), 9);
  merged.clear_header();
  EXPECT_EQ(merged.SerializeAsString(), expected.SerializeAsString());
}

TEST_F(LargeResponsesTest, an_unfinished_response_resets_the_stream) {
  const std::int32_t stream = send_request();
  scan->waits = true;
  respond_with_walk();
  scan->waits = false;
  scan->lost = true;
  scan->waiting();
  run();
  EXPECT_TRUE(response(stream).is_closed);
  EXPECT_NE(response(stream).error, 0U);
  EXPECT_EQ(scan.use_count(), 1);
}

TEST_F(LargeResponsesTest, a_client_that_reads_nothing_is_waited_for_and_then_given_up) {
  wire->client.reads_data = false;
  send_request();
  respond_with_walk();
  EXPECT_LT(scan->given, 1'000'000U) << "one piece waits in memory, not the whole response";
  time.pass(LargeResponses::kStallTimeout);
  run();
  EXPECT_EQ(scan.use_count(), 1);
}

TEST_F(LargeResponsesTest, an_unread_response_in_memory_fails_only_when_others_wait) {
  constexpr auto kAccount = rpc::ClientMemory::Account::reserved;
  wire->client.reads_data = false;
  send_request();
  scan->held = memory.share_bytes(kAccount);
  respond_with_walk();
  EXPECT_EQ(memory.bytes(kAccount), scan->held);
  time.pass(LargeResponses::kStallCheck);
  time.pass(LargeResponses::kStallCheck);
  EXPECT_GT(scan.use_count(), 1);
  struct Other {
    void on_room(std::uint64_t) {}
  } other;
  rpc::ClientMemory::Waiter waiter(&memory, kAccount, Callback<>::to<&Other::on_room>(&other));
  ASSERT_FALSE(waiter.has_room());
  time.pass(LargeResponses::kStallCheck);
  EXPECT_EQ(scan.use_count(), 1);
  EXPECT_EQ(memory.bytes(kAccount), 0U);
}

TEST_F(LargeResponsesTest, no_chunk_is_built_while_memory_is_short) {
  rpc::ClientMemory::Charge others(&memory, rpc::ClientMemory::Account::responses);
  const std::int32_t stream = send_request();
  others.set(memory.limit_bytes());
  respond_with_walk();
  time.pass(2 * LargeResponses::kStallTimeout);
  EXPECT_EQ(scan->given, 0U);
  others.set(0);
  time.pass(std::chrono::seconds(1));
  run();
  EXPECT_EQ(response(stream).status(), "0");
}

TEST_F(LargeResponsesTest, a_client_that_disconnects_ends_the_walk) {
  const std::int32_t stream = send_request();
  scan->waits = true;
  respond_with_walk();
  EXPECT_GT(scan.use_count(), 1);
  wire->client.reset(stream);
  run();
  EXPECT_EQ(scan.use_count(), 1);
}

// The client reads two large responses over a slow connection. A new event is preceded only by the bytes that the
// socket has already accepted.
TEST_F(LargeResponsesTest, a_watch_event_goes_before_the_rest_of_large_responses) {
  const nghttp2_settings_entry large_window = {NGHTTP2_SETTINGS_INITIAL_WINDOW_SIZE, 10'000'000};
  nghttp2_submit_settings(wire->client.session(), NGHTTP2_FLAG_NONE, &large_window, 1);
  nghttp2_session_set_local_window_size(wire->client.session(), NGHTTP2_FLAG_NONE, 0, 100'000'000);
  const std::int32_t watch = wire->client.open("/etcdserverpb.Watch/Watch");
  pb::WatchRequest create;
  create.mutable_create_request()->set_key("k");
  wire->client.send(watch, create.SerializeAsString());
  run();
  send_request();
  send_request();
  wire->output.holds_back = true;
  respond_with_walk();
  const auto other = std::make_shared<FakeScan>(expected.SerializeAsString());
  respond(1, {.revision = 9, .term = Term(3), .body = {}, .streamed_reply = other});
  const WatchEvent event{.encoded = Buffer::copy_of("an event")};
  const testing::FakeHub::Watcher& watcher = service.hub.watchers.at(0);
  watcher.sink->on_events(watcher.id, 10, {&event, 1});
  EXPECT_EQ(wire->output.bytes.find("an event"), std::string::npos);
  wire->output.bytes.clear();  // the socket takes them
  wire->flush();
  EXPECT_LT(wire->output.bytes.find("an event"), 17'000U) << "behind one frame that had begun";
  EXPECT_GT(wire->output.bytes.size(), 200'000U) << "and then the answers go on";
}

}  // namespace
}  // namespace quorate::etcd
