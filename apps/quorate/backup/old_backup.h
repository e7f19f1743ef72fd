#pragma once
// Restores the backups of releases 0.3 and 0.4, which had no repositories.
//
// `quorate backup DIR` wrote a folder with one file for each service, and `quorate range backup` a single file. Both
// are converted to a repository in $TMPDIR, so a restore knows one format. Blocking. Formats:
// docs/internals/formats/backup.md.

#include <string>

#include "backup/subcommands.h"

namespace quorate::backup_cli {

/// True for such a folder or file, and for a directory that has such folders and no newer backups.
[[nodiscard]] bool is_old_backup(const std::string& path);

/// Like restore_member(), for Options::repository. Of several folders it takes the newest.
[[nodiscard]] Status restore_old_backup(const Options& options);

}  // namespace quorate::backup_cli
