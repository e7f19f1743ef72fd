#include "etcd/store/index/key_entry.h"

#include <algorithm>
#include <new>

#include "base/assert.h"
#include "etcd/store/index/allocated_bytes.h"

namespace quorate::etcd::store {

KeyEntry::KeyEntry(ByteView key) : key_size_(static_cast<std::uint32_t>(key.size())) {
  std::memcpy(reinterpret_cast<char*>(this + 1), key.data(), key.size());
}

KeyEntry* KeyEntry::make(ByteView key) {
  void* memory = ::operator new(sizeof(KeyEntry) + key.size());
  return new (memory) KeyEntry(key);
}

void KeyEntry::destroy(KeyEntry* entry) {
  entry->~KeyEntry();
  ::operator delete(static_cast<void*>(entry));
}

void KeyEntry::set_lease(std::int64_t lease) {
  QUORATE_ASSERT(is_live(), "only a live key has a lease", lease);
  lease_or_deleted_main_ = lease;
}

std::uint64_t KeyEntry::history_bytes() const {
  if (!history_) {
    return 0;
  }
  return allocated_bytes(sizeof(History)) + allocated_bytes(history_->versions.capacity() * sizeof(Version)) +
         allocated_bytes(history_->closed.capacity() * sizeof(Generation));
}

std::size_t KeyEntry::version_count() const {
  return older_count() + (has_deleted() ? 1 : 0) + (latest_.main == 0 ? 0 : 1);
}

Version KeyEntry::version_at(std::size_t i) const {
  if (i < older_count()) {
    return history_->older()[i];
  }
  return i == older_count() && has_deleted() ? deleted() : latest_;
}

void KeyEntry::push_latest_down() {
  if (latest_.main == 0) {
    return;
  }
  if (!history_) {
    history_ = std::make_unique<History>();
  }
  if (has_deleted()) {
    history_->versions.push_back(deleted());
    history_->closed.push_back({create_revision_, version_, history_->dropped + history_->older().size()});
    version_ = 0;
  }
  history_->versions.push_back(latest_);
}

void KeyEntry::put(const Version& at, std::int64_t create_revision, std::int64_t version) {
  QUORATE_ASSERT(at.revision() > latest_.revision(), "versions of a key rise", at.main, at.sub, latest_.main);
  const std::int64_t kept_lease = lease();
  push_latest_down();
  lease_or_deleted_main_ = kept_lease;
  latest_ = at;
  create_revision_ = create_revision;
  version_ = version;
}

void KeyEntry::erase(const Version& at) {
  QUORATE_ASSERT(at.revision() > latest_.revision(), "versions of a key rise", at.main, at.sub, latest_.main);
  if (is_live()) {
    lease_or_deleted_main_ = latest_.main;
    deleted_sub_ = latest_.sub;
    deleted_size_bytes_ = latest_.size_bytes;
    deleted_checksum_ = latest_.checksum;
  } else {
    push_latest_down();
  }
  latest_ = at;
}

VersionInfo KeyEntry::info_at(std::size_t i) const {
  const std::size_t count = older_count();
  if (i >= count) {
    return {version_at(i), create_revision_, version_};
  }
  const std::uint64_t number = history_->dropped + i;
  const auto generation = std::ranges::upper_bound(history_->closed, number, {}, &Generation::end);
  if (generation == history_->closed.end()) {
    return {history_->older()[i], create_revision_, version_ - static_cast<std::int64_t>(count - i)};
  }
  return {history_->older()[i], generation->create_revision,
          generation->version - static_cast<std::int64_t>(generation->end - 1 - number)};
}

bool KeyEntry::find_at(std::int64_t revision, VersionInfo& out) const {
  if (latest_.main <= revision) {
    out = latest_info();
    return is_live();
  }
  const std::size_t reached = count_up_to(revision);
  if (reached == 0 || version_at(reached - 1).tombstone) {
    return false;
  }
  out = info_at(reached - 1);
  return true;
}

std::optional<Version> KeyEntry::before(Revision at) const {
  if (has_deleted() && deleted().revision() < at) {
    return deleted();
  }
  if (!history_) {
    return std::nullopt;
  }
  const std::span<const Version> older = history_->older();
  const auto after = std::ranges::lower_bound(older, at, {}, &Version::revision);
  return after == older.begin() ? std::nullopt : std::optional(*std::prev(after));
}

std::optional<Version> KeyEntry::first_from(Revision at) const {
  if (latest_.revision() < at) {
    return std::nullopt;
  }
  if (history_) {
    const std::span<const Version> older = history_->older();
    if (const auto found = std::ranges::lower_bound(older, at, {}, &Version::revision); found != older.end()) {
      return *found;
    }
  }
  return has_deleted() && deleted().revision() >= at ? deleted() : latest_;
}

std::size_t KeyEntry::count_up_to(std::int64_t revision) const {
  if (latest_.main <= revision) {
    return version_count();
  }
  if (has_deleted() && deleted().main <= revision) {
    return older_count() + 1;
  }
  if (!history_) {
    return 0;
  }
  const std::span<const Version> older = history_->older();
  return static_cast<std::size_t>(std::ranges::upper_bound(older, revision, {}, &Version::main) - older.begin());
}

std::size_t KeyEntry::obsolete_at(std::int64_t revision) const {
  const std::size_t reached = count_up_to(revision);
  if (reached == 0) {
    return 0;
  }
  // Keep the newest of these versions, because a read at `revision` sees it. If it is a tombstone, keep it only if it
  // is exactly at `revision`, where a watch from `revision` must see the deletion.
  const Version newest = version_at(reached - 1);
  return newest.tombstone && newest.main < revision ? reached : reached - 1;
}

bool KeyEntry::is_kept(const Version& version, std::int64_t revision) const {
  if (version.main > revision) {
    return true;
  }
  const std::size_t gone = obsolete_at(revision);
  return gone < version_count() && version.revision() >= version_at(gone).revision();
}

void KeyEntry::drop_oldest(std::size_t count) {
  QUORATE_ASSERT(count < version_count(), "an entry keeps at least one version", count, version_count());
  if (count == 0) {
    return;
  }
  if (count > older_count()) {  // only the tombstone remains
    version_ = 0;
    history_.reset();
    return;
  }
  History& history = *history_;
  history.dropped += count;
  history.skipped += count;
  if (history.older().empty()) {
    history_.reset();
  } else if (2 * history.skipped >= history.versions.size()) {
    std::erase_if(history.closed, [&history](const Generation& g) { return g.end <= history.dropped; });
    history = History{.versions = {history.older().begin(), history.older().end()},
                      .closed = history.closed,
                      .dropped = history.dropped};
  }
}

}  // namespace quorate::etcd::store
