#include "consensus/quorum/tally.h"

#include <algorithm>

namespace quorate::quorum {
namespace {

auto find_vote(const std::vector<Tally::Entry>& votes, NodeId node) {
  return std::ranges::lower_bound(votes, node, {}, &Tally::Entry::node);
}

}  // namespace

bool Tally::record(NodeId node, bool granted) {
  const auto at = find_vote(votes_, node);
  if (at != votes_.end() && at->node == node) {
    return false;
  }
  votes_.insert(at, Entry{node, granted});
  return true;
}

void Tally::hash_into(Hasher& hasher) const {
  hasher.add(votes_.size());
  for (const auto& [node, granted] : votes_) {
    hasher.add(node);
    hasher.add(std::uint64_t{granted});
  }
}

Vote Tally::vote_of(NodeId node) const {
  const auto at = find_vote(votes_, node);
  if (at == votes_.end() || at->node != node) {
    return Vote::none;
  }
  return at->granted ? Vote::granted : Vote::rejected;
}

Outcome Tally::outcome(const Voters& voters) const {
  return outcome_of(voters, [this](NodeId node) { return vote_of(node); });
}

bool Tally::is_unanimous(const Voters& voters) const {
  const auto granted = [this](NodeId node) { return vote_of(node) == Vote::granted; };
  return !voters.incoming.empty() && std::ranges::all_of(voters.incoming, granted) &&
         std::ranges::all_of(voters.outgoing, granted);
}

}  // namespace quorate::quorum
