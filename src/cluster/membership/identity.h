#pragma once
// The identity of a node: its cluster, its own id, and the members that it knew at its first start.
//
// The ids of a new cluster are derived from the peer URLs and the token, as in etcd. So all initial members compute the
// same ids without communicating. The cluster's id also depends on the votes and weights. Initial members that disagree
// about them refuse each other.
// Values and pure functions.

#include <cstdint>
#include <functional>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "base/ids.h"
#include "consensus/contract/entry.h"
#include "consensus/quorum/phase_sizes.h"
#include "consensus/quorum/weights.h"
#include "group/host/member_url_table.h"

namespace quorate::cluster {

struct MemberIdentity {
  NodeId id;
  std::string name;  ///< the name in this node's configuration; empty if the member is not listed there
  std::vector<std::string> peer_urls;
  bool votes = true;  ///< the member was a voter at bootstrap; meaningless if this node joined later
};

struct ClusterIdentity {
  ClusterId cluster;
  NodeId self;
  /// Sorted by id. For a node that has joined: the members at the time of its join request.
  std::vector<MemberIdentity> members;
  quorum::PhaseSizes quorum_sizes{};  ///< fixed for the cluster's lifetime
  /// The weights of the initial voters, for the groups that use weights. Empty: majorities decide in all groups.
  std::vector<quorum::VoterWeight> weights{};
  /// True: the cluster was created with exactly these members; false: this node joined it later.
  bool bootstrapped = true;

  /// Returns the member with this id, or null if it is not in `members`.
  [[nodiscard]] const MemberIdentity* find(NodeId id) const;
  /// The initial members of each group. Empty for a node that has joined: it learns them from the log.
  [[nodiscard]] consensus::Membership first_membership() const;
  [[nodiscard]] std::vector<consensus::MemberUrls> member_urls() const;
};

/// A member of a new cluster, as the operator lists it.
struct BootstrapMember {
  std::string name;
  std::vector<std::string> peer_urls;
  bool votes = true;
  std::uint64_t weight_group = 0;
  std::uint32_t weight = 0;  ///< the member's voting weight; 0 if it has none
};

/// Derives an id from bytes. All members must use the same function.
using IdHash = std::uint64_t (*)(ByteView bytes);

/// The identity of the initial member `own_name`, with majority quorums. No two initial members may share a peer URL.
[[nodiscard]] ClusterIdentity bootstrapped_identity(std::span<const BootstrapMember> initial_members,
                                                    std::string_view own_name, std::string_view token, IdHash hash);

/// The name that this node's configuration has for the member at these URLs; empty if it has none.
using NameAt = std::function<std::string(const std::vector<std::string>& peer_urls)>;

/// The identity derived from the response of a running cluster. `self` is none if that cluster lacks `own_name`.
[[nodiscard]] ClusterIdentity joined_identity(const group::MembersReply& response, std::string_view own_name,
                                              const NameAt& name_at);

/// Formats the weights as "group 0: server.1 has 3, server.2 has 1; group 1: ...", or "majorities" if there are none.
[[nodiscard]] std::string weights_text(const ClusterIdentity& identity);

}  // namespace quorate::cluster
