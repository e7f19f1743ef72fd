#include "node/history/sent_messages.h"

#include <gtest/gtest.h>

namespace quorate::history {
namespace {

using std::chrono::milliseconds;

class SentMessagesTest : public ::testing::Test, public env::Clock {
 protected:
  [[nodiscard]] Instant now() const override { return Instant(milliseconds(ms_)); }
  [[nodiscard]] WallTime wall() const override { return {ms_}; }

  void send(std::uint64_t to) { messages_.on_sent({.to = NodeId(to), .message = Buffer::copy_of("hello")}); }

  std::int64_t ms_ = 1000;
  SentMessages messages_{*this, [](ByteView message) { return std::string(message); }};
};

TEST_F(SentMessagesTest, nothing_is_kept_while_nobody_watches) {
  send(2);
  EXPECT_EQ(messages_.watch(0).count, 0U);
  send(2);
  const std::vector<SentMessage> kept = messages_.watch(0).messages;
  ASSERT_EQ(kept.size(), 1U);
  EXPECT_EQ(kept[0].text, "hello");
  EXPECT_EQ(kept[0].unix_ms, 1000);
  EXPECT_TRUE(messages_.watch(kept[0].number).messages.empty());
  ms_ += 6000;  // the web UI was closed
  send(2);
  EXPECT_EQ(messages_.watch(0).count, 1U);
  EXPECT_TRUE(messages_.watch(0).messages.empty());
}

TEST_F(SentMessagesTest, of_many_messages_to_a_member_some_are_kept_and_all_are_counted) {
  (void)messages_.watch(0);
  for (int i = 0; i < 100; ++i) {
    send(2);
    send(3);
    ++ms_;
  }
  const SentReport report = messages_.watch(0);
  EXPECT_EQ(report.count, 200U);
  EXPECT_EQ(report.messages.size(), 10U);
}

}  // namespace
}  // namespace quorate::history
