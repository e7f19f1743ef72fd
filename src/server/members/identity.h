#pragma once
// The identities of the members. As in etcd, ids are derived from peer URLs and token, so every member computes the
// same ids from the same --initial-cluster. An id is the first eight bytes of a SHA-1 sum, big-endian. The id of the
// cluster also depends on which members begin without a vote, and on the weights of zoo.cfg. So members that disagree
// about these refuse each other.

#include <string>
#include <string_view>
#include <vector>

#include "base/ids.h"
#include "consensus/contract/entry.h"
#include "consensus/quorum/phase_sizes.h"
#include "consensus/quorum/weights.h"
#include "env/posix/data_directory.h"
#include "server/config/options.h"

namespace quorate::server {

struct MemberIdentity {
  NodeId id;
  std::string name;
  std::vector<std::string> peer_urls;
  bool votes = true;  ///< when the cluster was founded; not known of one that this node joined
};

struct ClusterIdentity {
  ClusterId cluster;
  NodeId self;
  /// Sorted by id. For a joining node: the members at the time when it asked. Names are those of --initial-cluster.
  std::vector<MemberIdentity> members;
  quorum::PhaseSizes quorum_sizes{};  ///< of the cluster; they never change
  /// The first voters of ZooKeeper's tree have these weights, from zoo.cfg. Empty: majorities decide there.
  std::vector<quorum::VoterWeight> weights{};
  bool founded = true;  ///< true: the cluster was created with exactly these members; false: this node joined it later
};

/// The members with which the cluster begins. Empty for a node that joins: it learns them from the log.
[[nodiscard]] consensus::Membership first_membership(const ClusterIdentity& identity);

/// `options` must be complete. The quorum sizes are set to majorities. Fails if two members share a peer URL.
[[nodiscard]] Result<ClusterIdentity> identify(const ServeOptions& options);

/// The identity that is stored in the data directory.
[[nodiscard]] ClusterIdentity identity_of(const env_posix::StoredIdentity& stored, const ServeOptions& options);

/// The part that a new data directory stores.
[[nodiscard]] env_posix::DataOrigin origin_of(const ClusterIdentity& identity);

/// "group 0: server.1 has 3, server.2 has 1; group 1: ..."; "majorities" if there are no weights.
[[nodiscard]] std::string weights_text(const ClusterIdentity& identity);

/// Splits "a,b" into a list.
[[nodiscard]] std::vector<std::string> split_urls(std::string_view urls);
[[nodiscard]] std::string join_urls(const std::vector<std::string>& urls);
/// The name in --initial-cluster of the member with one of these URLs; empty if there is none.
[[nodiscard]] std::string name_of(const std::vector<std::string>& urls, const ServeOptions& options);

/// An id as etcd prints it: lower-case hexadecimal without padding.
[[nodiscard]] std::string hex_id(std::uint64_t id);

}  // namespace quorate::server
