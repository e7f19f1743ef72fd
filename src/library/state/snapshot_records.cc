#include "library/state/snapshot_records.h"

#include <algorithm>
#include <functional>
#include <utility>

#include "base/text.h"
#include "codec/quoted.h"
#include "library/state/real_files.h"

namespace quorate::library {
namespace {

constexpr std::string_view kStateKey = "s";
constexpr char kDirectoryKey = 'd';
constexpr char kFileKey = 'f';

void add_to_page(env::RecordPage& page, ByteView key, ByteView value) {
  page.sizes.push_back({static_cast<std::uint32_t>(key.size()), static_cast<std::uint32_t>(value.size())});
  page.bytes.append(key).append(value);
}

/// True for the path of a file or directory below a state machine's directory. The limits bound the recursion that
/// creates and removes it.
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

}  // namespace

// ---- reading ------------------------------------------------------------------------------------------------

Status SnapshotReader::open() {
  if (!state_->is_on_disk) {
    Result<std::unique_ptr<BlockReader>> file = files_.open_state(state_->name);
    QUORATE_TRY(file);
    state_file_ = std::move(*file);
    return {};
  }
  keys_ = {std::string(1, kDirectoryKey)};
  std::error_code reason;
  for (std::filesystem::recursive_directory_iterator
           at(state_->copy, std::filesystem::directory_options::follow_directory_symlink, reason),
       end;
       !reason && at != end; at.increment(reason)) {
    std::error_code ignored;  // an unreadable entry fails later, when it is opened
    keys_.push_back((at->is_directory(ignored) ? kDirectoryKey : kFileKey) +
                    at->path().lexically_relative(state_->copy).string());
  }
  if (reason) {
    return file_error("list", state_->copy, reason);
  }
  std::ranges::sort(keys_, std::greater());  // keys are taken from the back, so a directory precedes its content
  return {};
}

Result<env::RecordPage> SnapshotReader::read_page(std::size_t max_bytes) {
  env::RecordPage page;
  do {
    const Result<bool> has_more = read_record(page);
    QUORATE_TRY(has_more);
    page.is_last = !*has_more;
  } while (!page.is_last && (page.sizes.empty() || page.bytes.size() < max_bytes));
  return page;
}

Result<bool> SnapshotReader::read_record(env::RecordPage& page) {
  const std::size_t size = files_.config().block_bytes;
  std::string piece;
  if (state_file_ != nullptr) {
    piece = state_file_->read(size);
    QUORATE_TRY(state_file_->status());
  } else {
    piece = state_->metadata.substr(metadata_offset_, size);
    metadata_offset_ += piece.size();
  }
  if (!piece.empty()) {
    add_to_page(page, kStateKey, piece);
  } else if (!keys_.empty()) {
    QUORATE_TRY(read_from_copy(page));
  } else {
    return false;
  }
  return true;
}

Status SnapshotReader::read_from_copy(env::RecordPage& page) {
  const std::string& key = keys_.back();
  if (key.front() == kDirectoryKey) {
    add_to_page(page, key, {});
    keys_.pop_back();
    return {};
  }
  if (file_ == nullptr) {
    auto opened = open_real_file(state_->copy / key.substr(1), env::OpenMode::existing, files_.config());
    QUORATE_TRY(opened);
    file_ = std::move(*opened);
    offset_ = 0;
  }
  const Result<std::string> piece = file_->read(offset_, files_.config().block_bytes);
  QUORATE_TRY(piece);
  add_to_page(page, key, *piece);
  offset_ += piece->size();
  if (piece->size() < files_.config().block_bytes) {
    file_.reset();
    keys_.pop_back();
  }
  return {};
}

// ---- writing ------------------------------------------------------------------------------------------------

Status SnapshotWriter::write(ByteView key, ByteView value) {
  if (state_file_ == nullptr) {
    QUORATE_TRY(files_.remove_generations(generation_, generation_));
    Result<std::unique_ptr<BlockWriter>> file = files_.begin_state(generation_);
    QUORATE_TRY(file);
    state_file_ = std::move(*file);
  }
  if (key != kStateKey) {
    return write_to_directory(key, value);
  }
  state_file_->write(value);
  return state_file_->status();
}

Status SnapshotWriter::write_to_directory(ByteView key, ByteView value) {
  if (file_ && key == file_key_) {
    return file_->append(value);
  }
  QUORATE_TRY(close_file());
  const bool is_root = key == ByteView(&kDirectoryKey, 1);
  const bool has_path = key.starts_with(kDirectoryKey) || key.starts_with(kFileKey);
  if (!is_root && !(has_path && stays_inside(key.substr(1)))) {
    return fail(ErrorCode::invalid, "a saved state has a record with the unknown key " + codec::quoted(key) +
                                        ": a path must be relative, with at most 64 names and 4096 bytes");
  }
  const std::filesystem::path root = files_.state_machine_directory(generation_);
  const std::filesystem::path path = is_root ? root : root / key.substr(1);
  if (key.front() == kDirectoryKey) {
    directories_.push_back(path);
    return make_real_directory(path, files_.config());
  }
  Result<std::unique_ptr<env::File>> file = open_real_file(path, env::OpenMode::create_new, files_.config());
  QUORATE_TRY(file);
  file_key_ = key;
  return file_.emplace(std::move(*file)).append(value);
}

Status SnapshotWriter::close_file() { return file_ ? std::exchange(file_, std::nullopt)->sync() : Status(); }

Status SnapshotWriter::finish(LogIndex index) {
  if (state_file_ == nullptr) {
    return fail(ErrorCode::invalid, "a saved state has no records");
  }
  QUORATE_TRY(close_file());
  for (const std::filesystem::path& directory : directories_) {
    QUORATE_TRY(sync_real_directory(directory, files_.config()));
  }
  return files_.finish_state(*state_file_, {generation_, index});
}

}  // namespace quorate::library
