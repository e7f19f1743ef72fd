#include "etcd/store/mvcc/hash_job.h"

#include <algorithm>
#include <functional>

#include "base/assert.h"
#include "codec/crc32c.h"

namespace quorate::etcd::store {
namespace {

constexpr std::size_t kRecordsASlice = 16'384;
constexpr std::size_t kKeysASlice = 65'536;
constexpr std::size_t kFoldsASlice = 4096;     ///< checksums combined per slice; each takes about 0.3 us
constexpr std::size_t kRecordsAhead = 8192;    ///< maximum number of old records that are read together
constexpr std::size_t kAheadBytes = 4U << 20;  ///< size of a page of records that is read ahead

/// Hashes a record as etcd does: its revision's key, then the encoded KeyValue.
std::uint32_t hash_record(std::uint32_t hash, Revision at, const RecordView& view) {
  hash = codec::crc32c(EtcdRevisionKey(at, view.tombstone).view(), hash);
  return codec::crc32c(view.key_value, hash);
}

}  // namespace

group::WorkStatus HashJob::hash(std::int64_t revision, Reply& reply, Callback<> ready) {
  reply = Reply{.revision = mvcc_.revision()};
  if (revision > 0 && (revision < mvcc_.compact_revision() || revision > mvcc_.revision())) {
    reply.failure = revision > mvcc_.revision() ? Failure::future_revision : Failure::compacted;
    return group::WorkStatus::done;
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
    job_.found.reserve(mvcc_.index().size() + (is_at_compaction ? last_compaction_.removed.size() : 0));
    run_slice();
  }
  if (job_.is_active || !is_this()) {
    waiting_.push_back(ready);
    return group::WorkStatus::pending;
  }
  reply.body = wire::encode_hash_kv_reply(job_.hash, compacted, upto);
  return group::WorkStatus::done;
}

/// Continues the job. When it finishes or becomes invalid, the waiting callers are notified so that they retry.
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
  if (!is_fetching_) {
    read_records();
  }
}

/// Finds the versions at or below the compacted revision that belong to the hash. Returns true once all keys are
/// checked.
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
        add_found(version, is_live && version.revision() == info.at.revision());
      }
    }
  }
  if (at.valid()) {
    job_.next_key.assign(at.entry().key());
    return false;
  }
  job_.has_old = true;
  job_.next = {std::max<std::int64_t>(job_.compacted + 1, 2), 0};
  return true;
}

/// For a hash at exactly the compacted revision: finds all versions that existed before that compaction. A version may
/// be found twice, if the running compaction removes it after it was found here. Returns true once all keys are
/// checked.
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
      add_found(version, is_kept);
    }
  }
  if (at.valid()) {
    job_.next_key.assign(at.entry().key());
    return false;
  }
  for (const Version& version : last_compaction_.removed) {
    add_found(version, false);
  }
  job_.has_old = true;
  return true;
}

void HashJob::add_found(const Version& version, bool is_kept) {
  job_.found.push_back({version, is_kept});
  std::ranges::push_heap(job_.found, std::greater());
}

std::optional<Version> HashJob::take_oldest() {
  std::ranges::pop_heap(job_.found, std::greater());
  const auto [version, is_kept] = job_.found.back();
  job_.found.pop_back();
  const bool is_left_out = version.main <= job_.compacted && (version.tombstone || (job_.keeps_any && !is_kept));
  if (is_left_out || version.revision() == job_.last_taken) {
    return std::nullopt;
  }
  job_.last_taken = version.revision();
  return version;
}

/// Combines the checksums of the found versions into the hash, at most kFoldsASlice per call.
void HashJob::fold_checksums() {
  for (std::size_t taken = 0; taken < kFoldsASlice && !job_.found.empty(); ++taken) {
    if (const std::optional<Version> version = take_oldest()) {
      job_.hash = codec::crc32c(EtcdRevisionKey(version->revision(), version->tombstone).view(), job_.hash);
      job_.hash = codec::crc32c_combine(job_.hash, version->checksum, version->size_bytes - kRevisionKeyBytes - 1);
    }
  }
  if (job_.found.empty()) {
    end();
  }
}

void HashJob::take_batch() {
  job_.batch.clear();
  job_.next_in_batch = 0;
  std::size_t bytes = 0;
  for (std::size_t taken = 0; taken < kRecordsAhead && bytes < kAheadBytes && !job_.found.empty(); ++taken) {
    if (const std::optional<Version> version = take_oldest()) {
      job_.batch.push_back(version->revision());
      bytes += version->size_bytes;
    }
  }
}

/// Prefetches the next records. Records up to the compacted revision are fetched by key, because a range scan would
/// also load the records between them, which are never read and would keep their pages in memory.
void HashJob::read_ahead(Revision from) {
  job_.prefetched = from;
  is_fetching_ = true;
  const Callback<> ready = Callback<>::to<&HashJob::on_fetched>(this);
  if (job_.next_in_batch < job_.batch.size()) {
    reader_.read_ahead(std::span(job_.batch).subspan(job_.next_in_batch), ready);
  } else {
    reader_.read_ahead(from, job_.upto, kAheadBytes, ready);
  }
}

/// Hashes records until the slice's limit is reached, or until a record must be fetched from the engine.
void HashJob::read_records() {
  reader_.begin();
  bool has_new_batch = false;
  for (std::size_t records = 0; records < kRecordsASlice; ++records) {
    if (job_.next_in_batch == job_.batch.size() && !job_.found.empty()) {
      if (std::exchange(has_new_batch, true)) {
        break;
      }
      take_batch();
      continue;
    }
    const bool is_old = job_.next_in_batch < job_.batch.size();
    const Revision at = is_old ? job_.batch[job_.next_in_batch] : job_.next;
    if (!is_old && at.main > job_.upto) {
      end();
      break;
    }
    if (job_.prefetched != at && !reader_.is_in_memory(at)) {
      read_ahead(at);
    }
    if (is_fetching_) {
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
      ++job_.next_in_batch;
    } else {
      job_.next = view.last ? Revision{at.main + 1, 0} : Revision{at.main, at.sub + 1};
    }
  }
  if (!reader_.complete()) {
    is_fetching_ = true;
  }
  (void)reader_.finish(Callback<>::to<&HashJob::on_fetched>(this));
}

/// Finishes the job: keeps the hash for later requests, and frees the working memory.
void HashJob::end() { job_ = Progress{.upto = job_.upto, .compacted = job_.compacted, .hash = job_.hash}; }

}  // namespace quorate::etcd::store
