#include "group/lineage/diverged_peers.h"

#include <algorithm>

#include "base/assert.h"
#include "codec/crc32c.h"
#include "consensus/contract/membership_codec.h"
#include "consensus/quorum/quorum.h"
#include "net/peer/known_incarnations.h"

namespace quorate::group {

std::uint32_t checksum_of_voters(consensus::Membership members) {
  members.learners.clear();
  return codec::crc32c(consensus::encode_membership(members).view());
}

void DivergedPeers::on_refused(NodeId node, const peer::Refusal& refusal) {
  QUORATE_ASSERT(refusal.has_divergence(), "the refusal is about the history", node);
  peers_[node].refusal = refusal;
}

void DivergedPeers::on_refused_by(NodeId node, const peer::Refusal& refusal) {
  QUORATE_ASSERT(refusal.has_divergence(), "the refusal is about the history", node);
  Peer& found = peers_[node];
  found.refusal = refusal;
  found.state = Confirmed();
}

/// A peer in another state has had a link, so it is never unknown again: the mesh keeps the link, or knows of its
/// removal.
bool DivergedPeers::on_unknown_member(NodeId node, const peer::Refusal& refusal, bool is_voter, Instant now) {
  if (peers_.size() >= peer::KnownIncarnations::kMaxNodes) {
    return false;
  }
  Peer& found = peers_.try_emplace(node, Peer{refusal, UnknownMember()}).first->second;
  if (auto* const unknown = std::get_if<UnknownMember>(&found.state)) {
    *unknown = {is_voter, now};
  }
  return true;
}

void DivergedPeers::on_quorum_claim(NodeId node, peer::QuorumClaim claim, std::optional<peer::QuorumClaim> own,
                                    const consensus::Membership& members) {
  bool& wins = peers_.at(node).has_winning_claim;
  const auto may_join_this_side = [this](NodeId voter) { return !contains(voter); };
  if (claim.voters == checksum_of_voters(members)) {
    // The refusals decide. Both sides can have a quorum of the same voters only if the fork is in another group.
    wins = false;
  } else if (own) {
    wins = claim > *own;
  } else {
    // A prover may still be waiting for the rest of its side, or for its election.
    wins = claim.is_intact || !quorum::has_quorum({members.voters, {}, members.weights}, may_join_this_side);
  }
}

void DivergedPeers::forget_unknown_members(Instant heard_before) {
  std::erase_if(peers_, [heard_before](const auto& one) {
    const auto* const unknown = std::get_if<UnknownMember>(&one.second.state);
    return unknown != nullptr && unknown->heard_at < heard_before;
  });
}

std::vector<NodeId> DivergedPeers::nodes() const {
  std::vector<NodeId> all;
  for (const auto& one : peers_) {
    all.push_back(one.first);
  }
  return all;
}

bool DivergedPeers::has_confirmed_fork(NodeId node) const {
  return contains(node) && refusal_of(node).code == peer::RefusalCode::forked &&
         !std::holds_alternative<Unconfirmed>(peers_.at(node).state);
}

bool DivergedPeers::is_unknown_member(NodeId node) const {
  return std::holds_alternative<UnknownMember>(peers_.at(node).state);
}

bool DivergedPeers::is_outvoted_by(NodeId node, const consensus::Membership& members) const {
  const auto has_forked = [this](NodeId voter) { return has_confirmed_fork(voter); };
  if (peers_.at(node).has_winning_claim || quorum::has_quorum({members.voters, {}, members.weights}, has_forked)) {
    return true;
  }
  // If the cluster has grown in the lost time, this node need not wait for a claim.
  const auto unknown_voters = std::ranges::count_if(peers_, [](const auto& one) {
    const auto* const unknown = std::get_if<UnknownMember>(&one.second.state);
    return unknown != nullptr && unknown->is_voter;
  });
  const auto forked_voters = std::ranges::count_if(members.voters, has_forked);
  const auto own_side = std::ssize(members.voters) - forked_voters;
  return is_unknown_member(node) && unknown_voters > 0 && forked_voters + unknown_voters > own_side;
}

}  // namespace quorate::group
