#pragma once
// The peers that have another history than this node, or are quarantined. It decides whether they outvote this node.
//
// Invariant: a peer counts against this node only once it knows of the fork. Otherwise it could go on waiting for this
// node after this node has stopped.
// A value, which is not stored: the handshakes after a restart fill it again. README.md has the diagram.

#include <cstdint>
#include <map>
#include <optional>
#include <variant>
#include <vector>

#include "consensus/contract/entry.h"
#include "env/clock.h"
#include "net/peer/handshake.h"

namespace quorate::group {

/// See peer::QuorumClaim::voters.
[[nodiscard]] std::uint32_t checksum_of_voters(consensus::Membership members);

class DivergedPeers {
 public:
  /// Called when this node refuses the peer.
  void on_refused(NodeId node, const peer::Refusal& refusal);
  /// Called when the peer refuses this node.
  void on_refused_by(NodeId node, const peer::Refusal& refusal);
  /// Called for each connection of a node that is a member only in its own history. Returns false if the table is full.
  [[nodiscard]] bool on_unknown_member(NodeId node, const peer::Refusal& refusal, bool is_voter, Instant now);
  /// Called for each claim of `node`, which must be in the table. `own` is this node's claim against it, and `members`
  /// are those of its first group.
  void on_quorum_claim(NodeId node, peer::QuorumClaim claim, std::optional<peer::QuorumClaim> own,
                       const consensus::Membership& members);
  void forget(NodeId node) { peers_.erase(node); }
  void forget_unknown_members(Instant heard_before);

  [[nodiscard]] bool empty() const { return peers_.empty(); }
  [[nodiscard]] bool contains(NodeId node) const { return peers_.contains(node); }
  [[nodiscard]] std::vector<NodeId> nodes() const;
  /// True if `node` has forked, and knows it.
  [[nodiscard]] bool has_confirmed_fork(NodeId node) const;

  // These need a `node` that is in the table.

  [[nodiscard]] const peer::Refusal& refusal_of(NodeId node) const { return peers_.at(node).refusal; }
  [[nodiscard]] bool is_unknown_member(NodeId node) const;
  /// True if this node must give up its history for that of `node`. `members` are those of a group on this node.
  [[nodiscard]] bool is_outvoted_by(NodeId node, const consensus::Membership& members) const;

 private:
  /// Only this node has refused the peer.
  struct Unconfirmed {};
  /// The peer has refused this node.
  struct Confirmed {};
  /// The peer was added to the cluster in the time that this disk has lost.
  struct UnknownMember {
    bool is_voter = false;
    Instant heard_at{};
  };
  struct Peer {
    peer::Refusal refusal;
    std::variant<Unconfirmed, Confirmed, UnknownMember> state;
    bool has_winning_claim = false;
  };

  std::map<NodeId, Peer> peers_;
};

}  // namespace quorate::group
