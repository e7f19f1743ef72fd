#include "env/rocksdb/store.h"

#include <algorithm>
#include <array>
#include <atomic>
#include <cerrno>
#include <chrono>
#include <cstdarg>
#include <cstring>
#include <iterator>
#include <map>
#include <span>
#include <thread>
#include <utility>
#include <vector>

#include <fcntl.h>
#include <rocksdb/db.h>
#include <rocksdb/listener.h>
#include <rocksdb/perf_level.h>
#include <rocksdb/sst_file_reader.h>
#include <rocksdb/version.h>
#include <rocksdb/write_batch.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/assert.h"
#include "env/merge_erasures.h"
#include "env/posix/worker_thread.h"
#include "env/rocksdb/blob_files.h"
#include "env/rocksdb/compaction_rate_limit.h"
#include "env/rocksdb/cursors.h"
#include "env/rocksdb/file_splitter.h"
#include "env/rocksdb/flush_mark.h"
#include "env/rocksdb/options.h"
#include "env/rocksdb/read_guard.h"
#include "env/rocksdb/space_guard.h"
#include "env/rocksdb/space_reclaimer.h"
#include "env/rocksdb/stepwise_compaction.h"
#include "env/rocksdb/throttle.h"
#include "env/rocksdb/value_codec.h"
#include "env/rocksdb/write_ration.h"

namespace quorate::env {
namespace {

constexpr std::size_t kMaxFetchedRecords = 1024;
/// The threads that fetch records for get(). With one, a disk that takes 1 ms would allow 1,000 lookups per second.
constexpr std::size_t kLookupReaders = 4;
/// Each thread gets this many fetches in a row. They share a wakeup, and often a block.
constexpr std::size_t kFetchesInARow = 8;
/// The maximum number of concurrent disk reads for clients.
constexpr std::size_t kClientReaders = 4;
/// Prefetching has dedicated threads, so it does not delay client reads. Prefetch hints are dropped once
/// kMaxPrefetchedKeys keys are pending.
constexpr std::size_t kPrefetchers = 4;
constexpr std::size_t kMaxPrefetchedKeys = 1024;
constexpr std::size_t kKeysOfAPrefetch = 16;
/// After each range deletion, the next read re-sorts all range tombstones of the memtable. To bound that cost, the
/// memtable is flushed after this many range deletions.
constexpr std::size_t kMaxErasedRanges = 256;
constexpr std::size_t kMaxKeptBatchBytes = 8U << 20;
/// The free space that compactions leave for flushes, in memtables: those that wait, the active one, and one to spare.
constexpr std::uint64_t kMemtablesKeptForFlushes = kBackpressureMemtables + 2;
/// RocksDB 9.4 to 9.7 can keep deleted blob files open, so that their space is never freed.
constexpr bool kLeaksBlobFiles = ROCKSDB_MAJOR == 9 && ROCKSDB_MINOR >= 4 && ROCKSDB_MINOR <= 7;
/// Pause between files during verification.
constexpr auto kPauseBetweenFiles = std::chrono::milliseconds(500);
constexpr auto kPauseSlice = std::chrono::milliseconds(50);

rocksdb::Slice slice_of(ByteView bytes) { return {bytes.data(), bytes.size()}; }
ByteView view_of(const rocksdb::Slice& slice) { return {slice.data(), slice.size()}; }

/// Receives the events of RocksDB's threads. The loop reads the resulting counters without a lock.
class Watcher final : public rocksdb::EventListener {
 public:
  Watcher(std::shared_ptr<FileSplitter> splitter, std::function<void(Error)> failed)
      : splitter_(std::move(splitter)), failed_(std::move(failed)) {}

  void OnMemTableSealed(const rocksdb::MemTableInfo&) override { ++sealed_; }
  void OnFlushCompleted(rocksdb::DB* db, const rocksdb::FlushJobInfo&) override { look(db); }
  void OnCompactionCompleted(rocksdb::DB* db, const rocksdb::CompactionJobInfo&) override { look(db); }
  void OnBackgroundError(rocksdb::BackgroundErrorReason reason, rocksdb::Status* status) override {
    if (reason == rocksdb::BackgroundErrorReason::kCompaction && status->IsNoSpace()) {
      *status = rocksdb::Status::OK();  // nothing is lost: RocksDB deletes the output, and retries after a second
      has_lacked_space_ = true;
    } else {
      failed_(engine_error("continue", *status));
    }
  }

