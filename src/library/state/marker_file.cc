#include "library/state/marker_file.h"

#include <memory>
#include <utility>

namespace quorate::library {

Result<std::optional<std::string>> read_marker(env::FileSystem& files, std::string_view name) {
  constexpr std::size_t kMaxBytes = 1024;
  const Result<std::unique_ptr<env::File>> file = files.open(name, env::OpenMode::existing);
  if (!file && file.error().code == ErrorCode::not_found) {
    return std::nullopt;
  }
  QUORATE_TRY(file);
  Result<std::string> text = (*file)->read(0, kMaxBytes);
  QUORATE_TRY(text);
  return std::move(*text);
}

Status write_marker(env::FileSystem& files, std::string_view name, std::string_view text) {
  const Result<std::unique_ptr<env::File>> file = files.open(name, env::OpenMode::create_new);
  if (file || file.error().code != ErrorCode::already_exists) {
    QUORATE_TRY(file);
    QUORATE_TRY((*file)->write(0, text));
    QUORATE_TRY((*file)->sync());
  }
  return files.sync_directory("");
}

Status remove_marker(env::FileSystem& files, std::string_view name) {
  QUORATE_TRY(files.remove(name));
  return files.sync_directory("");
}

}  // namespace quorate::library
