#include "backup/storage/old_backup.h"

#include <algorithm>
#include <cerrno>
#include <cstdlib>
#include <ctime>
#include <optional>
#include <utility>
#include <vector>

#include "backup/manifest.h"
#include "backup/storage/repository.h"
#include "codec/crc32c.h"
#include "env/posix/input/input_file.h"
#include "env/posix/system_error.h"

namespace quorate::backup {
namespace {

using Path = std::filesystem::path;
using OldFormats = std::span<const OldFormat>;

std::vector<Path> sorted_entries(const Path& folder) {
  std::vector<Path> entries;
  std::error_code error;
  for (std::filesystem::directory_iterator at(folder, error), end; !error && at != end; at.increment(error)) {
    entries.push_back(at->path());
  }
  std::ranges::sort(entries);
  return entries;
}

/// The time in a folder's name, such as 20261230T120000Z.
std::optional<std::int64_t> time_ms_in_name(const Path& folder) {
  const std::string name = (folder / "").parent_path().filename();
  std::tm utc{};
  const char* const end = ::strptime(name.c_str(), "%Y%m%dT%H%M%SZ", &utc);
  return end != nullptr && *end == '\0' ? std::optional(std::int64_t{::timegm(&utc)} * 1000) : std::nullopt;
}

/// Null unless `path` is a backup that consists of one file.
const OldFormat* format_of_whole_backup(const Path& path, OldFormats formats) {
  const auto found = std::ranges::find_if(formats, [&path](const OldFormat& format) {
    return format.is_whole_backup != nullptr && format.is_whole_backup(path);
  });
  return found == formats.end() ? nullptr : &*found;
}

/// Null if the file is no part of a backup.
const OldFormat* format_in_folder(const Path& file, OldFormats formats) {
  const auto found =
      std::ranges::find_if(formats, [&file](const OldFormat& format) { return format.matches_name(file); });
  return found == formats.end() ? nullptr : &*found;
}

bool is_backup_folder(const Path& folder, OldFormats formats) {
  return std::ranges::any_of(formats, [&folder](const OldFormat& format) {
    std::error_code error;
    return !format.folder_marker.empty() && std::filesystem::exists(folder / format.folder_marker, error);
  });
}

/// The file or folder to restore; empty if there is none.
Path find_old_backup(const Path& path, OldFormats formats) {
  if (format_of_whole_backup(path, formats) != nullptr) {
    return path;
  }
  if (!sorted_entries(path / "manifests").empty()) {
    return {};
  }
  if (is_backup_folder(path, formats)) {
    return path;
  }
  Path newest;
  for (const Path& folder : sorted_entries(path)) {
    newest = time_ms_in_name(folder) && is_backup_folder(folder, formats) ? folder : newest;
  }
  return newest;
}

/// The id of the restored cluster depends on the backup's id. So that depends only on the files, which all members
/// have.
Result<Part> name_old_backup(const Path& backup, const std::vector<Path>& files) {
  constexpr std::uint64_t kBytesAtOnce = 1U << 20;
  std::uint32_t checksum = 0;
  for (const Path& path : files) {
    const Result<posix::InputFile> file = posix::InputFile::open(path);
    QUORATE_TRY(file);
    for (std::uint64_t offset = 0; offset < file->size_bytes(); offset += kBytesAtOnce) {
      const Result<std::string> bytes = file->read(offset, kBytesAtOnce);
      QUORATE_TRY(bytes);
      checksum = codec::crc32c(*bytes, checksum);
    }
  }
  const std::int64_t time_ms = time_ms_in_name(backup).value_or(0);
  return Part{.backup = backup_id(time_ms, checksum), .timeline = "0.4", .time_ms = time_ms};
}

Status convert_old_backup(const Path& backup, OldFormats formats, ObjectStore& store) {
  std::vector<Path> files = sorted_entries(backup);
  std::erase_if(files, [&](const Path& path) { return format_in_folder(path, formats) == nullptr; });
  const bool is_single_file = files.empty();
  if (is_single_file) {
    files.push_back(backup);
  }
  const Result<Part> empty = name_old_backup(backup, files);
  QUORATE_TRY(empty);
  std::vector<Part> parts;
  for (const Path& path : files) {
    const OldFormat* const format =
        is_single_file ? format_of_whole_backup(path, formats) : format_in_folder(path, formats);
    if (format == nullptr) {
      return fail(ErrorCode::corrupt, "'" + path.string() + "' is no longer a backup");
    }
    Result<Part> part = format->convert(path, store, *empty);
    QUORATE_TRY(part);
    parts.push_back(std::move(*part));
  }
  return write_manifest(store, parts);
}

}  // namespace

bool is_old_backup(const std::string& path, std::span<const OldFormat> formats) {
  return names_directory(path) && !find_old_backup(path, formats).empty();
}

Status with_old_backup(const std::string& path, std::span<const OldFormat> formats,
                       const std::function<Status(ObjectStore&)>& use) {
  std::error_code error;
  std::string scratch = std::filesystem::temp_directory_path(error) / "quorate-old-backup-XXXXXX";
  if (::mkdtemp(scratch.data()) == nullptr) {
    return std::unexpected(posix::system_error("create '" + scratch + "'", errno));
  }
  const StorePointer store = seal_objects(open_directory(scratch), "");
  Status status = convert_old_backup(find_old_backup(path, formats), formats, *store);
  if (status) {
    status = use(*store);
  }
  std::filesystem::remove_all(scratch, error);
  return status;
}

}  // namespace quorate::backup
