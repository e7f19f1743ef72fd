#include "consensus/replicated_log/progress.h"

#include <gtest/gtest.h>

namespace quorate::consensus {
namespace {

constexpr Window kWindow{.messages = 2, .entries = 5};

/// A follower that has accepted its first probe, with match index 3.
Progress replicating() {
  Progress progress(NodeId(2), LogIndex(4));
  progress.on_sent(LogIndex(4));
  progress.on_accepted(LogIndex(3));
  return progress;
}

TEST(progress, probes_one_append_at_a_time) {
  Progress progress(NodeId(2), LogIndex(4));
  EXPECT_EQ(progress.mode(), Progress::Mode::probe);
  EXPECT_TRUE(progress.may_send(kWindow));
  progress.on_sent(LogIndex(6));
  EXPECT_FALSE(progress.may_send(kWindow));
  EXPECT_EQ(progress.next(), LogIndex(4));
  progress.resume();
  progress.on_reconnected(LogIndex(6));
  EXPECT_FALSE(progress.may_send(kWindow)) << "its entries may still be in flight";
  progress.on_accepted(LogIndex(2));
  EXPECT_FALSE(progress.may_send(kWindow)) << "the response to an earlier append";
}

TEST(progress, a_heartbeat_that_overtakes_a_probe_does_not_repeat_its_entries) {
  Progress progress(NodeId(2), LogIndex(4));
  progress.on_sent(LogIndex(6));
  progress.on_send_dropped(LogIndex(6));
  progress.on_sent(LogIndex(3));
  EXPECT_FALSE(progress.on_buffered(LogIndex(3)));
  EXPECT_FALSE(progress.may_send(kWindow));
  EXPECT_TRUE(progress.on_buffered(LogIndex(5)));
  EXPECT_EQ(progress.next(), LogIndex(6));
}

TEST(progress, a_heartbeat_ends_a_probe_that_has_no_entries_in_flight) {
  Progress empty(NodeId(2), LogIndex(4));
  empty.on_sent(LogIndex(3));
  Progress dropped(NodeId(2), LogIndex(4));
  dropped.on_sent(LogIndex(6));
  dropped.on_send_dropped(LogIndex(4));
  for (Progress* const progress : {&empty, &dropped}) {
    EXPECT_TRUE(progress->on_buffered(LogIndex(3)));
    EXPECT_TRUE(progress->may_send(kWindow));
  }
}

TEST(progress, is_blocked_after_three_reconnections_without_progress) {
  Progress progress = replicating();
  progress.on_sent(LogIndex(5));
  for (int i = 0; i < 3; ++i) {
    EXPECT_FALSE(progress.is_blocked());
    progress.on_reconnected(LogIndex(5));
    progress.on_accepted(LogIndex(3));
  }
  EXPECT_TRUE(progress.is_blocked());
  progress.on_accepted(LogIndex(4));
  EXPECT_FALSE(progress.is_blocked());
}

TEST(progress, a_response_opens_the_window) {
  Progress progress(NodeId(2), LogIndex(4));
  progress.on_sent(LogIndex(6));
  EXPECT_TRUE(progress.on_accepted(LogIndex(6)));
  EXPECT_EQ(progress.mode(), Progress::Mode::replicate);
  EXPECT_EQ(progress.match(), LogIndex(6));
  EXPECT_EQ(progress.next(), LogIndex(7));
}

TEST(progress, the_window_counts_messages_and_entries) {
  Progress progress = replicating();
  EXPECT_EQ(progress.room(kWindow), 5U);
  progress.on_sent(LogIndex(5));
  EXPECT_EQ(progress.room(kWindow), 3U);
  EXPECT_TRUE(progress.may_send(kWindow));
  progress.on_sent(LogIndex(6));
  EXPECT_FALSE(progress.may_send(kWindow)) << "two messages";
  progress.on_accepted(LogIndex(5));
  EXPECT_TRUE(progress.may_send(kWindow));
  progress.on_sent(LogIndex(10));
  EXPECT_FALSE(progress.may_send(kWindow)) << "five entries";
  progress.on_accepted(LogIndex(10));
  EXPECT_FALSE(progress.has_in_flight());
}

TEST(progress, match_never_falls) {
  Progress progress = replicating();
  progress.on_sent(LogIndex(5));
  EXPECT_TRUE(progress.on_accepted(LogIndex(5)));
  EXPECT_FALSE(progress.on_accepted(LogIndex(4)));
  EXPECT_EQ(progress.match(), LogIndex(5));
}

TEST(progress, knows_late_rejections) {
  Progress progress = replicating();
  progress.on_sent(LogIndex(5));
  EXPECT_FALSE(progress.is_current(LogIndex(3))) << "known to be there";
  EXPECT_TRUE(progress.is_current(LogIndex(4)));
  EXPECT_FALSE(progress.is_current(LogIndex(6))) << "not sent since";
  progress.probe_from(LogIndex(4));
  EXPECT_FALSE(progress.is_current(LogIndex(4))) << "of an earlier probe";
  EXPECT_FALSE(progress.is_current(LogIndex(3)));
  progress.on_restarted();
  EXPECT_EQ(progress.match(), LogIndex());
  EXPECT_EQ(progress.next(), LogIndex(4));
  EXPECT_TRUE(progress.is_current(LogIndex(3)));
}

TEST(progress, continues_at_once_after_a_shortened_append) {
  Progress progress = replicating();
  progress.on_sent(LogIndex(8));
  progress.on_send_dropped(LogIndex(6));
  EXPECT_EQ(progress.next(), LogIndex(6));
  EXPECT_TRUE(progress.may_send(kWindow));
  progress.on_accepted(LogIndex(5));
  EXPECT_FALSE(progress.has_in_flight());
}

TEST(progress, waits_when_a_whole_append_was_not_sent) {
  Progress progress = replicating();
  progress.on_sent(LogIndex(5));
  progress.on_sent(LogIndex(8));
  progress.on_send_dropped(LogIndex(6));
  EXPECT_EQ(progress.next(), LogIndex(6));
  EXPECT_FALSE(progress.may_send(kWindow));
  EXPECT_TRUE(progress.has_in_flight());
  progress.on_accepted(LogIndex(5));
  EXPECT_TRUE(progress.may_send(kWindow));
}

TEST(progress, ignores_drops_of_acknowledged_entries) {
  Progress progress = replicating();
  progress.on_send_dropped(LogIndex(3));
  progress.on_send_dropped(LogIndex(4));
  EXPECT_EQ(progress.next(), LogIndex(4));
  EXPECT_TRUE(progress.may_send(kWindow));
}

TEST(progress, notices_silence_after_two_heartbeats) {
  Progress progress = replicating();
  progress.on_sent(LogIndex(5));
  progress.on_heartbeat_tick();
  EXPECT_FALSE(progress.take_stalled());
  progress.on_heartbeat_tick();
  EXPECT_TRUE(progress.take_stalled());
  EXPECT_FALSE(progress.take_stalled());
  progress.on_accepted(LogIndex(4));
  progress.on_heartbeat_tick();
  EXPECT_FALSE(progress.take_stalled()) << "it moved";
}

}  // namespace
}  // namespace quorate::consensus
