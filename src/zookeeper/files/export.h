#pragma once
// Exports the tree of a stopped cluster as a snapshot from which ZooKeeper can start.
//
// The whole log is applied first, as after a restart. The members' data is not changed. For `quorate export
// zookeeper`; blocking.

#include <cstdint>
#include <span>
#include <string>

#include "base/result.h"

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
};

/// Exports the tree from the most up-to-date of `directories`, which must belong to members of one cluster. Only the
/// most up-to-date log is guaranteed to have every acknowledged write. `target`: ZooKeeper's new dataDir. Fails with
/// `already_exists` if `target` contains data.
[[nodiscard]] Result<ExportedTree> export_zookeeper(std::span<const std::string> directories,
                                                    const std::string& target);

}  // namespace quorate::zookeeper