  void look(rocksdb::DB* db) {
    std::uint64_t value = 0;
    if (db->GetIntProperty("rocksdb.num-immutable-mem-table", &value)) {
      sealed_ = static_cast<int>(value);
    }
    std::string text;
    if (db->GetProperty("rocksdb.num-files-at-level0", &text)) {
      level0_files_ = std::atoi(text.c_str());
    }
    file_bytes_ = live_file_bytes(*db);
    splitter_->note_files(*db);
  }
  [[nodiscard]] bool stalled(int max_files) const {
    return sealed_ >= kBackpressureMemtables || level0_files_ >= max_files;
  }
  [[nodiscard]] Backlog backlog() const { return {.sealed_memtables = sealed_, .level0_files = level0_files_}; }
  [[nodiscard]] std::uint64_t file_bytes() const { return file_bytes_; }
  /// True if a compaction has failed for lack of space since the last call.
  [[nodiscard]] bool poll_lacked_space() { return has_lacked_space_.exchange(false); }

 private:
  const std::shared_ptr<FileSplitter> splitter_;
  const std::function<void(Error)> failed_;
  std::atomic<int> sealed_{0};
  std::atomic<int> level0_files_{0};
  std::atomic<std::uint64_t> file_bytes_{0};
  std::atomic<bool> has_lacked_space_{false};
};

/// Creates the engine's directory and syncs its parent. The directory must survive a crash, because log entries are
/// discarded once the engine has flushed their effects into it.
Status make_directory(const std::string& directory) {
  if (::mkdir(directory.c_str(), 0700) != 0 && errno != EEXIST) {
    return fail(ErrorCode::io, "cannot create directory '" + directory + "': " + std::strerror(errno));
  }
  const int parent = ::open((directory + "/..").c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC);
  const bool synced = parent >= 0 && ::fsync(parent) == 0;
  const int reason = errno;
  if (parent >= 0) {
    ::close(parent);
  }
  if (!synced) {
    return fail(ErrorCode::io, "cannot sync the parent directory of '" + directory + "': " + std::strerror(reason));
  }
  return {};
}

/// The names of the live table files and blob files. Each begins with a slash.
std::vector<std::string> live_file_names(rocksdb::DB& db) {
  const rocksdb::ColumnFamilyMetaData files = live_files(db);
  std::vector<std::string> names;
  for (const rocksdb::LevelMetaData& level : files.levels) {
    std::ranges::transform(level.files, std::back_inserter(names), &rocksdb::SstFileMetaData::name);
  }
  std::ranges::transform(files.blob_files, std::back_inserter(names), &rocksdb::BlobMetaData::blob_file_name);
  return names;
}

/// Reads the whole file from the device, and verifies its checksums.
rocksdb::Status verify_file(const rocksdb::DB& db, const std::string& name) {
  std::unique_ptr<rocksdb::SequentialFile> file;
  const rocksdb::Status found = db.GetEnv()->NewSequentialFile(db.GetName() + name, &file, {});
  if (const rocksdb::Status dropped = found.ok() ? file->InvalidateCache(0, 0) : found; !dropped.ok()) {
    return dropped;
  }
  if (name.ends_with(".blob")) {
    return verify_blob_file(*db.GetEnv(), db.GetName() + name);
  }
  rocksdb::SstFileReader reader(db.GetOptions());
  const rocksdb::Status opened = reader.Open(db.GetName() + name);
  return opened.ok() ? reader.VerifyChecksum(rocksdb::ReadOptions()) : opened;
}

/// A logger that drops everything. Without it, RocksDB writes a log file even for a store opened read-only.
class NoLog final : public rocksdb::Logger {
 public:
  using rocksdb::Logger::Logv;
  void Logv(const char*, va_list) override {}
};

/// Ignores deletions. Without it, RocksDB deletes old files even for a store opened read-only.
class NoDeletions final : public rocksdb::EnvWrapper {
 public:
  NoDeletions() : EnvWrapper(read_guard()) {}
  rocksdb::Status DeleteFile(const std::string&) override { return {}; }
};

/// A read of many records. Each client reader thread reads a part, so that their waits for the disk overlap.
struct SharedRead {
  std::vector<Buffer> keys;
  std::array<Result<RecordValues>, kClientReaders> parts;
  std::atomic<std::size_t> parts_left = kClientReaders;

