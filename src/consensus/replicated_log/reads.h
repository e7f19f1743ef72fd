#pragma once
// Part of core.h: linearizable reads (thesis 6.4). ../leadership/read_index.h has the rest.

#include "consensus/replicated_log/core.h"

namespace quorate::consensus {

/// True if an entry of the current term is committed. Until then, a new leader's commit index may be stale (L-02).
template <class Types>
bool ReplicatedLogCore<Types>::has_committed_in_term() const {
  return log_.term_at(commit_) == hard_.term;
}

template <class Types>
void ReplicatedLogCore<Types>::confirm_round() {
  const auto round_of = [this](NodeId node) {
    if (node == config_.self) {
      return leader_state_->round;
    }
    const Progress* follower = find_follower(node);
    return follower == nullptr ? std::uint64_t{0} : follower->acknowledged_round;
  };
  const auto confirmed = quorum::reached_by_quorum<std::uint64_t>(voters(), round_of);
  leader_state_->confirmed_round = std::max(leader_state_->confirmed_round, confirmed);
  serve_confirmed_reads();
}

template <class Types>
void ReplicatedLogCore<Types>::request_read_index(std::uint64_t number) {
  send(leader_, ReadRequest{.term = hard_.term, .incarnation = config_.incarnation, .number = number});
}

template <class Types>
void ReplicatedLogCore<Types>::respond_to_read(const ReadQueue::Read& read, bool served) {
  send(read.from, ReadResponse{.term = hard_.term,
                               .incarnation = read.incarnation,
                               .number = read.number,
                               .index = read.index,
                               .served = served});
}

}  // namespace quorate::consensus
