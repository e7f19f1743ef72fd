#pragma once
// Creates the data directory of one member of a new cluster, whose tree begins as that of a ZooKeeper server.
//
// Members that import the same state begin the same cluster: see server/data/new_member.h. For `quorate import
// zookeeper`; blocking.

#include "base/ids.h"
#include "base/result.h"
#include "server/config/options.h"
#include "zookeeper/files/format/server_state.h"

namespace quorate::server {

struct ImportedMember {
  ClusterId cluster;
  NodeId member;
};

/// `member` must be completed. ErrorCode::already_exists: its data directory is not empty.
[[nodiscard]] Result<ImportedMember> import_zookeeper(const ServeOptions& member, zookeeper_data::ServerState& state);

}  // namespace quorate::server
