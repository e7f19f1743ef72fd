#pragma once
// Files at real paths, outside env::FileSystem: those of on-disk state machines, and backups.
//
// Everything here blocks. Any thread.

#include <cstdint>
#include <filesystem>
#include <memory>
#include <string_view>
#include <system_error>
#include <vector>

#include "base/result.h"
#include "env/files.h"
#include "library/state/file_config.h"

namespace quorate::library {

[[nodiscard]] std::unexpected<Error> file_error(std::string_view what, const std::filesystem::path& path,
                                                std::error_code reason);

/// An existing file is opened only for reading. The returned file does not support asynchronous calls.
[[nodiscard]] Result<std::unique_ptr<env::File>> open_real_file(const std::filesystem::path& path, env::OpenMode mode,
                                                                const FileConfig& config);
/// Like open_real_file(), for a file that is already open. The caller keeps `descriptor`.
[[nodiscard]] Result<std::unique_ptr<env::File>> duplicate_real_file(int descriptor, const std::filesystem::path& path,
                                                                     const FileConfig& config);
[[nodiscard]] Status sync_real_directory(const std::filesystem::path& path, const FileConfig& config);
/// Durably creates the directory and its missing parents. Succeeds if the directory already exists.
[[nodiscard]] Status make_real_directory(const std::filesystem::path& path, const FileConfig& config);
/// The entries of a directory, as far as it can be read.
[[nodiscard]] std::vector<std::filesystem::path> list_real_directory(const std::filesystem::path& path);

struct DirectorySize {
  std::uint64_t bytes = 0;
  std::uint64_t files = 0;  ///< including directories
};
/// The total size of the files below a directory. Files that vanish meanwhile do not count.
[[nodiscard]] DirectorySize real_directory_size(const std::filesystem::path& path);
/// False also if one of them does not exist.
[[nodiscard]] bool are_on_one_disk(const std::filesystem::path& first, const std::filesystem::path& second);
/// Removes a file, or a directory with its content. Succeeds if the path does not exist.
[[nodiscard]] Status remove_real(const std::filesystem::path& path);

}  // namespace quorate::library
