#pragma once
// Locates the write-ahead log (WAL): `log/` in the data directory, or the --wal-dir directory, usually on a separate
// disk.
//
// Invariants:
//   1. With --wal-dir, `log` is a symbolic link to that directory, so a later start finds the WAL even without the
//      flag. A start with a different directory is rejected.
//   2. That directory has a file `owner` that contains the data directory id. A node therefore never uses another
//      member's WAL, and never starts an empty WAL because a disk is not mounted.
//   3. The file is locked while the node runs, because a copy of the data directory links to the same WAL.
// Used at startup. Format: docs/internals/formats/data_directory.md.

#include <cstdint>
#include <string>
#include <string_view>

#include "base/result.h"
#include "env/posix/files.h"

namespace quorate::server {

/// Prefix of the directories that preserve a member's data and WAL after its `member` directory was removed.
inline constexpr std::string_view kRemovedPrefix = "removed-member-";

/// Finds or creates the WAL directory. Call it with the data directory locked, before creating other files there.
/// `wal_dir`: the value of --wal-dir, or empty. `data_dir_id`: DataDirectory::data_dir_id(). Returns the lock, which is
/// not open if the WAL is in the data directory. Each error names both directories and the remedy.
[[nodiscard]] Result<posix::Descriptor> prepare_wal_directory(const std::string& data_dir, const std::string& wal_dir,
                                                              std::uint64_t data_dir_id);

/// Fails where prepare_wal_directory() would refuse. Read-only. `data_dir_id` is 0 for a new data directory.
[[nodiscard]] Status check_wal_directory(const std::string& data_dir, const std::string& wal_dir,
                                         std::uint64_t data_dir_id);

/// True unless `data_dir`/log is a symlink whose target is not this data directory's WAL. Read-only.
[[nodiscard]] bool has_own_wal(const std::string& data_dir, std::uint64_t data_dir_id);

}  // namespace quorate::server
