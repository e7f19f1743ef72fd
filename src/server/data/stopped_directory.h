#pragma once
// Inspects the data directory of a stopped member.
//
// Invariants:
//   1. Nothing in the directory is changed, and no lock is held, so a node can start concurrently.
//   2. The whole WAL and all record store files are read, and their checksums verified.
// Used by `quorate doctor`. Blocks for as long as it takes to read the data.

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "base/ids.h"
#include "base/result.h"
#include "env/posix/data_directory.h"
#include "node/health/report.h"
#include "wal/log.h"

namespace quorate::server {

struct StoppedDirectory {
  std::string path;
  std::optional<posix::StoredIdentity> identity;  ///< if unset, see `identity_status`
  Status identity_status;                         ///< not_found: there is no identity
  bool is_empty = false;                          ///< no member has ever used the directory
  bool is_quarantined = false;                    ///< and no rejoin was requested
  Status log;                                     ///< an error if the log would prevent a node from starting
  std::vector<std::string> log_damage;            ///< damage in the synced part of the log; peers can repair it
  EntryId last_entry;                             ///< the last entry in the first group's log; none: the log is empty
  Status records;                                 ///< the record store's status; an error names the damaged file
  std::vector<std::string> old_records;           ///< damaged record stores that earlier starts quarantined
  std::vector<std::string> foreign_files;         ///< files owned by a different user than the directory
  health::DiskReport space;
};

/// Inspects the data directory of a stopped node. Fails with not_found if it does not exist, busy if a process is using
/// it, and io if it is unreadable.
[[nodiscard]] Result<StoppedDirectory> inspect_stopped_directory(const std::string& path);

/// Runs WAL recovery as at startup, without writing.
[[nodiscard]] Result<wal::Recovery> recover_dry_run(const std::string& path);

/// The groups that have data in the WAL, sorted by id. Returns nullopt if the WAL is missing or too damaged to tell.
[[nodiscard]] std::optional<std::vector<GroupId>> groups_in_log(const std::string& path);

}  // namespace quorate::server
