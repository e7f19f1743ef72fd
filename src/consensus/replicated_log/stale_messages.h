#pragma once
// Identifies the messages that can no longer have an effect on a replica, for the model checker (Protocol::ignores).

#include "consensus/contract/core.h"
#include "consensus/replicated_log/common_messages.h"

namespace quorate::consensus {

/// True if the message can be ignored: a response or notification from an old term, or a response to a candidate or
/// leader when this replica cannot be one in this term. Requests from an old term are not ignored, because their sender
/// must get a response. `Vote` is the type of the response to a candidate.
template <class Vote, class One>
[[nodiscard]] bool is_stale(const CoreStatus& replica, const One& message) {
  constexpr bool is_vote = is_one_of<One, Vote>;
  constexpr bool is_for_leader = is_one_of<One, AppendAccepted, AppendRejected, HeartbeatResponse>;
  constexpr bool is_for_follower = is_one_of<One, CommitNotice, ReadResponse, TimeoutNow>;
  if (message.term < replica.term) {
    return is_vote || is_for_leader || is_for_follower;
  }
  // A follower or learner can never become the leader of its current term: only a candidate of that term can, and a new
  // campaign starts a new term.
  const bool cannot_lead = replica.role == Role::follower || replica.role == Role::learner;
  if (message.term != replica.term) {
    return false;
  }
  const bool is_late_vote = is_vote && replica.role != Role::candidate;
  return is_late_vote || (is_for_leader && cannot_lead);
}

}  // namespace quorate::consensus
