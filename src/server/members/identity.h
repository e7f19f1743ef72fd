#pragma once
// Derives a node's identity (node/identity.h) from its flags and its data directory. As in etcd, an id is the first
// eight bytes of a SHA-1 hash, big-endian.

#include <string>
#include <vector>

#include "env/posix/data_directory.h"
#include "node/identity.h"
#include "server/config/options.h"

namespace quorate::server {

using node::ClusterIdentity;
using node::MemberIdentity;

/// `options` must be complete. The quorum sizes are set to majorities. Fails if two members share a peer URL.
[[nodiscard]] Result<ClusterIdentity> identify(const MemberOptions& options);

/// The identity that is stored in the data directory.
[[nodiscard]] ClusterIdentity identity_of(const posix::StoredIdentity& stored, const MemberOptions& options);

/// The part of the identity that is stored in a new data directory.
[[nodiscard]] posix::DataOrigin origin_of(const ClusterIdentity& identity);

/// "group 0: server.1 has 3, server.2 has 1; group 1: ..."; "majorities" if there are no weights.
[[nodiscard]] std::string weights_text(const ClusterIdentity& identity);

/// The name in --initial-cluster of the member with one of these URLs; empty if there is none.
[[nodiscard]] std::string name_of(const std::vector<std::string>& urls, const MemberOptions& options);

}  // namespace quorate::server
