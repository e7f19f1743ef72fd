#include "etcd/store/saved_index/saver.h"

#include <algorithm>
#include <utility>

#include "base/assert.h"

namespace quorate::kv {
namespace {

constexpr std::size_t kIndexPageBytes = 256U << 10;  ///< a page ends with the row that exceeds this

/// The index knows only the lease of the latest version. No other one matters: a start reads the later versions too.
IndexRow row_of(const KeyEntry& entry, std::size_t i) {
  const Version& at = entry.version_at(i);
  return {.key = entry.key(),
          .info = at.tombstone ? VersionInfo{.at = at} : entry.info_at(i),
          .lease = i + 1 == entry.version_count() ? entry.lease() : 0};
}

}  // namespace

void IndexSaver::restart(const Image& image) {
  saved_ = image.saved_index;
  save_.reset();
  added_bytes_at_save_ = 0;
  has_unused_index_ = image.has_unused_index;
  stats_.saved_index_revision = saved_ ? saved_->revision : 0;
}

bool IndexSaver::is_due() const {
  if (!saved_) {
    return limits_.is_known && (has_unused_index_ || mvcc_.size_bytes() >= limits_.least_bytes);
  }
  const std::uint64_t allowed = std::max(limits_.least_bytes, saved_->rows * limits_.bytes_per_row);
  return mvcc_.added_bytes() - added_bytes_at_save_ >= allowed && mvcc_.revision() > saved_->revision;
}

void IndexSaver::begin(LogIndex index) {
  QUORATE_ASSERT(!saved_ || saved_->revision < mvcc_.revision(), "a save overwrites no page that is in use", index);
  const bool is_small = mvcc_.size_bytes() < limits_.least_bytes;
  if (std::exchange(has_unused_index_, false) || is_small) {
    set_head(std::nullopt, index);
  }
  if (!is_small) {
    save_ = Save{.head = {.revision = mvcc_.revision()}};
    added_bytes_at_save_ = mvcc_.added_bytes();
  }
}

bool IndexSaver::fill(IndexPageWriter& page) {
  std::size_t work = 0;
  std::size_t& i = save_->next_version;
  for (KeyIndex::Cursor at = mvcc_.index().lower_bound(save_->next_key); at.valid(); at.next(), i = 0) {
    const KeyEntry& entry = at.entry();
    for (; i < entry.version_count(); ++i) {
      if (work++ >= limits_.page_rows || page.size_bytes() >= kIndexPageBytes) {
        save_->next_key.assign(entry.key());
        return false;
      }
      if (entry.version_at(i).main > save_->head.revision) {
        break;
      }
      page.add(row_of(entry, i));
    }
  }
  return true;
}

void IndexSaver::step(LogIndex index) {
  if (records_.stalled()) {
    return;
  }
  const RecordKeys& keys = journal_.keys();
  IndexHead& head = save_->head;
  IndexPageWriter page;
  const bool is_last = fill(page);
  Buffer key = keys.index_page(head.revision, head.pages);
  journal_.put(index, std::move(key), page.finish(head));
  if (is_last) {
    set_head(head, index);
    journal_.erase_range(index, keys.index_page(0, 0), keys.index_page(head.revision, 0));
    save_.reset();
  }
}

void IndexSaver::on_removed(std::int64_t revision, LogIndex index) {
  if (saved_ && revision > saved_->removed) {
    IndexHead head = *saved_;
    head.removed = revision;
    set_head(head, index);
  }
}

/// Without a head, the pages are erased too.
void IndexSaver::set_head(const std::optional<IndexHead>& head, LogIndex index) {
  const RecordKeys& keys = journal_.keys();
  if (head) {
    journal_.put(index, keys.index_head(), encode_index_head(*head));
  } else {
    journal_.erase_range(index, keys.index_head(), keys.index_end());
  }
  saved_ = head;
  is_head_new_ = true;
  stats_.saved_index_revision = head ? head->revision : 0;
}

/// A change that stays in the journal waits for an entry. The runtime will collect and flush it with that entry.
void IndexSaver::write() {
  const bool is_head_new = std::exchange(is_head_new_, false);
  if ((saved_ || save_ || is_head_new) && journal_.write_late_changes(records_) && is_head_new) {
    records_.flush(Callback<Status>::to<&IndexSaver::on_flushed>(this));
  }
}

}  // namespace quorate::kv
