#include "etcd/store/mvcc/hash_job.h"

#include <algorithm>

#include "base/assert.h"
#include "codec/crc32c.h"

namespace quorate::kv {
namespace {

constexpr std::size_t kRecordsASlice = 16'384;
constexpr std::size_t kKeysASlice = 65'536;
constexpr std::size_t kFoldsASlice = 4096;     ///< combining two checksums takes about 0.3 us
constexpr std::size_t kRecordsAhead = 512;     ///< old records that are requested together when one is not in memory
constexpr std::size_t kAheadBytes = 4U << 20;  ///< size of a page of later records that is read ahead

/// Hashes a record as etcd does: its revision's key, then the encoded KeyValue.
std::uint32_t hash_record(std::uint32_t hash, Revision at, const RecordView& view) {
  hash = codec::crc32c(EtcdRevisionKey(at, view.tombstone).view(), hash);
  return codec::crc32c(view.key_value, hash);
}

}  // namespace

state::Execution HashJob::hash(std::int64_t revision, Reply& reply, Callback<> ready) {
  reply = Reply{.revision = mvcc_.revision()};
  if (revision > 0 && (revision < mvcc_.compact_revision() || revision > mvcc_.revision())) {
    reply.failure = revision > mvcc_.revision() ? Failure::future_revision : Failure::compacted;
    return state::Execution::done;
  }
  const std::int64_t upto = revision == 0 ? mvcc_.revision() : revision;
  const bool is_at_compaction = revision > 0 && revision == mvcc_.compact_revision() && last_compaction_.is_known;
  const std::int64_t compacted = is_at_compaction ? last_compaction_.before : mvcc_.compact_revision();
  const auto is_this = [&] { return job_.upto == upto && job_.compacted == compacted; };
  if (!job_.is_active && !is_this()) {
    job_ = Progress{.upto = upto,
                    .compacted = compacted,
                    .store_compacted = mvcc_.compact_revision(),
                    .is_active = true,
                    .hash = codec::crc32c("key")};
    run_slice();
  }
  if (job_.is_active || !is_this()) {
    waiting_.push_back(ready);
    return state::Execution::pending;
  }
  reply.body = codec::encode_hash_kv_reply(job_.hash, compacted, upto);
  return state::Execution::done;
}

/// Continues the job. When it ends or becomes invalid, all waiting callers may ask again.
void HashJob::step() {
  if (!job_.is_active) {
    return;
  }
  if (job_.store_compacted != mvcc_.compact_revision()) {
    job_ = Progress{};
  } else {
    run_slice();
  }
  if (!job_.is_active) {
    for (const Callback<>& ready : take_waiting()) {
      ready();
    }
  }
}

void HashJob::run_slice() {
  if (job_.compacted != job_.store_compacted) {
    if (job_.has_old || find_known()) {
      fold_checksums();
    }
    return;
  }
  if (!job_.has_old && !find_old()) {
    return;
  }
  if (!job_.is_fetching) {
    read_records();
  }
}

/// Finds the versions at or below the compacted revision that belong to the hash. True when all keys were checked.
bool HashJob::find_old() {
  KeyIndex::Cursor at = mvcc_.index().lower_bound(job_.next_key);
  for (std::size_t keys = 0; at.valid() && keys < kKeysASlice; at.next(), ++keys) {
    const KeyEntry& entry = at.entry();
    VersionInfo info;
    const bool is_live = entry.find_at(job_.upto, info);
    job_.keeps_any = job_.keeps_any || is_live;
    for (std::size_t i = entry.obsolete_at(job_.compacted); i < entry.version_count(); ++i) {
      const Version& version = entry.version_at(i);
      if (version.main > job_.compacted || version.main > job_.upto) {
        break;
      }
      if (!version.tombstone) {
        job_.old.push_back({version.revision(), is_live && version.revision() == info.at.revision()});
      }
    }
  }
  if (at.valid()) {
    job_.next_key.assign(at.entry().key());
    return false;
  }
  if (job_.keeps_any) {
    std::erase_if(job_.old, [](const auto& one) { return !one.second; });
  }
  std::ranges::sort(job_.old);
  job_.has_old = true;
  job_.next = {std::max<std::int64_t>(job_.compacted + 1, 2), 0};
  return true;
}

/// Finds all versions that the store had at the compacted revision before that compaction. A version may be found
/// twice, if the running compaction removes it after it was found here. True when all keys were checked.
bool HashJob::find_known() {
  KeyIndex::Cursor at = mvcc_.index().lower_bound(job_.next_key);
  for (std::size_t keys = 0; at.valid() && keys < kKeysASlice; at.next(), ++keys) {
    const KeyEntry& entry = at.entry();
    VersionInfo info;
    const bool is_live = entry.find_at(job_.upto, info);
    for (std::size_t i = entry.obsolete_at(job_.compacted); i < entry.version_count(); ++i) {
      const Version& version = entry.version_at(i);
      if (version.main > job_.upto) {
        break;
      }
      const bool is_kept =
          version.tombstone ? version.main == job_.upto : is_live && version.revision() == info.at.revision();
      job_.keeps_any = job_.keeps_any || is_kept;
      job_.known.push_back({version, is_kept});
    }
  }
  if (at.valid()) {
    job_.next_key.assign(at.entry().key());
    return false;
  }
  for (const Version& version : last_compaction_.removed) {
    job_.known.push_back({version, false});
  }
  std::erase_if(job_.known, [&](const auto& one) {
    return one.first.main <= job_.compacted && (one.first.tombstone || (job_.keeps_any && !one.second));
  });
  const auto revision_of_known = [](const auto& one) { return one.first.revision(); };
  std::ranges::sort(job_.known, {}, revision_of_known);
  const auto twice = std::ranges::unique(job_.known, {}, revision_of_known);
  job_.known.erase(twice.begin(), twice.end());
  job_.has_old = true;
  return true;
}

/// Combines the found checksums until the slice is full.
void HashJob::fold_checksums() {
  const std::size_t end = std::min(job_.next_old + kFoldsASlice, job_.known.size());
  for (; job_.next_old < end; ++job_.next_old) {
    const Version& version = job_.known[job_.next_old].first;
    job_.hash = codec::crc32c(EtcdRevisionKey(version.revision(), version.tombstone).view(), job_.hash);
    job_.hash = codec::crc32c_joined(job_.hash, version.checksum, version.size_bytes - kRevisionKeyBytes - 1);
  }
  if (end == job_.known.size()) {
    job_.is_active = false;
    job_.known = {};
  }
}

/// Hashes records until the slice is full or one of them must be fetched.
void HashJob::read_records() {
  reader_.begin();
  std::size_t records = 0;
  for (; records < kRecordsASlice; ++records) {
    const bool is_old = job_.next_old < job_.old.size();
    const Revision at = is_old ? job_.old[job_.next_old].first : job_.next;
    if (!is_old && at.main > job_.upto) {
      job_.is_active = false;
      job_.old = {};
      break;
    }
    if (!is_old && job_.asked_ahead != at && !reader_.is_at_hand(at)) {
      job_.asked_ahead = at;
      job_.is_fetching = true;
      reader_.read_ahead(at, job_.upto, kAheadBytes, Callback<>::to<&HashJob::on_fetched>(this));
      break;
    }
    Buffer value;
    const env::Lookup::State state = reader_.read(at, value);
    if (state == env::Lookup::State::pending) {
      break;
    }
    QUORATE_ASSERT(state == env::Lookup::State::value, "the engine holds every revision of the index", at.main, at.sub);
    const RecordView view = view_of(value);
    job_.hash = hash_record(job_.hash, at, view);
    if (is_old) {
      ++job_.next_old;
    } else {
      job_.next = view.last ? Revision{at.main + 1, 0} : Revision{at.main, at.sub + 1};
    }
  }
  if (!reader_.complete()) {
    prefetch();
    job_.is_fetching = true;
  }
  (void)reader_.finish(Callback<>::to<&HashJob::on_fetched>(this));
}

void HashJob::prefetch() {
  for (std::size_t i = job_.next_old + 1; i < std::min(job_.next_old + kRecordsAhead, job_.old.size()); ++i) {
    Buffer ignored;
    (void)reader_.read(job_.old[i].first, ignored);
  }
}

}  // namespace quorate::kv
