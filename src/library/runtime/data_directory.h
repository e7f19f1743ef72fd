#pragma once
// A node's data directory: its identity file, and its initial content after a restore.
//
// The functions block, and take validated options whose directory is an absolute path.

#include <map>
#include <optional>
#include <string_view>

#include "base/result.h"
#include "cluster/membership/identity.h"
#include "env/posix/data_directory.h"
#include "library/state/backup.h"
#include "quorate/options.h"

namespace quorate::library {

/// Reads the identity stored in the directory; nullopt if the directory is new. Fails with ErrorCode::foreign if the
/// directory belongs to another member or was created with another protocol.
[[nodiscard]] Result<std::optional<cluster::ClusterIdentity>> stored_identity(const v1::Options& options);

/// Creates the directory if it is missing, or migrates it if it is old. Then locks it, removes its temporary files, and
/// counts the start.
[[nodiscard]] Result<posix::DataDirectory> open_directory(const v1::Options& options,
                                                          const cluster::ClusterIdentity& identity);

/// See v1::Node::restore(). After an error the directory is empty again. If the process crashes during the restore, the
/// directory cannot be opened.
[[nodiscard]] Status restore_directory(const v1::Options& options, const std::map<v1::GroupNumber, v1::Path>& backups,
                                       GroupSource source = restore_group);

/// A subdirectory of the data directory. open_directory() deletes it, because a crash may have left it behind.
inline constexpr std::string_view kTemporaryCopy = "recovery-plan";
/// Copies the content of `directory`, which the caller has opened, to kTemporaryCopy.
[[nodiscard]] Status make_temporary_copy(const v1::Path& directory);

}  // namespace quorate::library
