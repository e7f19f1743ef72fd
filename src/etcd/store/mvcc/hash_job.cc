#include "etcd/store/mvcc/hash_job.h"

#include <algorithm>
#include <functional>
#include <ranges>

#include "codec/crc32c.h"

namespace quorate::etcd::store {
namespace {

constexpr std::size_t kSearchedPerSlice = 32'768;  ///< keys, and also versions
constexpr std::size_t kSortedPerSlice = 32'768;
constexpr std::size_t kCombinedPerSlice = 32'768;

/// Orders the heap of sorted runs.
constexpr auto kOldestOfRun = [](const auto& run) -> const auto& { return run.back(); };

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
  if (!job_.has_found_all) {
    search();
  }
  if (job_.has_found_all && job_.unsorted_runs > 0) {
    sort_run();
  }
  if (job_.has_found_all && job_.unsorted_runs == 0) {
    combine_checksums();
  }
}

/// A version may be found twice: if the running compaction removes it after it was found in the index, or if a slice
/// ends between two versions of one transaction.
void HashJob::search() {
  const std::size_t limit = job_.found + kSearchedPerSlice;
  KeyIndex::Cursor at = mvcc_.index().lower_bound(job_.next_key);
  for (std::size_t keys = 0; at.valid(); at.next(), ++keys) {
    const KeyEntry& entry = at.entry();
    const std::int64_t first_main = keys == 0 && entry.key() == job_.next_key ? job_.next_main : 0;
    const std::optional<std::int64_t> rest = keys < kSearchedPerSlice ? add_versions(entry, first_main, limit) : 0;
    if (rest) {
      job_.next_key.assign(entry.key());
      job_.next_main = *rest;
      return;
    }
  }
  if (job_.is_before_compaction()) {
    for (const Version& version : last_compaction_.removed) {
      add_found(version, version.tombstone && version.main == job_.upto);
    }
  }
  job_.has_found_all = true;
}

/// Adds the key's versions from revision `first_main` on, until the job has `limit` versions. Returns the revision of
/// the first version that is left, if any.
std::optional<std::int64_t> HashJob::add_versions(const KeyEntry& entry, std::int64_t first_main, std::size_t limit) {
  VersionInfo info;
  const bool is_live = entry.find_at(job_.upto, info);
  const auto all = std::views::iota(entry.obsolete_at(job_.compacted), entry.version_count());
  const auto main_at = [&entry](std::size_t i) { return entry.version_at(i).main; };
  for (auto at = std::ranges::lower_bound(all, first_main, {}, main_at); at != all.end() && main_at(*at) <= job_.upto;
       ++at) {
    const Version version = entry.version_at(*at);
    if (job_.found >= limit && version.main > first_main) {
      return version.main;
    }
    add_found(version, version.tombstone ? job_.is_before_compaction() && version.main == job_.upto
                                         : is_live && version.revision() == info.at.revision());
  }
  return std::nullopt;
}

void HashJob::add_found(const Version& version, bool is_kept) {
  job_.keeps_any = job_.keeps_any || is_kept;
  if (job_.found++ % kSortedPerSlice == 0) {
    job_.runs.emplace_back();
    ++job_.unsorted_runs;
  }
  job_.runs.back().push_back({version, is_kept});
}

void HashJob::sort_run() {
  std::ranges::sort(job_.runs[--job_.unsorted_runs], std::greater());
  if (job_.unsorted_runs == 0) {
    std::ranges::make_heap(job_.runs, std::greater(), kOldestOfRun);
  }
}

HashJob::Found HashJob::take_oldest() {
  std::ranges::pop_heap(job_.runs, std::greater(), kOldestOfRun);
  Run& run = job_.runs.back();
  const Found oldest = run.back();
  run.pop_back();
  if (run.empty()) {
    job_.runs.pop_back();
  } else {
    std::ranges::push_heap(job_.runs, std::greater(), kOldestOfRun);
  }
  return oldest;
}

/// Hashes each record as etcd does: its revision's key, then the encoded KeyValue.
void HashJob::combine_checksums() {
  for (std::size_t taken = 0; taken < kCombinedPerSlice && !job_.runs.empty(); ++taken) {
    const auto [version, is_kept] = take_oldest();
    const bool is_left_out = version.main <= job_.compacted && (version.tombstone || (job_.keeps_any && !is_kept));
    if (!is_left_out && version.revision() != std::exchange(job_.last_hashed, version.revision())) {
      job_.hash = codec::crc32c(EtcdRevisionKey(version.revision(), version.tombstone).view(), job_.hash);
      job_.hash = codec::crc32c_combine(job_.hash, version.checksum, version.size_bytes - kRevisionKeyBytes - 1);
    }
  }
  if (job_.runs.empty()) {
    job_ = Progress{.upto = job_.upto, .compacted = job_.compacted, .hash = job_.hash};
  }
}

}  // namespace quorate::etcd::store
