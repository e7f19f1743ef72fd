#pragma once
// Part of core.h: hashes a replica's state for the explorer, so that replicas that behave alike have equal hashes.
// Times and pointers are left out. Writes, rounds, read numbers and request ids are counted from the oldest one still
// in use.

#include "consensus/prefix_log/core.h"

namespace quorate::consensus {

inline void add_leadership(Hasher& hasher, const Leadership& lead, WriteSeq durable) {
  for (const Progress& follower : lead.followers) {
    follower.hash_into(hasher);
  }
  hasher.add(lead.own_match);
  for (const OwnWrite& write : lead.own_writes) {
    hasher.add(write.write_seq.value() - durable.value());
    hasher.add(write.last);
  }
  hasher.add(lead.settled_membership);
  lead.hash_into(hasher, durable);
}

template <class Types>
void PrefixLogCore<Types>::hash_into(Hasher& hasher) const {
  hasher.add(config_.self);
  hasher.add(hard_.term);
  hasher.add(hard_.vote);
  log_.hash_into(hasher);
  hasher.add(verified_);
  repair_.hash_into(hasher);
  if (campaign_) {
    campaign_->votes.hash_into(hasher);
    campaign_->firm_votes.hash_into(hasher);
    const WriteSeq own_vote = campaign_->own_vote;
    hasher.add(own_vote > output_.durable() ? own_vote.value() - output_.durable().value() : 0);
  }
  if (lead_) {
    add_leadership(hasher, *lead_, output_.durable());
  }
  if (config_.may_rest || config_.campaigns_at_once) {
    hasher.add(quick_campaigns_ << 1 | (quiescence_.is_quiesced() ? 1U : 0U));
    hasher.add(lead_ ? quiescence_.pause() : 0);
  }
  hash_shared(hasher);
}

}  // namespace quorate::consensus
