#include "etcd/store/saved_index/file_writer.h"

#include <utility>

namespace quorate::etcd::store {
namespace {

constexpr std::size_t kIndexPageBytes = 256U << 10;  ///< a page ends with the row that exceeds this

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
                                 std::size_t page_rows)
    : index_(index), files_(files), name_(std::move(name)), page_rows_(page_rows), head_(head) {
  files_.prepare_async(name_, 0, Callback<Status>::to<&IndexFileWriter::on_created>(this));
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
  if (is_writing_ || is_done()) {
    return;
  }
  is_writing_ = true;
  IndexPageWriter page;
  is_last_page_ = fill(page);
  const std::uint64_t offset = head_->size_bytes;
  page_ = page.finish(*head_);
  page_view_ = page_.view();
  file_->write_durably(offset, {&page_view_, 1}, Callback<Status>::to<&IndexFileWriter::on_written>(this));
}

bool IndexFileWriter::fill(IndexPageWriter& page) {
  std::size_t work = 0;
  std::size_t& i = next_version_;
  for (KeyIndex::Cursor at = index_.lower_bound(next_key_); at.valid(); at.next(), i = 0) {
    const KeyEntry& entry = at.entry();
    for (; i < entry.version_count(); ++i) {
      if (work++ >= page_rows_ || page.size_bytes() >= kIndexPageBytes) {
        next_key_.assign(entry.key());
        return false;
      }
      if (entry.version_at(i).main > head_->revision) {
        break;
      }
      page.add(row_of(entry, i));
    }
  }
  return true;
}

}  // namespace quorate::etcd::store
