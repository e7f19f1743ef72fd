#include "library/state/file_view.h"

#include <algorithm>
#include <map>
#include <system_error>
#include <utility>

#include "base/text.h"
#include "codec/quoted.h"
#include "library/state/real_files.h"

namespace quorate::library {

bool stays_inside(std::string_view path) {
  constexpr std::size_t kMaxPathBytes = 4096;
  constexpr std::size_t kMaxDepth = 64;
  if (path.empty() || path.size() > kMaxPathBytes || path.ends_with('/') || path.contains('\0')) {
    return false;
  }
  const std::vector<std::string_view> names = split(path, '/');
  const auto is_special = [](std::string_view name) { return name.empty() || name == "." || name == ".."; };
  return names.size() <= kMaxDepth && std::ranges::none_of(names, is_special);
}

Status FileView::set_entries(std::vector<Entry> entries) {
  std::map<std::string, Entry> by_path;  // a path sorts before the paths that begin with it
  for (Entry& entry : entries) {
    const std::string path = entry.path;
    if (!stays_inside(path)) {
      return fail(ErrorCode::invalid, "the path " + codec::quoted(path) +
                                          " must be inside the directory, with at most 64 names and 4096 bytes");
    }
    const bool is_directory = entry.is_directory;
    const auto [known, is_new] = by_path.try_emplace(path, std::move(entry));
    bool is_repeated = !is_new && !(is_directory && known->second.is_directory);
    for (std::size_t slash = path.find('/'); slash != std::string::npos; slash = path.find('/', slash + 1)) {
      const std::string parent = path.substr(0, slash);
      is_repeated |= !by_path.try_emplace(parent, Entry{parent, true}).first->second.is_directory;
    }
    if (is_repeated) {
      return fail(ErrorCode::invalid, "the path " + codec::quoted(path) + " conflicts with another file of the view");
    }
  }
  for (auto& [path, entry] : by_path) {
    entries_.push_back(std::move(entry));
  }
  return {};
}

Status FileView::list_root() {
  std::vector<Entry> entries;
  std::error_code reason;
  for (std::filesystem::recursive_directory_iterator
           at(root_, std::filesystem::directory_options::follow_directory_symlink, reason),
       end;
       !reason && at != end; at.increment(reason)) {
    Entry entry{.path = at->path().lexically_relative(root_).string(), .is_directory = at->is_directory(reason)};
    entry.bytes = entry.is_directory ? 0 : at->file_size(reason);
    if (reason) {
      return file_error("read", at->path(), reason);
    }
    entries.push_back(std::move(entry));
  }
  return reason ? file_error("list", root_, reason) : set_entries(std::move(entries));
}

std::uint64_t FileView::size_bytes() const {
  std::uint64_t total = 0;
  for (const Entry& entry : entries_) {
    total += entry.bytes;
  }
  return total;
}

Result<std::string> FileView::read(std::size_t position, std::uint64_t offset, std::size_t max_bytes) {
  const std::scoped_lock lock(mutex_);
  if (is_closed_) {
    return fail(ErrorCode::io, reason_);
  }
  const Entry& entry = entries_[position];
  std::string bytes(static_cast<std::size_t>(std::min<std::uint64_t>(max_bytes, entry.bytes - offset)), '\0');
  if (!bytes.empty()) {
    const Status filled = entry.read ? entry.read(offset, bytes) : read_real(position, offset, bytes);
    QUORATE_TRY(filled);
  }
  return bytes;
}

Status FileView::read_real(std::size_t position, std::uint64_t offset, std::string& into) {
  const Entry& entry = entries_[position];
  if (file_ == nullptr || file_position_ != position) {
    Result<std::unique_ptr<env::File>> file = open_real_file(root_ / entry.path, env::OpenMode::existing, config_);
    QUORATE_TRY(file);
    file_ = std::move(*file);
    file_position_ = position;
  }
  Result<std::string> bytes = file_->read(offset, into.size());
  QUORATE_TRY(bytes);
  if (bytes->size() != into.size()) {
    return fail(ErrorCode::io, "the file " + codec::quoted(entry.path) + " is shorter than its " +
                                   std::to_string(entry.bytes) + " bytes in the view");
  }
  into = std::move(*bytes);
  return {};
}

void FileView::close(std::string reason) {
  const std::scoped_lock lock(mutex_);
  if (is_closed_.exchange(true)) {
    return;
  }
  reason_ = std::move(reason);
  file_.reset();
  for (Entry& entry : entries_) {
    entry.read = nullptr;
  }
  if (const std::function<void()> release = std::exchange(release_, nullptr)) {
    release();
  }
}

}  // namespace quorate::library
