#include "service/serving/serving_state.h"

#include <algorithm>
#include <array>
#include <chrono>
#include <map>
#include <vector>

#include <gtest/gtest.h>

#include "service/serving/group_progress.h"

namespace quorate::service::serving_state_test {
namespace {

using namespace std::chrono_literals;
using Phase = ServingState::Phase;
using Clients = group::ReplicaProgress::Clients;

constexpr Duration kTick = 250ms;

struct Member {
  ServingState state{Instant(), 1s, 3s};
  std::uint64_t applied = 0;
  std::uint64_t entries_per_tick = 1'000'000;
  std::uint64_t entries_behind = 0;  ///< a steady lag
  bool is_up = true;
  Obstacle obstacle = Obstacle::none;
};

/// Three members with the server's defaults. The group commits ten entries per tick.
class Serving : public testing::Test {
 protected:
  Serving() {
    for (Member& member : members) {
      member.state.on_caught_up({}, now);
    }
    pass(10s);
  }

  void pass(Duration time) {
    for (const Instant end = now + time; now < end;) {
      now = now + kTick;
      committed += 10;
      for (Member& one : members) {
        one.applied = std::clamp(committed - one.entries_behind, one.applied, one.applied + one.entries_per_tick);
      }
      for (std::size_t i = 0; i < members.size(); ++i) {
        tick(i);
      }
    }
  }

  void tick(std::size_t self) {
    std::map<NodeId, group::ReplicaProgress> peers;
    for (std::size_t i = 0; i < members.size(); ++i) {
      if (const Member& peer = members[i]; i != self && peer.is_up) {
        const Clients clients = peer.state.is_serving() ? Clients::served : Clients::sent_away;
        peers[NodeId(i + 1)] = {{}, LogIndex(peer.applied), peer.state.has_caught_up() ? clients : Clients::none};
      }
    }
    ServingFacts facts = compare_progress(NodeId(self + 1), LogIndex(members[self].applied), voters, peers);
    facts.obstacle = members[self].obstacle;
    members[self].state.on_tick(facts, now);
  }

  /// Returns how long it takes, or a minute.
  Duration time_until(const Member& member, Phase phase) {
    const Instant began = now;
    while (member.state.phase() != phase && now - began < 1min) {
      pass(kTick);
    }
    return now - began;
  }
  void fall_behind(Member& member) {
    member.entries_per_tick = 0;
    time_until(member, Phase::behind);
  }
  Duration time_to_return(Member& member) {
    member.entries_per_tick = Member().entries_per_tick;
    return time_until(member, Phase::serving) - kTick;
  }
  void restart(Member& member) { member = {.state = ServingState(now, 1s, 3s), .entries_per_tick = 0}; }

