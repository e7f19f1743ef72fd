#pragma once
// Creates the data directory of one member of a new cluster, with the tree imported from a ZooKeeper server.
//
// Members that import the same state bootstrap the same cluster: see server/members/new_member.h. For `quorate import
// zookeeper`; blocking.

#include <functional>
#include <string>

#include "base/ids.h"
#include "base/result.h"
#include "group/state_machine/record_sink.h"
#include "server/config/options.h"
#include "zookeeper/files/format/server_state.h"

namespace quorate::zookeeper {

struct ImportedMember {
  ClusterId cluster;
  NodeId member;
};

struct ImportTarget {
  const server::MemberOptions& member;  ///< with all defaults filled in
  std::string consensus;                ///< the tree's consensus protocol; empty: the default
  /// Writes the empty state of the membership group.
  std::function<Status(group::RecordSink&)> write_first_group;
};

/// Creates the member's data directory from `state`. Fails with `already_exists` if the directory is not empty.
[[nodiscard]] Result<ImportedMember> import_zookeeper(const ImportTarget& target, files::ServerState& state);

}  // namespace quorate::zookeeper
