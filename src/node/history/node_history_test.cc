#include "node/history/node_history.h"

#include <gtest/gtest.h>

namespace quorate::history {
namespace {

using consensus::Role;
using std::chrono::milliseconds;
using std::chrono::seconds;

constexpr NodeId kSelf(1);
constexpr NodeId kOther(2);

class NodeHistoryTest : public ::testing::Test, public env::Clock {
 protected:
  [[nodiscard]] Instant now() const override { return Instant(seconds(second_)); }
  [[nodiscard]] WallTime wall() const override { return {second_ * 1000}; }

  std::string texts() const {
    std::string all;
    for (const Event& event : history_.events()) {
      all += event.text + (event.times > 1 ? " x" + std::to_string(event.times) : "") + "\n";
    }
    return all;
  }

  std::int64_t second_ = 0;
  NodeHistory history_{*this};
};

TEST_F(NodeHistoryTest, an_election_is_told_with_its_cause) {
  history_.on_role_changed({Role::follower, Role::follower, Term(4), kOther, "the leader sent a message"}, "n2");
  second_ = 9;
  history_.on_role_changed({Role::follower, Role::pre_candidate, Term(4), NodeId(), "no heartbeat"}, "");
  history_.on_role_changed({Role::pre_candidate, Role::candidate, Term(5), NodeId(), "it would win"}, "");
  history_.on_role_changed({Role::candidate, Role::leader, Term(5), kSelf, "elected"}, "n1");
  EXPECT_EQ(texts(), "follows n2 in term 4\nasks for votes: no heartbeat\nleads in term 5: no heartbeat\n");
  EXPECT_EQ(history_.leadership().leader, kSelf);
  EXPECT_EQ(history_.leadership().since_ms, 9000);
  EXPECT_EQ(history_.leadership().cause, "no heartbeat");
  history_.on_role_changed({Role::leader, Role::follower, Term(6), NodeId(), "a higher term"}, "");
  EXPECT_TRUE(history_.leadership().leader.is_none());
  EXPECT_TRUE(texts().ends_with("no longer leads: a higher term\n"));
}

TEST_F(NodeHistoryTest, an_election_after_the_end_of_the_leaders_link_has_that_cause) {
  history_.on_role_changed({Role::follower, Role::follower, Term(4), kOther, "the leader sent a message"}, "n2");
  history_.on_peer_down(kOther);
  history_.on_role_changed({Role::follower, Role::candidate, Term(5), NodeId(), "no heartbeat"}, "");
  history_.on_role_changed({Role::candidate, Role::leader, Term(5), kSelf, "elected"}, "n1");
  EXPECT_EQ(history_.leadership().cause, "the connection to the leader ended");
}

TEST_F(NodeHistoryTest, a_node_that_asks_for_votes_in_vain_keeps_its_other_events) {
  history_.add(EventKind::start, "started");
  for (int i = 0; i < 1000; ++i) {
    history_.on_role_changed({Role::follower, Role::pre_candidate, Term(4), NodeId(), "no heartbeat"}, "");
    history_.on_role_changed({Role::pre_candidate, Role::follower, Term(4), NodeId(), "no votes"}, "");
  }
  EXPECT_EQ(texts(), "started\nasks for votes: no heartbeat x1000\n");
}

TEST_F(NodeHistoryTest, a_sample_has_means_and_the_longest_times) {
  Reading reading;
  for (; second_ <= 20; ++second_) {
    reading.syncs += 4;
    reading.sync_time += milliseconds(8);
    reading.longest_sync = milliseconds(second_ == 3 ? 70 : 5);
    reading.commit = LogIndex(100 + static_cast<std::uint64_t>(second_));
    reading.round_trips = {{kOther, milliseconds(second_ == 14 ? 9 : 1)}};
    history_.observe(reading);
  }
  ASSERT_EQ(history_.samples().size(), 2U);
  const Sample& first = history_.samples()[0];
  EXPECT_EQ(first.unix_ms, 10'000);
  EXPECT_EQ(first.mean_sync, milliseconds(2));
  EXPECT_EQ(first.longest_sync, milliseconds(70));
  EXPECT_EQ(first.committed, 10U);
  EXPECT_EQ(first.round_trips.front().time, milliseconds(1));
  EXPECT_EQ(history_.samples()[1].longest_sync, milliseconds(5));
  EXPECT_EQ(history_.samples()[1].round_trips.front().time, milliseconds(9));
}

TEST_F(NodeHistoryTest, memory_is_bounded) {
  for (; second_ < 5000; ++second_) {
    history_.observe({.syncs = 1});
    history_.add(EventKind::condition, std::to_string(second_));
  }
  EXPECT_EQ(history_.samples().size(), NodeHistory::kMaxSamples);
  EXPECT_EQ(history_.events().size(), NodeHistory::kMaxEvents);
  EXPECT_EQ(history_.events().back().text, "4999");
}

}  // namespace
}  // namespace quorate::history
