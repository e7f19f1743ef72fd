#include "consensus/multipaxos/follower_progress.h"

#include <gtest/gtest.h>

namespace quorate::multipaxos {
namespace {

constexpr Window kWindow{.messages = 2, .entries = 4};

LogIndex at(std::uint64_t index) { return LogIndex(index); }

TEST(multipaxos_follower, accepts_in_any_order) {
  Follower follower(NodeId(2), at(5));
  EXPECT_EQ(follower.next_to_send(at(5)), at(5));
  follower.on_sent(at(5), at(5));
  follower.on_sent(at(6), at(7));
  EXPECT_FALSE(follower.may_send(at(8), kWindow)) << "two messages are in flight";
  EXPECT_TRUE(follower.on_accepted(at(6), at(7)));
  EXPECT_TRUE(follower.has(at(6)));
  EXPECT_FALSE(follower.has(at(5)));
  EXPECT_EQ(follower.match(), at(0));
  EXPECT_TRUE(follower.may_send(at(8), kWindow));
  EXPECT_EQ(follower.room(kWindow), 3U);
  follower.on_decided(at(4));
  EXPECT_EQ(follower.match(), at(4));
  EXPECT_TRUE(follower.on_accepted(at(5), at(5)));
  EXPECT_EQ(follower.match(), at(7));
  EXPECT_FALSE(follower.on_accepted(at(5), at(6))) << "late";
}

TEST(multipaxos_follower, a_decided_slot_is_durable_only_when_it_is_accepted_or_recorded) {
  Follower follower(NodeId(2), at(1));
  follower.on_accepted(at(1), at(2));
  follower.on_decided(at(4));
  EXPECT_EQ(follower.match(), at(4));
  EXPECT_EQ(follower.durable_match(), at(2));
  follower.durable_decided = at(3);
  EXPECT_EQ(follower.durable_match(), at(3));
  follower.on_accepted(at(6), at(7));
  EXPECT_EQ(follower.durable_match(), at(4)) << "slot 5 is missing";
}

TEST(multipaxos_follower, unsent_slots_are_sent_again) {
  Follower follower(NodeId(2), at(1));
  follower.on_sent(at(1), at(3));
  follower.on_send_dropped(at(3), at(3));
  EXPECT_EQ(follower.next_to_send(at(1)), at(3));
  EXPECT_TRUE(follower.may_send(at(3), kWindow)) << "only shortened: the link works";
  follower.on_sent(at(3), at(3));
  follower.on_send_dropped(at(3), at(3));
  EXPECT_FALSE(follower.may_send(at(3), kWindow)) << "nothing was sent: waits for an answer";
  follower.resume();
  EXPECT_TRUE(follower.may_send(at(3), kWindow));
  EXPECT_TRUE(follower.on_accepted(at(1), at(2))) << "the shortened message is acknowledged for its slots";
  EXPECT_FALSE(follower.has_in_flight());
}

TEST(multipaxos_follower, a_shortened_message_does_not_pause_the_rest_of_its_window) {
  Follower follower(NodeId(2), at(1));
  follower.on_sent(at(1), at(2));
  follower.on_sent(at(3), at(4));
  follower.on_send_dropped(at(2), at(4));
  EXPECT_TRUE(follower.may_send(at(2), kWindow));
}

TEST(multipaxos_follower, a_probe_is_due_after_two_heartbeats_without_a_response_to_the_oldest_message) {
  Follower follower(NodeId(2), at(1));
  follower.on_sent(at(1), at(2));
  follower.on_heartbeat_tick();
  EXPECT_FALSE(follower.take_stalled());
  follower.on_sent(at(3), at(3));
  follower.on_accepted(at(3), at(3));
  follower.on_heartbeat_tick();
  EXPECT_TRUE(follower.take_stalled());
  EXPECT_FALSE(follower.take_stalled());
  EXPECT_EQ(follower.next_to_send(at(1)), at(4)) << "time alone shows no loss";
}

TEST(multipaxos_follower, only_slots_that_a_probe_shows_to_be_lost_are_sent_again) {
  Follower follower(NodeId(2), at(1));
  follower.on_sent(at(1), at(2));
  follower.on_sent(at(3), at(3));
  follower.on_sent(at(4), at(4));
  follower.begin_probe(7);
  follower.on_sent(at(5), at(6));
  follower.on_accepted(at(3), at(3));
  EXPECT_TRUE(follower.end_probe());
  EXPECT_EQ(follower.next_to_send(at(1)), at(1));
  EXPECT_EQ(follower.last_to_send(at(1), at(9)), at(2)) << "slot 3 is accepted";
  follower.on_sent(at(1), at(2));
  EXPECT_EQ(follower.next_to_send(at(1)), at(4));
  EXPECT_EQ(follower.last_to_send(at(4), at(9)), at(4)) << "slot 5 is in flight";
  follower.on_sent(at(4), at(4));
  EXPECT_EQ(follower.next_to_send(at(1)), at(7));
}

TEST(multipaxos_follower, a_dropped_response_to_a_learner_does_not_repeat_accepts) {
  Follower follower(NodeId(2), at(5));
  follower.on_sent(at(5), at(6));
  follower.on_send_dropped(at(2), at(4));
  EXPECT_EQ(follower.next_to_send(at(1)), at(7));
}

TEST(multipaxos_follower, gets_no_slots_far_ahead_of_its_decided_index) {
  Follower follower(NodeId(2), at(100'000));
  EXPECT_TRUE(follower.may_send(at(100'000), kWindow)) << "it has sent nothing yet";
  follower.on_decided(at(10));
  EXPECT_FALSE(follower.may_send(at(100'000), kWindow));
  EXPECT_TRUE(follower.may_send(at(10 + Follower::kMaxAhead), kWindow));
}

TEST(multipaxos_follower, must_confirm_its_slots_again_after_a_restart) {
  Follower follower(NodeId(2), at(1));
  follower.on_accepted(at(1), at(8));
  follower.on_decided(at(6));
  follower.durable_decided = at(3);
  follower.on_restarted(at(7));
  EXPECT_EQ(follower.match(), at(3));
  EXPECT_EQ(follower.next_to_send(at(1)), at(8));
}

}  // namespace
}  // namespace quorate::multipaxos
