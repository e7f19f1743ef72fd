#pragma once
// The data of a stopped ZooKeeper server: the newest intact snapshot, and the transactions after it. The directory may
// also hold a backup, which is a snapshot without a log.
//
// Reading never changes the directory. For `quorate import zookeeper`; blocking.

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "base/result.h"
#include "zookeeper/files/format/server_state.h"

namespace quorate::zookeeper {

struct ZookeeperDirectory {
  std::string path;                           ///< as the user specified it
  std::unique_ptr<files::ServerState> state;  ///< after the last transaction
  std::string snapshot;                       ///< the snapshot's file; empty: the log has everything
  bool has_log = true;                        ///< false: a backup
  std::uint64_t transactions = 0;             ///< how many follow the snapshot
  std::int64_t epoch = 0;                     ///< the server's last epoch
  std::int64_t digest = 0;                    ///< see files::digest_of()
  std::optional<std::int64_t> logged_digest;  ///< ZooKeeper's digest after the last transaction
};

/// `log_dir`: ZooKeeper's dataLogDir; if it is empty, the log is in the directory itself. Fails with `invalid` if a
/// process still uses the directory, or if it is not a ZooKeeper data directory. A `corrupt` error names the file and
/// the offset.
[[nodiscard]] Result<ZookeeperDirectory> read_zookeeper_directory(const std::string& path, const std::string& log_dir);

/// The directory whose server ZooKeeper would elect as leader. Only that one is guaranteed to have every acknowledged
/// write.
[[nodiscard]] const ZookeeperDirectory& most_up_to_date(const std::vector<ZookeeperDirectory>& directories);
/// Fails with `corrupt` if another directory has the same zxid as `chosen` but a different tree. One of them then lacks
/// a log file.
[[nodiscard]] Status check_equally_new(const ZookeeperDirectory& chosen,
                                       const std::vector<ZookeeperDirectory>& directories);

}  // namespace quorate::zookeeper