  [[nodiscard]] std::span<const Buffer> keys_of(std::size_t part) const {
    return {keys.data() + keys.size() * part / parts.size(), keys.data() + keys.size() * (part + 1) / parts.size()};
  }
  [[nodiscard]] Result<RecordValues> join() {
    RecordValues all;
    all.reserve(keys.size());
    for (Result<RecordValues>& part : parts) {
      QUORATE_TRY(part);
      std::ranges::move(*part, std::back_inserter(all));
    }
    return all;
  }
};

class RocksDbStore final : public RecordStore {
 public:
  RocksDbStore(const EngineOptions& options, EngineHooks hooks)
      : options_(options),
        hooks_(std::move(hooks)),
        ration_(options.memtable_bytes / 2, [this] { return is_space_short(); }) {
    write_options_.disableWAL = true;
    cached_only_.read_tier = rocksdb::kBlockCacheTier;
    rocksdb::SetPerfLevel(rocksdb::PerfLevel::kDisable);  // for this thread; by default it counts every key comparison
  }
  ~RocksDbStore() override {
    *alive_ = false;
    is_closing_ = true;
    throttle_->set_headroom({});
    inode_wait_.set_enabled(false);
    reclaimer_.reset();
    verifier_.reset();
    flusher_.reset();
    scanner_.reset();
    background_scanner_.reset();
    client_readers_.clear();
    prefetchers_.clear();
    readers_.clear();
  }
  RocksDbStore(const RocksDbStore&) = delete;
  RocksDbStore& operator=(const RocksDbStore&) = delete;

  [[nodiscard]] Status open(const std::string& directory) {
    QUORATE_TRY(make_directory(directory));
    rocksdb::Options settings = make_rocksdb_options(options_);
    if (options_.guards_space) {
      space_guard_ = make_space_guard(kMemtablesKeptForFlushes * options_.memtable_bytes, inode_wait_);
      settings.env = space_guard_.get();
    }
    watcher_ =
        std::make_shared<Watcher>(splitter_, [post = hooks_.post, failed = hooks_.failed, alive = alive_](Error error) {
          post([failed, alive, error = std::move(error)] {
            if (*alive && failed) {
              failed(error);
            }
          });
        });
    settings.compaction_filter_factory = codec_;
    settings.sst_partitioner_factory = splitter_;
    settings.listeners.push_back(watcher_);
    limit_background_work(settings, throttle_, [watcher = watcher_] { return watcher->backlog(); });
    Result<std::unique_ptr<rocksdb::DB>> db = open_database(settings, directory, DatabaseAccess::read_write);
    QUORATE_TRY(db);
    db_ = std::move(*db);
    QUORATE_TRY(codec_->load(*db_));
    codec_->set_min_blob_size(*db_);
    inode_wait_.set_enabled(true);  // only now, so that a start without inodes fails and gives the reason
    watcher_->look(db_.get());
    raise_flush_mark(*db_);
    scanner_ = std::make_unique<posix::WorkerThread>("engine-scan");
    background_scanner_ = std::make_unique<posix::WorkerThread>("engine-backup");
    flusher_ = std::make_unique<posix::WorkerThread>("engine-flush");
    verifier_ = std::make_unique<posix::WorkerThread>("engine-verify");
    reclaimer_ =
        std::make_unique<SpaceReclaimer>(*db_, *codec_, steps_, *throttle_, options_.memtable_bytes / 8, hooks_.post);
    wants_dictionaries_ = !options_.has_scattered_writes && !options_.is_offline;
    wants_blob_files_ = wants_dictionaries_ && !kLeaksBlobFiles;
    if (wants_blob_files_ && !live_files(*db_).blob_files.empty()) {
      enable_blob_files();  // otherwise with the first write
    }
    return {};
  }

