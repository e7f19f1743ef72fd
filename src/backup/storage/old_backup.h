#pragma once
// Reads the backups of releases 0.3 and 0.4, which had no repositories.
//
// `quorate backup DIR` wrote a folder with one file for each service, and `quorate range backup` a single file. Both
// are converted to a repository in $TMPDIR, so a restore knows one format. Each product's adapter converts its own
// files. Blocking. Formats: docs/internals/formats/backup.md.

#include <filesystem>
#include <functional>
#include <span>
#include <string>
#include <string_view>

#include "backup/part.h"

namespace quorate::backup {

/// One product's files in an old backup.
struct OldFormat {
  /// True if a file with this name in a backup's folder has the format. The first format that matches is used.
  bool (*matches_name)(const std::filesystem::path& file) = nullptr;
  /// Writes the file's records to `store`. `empty` has the fields that all parts of the backup share.
  Result<Part> (*convert)(const std::filesystem::path& file, ObjectStore& store, const Part& empty) = nullptr;
  /// The name of a file that marks a folder as a backup; empty if a folder may lack this format.
  std::string_view folder_marker{};
  /// True if the file's content shows that it is a backup of its own. At most one format has this function.
  bool (*is_whole_backup)(const std::filesystem::path& file) = nullptr;
};

/// True for such a folder or file, and for a directory that has such folders and no newer backups.
[[nodiscard]] bool is_old_backup(const std::string& path, std::span<const OldFormat> formats);

/// Converts the backup, calls `use` with the repository, and deletes that. Of several folders it takes the newest.
[[nodiscard]] Status with_old_backup(const std::string& path, std::span<const OldFormat> formats,
                                     const std::function<Status(ObjectStore&)>& use);

}  // namespace quorate::backup
