#pragma once
// Decides what a service with sessions offers to new clients: everything, only reads, or nothing, and then why.
//
// Values and a pure function.

#include <cstdint>

namespace quorate::service {

enum class ServingMode : std::uint8_t {
  serving,
  read_only,
  lacks_votes,
  behind,
  untrusted_state,
  awaiting_leader,
};

struct ServingModeFacts {
  bool lacks_votes = false;  ///< see NodeGroups
  bool has_leader = false;
  bool is_current = false;           ///< ServingState::is_serving()
  bool sends_clients_away = false;   ///< see ServingState
  bool has_untrusted_state = false;  ///< see group::Replica
  /// The time without a leader is longer than a start or an ordinary election.
  bool is_leader_overdue = false;
};

[[nodiscard]] constexpr ServingMode serving_mode_of(const ServingModeFacts& facts) {
  if (facts.lacks_votes) {
    return ServingMode::lacks_votes;
  }
  if (facts.has_leader) {
    return facts.is_current ? ServingMode::serving : ServingMode::behind;
  }
  if (facts.has_untrusted_state) {
    return ServingMode::untrusted_state;
  }
  if (facts.sends_clients_away) {
    return ServingMode::behind;
  }
  return facts.is_leader_overdue ? ServingMode::read_only : ServingMode::awaiting_leader;
}

}  // namespace quorate::service
