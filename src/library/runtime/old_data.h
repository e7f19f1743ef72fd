#pragma once
// Checks the other members before the data directory of an earlier release is migrated (src/migration). Blocking.

#include "base/result.h"
#include "cluster/membership/identity.h"
#include "quorate/options.h"

namespace quorate::library {

/// Does nothing unless the directory needs a migration. Fails with ErrorCode::invalid if another member runs an
/// unsupported release. Members that are down are not awaited, because one thread may open several nodes in turn.
[[nodiscard]] Status check_peers_before_migration(const v1::Options& options, const cluster::ClusterIdentity& identity);

}  // namespace quorate::library
