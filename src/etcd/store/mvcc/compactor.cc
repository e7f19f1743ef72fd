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
  obsolete_.reset();
  replaced_from_ = 1;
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
std::size_t Compactor::removable_of(const KeyEntry& entry) const {
  const std::size_t obsolete = entry.obsolete_at(pass_revision_);
  if (obsolete == entry.version_count() || pass_revision_ != mvcc_.compact_revision()) {
    return obsolete;
  }
  const Version kept = entry.version_at(obsolete);
  const bool leaves_early = kept.main == pass_revision_ && is_of_large_deletion(kept, options_.large_deletion_bytes);
  return leaves_early ? obsolete + 1 : obsolete;
}

bool Compactor::is_tombstone_of_pass(const Version& version) const {
  return version.tombstone && version.main == pass_revision_;
}

/// True if the key's records must not wait for the others. That is so for two kinds of tombstones.
/// - Recovery takes one of the pass's revision for a kept one if nothing precedes it. So it goes together with its put.
/// - Those of a large deletion go in the order of their keys. After a crash, the rest is then still one run.
/// For a key that takes several slices, the result can only change to false. So its records stay in order.
bool Compactor::erases_at_once(const KeyEntry& entry, std::size_t removable) const {
  constexpr std::size_t kCheckedVersions = 16;  // a key may have millions
  for (std::size_t checked = 0; checked < removable; ++checked) {
    const Version version = entry.version_at(removable - 1 - checked);
    if (checked >= kCheckedVersions && version.main < pass_revision_) {
      break;
    }
    if (is_tombstone_of_pass(version) || is_of_large_deletion(version, options_.large_deletion_bytes)) {
      return true;
    }
  }
  return false;
}

/// Removes about `max_records` versions of the key at most, and returns their number. It may destroy the entry.
std::size_t Compactor::compact_entry(KeyEntry& entry, std::size_t removable, std::size_t max_records) {
  std::size_t count = std::min(removable, max_records);
  if (count < removable && is_tombstone_of_pass(entry.version_at(count))) {
    ++count;
  }
  const std::size_t obsolete = entry.obsolete_at(pass_revision_);
  const bool erases_now = erases_at_once(entry, removable);
  remember_removed(entry, count);
  for (const auto& weak : compared_) {
    if (const std::shared_ptr<ComparedRecords> compared = weak.lock()) {
      compared->before_removal(entry, count);
    }
  }
  for (std::size_t i = 0; i < std::min(count, obsolete); ++i) {
    const Revision at = entry.version_at(i).revision();
    erases_now ? mvcc_.erase_records({at}, command_index_) : obsolete_->add(at);
  }
  mvcc_.remove_oldest(entry, count);
  return count;
}

/// Continues the pass over the index. Returns how many of `max_records` it has not used.
std::size_t Compactor::scan(std::size_t max_records) {
  // Limit the visited keys too. Visiting a key costs much less than removing a record, but it is not free.
  std::size_t keys_left = 8 * max_records;
  std::size_t records_left = max_records;
  KeyIndex::Cursor at = mvcc_.index().lower_bound(pass_key_);
  const auto pass_over_key = [&] {
    obsolete_->keep(at.entry().version_at(0).main);  // all other versions are after the pass's revision
    at.next();
    if (skips_keys_) {
      mvcc_.index().skip_unreplaced(at, replaced_from_);
    }
  };
  while (at.valid() && keys_left > 0 && records_left > 0) {
    --keys_left;
    KeyEntry& entry = at.entry();
    const std::size_t removable = removable_of(entry);
    if (removable == 0) {
      pass_over_key();
      continue;
    }
    pass_key_.assign(entry.key());
    records_left -= std::min(records_left, compact_entry(entry, removable, records_left));
    at = mvcc_.index().lower_bound(pass_key_);
    if (at.valid() && at.entry().key() == ByteView(pass_key_) && removable_of(at.entry()) == 0) {
      pass_over_key();
    }
  }
  if (at.valid()) {
    pass_key_.assign(at.entry().key());
  } else {
    obsolete_->end_scan();
  }
  return records_left;
}

void Compactor::begin_pass(std::int64_t max_revision) {
  // Only a pass that has seen all keys may erase ranges of records. That pays if many records are obsolete.
  constexpr std::uint64_t kKeysPerErasure = 128;
  const KeyIndex& index = mvcc_.index();
  const std::uint64_t max_obsolete = mvcc_.history_bytes() / sizeof(Version) + 2 * (index.size() - index.live_count());
  skips_keys_ = max_obsolete < index.size() / kKeysPerErasure;
  ErasureOptions erasure = options_.erasure;
  if (skips_keys_) {
    erasure.min_range_records = SIZE_MAX;
  }
  pass_revision_ = std::min(mvcc_.compact_revision(), max_revision);
  pass_key_.clear();
  obsolete_.emplace(erasure, pass_revision_);
  mvcc_.remove_unindexed(pass_revision_, command_index_);
}

void Compactor::step(std::size_t max_records, std::int64_t max_revision) {
  if (!is_in_pass()) {
    begin_pass(max_revision);
  }
  const auto must_erase = [this] { return obsolete_->is_scanned() || obsolete_->is_full(); };
  std::size_t records_left = must_erase() ? max_records : scan(max_records);
  for (; records_left > 0 && must_erase() && !obsolete_->empty(); --records_left) {
    mvcc_.erase_records(obsolete_->take(), command_index_);
  }
  if (obsolete_->is_scanned() && obsolete_->empty()) {
    obsolete_.reset();
    replaced_from_ = std::max(replaced_from_, pass_revision_);
    // If another Compact was applied during the pass, start again from the first key.
    is_active_ = pass_revision_ < mvcc_.compact_revision();
  }
}

}  // namespace quorate::etcd::store
