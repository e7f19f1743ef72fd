#pragma once
// Chooses the running member from which `quorate snapshot save` downloads. It may also be a member of etcd. Blocking.

#include <memory>
#include <string>
#include <vector>

#include "net/client/rpc_client.h"

namespace quorate::backup_cli {

struct SnapshotSource {
  /// The download must use this connection, because a load balancer may lead the next one to another member.
  std::unique_ptr<client::RpcClient> connection;
  Status has_all_writes;                ///< an error only if lost writes are accepted
  std::vector<std::string> services{};  ///< all that the member runs; empty if it does not say
};

/// Returns the first member that proves, with a quorum, that it has applied every acknowledged write. If there is none,
/// fails, or with `accepts_lost_writes` returns the one that has applied the most.
[[nodiscard]] Result<SnapshotSource> choose_snapshot_source(const std::vector<std::string>& endpoints,
                                                            const client::Security& security, bool accepts_lost_writes);

}  // namespace quorate::backup_cli
