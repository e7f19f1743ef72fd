#pragma once
// Exports the tree of a stopped cluster as a snapshot from which ZooKeeper can start.
//
// The whole log is applied first, as after a restart. The members' data is not changed. For `quorate export
// zookeeper`; blocking.

#include <cstdint>
#include <string>

#include "base/result.h"
#include "server/data/stopped_cluster.h"

namespace quorate::zookeeper {

struct ExportedTree {
  std::string source;  ///< the data directory with the most up-to-date log
  std::string file;    ///< the snapshot
  std::uint64_t nodes = 0;
  std::uint64_t ephemerals = 0;
  std::uint64_t with_time_to_live = 0;
  std::uint64_t sessions = 0;
  std::int64_t zxid = 0;
  std::int64_t digest = 0;  ///< see files::digest_of()
  Status has_all_writes{};  ///< an error only if lost writes are accepted
};

struct ExportOptions {
  std::string target;  ///< ZooKeeper's new dataDir
  bool accepts_lost_writes = false;
  bool accepts_ttl_nodes = false;  ///< ZooKeeper deletes them, unless it has extendedTypesEnabled=true
};

/// Exports the tree from the member with the most up-to-date log. Fails with `already_exists` if the target contains
/// data, and with `invalid` if data could be lost that `options` do not accept.
[[nodiscard]] Result<ExportedTree> export_zookeeper(server::StoppedCluster& cluster, const ExportOptions& options);

}  // namespace quorate::zookeeper
