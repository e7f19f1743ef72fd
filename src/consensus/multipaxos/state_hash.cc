// Hashes a replica's state for the model checker, so that replicas that behave alike have equal hashes. Times and
// pointers are omitted. Writes, rounds, read numbers and request ids are counted from the oldest one still in use.

#include "consensus/multipaxos/core.h"

namespace quorate::multipaxos {
namespace {

using consensus::Membership;

void add_membership(Hasher& hasher, const Membership& membership) {
  for (const auto* nodes : {&membership.voters, &membership.outgoing_voters, &membership.learners}) {
    hasher.add(nodes->size());
    for (const NodeId node : *nodes) {
      hasher.add(node);
    }
  }
}

void add_campaign(Hasher& hasher, const Campaign& campaign, WriteSeq durable) {
  hasher.add(campaign.ballot);
  campaign.tally.hash_into(hasher);
  campaign.unconditional_tally.hash_into(hasher);
  hasher.add(campaign.first);
  hasher.add(campaign.own_promise > durable ? campaign.own_promise.value() - durable.value() : 0);
  hasher.add(std::uint64_t{campaign.by_transfer});
  for (const PromiseProgress& acceptor : campaign.acceptors) {
    hasher.add(acceptor.node);
    hasher.add((acceptor.has_reported ? 1U : 0U) | (acceptor.conditional ? 2U : 0U));
    hasher.add(acceptor.decided);
    hasher.add(acceptor.last);
    hasher.add(acceptor.probe);
    hasher.add(acceptor.stall.hash());
    acceptor.reported.hash_into(hasher);
  }
  for (const auto& [slot, found] : campaign.found) {
    hasher.add(slot);
    hasher.add(found.accepted);
    hasher.add(found.entry.id.term);
    hasher.add(static_cast<std::uint64_t>(found.entry.kind));
    hasher.add(found.entry.payload.view());  // across different runs, the same slot and term may hold different values
  }
}

void add_leadership(Hasher& hasher, const Leadership& leader_state, WriteSeq durable) {
  hasher.add(leader_state.first);
  hasher.add(leader_state.last);
  hasher.add(leader_state.own_from);
  hasher.add(leader_state.change.value_or(LogIndex()));
  hasher.add(leader_state.waiting.size());
  for (const consensus::Proposal& proposal : leader_state.waiting) {
    hasher.add(proposal.payload.view());
  }
  for (const Follower& follower : leader_state.followers) {
    follower.hash_into(hasher);
  }
  leader_state.own_accepted.hash_into(hasher);
  for (const OwnWrite& write : leader_state.own_writes) {
    hasher.add(write.write_seq.value() - durable.value());
    hasher.add(write.first);
    hasher.add(write.last);
  }
  leader_state.hash_into(hasher, durable);
}

}  // namespace

void MultiPaxosCore::hash_into(Hasher& hasher) const {
  const auto add_write = [&](WriteSeq write_seq) {
    hasher.add(write_seq > output_.durable() ? write_seq.value() - output_.durable().value() : 0);
  };
  hasher.add(config_.self);
  hasher.add(state_.promised);
  hasher.add(state_.proposer);
  log_.hash_into(hasher);
  for (const auto& [slot, change] : changes_) {
    hasher.add(slot);
    hasher.add(change.term);
    add_membership(hasher, change.configuration.membership);
  }
  hasher.add(durable_decided_);
  hasher.add(written_decided_);
  for (const DecidedWrite& note : decided_writes_) {
    add_write(note.write_seq);
    hasher.add(note.decided);
  }
  hasher.add(static_cast<std::uint64_t>(loss_.kind));
  hasher.add(loss_.end.index);
  hasher.add(loss_.end.term);
  for (const LogIndex index : {chosen_, watermark_, idle_at_}) {
    hasher.add(index);
  }
  if (learning_) {
    hasher.add(learning_->from);
    hasher.add(learning_->target);
    hasher.add(learning_->requested);
    hasher.add(learning_->chosen_at_tick);
    hasher.add(learning_->probe);
  }
  hasher.add(last_probe_);
  for (const NodeId node : snapshots_to_) {
    hasher.add(node);
  }
  if (campaign_) {
    add_campaign(hasher, *campaign_, output_.durable());
  }
  if (leader_state_) {
    add_leadership(hasher, *leader_state_, output_.durable());
  }
  hash_shared(hasher);
}

}  // namespace quorate::multipaxos
