#include "etcd/store/mvcc/mvcc.h"

#include <algorithm>

#include "codec/crc32c.h"

namespace quorate::etcd::store {

void Mvcc::adopt(LoadedState& loaded) {
  index_.swap(loaded.index);
  std::swap(leases_, loaded.leases);
  revision_ = loaded.meta.revision;
  compact_revision_ = loaded.meta.compact_revision;
  revision_without_records_ = loaded.has_compacted_revision ? -1 : compact_revision_;
  size_ = loaded.size;
  removed_ = {};
  history_bytes_ = loaded.history_bytes;
  unindexed_ = std::move(loaded.unindexed);
  added_bytes_ = loaded.read_bytes;
  changes_ = 0;
  events_.clear();
  event_bytes_ = 0;
  leases_before_.clear();
  last_record_ = {};
}

std::vector<Buffer> Mvcc::lease_keys(std::int64_t id) const {
  std::vector<ByteView> keys;
  for (const KeyEntry* entry : leases_.keys(id)) {
    if (entry->latest().main <= revision_) {
      keys.push_back(entry->key());
    }
  }
  for (const auto& [entry, lease] : leases_before_) {
    if (lease == id) {
      keys.push_back(entry->key());
    }
  }
  std::ranges::sort(keys);
  std::vector<Buffer> result;
  for (const ByteView key : keys) {
    result.push_back(Buffer::copy_of(key));
  }
  return result;
}

bool Mvcc::is_kept(ByteView key, Revision at, std::int64_t compacted) const {
  if (at.main > compacted || (at.main == compacted && unindexed_.contains(at))) {
    return true;
  }
  const KeyEntry* entry = index_.find(key);
  return entry != nullptr && entry->is_kept({.main = at.main, .sub = static_cast<std::uint32_t>(at.sub)}, compacted);
}

void Mvcc::hash_into(Hasher& hasher) const {
  hasher.add(static_cast<std::uint64_t>(revision_));
  hasher.add(static_cast<std::uint64_t>(compact_revision_));
  for (KeyIndex::Cursor at = index_.first(); at.valid(); at.next()) {
    const KeyEntry& entry = at.entry();
    const std::size_t count = entry.version_count();
    std::size_t gone = entry.obsolete_at(compact_revision_);
    if (gone < count && entry.version_at(gone).tombstone) {
      ++gone;  // it is at the compacted revision, and may have left the index of another replica
    }
    if (gone == count) {
      continue;
    }
    hasher.add(entry.key());
    hasher.add(static_cast<std::uint64_t>(entry.create_revision()));
    hasher.add(static_cast<std::uint64_t>(entry.version()));
    hasher.add(static_cast<std::uint64_t>(entry.lease()));
    for (std::size_t i = gone; i < count; ++i) {
      const Version version = entry.version_at(i);
      hasher.add(static_cast<std::uint64_t>(version.main));
      hasher.add(static_cast<std::uint64_t>(version.sub) << 33 | static_cast<std::uint64_t>(version.tombstone) << 32 |
                 version.checksum);
    }
  }
  for (const LeaseInfo& lease : leases_.all()) {
    hasher.add(static_cast<std::uint64_t>(lease.id));
    hasher.add(static_cast<std::uint64_t>(lease.granted_ttl));
    hasher.add(lease.idle_ms);
    for (const KeyEntry* entry : leases_.keys(lease.id)) {
      hasher.add(entry->key());
    }
  }
}

// ---- changes

Version Mvcc::make_version(const NewRecord& record, bool tombstone) const {
  return {.main = revision_ + 1,
          .sub = static_cast<std::uint32_t>(changes_),
          .size_bytes = static_cast<std::uint32_t>(record.size_bytes()),
          .checksum = codec::crc32c(record.key_value()),
          .tombstone = tombstone};
}

void Mvcc::put(ByteView key, ByteView value, std::int64_t lease) {
  ++stats_.puts;
  stats_.put_bytes += key.size() + value.size();
  if (effects_ != nullptr) {
    effects_->on_put(key, lease);
  }
  const std::int64_t main = revision_ + 1;
  KeyEntry& entry = index_.insert_live(key, main);
  const wire::KeyValue kv{.key = key,
                          .create_revision = entry.is_live() ? entry.create_revision() : main,
                          .mod_revision = main,
                          .version = entry.version() + 1,
                          .value = value,
                          .lease = lease};
  NewRecord record = NewRecord::make(write_buffer_.keys().revision({main, changes_}), kv, false);
  Event event{.type = Event::Type::put,
              .create_revision = kv.create_revision,
              .mod_revision = main,
              .sub_revision = changes_,
              .version = kv.version,
              .lease = lease};
  if (entry.is_live()) {
    event.previous_revision = entry.latest().main;
    event.previous_sub = entry.latest().sub;
    event.previous_bytes = entry.latest().size_bytes;
  }
  const Version version = make_version(record, false);
  note_lease(entry);
  history_bytes_ -= entry.history_bytes();
  entry.put(version, kv.create_revision, kv.version);
  history_bytes_ += entry.history_bytes();
  leases_.attach(entry, lease);
  add_change(std::move(record), version, std::move(event));
}

void Mvcc::erase(KeyEntry& entry) {
  const std::int64_t main = revision_ + 1;
  NewRecord record = NewRecord::make(write_buffer_.keys().revision({main, changes_}), {.key = entry.key()}, true);
  Event event{.type = Event::Type::erase,
              .mod_revision = main,
              .sub_revision = changes_,
              .previous_revision = entry.latest().main,
              .previous_sub = entry.latest().sub,
              .previous_bytes = entry.latest().size_bytes};
  const Version version = make_version(record, true);
  note_lease(entry);
  leases_.attach(entry, 0);
  entry.erase(version);
  index_.set_live(entry.key(), false, main);
  add_change(std::move(record), version, std::move(event));
}

void Mvcc::add_change(NewRecord record, const Version& at, Event event) {
  constexpr std::size_t kMaxEventBytes = 4U << 20;
  Buffer block = record.buffer();
  event.key = block.slice_of(record.user_key());
  event.value = block.slice_of(record.user_value());
  size_ += {.records = 1, .bytes = record.size_bytes()};
  added_bytes_ += record.size_bytes();
  if (events_.size() >= max_events_ || event_bytes_ >= kMaxEventBytes) {
    observer_.on_first_events(revision_ + 1, events_);
    events_.clear();
    event_bytes_ = 0;
  }
  event_bytes_ += record.size_bytes();
  events_.push_back(std::move(event));
  write_buffer_.add_revision(at.revision(), std::move(block));
  last_record_ = std::move(record);
  ++changes_;
}

/// Remembers the lease that the key had before the command in progress. Readers that list a lease's keys must see that
/// old state until the command finishes.
void Mvcc::note_lease(const KeyEntry& entry) {
  if (entry.lease() != 0 && entry.latest().main <= revision_) {
    leases_before_.emplace_back(&entry, entry.lease());
  }
}

void Mvcc::commit(LogIndex index) {
  if (changes_ == 0) {
    return;
  }
  last_record_.mark_last();
  ++revision_;
  changes_ = 0;
  leases_before_.clear();
  write_buffer_.add_state({index, revision_, compact_revision_});
  observer_.on_events(revision_, events_);
  events_.clear();
  event_bytes_ = 0;
}

// ---- compaction

void Mvcc::compact(LogIndex index, std::int64_t revision) {
  compact_revision_ = revision;
  write_buffer_.add_state({index, revision_, compact_revision_});
  observer_.on_compacted(compact_revision_);
}

void Mvcc::remove_oldest(KeyEntry& entry, std::size_t count) {
  const std::size_t erased = std::min(count, entry.obsolete_at(compact_revision_));
  if (erased < count) {
    const Version kept = entry.version_at(erased);
    QUORATE_ASSERT(erased + 1 == count && kept.tombstone, "only a tombstone leaves the index early", erased, count);
    unindexed_.add(kept);
  }
  history_bytes_ -= entry.history_bytes();
  for (std::size_t i = 0; i < erased; ++i) {
    count_removed({.records = 1, .bytes = entry.version_at(i).size_bytes});
  }
  if (count == entry.version_count()) {
    index_.remove(entry.key());
  } else {
    entry.drop_oldest(count);
    history_bytes_ += entry.history_bytes();
  }
}

void Mvcc::erase_records(const ObsoleteRecords::Erasure& erasure, LogIndex index) {
  if (erasure.end) {
    write_buffer_.erase_revisions(index, erasure.first, *erasure.end);
  } else {
    write_buffer_.erase_revision(index, erasure.first);
  }
}

void Mvcc::remove_unindexed(std::int64_t revision, LogIndex index) {
  unindexed_.remove_before(revision, [&](Revision first, const VersionRuns::Run& run) {
    write_buffer_.erase_revisions(index, first, run.end);
    count_removed({.records = static_cast<std::uint64_t>(run.end.sub - first.sub), .bytes = run.size_bytes});
  });
}

void Mvcc::count_removed(const RecordsSize& size) {
  size_ -= size;
  removed_ += size;
  stats_.compacted_records += size.records;
}

}  // namespace quorate::etcd::store
