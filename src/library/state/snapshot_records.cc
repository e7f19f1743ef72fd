#include "library/state/snapshot_records.h"

#include <utility>

#include "codec/quoted.h"
#include "codec/reader.h"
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

}  // namespace

// ---- reading ------------------------------------------------------------------------------------------------

Status SnapshotReader::open() {
  if (!state_->is_on_disk && state_file_ == nullptr) {
    Result<std::unique_ptr<BlockReader>> file = files_.open_state(state_->name);
    QUORATE_TRY(file);
    state_file_ = std::move(*file);
  }
  QUORATE_TRY(state_->view);
  return {};
}

std::uint64_t SnapshotReader::size_bytes() const {
  return state_->is_on_disk ? state_->metadata.size() + (*state_->view)->size_bytes() : state_->size_bytes;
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
  } else if (state_->is_on_disk && !std::exchange(has_read_root_, true)) {
    add_to_page(page, ByteView(&kDirectoryKey, 1), {});
  } else if (state_->is_on_disk && position_ < (*state_->view)->entries().size()) {
    QUORATE_TRY(read_from_view(page));
  } else {
    return false;
  }
  return true;
}

Status SnapshotReader::read_from_view(env::RecordPage& page) {
  FileView& view = **state_->view;
  const FileView::Entry& entry = view.entries()[position_];
  const Result<std::string> piece = view.read(position_, offset_, files_.config().block_bytes);
  QUORATE_TRY(piece);
  add_to_page(page, (entry.is_directory ? kDirectoryKey : kFileKey) + entry.path, *piece);
  offset_ += piece->size();
  if (offset_ == entry.bytes) {
    offset_ = 0;
    ++position_;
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

Status SnapshotWriter::write(const env::RecordPage& page) {
  codec::Reader records(page.bytes);
  for (const auto [key_size, value_size] : page.sizes) {
    const ByteView key = records.bytes(key_size);
    QUORATE_TRY(write(key, records.bytes(value_size)));
  }
  return {};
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