  [[nodiscard]] Lookup get(ByteView key, Callback<> ready) override;
  void prefetch(std::vector<std::string> keys) override;
  [[nodiscard]] Result<std::optional<Buffer>> get_blocking(ByteView key) override;
  [[nodiscard]] std::unique_ptr<RecordCursor> scan(ByteView from, ByteView to) override {
    return codec_->scan(*db_, from, to);
  }
  void read_page_async(std::shared_ptr<RecordCursor> cursor, std::size_t max_bytes,
                       Callback<Result<RecordPage>> done) override {
    read_page_on(*scanner_, std::move(cursor), max_bytes, done);
  }
  void read_page_in_background(std::shared_ptr<RecordCursor> cursor, std::size_t max_bytes,
                               Callback<Result<RecordPage>> done) override {
    read_page_on(*background_scanner_, std::move(cursor), max_bytes, done);
    background_scanner_->add([this] { throttle_->pace(BackgroundWork::scan); });
  }
  [[nodiscard]] std::unique_ptr<RecordCursor> select(Selection selection) override {
    return codec_->select(*db_, std::move(selection));
  }
  void read_page_for_client(std::shared_ptr<RecordCursor> cursor, std::size_t max_bytes,
                            Callback<Result<RecordPage>> done) override;
  void read_async(std::vector<Buffer> keys, Callback<Result<RecordValues>> done) override;
  [[nodiscard]] Status write(RecordBatch batch) override;
  void flush(Callback<Status> done) override;
  void verify(Callback<Status> done) override;
  void reclaim_space(FreeSpace free) override {
    // Drops the fetched records that no lookup has claimed.
    std::erase_if(fetches_, [](const auto& fetch) { return fetch.second.waiting.empty(); });
    if (!reclaimer_->is_reclaiming()) {
      ration_.renew();
    }
    if (watcher_->poll_lacked_space()) {
      reclaimer_->take_over_compaction();
    } else {
      reclaimer_->reclaim(free);
    }
  }
  void set_headroom(const Headroom& headroom) override {
    Headroom own = headroom;
    own.lacks_space = own.lacks_space || ration_.is_used_up();
    throttle_->set_headroom(own);
  }
  void defragment(std::function<void(const Status&)> done) override { reclaimer_->defragment(std::move(done)); }
  void drain(Callback<> done) override;
  [[nodiscard]] bool stalled() const override { return watcher_->stalled(kBackpressureFiles) || ration_.is_used_up(); }
  [[nodiscard]] bool is_saturated() const override {
    const Backlog backlog = watcher_->backlog();
    return backlog.sealed_memtables > kBackpressureMemtables || backlog.level0_files >= kSaturatedFiles ||
           ration_.is_used_up();
  }
  [[nodiscard]] bool accepts_small_writes() const override {
    return !watcher_->stalled(kSmallWriteFiles) && !ration_.is_used_up();
  }
  [[nodiscard]] std::uint64_t size_bytes() const override { return watcher_->file_bytes() + unflushed_bytes_; }

 private:
  /// A running or finished read of one record from the disk.
  struct Fetch {
    std::vector<Callback<>> waiting;  ///< callbacks of pending lookups; empty once the record has been read
    bool stale = false;               ///< the key was written during the read: ignore the result
    std::optional<Buffer> value;
  };

  void read_page_on(posix::WorkerThread& thread, std::shared_ptr<RecordCursor> cursor, std::size_t max_bytes,
                    Callback<Result<RecordPage>> done);
  void start_fetch(const std::string& key);
  void on_fetched(const std::string& key, const Result<std::optional<Buffer>>& value);
  void forget(ByteView from, ByteView to);
  [[nodiscard]] Result<RecordValues> read_records(std::span<const Buffer> keys) const;
  [[nodiscard]] posix::WorkerThread& next_client_reader();
  [[nodiscard]] Status verify_files() const;
  void enable_blob_files();
  [[nodiscard]] bool is_space_short() const;

