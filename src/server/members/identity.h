#pragma once
// Derives a node's identity (cluster/membership/identity.h) from its flags and its data directory. As in etcd, an id is
// the first eight bytes of a SHA-1 hash, big-endian.

#include <string>
#include <vector>

#include "cluster/membership/identity.h"
#include "consensus/contract/protocol.h"
#include "env/posix/data_directory.h"
#include "server/config/options.h"

namespace quorate::server {

using cluster::ClusterIdentity;
using cluster::MemberIdentity;

/// Derives the identity of an initial member from `options`, which must have passed complete_options(). The quorum
/// sizes are set to majorities. Fails if two members share a peer URL.
[[nodiscard]] Result<ClusterIdentity> identify(const MemberOptions& options);

/// The identity for a new cluster that contains this member. Ids and quorum sizes follow from `options`, which must
/// have passed complete_options().
[[nodiscard]] Result<ClusterIdentity> bootstrap_cluster(const MemberOptions& options,
                                                        const consensus::Protocol& protocol);

/// The identity that is stored in the data directory.
[[nodiscard]] ClusterIdentity identity_of(const posix::StoredIdentity& stored, const MemberOptions& options);

/// The part of the identity that is stored in a new data directory.
[[nodiscard]] posix::DataOrigin origin_of(const ClusterIdentity& identity);

/// The name in --initial-cluster of the member with one of these URLs; empty if there is none.
[[nodiscard]] std::string name_of(const std::vector<std::string>& urls, const MemberOptions& options);

/// Like name_of(), but it also matches a host name with its address, and the reverse. Blocking.
[[nodiscard]] std::string resolve_name(const std::vector<std::string>& urls, const MemberOptions& options);

}  // namespace quorate::server
