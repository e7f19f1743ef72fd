#include "etcd/store/mvcc/compactor.h"

#include <algorithm>

namespace quorate::etcd::store {

group::WorkStatus Compactor::compact(ApplyTask& task) {
  wire::CompactionRequest request;
  if (!wire::read_request(task.command.request, request)) {
    return task.fail(Failure::malformed);
  }
  if (request.revision <= mvcc_.compact_revision() || request.revision > mvcc_.revision()) {
    return task.fail(request.revision <= mvcc_.compact_revision() ? Failure::compacted : Failure::future_revision);
  }
  last_ = {.before = mvcc_.compact_revision(), .is_known = true, .removed = {}};
  command_index_ = task.id.index;
  is_active_ = true;
  mvcc_.compact(task.id.index, request.revision);
  return group::WorkStatus::done;
}

/// Starts a new pass over the key index, because the last compaction may have been interrupted.
void Compactor::restart() {
  is_active_ = mvcc_.compact_revision() > 0;
  command_index_ = LogIndex();
  pass_key_.clear();
  last_ = LastCompaction{};
}

/// Remembers the `count` oldest versions of a key for HashKV. Must be called before they are removed.
void Compactor::remember_removed(const KeyEntry& entry, std::size_t count) {
  if (!last_.is_known) {
    return;
  }
  for (std::size_t i = entry.obsolete_at(last_.before); i < count; ++i) {
    last_.removed.push_back(entry.version_at(i));
  }
  if (last_.removed.size() * sizeof(Version) > options_.last_compaction_bytes) {
    last_ = LastCompaction{};
  }
}

/// The number of the key's oldest versions that may leave the index.
std::size_t Compactor::removable_at(const KeyEntry& entry, std::int64_t revision) const {
  const std::size_t obsolete = entry.obsolete_at(revision);
  if (obsolete == entry.version_count() || revision != mvcc_.compact_revision()) {
    return obsolete;
  }
  const Version kept = entry.version_at(obsolete);
  return kept.main == revision && is_of_large_deletion(kept, options_.large_deletion_bytes) ? obsolete + 1 : obsolete;
}

/// Removes about `max_records` versions of the key at most, and returns their number. It may destroy the entry.
std::size_t Compactor::compact_entry(KeyEntry& entry, std::size_t removable, std::size_t max_records) {
  std::size_t count = std::min(removable, max_records);
  // Recovery takes such a tombstone for a kept one if nothing precedes it. So it goes together with its put.
  if (count < removable && entry.version_at(count).tombstone &&
      entry.version_at(count).main == mvcc_.compact_revision()) {
    ++count;
  }
  remember_removed(entry, count);
  for (const auto& weak : compared_) {
    if (const std::shared_ptr<ComparedRecords> compared = weak.lock()) {
      compared->before_removal(entry, count);
    }
  }
  mvcc_.remove_oldest(entry, count, command_index_);
  return count;
}

void Compactor::step(std::size_t max_records, std::int64_t max_revision) {
  const std::int64_t revision = std::min(mvcc_.compact_revision(), max_revision);
  if (pass_key_.empty()) {
    pass_revision_ = revision;
  }
  mvcc_.remove_unindexed(revision, command_index_);
  // Limit the visited keys too. Visiting a key costs much less than removing a record, but it is not free.
  std::size_t keys_left = 8 * max_records;
  std::size_t records_left = max_records;
  KeyIndex::Cursor at = mvcc_.index().lower_bound(pass_key_);
  while (at.valid() && keys_left > 0 && records_left > 0) {
    --keys_left;
    KeyEntry& entry = at.entry();
    const std::size_t removable = removable_at(entry, revision);
    if (removable == 0) {
      at.next();
      continue;
    }
    pass_key_.assign(entry.key());
    records_left -= std::min(records_left, compact_entry(entry, removable, records_left));
    at = mvcc_.index().lower_bound(pass_key_);
    if (at.valid() && at.entry().key() == ByteView(pass_key_) && removable_at(at.entry(), revision) == 0) {
      at.next();
    }
  }
  if (at.valid()) {
    pass_key_.assign(at.entry().key());
    return;
  }
  pass_key_.clear();
  // If another Compact was applied during the pass, start again from the first key.
  is_active_ = pass_revision_ < mvcc_.compact_revision();
}

}  // namespace quorate::etcd::store
