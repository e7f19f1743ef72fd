#pragma once
// Log entries and memberships: the types that cores, storage and state machines share.

#include <cstdint>
#include <string>
#include <vector>

#include "base/bytes.h"
#include "base/ids.h"
#include "consensus/quorum/weights.h"

namespace quorate::consensus {

enum class EntryKind : std::uint8_t {
  noop = 0,           ///< appended by a new leader, or to fill a gap; state machines never see it
  command = 1,        ///< the payload is a command for the state machine
  configuration = 2,  ///< payload is an encoded Configuration
};

/// One entry with its payload. A core never reads the payload of a command.
struct Entry {
  EntryId id;
  EntryKind kind = EntryKind::noop;
  Buffer payload;

  friend bool operator==(const Entry&, const Entry&) = default;
};

/// The members of a group. During a joint change both voter sets must agree (thesis 4.3). Vectors are sorted and have
/// no duplicates.
struct Membership {
  std::vector<NodeId> voters;
  std::vector<NodeId> outgoing_voters;  ///< the old voters during a joint change; otherwise empty
  std::vector<NodeId> learners;
  /// Every voter has a weight, or the list is empty and majorities decide. The weights of non-voters have no effect.
  /// Only for protocols with CoreFactory::supports_weights.
  std::vector<quorum::VoterWeight> weights{};

  [[nodiscard]] bool is_joint() const { return !outgoing_voters.empty(); }
  [[nodiscard]] bool is_voter(NodeId node) const;
  [[nodiscard]] bool contains(NodeId node) const;
  /// Every node that gets entries: voters of both sets and learners; sorted, without duplicates.
  [[nodiscard]] std::vector<NodeId> all_nodes() const;

  friend bool operator==(const Membership&, const Membership&) = default;
};

/// The URLs of a member. They are stored in configuration entries, but a core never interprets them.
struct MemberUrls {
  NodeId node;
  std::string urls;        ///< comma-separated, as the frontends display them
  bool will_vote = false;  ///< true for a learner that the leader will promote to a voter once it has caught up

  friend bool operator==(const MemberUrls&, const MemberUrls&) = default;
};

/// The content of an entry of kind configuration.
struct Configuration {
  Membership membership;
  std::vector<MemberUrls> member_urls;  ///< sorted by node; the URLs of all members after the change, or empty

  friend bool operator==(const Configuration&, const Configuration&) = default;
};

}  // namespace quorate::consensus
