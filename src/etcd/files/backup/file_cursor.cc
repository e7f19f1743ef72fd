#include "etcd/files/backup/file_cursor.h"

#include "base/assert.h"

namespace quorate::etcd::backup {

void FileCursor::next() {
  if (status_) {
    status_ = advance();
  }
}

Status FileCursor::advance() {
  chunk_ = {};
  switch (stage_) {
    case Stage::measuring: return measure();
    case Stage::writing: return write();
    case Stage::summing: stage_ = Stage::ended; return {};
    case Stage::ended: break;
  }
  QUORATE_UNREACHABLE("the cursor has not ended", stage_);
}

Status FileCursor::add_record(const env::RecordCursor& records) {
  const ByteView key = records.key();
  QUORATE_ASSERT(key.size() > group::kSpaceBytes, "a record lies in its group's space", key.size());
  return exporter_.add(key.substr(group::kSpaceBytes), records.value());
}

Status FileCursor::measure() {
  for (std::size_t bytes = 0; bytes < kStepBytes; measured_->next()) {
    if (!measured_->valid() || exporter_.is_measured_before(measured_->key().substr(group::kSpaceBytes))) {
      QUORATE_TRY(measured_->status());
      QUORATE_TRY(exporter_.pad());
      const Result<bbolt::Totals> totals = exporter_.finish();
      QUORATE_TRY(totals);
      totals_ = *totals;
      exporter_ = Exporter(max_revisions_, totals_);
      measured_.reset();
      stage_ = Stage::writing;
      return {};
    }
    bytes += measured_->key().size() + measured_->value().size();
    QUORATE_TRY(add_record(*measured_));
    static_cast<void>(exporter_.take());
  }
  return {};
}

Status FileCursor::export_pages() {
  while (exporter_.untaken_bytes() < kChunkBytes && written_ != nullptr) {
    if (written_->valid()) {
      QUORATE_TRY(add_record(*written_));
      written_->next();
    } else {
      QUORATE_TRY(written_->status());
      const Result<bool> has_padded = exporter_.pad();
      QUORATE_TRY(has_padded);
      if (!*has_padded) {
        QUORATE_TRY(exporter_.finish());
        written_.reset();
      }
    }
  }
  pending_ = exporter_.take();
  offset_ = 0;
  return {};
}

Status FileCursor::write() {
  if (offset_ == pending_.size()) {
    QUORATE_TRY(export_pages());
  }
  if (pending_.empty()) {
    pending_ = sum_.finish();
    chunk_ = pending_;
    stage_ = Stage::summing;
    return {};
  }
  chunk_ = ByteView(pending_).substr(offset_, kChunkBytes);
  offset_ += chunk_.size();
  sum_.add(chunk_);
  return {};
}

}  // namespace quorate::etcd::backup
