#pragma once
// Moves data aside within a data directory before a node starts. Used by member_folder_import.h and
// member_folder_removal.h.
//
// Invariant: each step is a rename within one disk, and is durable when the call returns. Blocking.

#include <filesystem>
#include <functional>
#include <string>
#include <string_view>
#include <vector>

#include "base/ids.h"
#include "base/result.h"
#include "env/posix/files.h"

namespace quorate::etcd {

/// A subfolder of --wal-dir that holds the restored member's new log.
inline constexpr const char* kNewLogFolder = "restore.log";
/// A complete new member in the data directory. take_over_restored_folder() puts it in place of the old data.
inline constexpr const char* kBuiltFolder = "restore.built";
inline constexpr std::string_view kAsidePrefix = "before-restore-";

/// The node's services other than etcd's API. etcd's tools back up and restore only the key-value store, not the data
/// of these services.
struct OtherServices {
  bool are_wanted = false;                      ///< the flags enable at least one other service
  std::function<std::string(GroupId)> name_of;  ///< returns the name of a group's service; empty if unknown
};

/// Describes any data that does not belong to etcd's store. Empty if there is none.
[[nodiscard]] std::string other_data_in(const std::filesystem::path& data, const OtherServices& others);

/// Locks the directory itself rather than a `lock` file in it, so that a node that refuses to start creates no file.
[[nodiscard]] Result<posix::Descriptor> lock_for_moves(const std::filesystem::path& data);

/// True if anything exists at `path`, even a dangling symlink.
[[nodiscard]] bool path_exists(const std::filesystem::path& path);
/// The sorted names in a folder, excluding data that was already set aside. Empty if the folder does not exist.
[[nodiscard]] Result<std::vector<std::string>> movable_names(const std::filesystem::path& folder);
[[nodiscard]] Status make_folder_durably(const std::filesystem::path& folder);
[[nodiscard]] Status rename_durably(const std::filesystem::path& from, const std::filesystem::path& to);
/// Moves the entries with `names` from one folder to another, in this order.
[[nodiscard]] Status move_entries(const std::filesystem::path& from, const std::vector<std::string>& names,
                                  const std::filesystem::path& to);

}  // namespace quorate::etcd
