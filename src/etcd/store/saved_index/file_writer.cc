#include "etcd/store/saved_index/file_writer.h"

#include <utility>

namespace quorate::etcd::store {
namespace {

constexpr std::size_t kStepBytes = 256U << 10;  ///< a step ends with the row that exceeds this
constexpr std::size_t kMaxPageBytes = 16 * kStepBytes;
/// A step may pass this many unchanged keys for each row that it may add.
constexpr std::size_t kKeysPerRow = 4;

/// Builds the row for the key's i-th version. The index stores only the lease of the latest version, so older versions
/// get lease 0. That is enough, because recovery also loads the later versions, which set the lease.
IndexRow row_of(const KeyEntry& entry, std::size_t i) {
  const Version at = entry.version_at(i);
  return {.key = entry.key(),
          .info = at.tombstone ? VersionInfo{.at = at} : entry.info_at(i),
          .lease = i + 1 == entry.version_count() ? entry.lease() : 0};
}

}  // namespace

IndexFileWriter::IndexFileWriter(const KeyIndex& index, env::FileSystem& files, std::string name, IndexHead head,
                                 std::int64_t revision, std::size_t page_rows)
    : index_(index),
      files_(files),
      name_(std::move(name)),
      page_rows_(page_rows),
      after_revision_(head.revision),
      head_(head) {
  head_->revision = revision;
  if (is_first_run()) {
    head_->first_run_revision = revision;
    head_->checksum = first_checksum(revision);
    files_.prepare_async(name_, 0, Callback<Status>::to<&IndexFileWriter::on_created>(this));
  } else {
    on_created(0, {});
  }
}

void IndexFileWriter::on_created(std::uint64_t, Status status) { on_written(0, status ? open() : status); }

Status IndexFileWriter::open() {
  auto file = files_.open(name_, env::OpenMode::existing);
  QUORATE_TRY(file);
  file_ = std::move(*file);
  return {};
}

void IndexFileWriter::on_written(std::uint64_t, Status status) {
  status_ = std::move(status);
  if (!status_) {
    abandon();
  }
  is_writing_ = false;
}

void IndexFileWriter::step() {
  if (!head_) {
    return;
  }
  if (!is_scanned_ && rows_.size_bytes() < kMaxPageBytes) {
    is_scanned_ = fill();
  }
  const bool is_worth_a_write = rows_.rows() >= page_rows_ || rows_.size_bytes() >= kStepBytes;
  if (!is_writing_ && (is_worth_a_write || (is_scanned_ && rows_.rows() > 0))) {
    write_page();
  }
}

void IndexFileWriter::write_page() {
  is_writing_ = true;
  const std::uint64_t offset = head_->size_bytes;
  page_ = std::exchange(rows_, {}).finish(*head_);
  if (is_first_run()) {
    head_->first_run_rows = head_->rows;
  }
  page_view_ = page_.view();
  file_->write_durably(offset, {&page_view_, 1}, Callback<Status>::to<&IndexFileWriter::on_written>(this));
}

bool IndexFileWriter::fill() {
  const std::uint64_t end_rows = rows_.rows() + page_rows_;
  const std::size_t end_bytes = rows_.size_bytes() + kStepBytes;
  KeyIndex::Cursor at = index_.lower_bound(next_key_);
  const auto next_key = [&] {
    at.next();
    index_.skip_unchanged(at, after_revision_ + 1);
  };
  for (std::size_t keys = 0; at.valid(); next_key(), ++keys) {
    const KeyEntry& entry = at.entry();
    if (keys >= kKeysPerRow * page_rows_) {
      next_key_.assign(entry.key());
      return false;
    }
    if (entry.latest().main <= after_revision_) {
      continue;
    }
    // A compaction may remove the key's earlier versions between two steps, so the position is a revision.
    const std::size_t end = entry.count_up_to(head_->revision);
    for (std::size_t i = entry.count_up_to(key_written_to_); i < end; ++i) {
      const IndexRow row = row_of(entry, i);
      const bool has_done_enough = rows_.rows() >= end_rows || rows_.size_bytes() >= end_bytes;
      if (has_done_enough && row.info.at.main > key_written_to_) {
        next_key_.assign(entry.key());
        return false;
      }
      rows_.add(row);
      key_written_to_ = row.info.at.main;
    }
    key_written_to_ = after_revision_;
  }
  return true;
}

}  // namespace quorate::etcd::store
