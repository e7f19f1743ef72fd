#pragma once
// Part of core.h: hashes a replica's state for the model checker, so that replicas that behave alike have equal hashes.
// Times and pointers are omitted. The numbers of writes, rounds, reads and requests are hashed relative to the oldest
// one still in use.

#include "consensus/replicated_log/core.h"

namespace quorate::consensus {

inline void add_leadership(Hasher& hasher, const Leadership& leader_state, WriteSeq durable) {
  for (const Progress& follower : leader_state.followers) {
    follower.hash_into(hasher);
  }
  hasher.add(leader_state.own_match);
  for (const OwnWrite& write : leader_state.own_writes) {
    hasher.add(write.write_seq.value() - durable.value());
    hasher.add(write.last);
  }
  hasher.add(leader_state.settled_membership);
  leader_state.hash_into(hasher, durable);
}

template <class Types>
void ReplicatedLogCore<Types>::hash_into(Hasher& hasher) const {
  hasher.add(config_.self);
  hasher.add(hard_.term);
  hasher.add(hard_.vote);
  log_.hash_into(hasher);
  hasher.add(verified_);
  hasher.add(leader_commit_ > commit_ || uncertain_tail_ || repair_.is_damaged() ? leader_commit_ : LogIndex());
  repair_.hash_into(hasher);
  if (campaign_) {
    campaign_->votes.hash_into(hasher);
    campaign_->unconditional_votes.hash_into(hasher);
    const WriteSeq own_vote = campaign_->own_vote;
    hasher.add(own_vote > output_.durable() ? own_vote.value() - output_.durable().value() : 0);
  }
  if (leader_state_) {
    add_leadership(hasher, *leader_state_, output_.durable());
  }
  if (config_.may_quiesce || config_.campaigns_at_once) {
    hasher.add(quick_campaigns_ << 2 | (quiescence_.has_excused_leader() ? 2U : 0U) |
               (quiescence_.is_quiesced() ? 1U : 0U));
    hasher.add(leader_state_ ? quiescence_.pause() : 0);
  }
  hash_shared(hasher);
}

}  // namespace quorate::consensus
