#pragma once
// A backup: the records of a snapshot in one checksummed file, at a real path.
//
// Format: docs/internals/formats/library.md. The functions block.

#include <cstdint>
#include <filesystem>
#include <memory>

#include "base/ids.h"
#include "base/result.h"
#include "env/files.h"
#include "env/record_store.h"
#include "library/state/file_config.h"

namespace quorate::library {

class GroupFiles;

/// Takes the records of a snapshot, page by page. One thread at a time.
class SnapshotSink {
 public:
  virtual ~SnapshotSink() = default;
  /// The result is complete and durable after the last page.
  [[nodiscard]] virtual Status write(const env::RecordPage& page) = 0;
  /// True if it writes to the disk of the data directory. Call it after write() has succeeded.
  [[nodiscard]] virtual bool uses_data_disk() const = 0;
  /// Removes what was written so far.
  virtual void abandon() = 0;
};

/// Writes a new backup file, which gets its final name only when it is complete and durable.
[[nodiscard]] std::unique_ptr<SnapshotSink> make_backup_sink(std::filesystem::path backup, const GroupFiles& files);

/// Writes the first state of `group`, at group::kRestoredEntry. The caller writes the manifest.
[[nodiscard]] std::unique_ptr<SnapshotSink> make_seed_sink(GroupId group, const FileConfig& config,
                                                           env::FileSystem& files);

/// Initializes a group that has never run on this member from `backup`. The caller then flushes `records`, and
/// lets the log begin after group::kRestoredEntry. Returns the file's checksum, for the id of the new cluster.
[[nodiscard]] Result<std::uint32_t> restore_group(GroupId group, const std::filesystem::path& backup,
                                                  const FileConfig& config, env::FileSystem& files,
                                                  env::RecordStore& records);
/// Like restore_group(), for an on-disk state machine that begins with the files in `directory`.
[[nodiscard]] Result<std::uint32_t> import_group(GroupId group, const std::filesystem::path& directory,
                                                 const FileConfig& config, env::FileSystem& files,
                                                 env::RecordStore& records);
using GroupSource = decltype(&restore_group);

}  // namespace quorate::library