  Instant now;
  std::uint64_t committed = 0;
  consensus::Membership voters{.voters = {NodeId(1), NodeId(2), NodeId(3)}};
  std::array<Member, 3> members;
  Member& a = members[0];
  Member& b = members[1];
  Member& c = members[2];
};

TEST_F(Serving, AFrozenMemberSendsItsClientsAwayAndReturnsByItself) {
  a.entries_per_tick = 0;
  a.obstacle = Obstacle::full_disk;
  EXPECT_EQ(time_until(a, Phase::behind), 3s + kTick);
  EXPECT_TRUE(a.state.sends_clients_away(now));
  EXPECT_TRUE(a.state.is_far_behind(now));
  EXPECT_FALSE(a.state.holds_new_clients(now)) << "an operator must get in";
  EXPECT_EQ(a.state.catch_up_state(), Outcome::ok);
  EXPECT_EQ(a.state.reason(), "it is behind the other members: its disk is full, so it takes no entries");
  EXPECT_EQ(time_until(a, Phase::on_probation), 1min);
  EXPECT_EQ(time_to_return(a), 2s);
  EXPECT_EQ(a.state.reason(), "");
}

TEST_F(Serving, AMemberBehindASaturatedLinkKeepsItsClientsForLonger) {
  a.entries_per_tick = 0;
  a.obstacle = Obstacle::slow_link;
  EXPECT_EQ(time_until(a, Phase::behind), 12s + kTick);
  EXPECT_EQ(a.state.reason(), "it is behind the other members: its link from the leader is saturated");
}

TEST_F(Serving, ASteadyLagBelowTheLimitChangesNothing) {
  a.entries_behind = 100;
  EXPECT_EQ(time_until(a, Phase::behind), 1min);
  fall_behind(a);
  EXPECT_EQ(time_to_return(a), 1min - kTick);
}

TEST_F(Serving, APauseOfTheProcessIsNoLag) {
  a.entries_per_tick = 0;
  pass(kTick);
  now = now + 1h;
  pass(kTick);
  EXPECT_TRUE(a.state.is_serving());
}

TEST_F(Serving, TheProbationGrowsWithEachRelapse) {
  for (const Duration probation : {2s, 4s, 8s, 15s, 15s}) {
    fall_behind(a);
    EXPECT_EQ(time_to_return(a), probation);
  }
  pass(1min);
  fall_behind(a);
  EXPECT_EQ(time_to_return(a), 2s);
}

TEST_F(Serving, ALagDuringTheProbationEndsIt) {
  fall_behind(a);
  a.applied = committed + 10;
  pass(kTick);
  EXPECT_TRUE(a.state.sends_clients_away(now));
  EXPECT_FALSE(a.state.is_far_behind(now));
  EXPECT_EQ(time_until(a, Phase::behind), 1s);
}

TEST_F(Serving, AMemberThatIsNeededHasNoProbation) {
  fall_behind(a);
  b.is_up = false;
  EXPECT_EQ(time_until(a, Phase::serving), 1min) << "the third member has newer data";
  EXPECT_EQ(time_to_return(a), 0s);
}

TEST_F(Serving, UnderOverloadMostMembersStay) {
  std::array<std::uint64_t, 3> speeds = {0, 3, 8};
  do {
    for (std::size_t i = 0; i < members.size(); ++i) {
      members[i].entries_per_tick = speeds[i];
    }
    for (int i = 0; i < 100; ++i) {
      pass(kTick);
      ASSERT_GE(std::ranges::count_if(members, &ServingState::is_serving, &Member::state), 2);
    }
  } while (std::ranges::next_permutation(speeds).found);
}

TEST_F(Serving, AStartingPeerDoesNotExcuseALag) {
  restart(b);
  a.entries_per_tick = 0;
  EXPECT_EQ(time_until(a, Phase::behind), 3s + kTick);
}

TEST_F(Serving, WithoutAQuorumAMemberKeepsItsClients) {
  a.entries_per_tick = 0;
  pass(2s);
  voters.voters.insert(voters.voters.end(), {NodeId(4), NodeId(5)});
  b.is_up = false;
  EXPECT_EQ(time_until(a, Phase::behind), 1min);
}

TEST_F(Serving, AMemberThatIsLeftAloneServesWhatItHas) {
  fall_behind(a);
  b.is_up = c.is_up = false;
  EXPECT_EQ(time_until(a, Phase::serving), 3s) << "and a short loss of its links changes nothing";
}

TEST_F(Serving, AnEntryThatTheOthersHaveLostIsNotMissed) {
  fall_behind(a);
  b.applied = c.applied = committed = a.applied;
  b.entries_per_tick = c.entries_per_tick = 0;
  EXPECT_EQ(time_until(a, Phase::on_probation), kTick);
}

TEST_F(Serving, AnOldReadIndexDoesNotAdmitClients) {
  restart(a);
  a.state.on_leader_changed(true, now);
  const std::uint64_t read_index = committed;
  pass(4s);
  EXPECT_FALSE(a.state.is_far_behind(now));
  pass(52s);
  EXPECT_TRUE(a.state.is_far_behind(now));
  a.applied = read_index;
  a.state.on_caught_up(LogIndex(read_index), now);
  EXPECT_EQ(a.state.phase(), Phase::behind);
  EXPECT_TRUE(a.state.holds_new_clients(now));
  EXPECT_FALSE(a.state.holds_new_clients(now + 5s));
  EXPECT_EQ(time_to_return(a), 0s);
}

TEST_F(Serving, AStartingMemberHoldsClientsUnlessItHasNoLeaderForLong) {
  restart(a);
  now = now + 100s;
  pass(5s);
  EXPECT_TRUE(a.state.holds_new_clients(now)) << "the time to open the store does not count";
  pass(kTick);
  EXPECT_FALSE(a.state.holds_new_clients(now));
  EXPECT_FALSE(a.state.sends_clients_away(now));
  a.state.on_leader_changed(true, now);
  pass(100s);
  EXPECT_TRUE(a.state.holds_new_clients(now));
  a.state.on_leader_changed(false, now);
  EXPECT_TRUE(a.state.holds_new_clients(now)) << "an election during the catch-up";
  a.state.on_caught_up(LogIndex(committed), now);
  EXPECT_TRUE(a.state.is_serving());
  EXPECT_FALSE(a.state.holds_new_clients(now));
}

TEST_F(Serving, AMemberThatStartsWithAFullDiskSaysSo) {
  restart(a);
  a.obstacle = Obstacle::full_disk;
  a.state.on_leader_changed(true, now);
  pass(5s);
  EXPECT_FALSE(a.state.holds_new_clients(now));
  EXPECT_TRUE(a.state.sends_clients_away(now));
  EXPECT_EQ(a.state.reason(), "it is still catching up: its disk is full, so it takes no entries");
}

TEST_F(Serving, ASmallSteadyLagOnlyDelaysAStart) {
  a = {.state = ServingState(now, 1s, 3s), .entries_behind = 60};
  pass(2s);
  a.state.on_caught_up(LogIndex(a.applied), now);
  EXPECT_EQ(time_until(a, Phase::serving), 5s);
}

TEST_F(Serving, AQuarantinedMemberMakesNobodyWait) {
  restart(a);
  a.obstacle = Obstacle::quarantine;
  pass(kTick);
  a.state.on_leader_changed(true, now);
  a.state.on_caught_up(LogIndex(committed), now);
  EXPECT_EQ(a.state.phase(), Phase::quarantined);
  EXPECT_TRUE(a.state.sends_clients_away(now));
  EXPECT_FALSE(a.state.holds_new_clients(now));
  EXPECT_LE(a.state.waits_until(), now);
}

}  // namespace
}  // namespace quorate::service::serving_state_test
