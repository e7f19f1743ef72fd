#include "env/rocksdb/point_lookups.h"

#include <algorithm>
#include <iterator>
#include <utility>

#include "base/assert.h"
#include "env/rocksdb/options.h"
#include "env/rocksdb/slices.h"

namespace quorate::env {
namespace {

constexpr std::size_t kMaxFetchedRecords = 1024;
/// The threads that fetch records for get(). With one, a disk that takes 1 ms would allow 1,000 lookups per second.
constexpr std::size_t kLookupReaders = 4;
/// Each thread gets this many fetches in a row. They share a wakeup, and often a block.
constexpr std::size_t kFetchesInARow = 8;
/// Prefetching has dedicated threads, so it does not delay client reads. Prefetch hints are dropped once
/// kMaxPrefetchedKeys keys are pending.
constexpr std::size_t kPrefetchers = 4;
constexpr std::size_t kMaxPrefetchedKeys = 1024;
constexpr std::size_t kKeysOfAPrefetch = 16;

}  // namespace

PointLookups::PointLookups(rocksdb::DB& db, ValueCodec& codec, const EngineHooks& hooks)
    : db_(db), codec_(codec), hooks_(hooks) {
  cached_only_.read_tier = rocksdb::kBlockCacheTier;
}

Lookup PointLookups::get(ByteView key, Callback<> ready) {
  QUORATE_ASSERT(static_cast<bool>(ready), "a lookup may be pending: it needs a callback");
  if (const auto fetch = fetches_.find(key); fetch != fetches_.end() && fetch->second.waiting.empty()) {
    std::optional<Buffer> found = std::move(fetch->second.value);  // still current: a write would have dropped it
    fetches_.erase(fetch);
    return found.has_value() ? Lookup{Lookup::State::value, std::move(*found)} : Lookup{Lookup::State::absent, {}};
  }
  ValueCodec::Decoder decoder(codec_);
  rocksdb::PinnableSlice value;
  const rocksdb::Status status = db_.Get(cached_only_, db_.DefaultColumnFamily(), slice_of(key), &value);
  if (status.ok()) {
    if (const Result<ByteView> decoded = decoder.decode(view_of(value))) {
      return {Lookup::State::value, Buffer::copy_of(*decoded)};
    }
  }
  if (status.IsNotFound()) {
    return {Lookup::State::absent, {}};
  }
  // The record is not in memory, or cannot be read. A reader thread finds out which is the case.
  const auto [fetch, inserted] = fetches_.try_emplace(std::string(key));
  fetch->second.waiting.push_back(ready);
  if (inserted) {
    start_fetch(fetch->first);
  }
  return {Lookup::State::pending, {}};
}

void PointLookups::start_fetch(const std::string& key) {
  const std::size_t reader = started_fetches_++ / kFetchesInARow % kLookupReaders;
  if (reader == readers_.size()) {
    readers_.push_back(std::make_unique<posix::WorkerThread>("engine-read"));
  }
  readers_[reader]->add([this, key, alive = alive_] {
    Result<std::optional<Buffer>> value = get_blocking(key);
    hooks_.post([this, key, alive, value = std::move(value)] {
      if (*alive) {
        on_fetched(key, value);
      }
    });
  });
}

void PointLookups::on_fetched(const std::string& key, const Result<std::optional<Buffer>>& value) {
  const auto found = fetches_.find(key);
  QUORATE_ASSERT(found != fetches_.end(), "a fetch ends once");
  if (!value.has_value()) {
    if (hooks_.failed) {
      hooks_.failed(value.error());
    }
    return;  // the lookup stays pending forever, because reporting "absent" would be wrong
  }
  const std::vector<Callback<>> waiting = std::exchange(found->second.waiting, {});
  if (found->second.stale || fetches_.size() > kMaxFetchedRecords) {
    fetches_.erase(found);  // the retried get() finds the record in the block cache or in a memtable
  } else {
    found->second.value = *value;
  }
  for (const Callback<>& ready : waiting) {
    ready();
  }
}

/// Warms the block cache for `keys`. Errors are ignored: a later get() hits them again and reports them.
void PointLookups::prefetch(std::vector<std::string> keys) {
  while (!keys.empty() && keys_to_prefetch_ < kMaxPrefetchedKeys) {
    const auto end = keys.begin() + static_cast<std::ptrdiff_t>(std::min(keys.size(), kKeysOfAPrefetch));
    std::vector<std::string> part(std::make_move_iterator(keys.begin()), std::make_move_iterator(end));
    keys.erase(keys.begin(), end);
    keys_to_prefetch_ += part.size();
    if (prefetchers_.size() < kPrefetchers) {
      prefetchers_.push_back(std::make_unique<posix::WorkerThread>("engine-prefetch"));
    }
    prefetchers_[prefetches_++ % kPrefetchers]->add([this, part = std::move(part)] {
      for (const std::string& key : part) {
        rocksdb::PinnableSlice value;
        static_cast<void>(db_.Get(rocksdb::ReadOptions(), db_.DefaultColumnFamily(), key, &value));
      }
      keys_to_prefetch_ -= part.size();
    });
  }
}

void PointLookups::forget(ByteView from, ByteView to) {
  for (auto at = fetches_.lower_bound(from); at != fetches_.end() && at->first < to;) {
    if (at->second.waiting.empty()) {
      at = fetches_.erase(at);
    } else {
      at->second.stale = true;
      ++at;
    }
  }
}

Result<std::optional<Buffer>> PointLookups::get_blocking(ByteView key) {
  ValueCodec::Decoder decoder(codec_);
  rocksdb::PinnableSlice value;
  const rocksdb::Status status = db_.Get(rocksdb::ReadOptions(), db_.DefaultColumnFamily(), slice_of(key), &value);
  if (status.ok()) {
    const Result<ByteView> decoded = decoder.decode(view_of(value));
    QUORATE_TRY(decoded);
    return Buffer::copy_of(*decoded);
  }
  if (status.IsNotFound()) {
    return std::nullopt;
  }
  return std::unexpected(engine_error("read", status));
}

void PointLookups::drop_unclaimed() {
  std::erase_if(fetches_, [](const auto& fetch) { return fetch.second.waiting.empty(); });
}

void PointLookups::add_threads_to(std::vector<posix::WorkerThread*>& threads) const {
  for (const auto& thread : readers_) {
    threads.push_back(thread.get());
  }
}

}  // namespace quorate::env
