#include "etcd/store/mvcc/compactor.h"

#include <algorithm>

namespace quorate::etcd::store {
namespace {

/// The maximum number of versions remembered from the last compaction (LastCompaction::removed). They take 24 MiB.
constexpr std::size_t kMaxRemembered = 1U << 20;

}  // namespace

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
  if (last_.removed.size() > kMaxRemembered) {
    last_ = LastCompaction{};
  }
}

/// Removes up to `max_records` obsolete versions of the key, and returns their number. It may destroy the entry.
std::size_t Compactor::compact_entry(KeyEntry& entry, std::size_t obsolete, std::size_t max_records) {
  const std::size_t count = std::min(obsolete, max_records);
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
  // Limit the visited keys too. Visiting a key costs much less than removing a record, but it is not free.
  std::size_t keys_left = 8 * max_records;
  std::size_t records_left = max_records;
  KeyIndex::Cursor at = mvcc_.index().lower_bound(pass_key_);
  while (at.valid() && keys_left > 0 && records_left > 0) {
    --keys_left;
    KeyEntry& entry = at.entry();
    const std::size_t obsolete = entry.obsolete_at(revision);
    if (obsolete == 0) {
      at.next();
      continue;
    }
    pass_key_.assign(entry.key());
    records_left -= compact_entry(entry, obsolete, records_left);
    at = mvcc_.index().lower_bound(pass_key_);
    if (at.valid() && at.entry().key() == ByteView(pass_key_) && at.entry().obsolete_at(revision) == 0) {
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
