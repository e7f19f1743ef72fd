#pragma once
// Reads the state of a member from its data directory while no process uses it.
//
// Invariants:
//   1. Nothing in the directory is changed, and no lock is held: a node can start meanwhile.
//   2. All of the log and all files of the record store are read, and their checksums compared.
// For `quorate doctor`; blocking, with the time that it takes to read the data.

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "base/ids.h"
#include "base/result.h"
#include "env/posix/data_directory.h"
#include "node/health/report.h"

namespace quorate::server {

struct StoppedDirectory {
  std::string path;
  std::optional<posix::StoredIdentity> identity;  ///< none: see `identity_status`
  Status identity_status;                             ///< not_found: there is no identity
  bool is_empty = false;                              ///< no member has ever used it
  Status log;                                         ///< the error with which a node would refuse to start
  std::vector<std::string> log_damage;                ///< places below the durable end; other members can repair them
  EntryId last_entry;                      ///< the last entry in the first group's log; none: the log is empty
  Status records;                          ///< the record store; an error names the damaged file
  std::vector<std::string> old_records;    ///< damaged record stores that earlier starts have put aside
  std::vector<std::string> foreign_files;  ///< files that do not belong to the directory's owner
  health::DiskReport space;
};

/// Errors say why the directory cannot be examined. not_found: there is none. busy: a process uses it. io: it cannot be
/// read.
[[nodiscard]] Result<StoppedDirectory> inspect_stopped_directory(const std::string& path);

/// The groups of which the log has data, by id. None if the log is missing, or too damaged to tell.
[[nodiscard]] std::optional<std::vector<GroupId>> groups_in_log(const std::string& path);

}  // namespace quorate::server
