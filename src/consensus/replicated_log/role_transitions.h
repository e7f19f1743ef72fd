#pragma once
// The table of a replica's role changes and their causes. A replica starts as a follower, or as a learner if it has no
// vote.
//
// Invariants:
//   1. A core makes only the changes in this table (asserted in change_role()).
//   2. Tests observe every row, and no other change (raft/roles_test.cc, protocols/raft_roles_seen_test.cc).
// The diagram in ../raft/README.md is drawn from this table.

#include <algorithm>
#include <array>
#include <compare>
#include <cstdint>
#include <string_view>

#include "consensus/contract/effect.h"

namespace quorate::consensus {

enum class RoleCause : std::uint8_t {
  silence,
  suspicion,
  would_be_elected,
  would_not_be_elected,
  transferred_leadership,
  elected,
  leader_heard,
  higher_campaign,
  higher_message,
  higher_snapshot,
  no_quorum,
  no_longer_voter,
  members_changed,
  members_changed_back,
  members_of_snapshot,
};

/// The cause as text.
[[nodiscard]] constexpr std::string_view describe(RoleCause cause) {
  switch (cause) {
    case RoleCause::silence: return "no heartbeat from a leader";
    case RoleCause::suspicion: return "the leader was silent for longer than usual";
    case RoleCause::would_be_elected: return "a majority would vote for it";
    case RoleCause::would_not_be_elected: return "the others would not vote for it";
    case RoleCause::transferred_leadership: return "the leader transferred leadership";
    case RoleCause::elected: return "elected by a majority";
    case RoleCause::leader_heard: return "the leader of this term sent a message";
    case RoleCause::higher_campaign: return "another node campaigns in a higher term";
    case RoleCause::higher_message: return "a message with a higher term";
    case RoleCause::higher_snapshot: return "a snapshot of a higher term";
    case RoleCause::no_quorum: return "no majority answered within the election time-out";
    case RoleCause::no_longer_voter: return "it is no longer a voter";
    case RoleCause::members_changed: return "the membership changed";
    case RoleCause::members_changed_back: return "the membership changed back";
    case RoleCause::members_of_snapshot: return "the snapshot has another membership";
  }
  return "?";
}

struct RoleTransition {
  Role from = Role::follower;
  Role to = Role::follower;
  RoleCause cause = RoleCause::silence;
  friend constexpr auto operator<=>(const RoleTransition&, const RoleTransition&) = default;
};

/// All legal role changes. Without pre-vote, or as the sole voter, a follower becomes a candidate directly. After a
/// split vote a candidate becomes a pre-candidate again.
inline constexpr auto kRoleTransitions = [] {
  using enum Role;
  using enum RoleCause;
  return std::to_array<RoleTransition>({
      {follower, pre_candidate, silence},
      {follower, pre_candidate, suspicion},
      {follower, candidate, would_be_elected},
      {follower, candidate, transferred_leadership},
      {follower, learner, no_longer_voter},
      {follower, learner, members_changed},
      {follower, learner, members_changed_back},
      {follower, learner, members_of_snapshot},
      {pre_candidate, follower, would_not_be_elected},
      {pre_candidate, follower, leader_heard},
      {pre_candidate, follower, higher_campaign},
      {pre_candidate, follower, higher_message},
      {pre_candidate, follower, higher_snapshot},
      {pre_candidate, follower, members_of_snapshot},
      {pre_candidate, candidate, would_be_elected},
      {pre_candidate, learner, no_longer_voter},
      {pre_candidate, learner, members_of_snapshot},
      {candidate, follower, leader_heard},
      {candidate, follower, higher_campaign},
      {candidate, follower, higher_message},
      {candidate, follower, higher_snapshot},
      {candidate, follower, members_of_snapshot},
      {candidate, pre_candidate, silence},
      {candidate, leader, elected},
      {candidate, learner, no_longer_voter},
      {candidate, learner, members_of_snapshot},
      {leader, follower, higher_campaign},
      {leader, follower, higher_message},
      {leader, follower, no_quorum},
      {leader, learner, higher_campaign},
      {leader, learner, higher_message},
      {leader, learner, no_quorum},
      {leader, learner, no_longer_voter},
      {learner, follower, members_changed},
      {learner, follower, members_changed_back},
      {learner, follower, members_of_snapshot},
  });
}();

/// True if kRoleTransitions allows the change. Keeping the same role, as under a new leader, is always allowed.
[[nodiscard]] constexpr bool is_role_transition(Role from, Role to) {
  return from == to || std::ranges::any_of(kRoleTransitions,
                                           [&](const RoleTransition& one) { return one.from == from && one.to == to; });
}

}  // namespace quorate::consensus
