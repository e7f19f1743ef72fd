#pragma once
// Where the write-ahead log is: in `log/` of the data directory, or in the directory of --wal-dir, on a disk of its
// own.
//
// Invariants:
//   1. With --wal-dir, `log` is a symbolic link to that directory. So the data directory says where its log is, and a
//      start without the flag finds it too. A start with another directory is refused.
//   2. That directory has a file `owner` with the data directory's random id (its birth). So a node never takes the log
//      of another member, and never begins an empty log because a disk is not mounted.
//   3. The file is locked while the node runs, because a copy of the data directory leads to the same log.
// Used by the node when it starts. Format: docs/internals/formats/data_directory.md.

#include <cstdint>
#include <string>
#include <string_view>

#include "base/result.h"
#include "env/posix/files.h"

namespace quorate::server {

/// Folders with this prefix keep the data and the log of a member whose folder `member` was removed.
inline constexpr std::string_view kRemovedPrefix = "removed-member-";

/// Finds or creates the log's directory. Call it with the data directory locked, before other files are made there.
/// `wal_dir`: the value of --wal-dir, or empty. `birth`: DataDirectory::data_dir_id(). Returns the lock; it is not open if
/// the log is in the data directory. Each error names both directories and what to do.
[[nodiscard]] Result<posix::Descriptor> prepare_wal_directory(const std::string& data_dir, const std::string& wal_dir,
                                                                std::uint64_t data_dir_id);

/// False if `log` in the data directory is a link that does not lead to its own log. Changes nothing.
[[nodiscard]] bool has_own_wal(const std::string& data_dir, std::uint64_t data_dir_id);

/// Makes the names in a directory durable.
[[nodiscard]] Status sync_directory(const std::string& directory);

}  // namespace quorate::server
