#pragma once
// Writes the tree of stopped members as a snapshot from which ZooKeeper starts.
//
// The members' log is applied up to its end, as after a start. The members' data is not changed. For `quorate export
// zookeeper`; blocking.

#include <cstdint>
#include <span>
#include <string>

#include "base/result.h"

namespace quorate::zookeeper {

struct ExportedTree {
  std::string source;  ///< the data directory with the newest log
  std::string file;    ///< the snapshot
  std::uint64_t nodes = 0;
  std::uint64_t ephemerals = 0;
  std::uint64_t with_time_to_live = 0;
  std::uint64_t sessions = 0;
  std::int64_t zxid = 0;
  std::int64_t digest = 0;  ///< see files::digest_of()
};

/// `directories` belong to members of one cluster. Only the newest log is sure to have every acknowledged write.
/// `target`: ZooKeeper's new dataDir. ErrorCode::already_exists: it has data.
[[nodiscard]] Result<ExportedTree> export_zookeeper(std::span<const std::string> directories,
                                                    const std::string& target);

}  // namespace quorate::zookeeper