  const EngineOptions options_;
  const EngineHooks hooks_;
  WriteRation ration_;
  rocksdb::WriteOptions write_options_;
  rocksdb::WriteBatch write_batch_;  ///< reused, because allocating each batch causes many page faults
  rocksdb::ReadOptions cached_only_;
  const std::shared_ptr<bool> alive_ = std::make_shared<bool>(true);  ///< false after destruction; loop thread only
  const std::shared_ptr<ValueCodec> codec_ = std::make_shared<ValueCodec>();
  const std::shared_ptr<Throttle> throttle_ = std::make_shared<Throttle>();
  const std::shared_ptr<FileSplitter> splitter_ = std::make_shared<FileSplitter>(options_.has_scattered_writes);
  StepwiseCompaction steps_{*splitter_, [this] { watcher_->look(db_.get()); }};
  std::shared_ptr<Watcher> watcher_;
  posix::InodeWait inode_wait_;
  std::unique_ptr<rocksdb::Env> space_guard_;  ///< may be null
  std::unique_ptr<rocksdb::DB> db_;
  std::map<std::string, Fetch, std::less<>> fetches_;
  std::uint64_t unflushed_bytes_ = 0;
  std::vector<std::unique_ptr<posix::WorkerThread>> readers_;  ///< for get(); started lazily
  std::size_t started_fetches_ = 0;
  std::unique_ptr<posix::WorkerThread> scanner_;
  std::unique_ptr<posix::WorkerThread> background_scanner_;
  std::vector<std::unique_ptr<posix::WorkerThread>> client_readers_;  ///< threads for client reads; started lazily
  std::size_t client_pages_ = 0;
  std::vector<std::unique_ptr<posix::WorkerThread>> prefetchers_;  ///< started lazily
  std::size_t prefetches_ = 0;
  std::atomic<std::size_t> keys_to_prefetch_ = 0;
  std::size_t erased_ranges_ = 0;  ///< range deletions since the last flush began
  std::unique_ptr<posix::WorkerThread> flusher_;
  std::unique_ptr<posix::WorkerThread> verifier_;
  std::unique_ptr<SpaceReclaimer> reclaimer_;
  bool wants_dictionaries_ = false;
  bool wants_blob_files_ = false;         ///< true until they are enabled
  std::atomic<bool> is_closing_ = false;  ///< tells the verifier to stop
};

Lookup RocksDbStore::get(ByteView key, Callback<> ready) {
  QUORATE_ASSERT(static_cast<bool>(ready), "a lookup may be pending: it needs a callback");
  if (const auto fetch = fetches_.find(key); fetch != fetches_.end() && fetch->second.waiting.empty()) {
    std::optional<Buffer> found = std::move(fetch->second.value);  // still current: a write would have dropped it
    fetches_.erase(fetch);
    return found.has_value() ? Lookup{Lookup::State::value, std::move(*found)} : Lookup{Lookup::State::absent, {}};
  }
  ValueCodec::Decoder decoder(*codec_);
  rocksdb::PinnableSlice value;
  const rocksdb::Status status = db_->Get(cached_only_, db_->DefaultColumnFamily(), slice_of(key), &value);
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

void RocksDbStore::start_fetch(const std::string& key) {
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

void RocksDbStore::on_fetched(const std::string& key, const Result<std::optional<Buffer>>& value) {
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
void RocksDbStore::prefetch(std::vector<std::string> keys) {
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
        static_cast<void>(db_->Get(rocksdb::ReadOptions(), db_->DefaultColumnFamily(), key, &value));
      }
      keys_to_prefetch_ -= part.size();
    });
  }
}

/// Invalidates the fetched values of the keys with from <= key < to.
void RocksDbStore::forget(ByteView from, ByteView to) {
  for (auto at = fetches_.lower_bound(from); at != fetches_.end() && at->first < to;) {
    if (at->second.waiting.empty()) {
      at = fetches_.erase(at);
    } else {
      at->second.stale = true;
      ++at;
    }
  }
}

Result<std::optional<Buffer>> RocksDbStore::get_blocking(ByteView key) {
  ValueCodec::Decoder decoder(*codec_);
  rocksdb::PinnableSlice value;
  const rocksdb::Status status = db_->Get(rocksdb::ReadOptions(), db_->DefaultColumnFamily(), slice_of(key), &value);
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

/// Reads the cursor's next page on a dedicated thread, so that lookups do not wait for a long scan.
void RocksDbStore::read_page_on(posix::WorkerThread& thread, std::shared_ptr<RecordCursor> cursor,
                                std::size_t max_bytes, Callback<Result<RecordPage>> done) {
  thread.add([this, cursor = std::move(cursor), max_bytes, done, alive = alive_] {
    Result<RecordPage> page = read_page(*cursor, max_bytes);
    hooks_.post([this, done, alive, page = std::move(page)]() mutable {
      if (!*alive) {
        return;
      }
      if (!page && page.error().code == ErrorCode::corrupt && hooks_.failed) {
        hooks_.failed(page.error());
      }
      done(std::move(page));
    });
  });
}

posix::WorkerThread& RocksDbStore::next_client_reader() {
  if (client_readers_.size() < kClientReaders) {
    client_readers_.push_back(std::make_unique<posix::WorkerThread>("engine-client"));
  }
  return *client_readers_[client_pages_++ % kClientReaders];
}

void RocksDbStore::read_page_for_client(std::shared_ptr<RecordCursor> cursor, std::size_t max_bytes,
                                        Callback<Result<RecordPage>> done) {
  next_client_reader().add([this, cursor = std::move(cursor), max_bytes, done, alive = alive_] {
    hooks_.post([this, done, alive, page = read_page(*cursor, max_bytes)]() mutable {
      if (!*alive) {
        return;
      }
      if (!page && hooks_.failed) {
        hooks_.failed(page.error());
      }
      done(std::move(page));
    });
  });
}

void RocksDbStore::read_async(std::vector<Buffer> keys, Callback<Result<RecordValues>> done) {
  const auto read = std::make_shared<SharedRead>();
  read->keys = std::move(keys);
  for (std::size_t part = 0; part < kClientReaders; ++part) {
    next_client_reader().add([this, read, part, done, alive = alive_] {
      read->parts[part] = read_records(read->keys_of(part));
      if (--read->parts_left > 0) {
        return;
      }
      hooks_.post([this, done, alive, values = read->join()]() mutable {
        if (!*alive) {
          return;
        }
        if (!values && hooks_.failed) {
          hooks_.failed(values.error());
        }
        done(std::move(values));
      });
    });
  }
}

/// Reads the records of `keys`. Starts with an iterator, because the keys are often adjacent. If that needs too many
/// seeks, switches to point lookups: a seek reads one block per level, a point lookup only one block.
Result<RecordValues> RocksDbStore::read_records(std::span<const Buffer> keys) const {
  constexpr std::size_t kRecordsPerSeek = 4;
  constexpr std::size_t kFreeSeeks = 2;
  rocksdb::ReadOptions options;
  options.fill_cache = false;
  ValueCodec::Decoder decoder(*codec_);
  const std::unique_ptr<rocksdb::Iterator> at(db_->NewIterator(options));
  RecordValues values;
  const auto add = [&](const rocksdb::Slice& stored) -> Status {
    const Result<ByteView> value = decoder.decode(view_of(stored));
    QUORATE_TRY(value);
    values.push_back(Buffer::copy_of(*value));
    return {};
  };
  auto key = keys.begin();
  const auto is_found = [&] { return at->Valid() && view_of(at->key()) == key->view(); };
  for (std::size_t seeks = 0; key != keys.end() && seeks < kFreeSeeks + values.size() / kRecordsPerSeek; ++key) {
    if (at->Valid()) {
      at->Next();
    }
    if (!is_found()) {
      at->Seek(slice_of(key->view()));
      ++seeks;
    }
    if (!is_found()) {
      break;
    }
    QUORATE_TRY(add(at->value()));
  }
  rocksdb::Status status = at->status();
  options.fill_cache = true;  // a block has hundreds of small records or blob references, and later reads need the rest
  for (; key != keys.end() && status.ok(); ++key) {
    rocksdb::PinnableSlice value;
    status = db_->Get(options, db_->DefaultColumnFamily(), slice_of(key->view()), &value);
    if (status.ok()) {
      QUORATE_TRY(add(value));
    } else if (status.IsNotFound()) {
      status = rocksdb::Status::OK();
    }
  }
  if (!status.ok()) {
    return std::unexpected(engine_error("read", status));
  }
  return values;
}

void RocksDbStore::enable_blob_files() {
  wants_blob_files_ = false;
  // After a failure, large values just stay in table files.
  flusher_->add([this] { static_cast<void>(db_->SetOptions({{"enable_blob_files", "true"}})); });
}

/// True if not even a step of a compaction may fit once the memtables are flushed.
bool RocksDbStore::is_space_short() const {
  std::uint64_t free_bytes = 0;
  if (!options_.guards_space || !db_->GetEnv()->GetFreeSpace(db_->GetName(), &free_bytes).ok()) {
    return false;
  }
  const auto unflushed = static_cast<std::uint64_t>(watcher_->backlog().sealed_memtables + 1);
  // A step must still fit after the last entry and the rations that are written before it has freed anything.
  constexpr std::uint64_t kMemtablesOfMargin = 6;
  const std::uint64_t memtables = unflushed + kMemtablesKeptForFlushes + kMemtablesOfAStep + kMemtablesOfMargin;
  return free_bytes < memtables * options_.memtable_bytes;
}

Status RocksDbStore::write(RecordBatch batch) {
  using Kind = RecordBatch::Op::Kind;
  if (wants_blob_files_) {
    enable_blob_files();
  }
  batch = merge_erasures(std::move(batch));
  rocksdb::WriteBatch& out = write_batch_;
  out.Clear();
  for (const RecordBatch::Op& op : batch.ops) {
    QUORATE_ASSERT(!op.key.empty(), "the empty key is reserved for the dictionaries");
    const rocksdb::Slice key = slice_of(op.key.view());
    rocksdb::Status status;
    switch (op.kind) {
      case Kind::put: status = out.Put(key, slice_of(op.value.view())); break;
      case Kind::erase: status = out.Delete(key); break;
      case Kind::erase_range: status = out.DeleteRange(key, slice_of(op.value.view())); break;
      case Kind::move: QUORATE_UNREACHABLE("only RemappingStore moves records");
    }
    if (!status.ok()) {
      return std::unexpected(engine_error("build a write batch", status));
    }
    erased_ranges_ += op.kind == Kind::erase_range ? 1 : 0;
    if (!fetches_.empty()) {
      const std::string next_key = std::string(op.key.view()) + '\0';
      forget(op.key.view(), op.kind == Kind::erase_range ? op.value.view() : ByteView(next_key));
    }
  }
  unflushed_bytes_ += out.GetDataSize();
  if (const rocksdb::Status status = db_->Write(write_options_, &out); !status.ok()) {
    return std::unexpected(engine_error("write", status));
  }
  ration_.on_written(out.GetDataSize());
  reclaimer_->on_written(batch);
  if (wants_dictionaries_) {
    reclaimer_->learn_from(batch);
  }
  if (out.Data().capacity() > kMaxKeptBatchBytes) {
    out = rocksdb::WriteBatch();
  }
  if (erased_ranges_ >= kMaxErasedRanges) {
    flush({});
  }
  return {};
}

/// Starts a flush. `done` may be empty, in which case a failure is reported only by the Watcher.
void RocksDbStore::flush(Callback<Status> done) {
  erased_ranges_ = 0;
  flusher_->add([this, done, covered = unflushed_bytes_, alive = alive_] {
    const Status status = flush_memtables(*db_);
    raise_flush_mark(*db_);
    hooks_.post([this, done, covered, alive, status] {
      if (*alive) {
        unflushed_bytes_ -= std::min(unflushed_bytes_, covered);
        if (done) {
          done(status);
        }
      }
    });
  });
}

/// Adds a marker job to each worker thread. A thread posts its callbacks in order, so when the marker completes, all
/// earlier callbacks of that thread have run.
void RocksDbStore::drain(Callback<> done) {
  std::vector threads = {scanner_.get(), background_scanner_.get(), flusher_.get()};
  for (const auto& thread : readers_) {
    threads.push_back(thread.get());
  }
  for (const auto& thread : client_readers_) {
    threads.push_back(thread.get());
  }
  const auto left = std::make_shared<std::size_t>(threads.size());  // used on the loop only
  for (posix::WorkerThread* thread : threads) {
    thread->add([this, done, left, alive = alive_] {
      hooks_.post([done, left, alive] {
        if (*alive && --*left == 0) {
          done();
        }
      });
    });
  }
}

void RocksDbStore::verify(Callback<Status> done) {
  verifier_->add([this, done, alive = alive_] {
    hooks_.post([done, alive, status = verify_files()] {
      if (*alive) {
        done(status);
      }
    });
  });
}

/// Verifies the files one at a time, with pauses to limit the disk load. Errors in a file that no longer exists are
/// ignored: a compaction made the file obsolete in the meantime, and its gradual truncation looks like corruption.
Status RocksDbStore::verify_files() const {
  for (const std::string& name : live_file_names(*db_)) {
    const rocksdb::Status status = verify_file(*db_, name);
    if (!status.ok() && !db_->GetEnv()->FileExists(db_->GetName() + name).IsNotFound()) {
      return std::unexpected(engine_error(("verify its file " + name).c_str(), status));
    }
    throttle_->pace(BackgroundWork::upkeep);
    for (auto waited = kPauseSlice; waited <= kPauseBetweenFiles && !is_closing_; waited += kPauseSlice) {
      std::this_thread::sleep_for(kPauseSlice);
    }
    if (is_closing_) {
      break;
    }
  }
  return {};
}

}  // namespace

/// `env` must outlive the result.
static Result<std::unique_ptr<rocksdb::DB>> open_unchanged(const std::string& directory, NoDeletions& env) {
  rocksdb::Options settings = make_rocksdb_options({});
  settings.env = &env;
  settings.create_if_missing = false;
  settings.max_open_files = 256;  // without a limit, RocksDB may choose a mode whose Get() cannot read blob files
  settings.info_log = std::make_shared<NoLog>();
  return open_database(settings, directory, DatabaseAccess::read_only);
}

/// Fails if the store would open with less than it has reported as durable. Changes no file.
static Status check_flush_mark(const std::string& directory) {
  const std::optional<std::uint64_t> mark = read_flush_mark(directory);
  if (!mark) {
    return {};
  }
  NoDeletions env;
  const Result<std::unique_ptr<rocksdb::DB>> opened = open_unchanged(directory, env);
  QUORATE_TRY(opened);
  if (const std::uint64_t found = (*opened)->GetLatestSequenceNumber(); found < *mark) {
    return fail(ErrorCode::corrupt, "the record store cannot open: the MANIFEST in '" + directory +
                                        "' is damaged. It ends at sequence number " + std::to_string(found) + ", but " +
                                        std::to_string(*mark) + " was flushed");
  }
  return {};
}

Result<std::unique_ptr<RecordStore>> open_rocksdb_store(const std::string& directory, const EngineOptions& options,
                                                        EngineHooks hooks) {
  QUORATE_TRY(check_flush_mark(directory));
  auto store = std::make_unique<RocksDbStore>(options, std::move(hooks));
  QUORATE_TRY(store->open(directory));
  return store;
}

Status scan_rocksdb_files(const std::string& directory, ByteView from, ByteView to,
                          const std::function<Status(ByteView key, ByteView value)>& visit) {
  NoDeletions env;
  const Result<std::unique_ptr<rocksdb::DB>> opened = open_unchanged(directory, env);
  QUORATE_TRY(opened);
  ValueCodec values;
  QUORATE_TRY(values.load(**opened));
  const std::unique_ptr<RecordCursor> cursor = values.scan(**opened, from, to);
  for (; cursor->valid(); cursor->next()) {
    QUORATE_TRY(visit(cursor->key(), cursor->value()));
  }
  return cursor->status();
}

Status check_rocksdb_files(const std::string& directory) {
  QUORATE_TRY(check_flush_mark(directory));
  NoDeletions env;
  const Result<std::unique_ptr<rocksdb::DB>> opened = open_unchanged(directory, env);
  QUORATE_TRY(opened);
  for (const std::string& name : live_file_names(**opened)) {
    if (const rocksdb::Status status = verify_file(**opened, name); !status.ok()) {
      return std::unexpected(engine_error(("verify its file " + name).c_str(), status));
    }
  }
  return {};
}

}  // namespace quorate::env
