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
  std::unique_ptr<files::ServerState> state;  ///< the state after the last transaction
  std::string snapshot;                       ///< path of the snapshot that was used; empty: only the log was replayed
  bool has_log = true;                        ///< false for a backup, which has only a snapshot
  bool is_of_ensemble = false;                ///< false for a standalone server and for a backup
  bool is_fenced = false;                     ///< Quorate has taken the directory over, and may have later writes
  std::int64_t epoch = 0;                     ///< the server's last epoch
  std::int64_t digest = 0;                    ///< see files::digest_of()
  std::optional<std::int64_t> logged_digest;  ///< ZooKeeper's digest after the last transaction
};

/// Reads the ZooKeeper data directory at `path`. `log_dir`: ZooKeeper's dataLogDir; if it is empty, the log is in
/// `path` too. Fails with `invalid` if a process still uses the directory, or if it is not a ZooKeeper data directory.
/// A `corrupt` error names the file and the offset.
[[nodiscard]] Result<ZookeeperDirectory> read_zookeeper_directory(const std::string& path, const std::string& log_dir);

/// The directory whose server ZooKeeper would elect as leader. Only that one is guaranteed to have every acknowledged
/// write.
[[nodiscard]] const ZookeeperDirectory& most_up_to_date(const std::vector<ZookeeperDirectory>& directories);
/// Fails with `corrupt` if another directory has the same zxid as `chosen` but a different tree, which means that one
/// of the two is missing a log file.
[[nodiscard]] Status check_equally_new(const ZookeeperDirectory& chosen,
                                       const std::vector<ZookeeperDirectory>& directories);
/// Fails with `invalid` if there are too few directories for a majority of the ensemble's voters. Then even the most
/// up-to-date one may lack acknowledged writes. Copies do not name their server, so this only counts different paths.
[[nodiscard]] Status check_majority(const std::vector<ZookeeperDirectory>& directories);

}  // namespace quorate::zookeeper
