#include "node/health/election_log.h"

#include <gtest/gtest.h>

namespace quorate::health {
namespace {

using consensus::Role;

/// The log of n1, which follows n2 in term 4.
class ElectionLogTest : public ::testing::Test {
 protected:
  using Causes = std::vector<ElectionCause>;

  ElectionLogTest() {
    link_.instance.incarnation = Incarnation(1);
    follow(2, 4);
  }

  void change(const consensus::RoleChanged& change) { log_.on_role_changed(now_, change, {&link_, 1}); }
  void follow(std::uint64_t leader, std::uint64_t term) { change({.term = Term(term), .leader = NodeId(leader)}); }
  void campaign() { change({.to = Role::pre_candidate, .term = Term(4)}); }
  void lead(std::uint64_t term) { change({.to = Role::leader, .term = Term(term), .leader = NodeId(1)}); }
  void take_over() {
    change({.to = Role::candidate, .term = Term(5), .is_transfer = true});
    lead(5);
  }
  void tick(ElectionLog::Reading reading = {}) {
    now_ += std::chrono::seconds(1) + reading.lateness;
    reading.links = {&link_, 1};
    log_.observe(now_, reading);
  }
  void wait(int seconds) {
    for (int i = 0; i < seconds; ++i) {
      tick();
    }
  }
  [[nodiscard]] Causes causes() const {
    Causes causes;
    for (const Election& election : log_.recent(now_)) {
      causes.push_back(election.cause);
    }
    return causes;
  }

  Instant now_{std::chrono::hours(1)};
  peer::LinkStatus link_{.node = NodeId(2), .up = true};
  ElectionLog log_{NodeId(1), std::chrono::seconds(1)};
};

TEST_F(ElectionLogTest, an_election_is_recorded_once_it_has_a_winner_and_is_forgotten_later) {
  link_.up = false;
  campaign();
  EXPECT_EQ(causes(), Causes{});
  wait(2);
  follow(3, 5);
  const Election expected{Term(4), NodeId(2), ElectionCause::link_silent, std::chrono::seconds(2)};
  EXPECT_EQ(log_.recent(now_), std::vector{expected});
  now_ += ElectionLog::kMemory;
  EXPECT_EQ(causes(), Causes{});
}

TEST_F(ElectionLogTest, a_campaign_after_which_the_leader_stays_is_no_election) {
  campaign();
  follow(2, 4);
  EXPECT_EQ(causes(), Causes{});
}

TEST_F(ElectionLogTest, a_voter_that_noticed_nothing_reports_nothing) {
  change({.term = Term(5)});
  follow(3, 5);
  EXPECT_EQ(causes(), Causes{});
}

TEST_F(ElectionLogTest, a_timeout_on_a_working_link_is_not_blamed_on_the_link) {
  campaign();
  lead(5);
  EXPECT_EQ(causes(), Causes{ElectionCause::no_heartbeats});
}

TEST_F(ElectionLogTest, a_closed_connection_becomes_a_restart_if_a_new_process_returns) {
  link_.up = false;
  ++link_.closed_connections;
  tick();
  campaign();
  lead(5);
  wait(60);
  EXPECT_EQ(causes(), Causes{ElectionCause::connection_closed});
  link_.up = true;
  link_.instance.incarnation = Incarnation(2);
  tick();
  EXPECT_EQ(causes(), Causes{ElectionCause::restarted});
}

TEST_F(ElectionLogTest, neither_an_earlier_reconnection_nor_a_later_restart_explains_a_silence) {
  ++link_.closed_connections;
  tick();
  change({.to = Role::pre_candidate, .term = Term(4), .is_suspicion = true});
  lead(5);
  wait(5);
  link_.instance.incarnation = Incarnation(2);
  tick();
  EXPECT_EQ(causes(), Causes{ElectionCause::link_silent});
}

TEST_F(ElectionLogTest, a_leader_that_steps_down_has_lost_its_quorum_unless_it_prepares_again) {
  take_over();
  change({.from = Role::leader, .term = Term(5)});
  lead(6);
  change({.from = Role::leader, .term = Term(6)});
  change({.to = Role::candidate, .term = Term(7), .is_transfer = true});
  lead(7);
  EXPECT_EQ(causes(), (Causes{ElectionCause::transfer, ElectionCause::quorum_lost, ElectionCause::transfer}));
}

TEST_F(ElectionLogTest, a_leader_learns_of_its_successor_after_its_pause) {
  take_over();
  tick({.lateness = std::chrono::seconds(3)});
  follow(2, 6);
  tick();
  EXPECT_EQ(causes(), (Causes{ElectionCause::transfer, ElectionCause::loop_stalled}));
}

TEST_F(ElectionLogTest, a_stall_of_the_disk_is_known_when_it_ends) {
  take_over();
  follow(2, 6);
  wait(10);
  tick({.longest_sync = std::chrono::seconds(2)});
  EXPECT_EQ(causes(), Causes{ElectionCause::transfer}) << "this stall began after the election";
  tick({.longest_sync = std::chrono::seconds(13)});
  EXPECT_EQ(causes(), (Causes{ElectionCause::transfer, ElectionCause::disk_stalled}));
}

}  // namespace
}  // namespace quorate::health
