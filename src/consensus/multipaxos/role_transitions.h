#pragma once
// The causes of role changes, with their texts.

#include <cstdint>
#include <string_view>

namespace quorate::multipaxos {

enum class RoleCause : std::uint8_t {
  silence,
  suspicion,
  would_be_elected,
  would_not_be_elected,
  transferred_leadership,
  promised,
  leader_heard,
  higher_prepare,
  higher_message,
  no_quorum,
  no_longer_voter,
  members_changed,
};

[[nodiscard]] constexpr std::string_view describe(RoleCause cause) {
  switch (cause) {
    case RoleCause::silence: return "no heartbeat from a leader";
    case RoleCause::suspicion: return "the leader was silent for longer than usual";
    case RoleCause::would_be_elected: return "enough acceptors would promise";
    case RoleCause::would_not_be_elected: return "the others would not promise";
    case RoleCause::transferred_leadership: return "the leader transferred leadership";
    case RoleCause::promised: return "enough acceptors have promised";
    case RoleCause::leader_heard: return "the leader of this ballot sent a message";
    case RoleCause::higher_prepare: return "another node prepares a higher ballot";
    case RoleCause::higher_message: return "a message with a higher ballot";
    case RoleCause::no_quorum: return "too few answered within the election time-out";
    case RoleCause::no_longer_voter: return "it is no longer a voter";
    case RoleCause::members_changed: return "the membership changed";
  }
  return "?";
}

}  // namespace quorate::multipaxos
