#pragma once
// A backup: the records of a snapshot in one checksummed file, at a real path.
//
// Format: docs/internals/formats/library.md. The functions block.

#include <atomic>
#include <cstdint>
#include <filesystem>

#include "base/ids.h"
#include "base/result.h"
#include "env/files.h"
#include "env/record_store.h"
#include "library/state/file_config.h"

namespace quorate::library {

class GroupFiles;
class SnapshotReader;

/// Writes `snapshot` to a new backup file, which gets its final name only when it is complete and durable.
[[nodiscard]] Status write_backup(SnapshotReader& snapshot, const std::filesystem::path& backup,
                                  const GroupFiles& files);

/// Writes `snapshot` as the first state of another group, at group::kRestoredEntry. The caller writes the manifest.
[[nodiscard]] Status seed_group(SnapshotReader& snapshot, GroupFiles& files, const std::atomic<bool>& is_cancelled);

/// Initializes a group that has never run on this member from `backup`. The caller then flushes `records`, and
/// lets the log begin after group::kRestoredEntry. Returns the file's checksum, for the id of the new cluster.
[[nodiscard]] Result<std::uint32_t> restore_group(GroupId group, const std::filesystem::path& backup,
                                                  const FileConfig& config, env::FileSystem& files,
                                                  env::RecordStore& records);

}  // namespace quorate::library
