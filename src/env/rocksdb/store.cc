#include "env/rocksdb/store.h"

#include <algorithm>
#include <atomic>
#include <cerrno>
#include <cstring>
#include <optional>
#include <utility>
#include <vector>

#include <fcntl.h>
#include <rocksdb/db.h>
#include <rocksdb/listener.h>
#include <rocksdb/perf_level.h>
#include <rocksdb/version.h>
#include <rocksdb/write_batch.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/assert.h"
#include "env/merge_erasures.h"
#include "env/posix/worker_thread.h"
#include "env/rocksdb/blob_files.h"
#include "env/rocksdb/client_reads.h"
#include "env/rocksdb/closed_store.h"
#include "env/rocksdb/compaction_rate_limit.h"
#include "env/rocksdb/cursors.h"
#include "env/rocksdb/file_splitter.h"
#include "env/rocksdb/file_verifier.h"
#include "env/rocksdb/flush_mark.h"
#include "env/rocksdb/options.h"
#include "env/rocksdb/point_lookups.h"
#include "env/rocksdb/slices.h"
#include "env/rocksdb/space_guard.h"
#include "env/rocksdb/space_reclaimer.h"
#include "env/rocksdb/stepwise_compaction.h"
#include "env/rocksdb/throttle.h"
#include "env/rocksdb/value_codec.h"
#include "env/rocksdb/write_ration.h"

namespace quorate::env {
namespace {

/// After each range deletion, the next read re-sorts all range tombstones of the memtable. To bound that cost, the
/// memtable is flushed after this many range deletions.
constexpr std::size_t kMaxErasedRanges = 256;
constexpr std::size_t kMaxKeptBatchBytes = 8U << 20;
/// The free space that compactions leave for flushes, in memtables: those that wait, the active one, and one to spare.
constexpr std::uint64_t kMemtablesKeptForFlushes = kBackpressureMemtables + 2;
/// RocksDB 9.4 to 9.7 can keep deleted blob files open, so that their space is never freed.
constexpr bool kLeaksBlobFiles = ROCKSDB_MAJOR == 9 && ROCKSDB_MINOR >= 4 && ROCKSDB_MINOR <= 7;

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

class RocksDbStore final : public RecordStore {
 public:
  RocksDbStore(const EngineOptions& options, EngineHooks hooks)
      : options_(options),
        hooks_(std::move(hooks)),
        ration_(options.memtable_bytes / 2, [this] { return is_space_short(); }) {
    write_options_.disableWAL = true;
    rocksdb::SetPerfLevel(rocksdb::PerfLevel::kDisable);  // for this thread; by default it counts every key comparison
  }
  ~RocksDbStore() override {
    *alive_ = false;
    throttle_->set_headroom({});
    inode_wait_.set_enabled(false);
    reclaimer_.reset();
    verifier_.reset();
    flusher_.reset();
    scanner_.reset();
    background_scanner_.reset();
    client_reads_.reset();
    lookups_.reset();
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
    lookups_.emplace(*db_, *codec_, hooks_);
    client_reads_.emplace(*db_, *codec_, hooks_);
    scanner_ = std::make_unique<posix::WorkerThread>("engine-scan");
    background_scanner_ = std::make_unique<posix::WorkerThread>("engine-backup");
    flusher_ = std::make_unique<posix::WorkerThread>("engine-flush");
    verifier_.emplace(*db_, *throttle_, hooks_);
    reclaimer_ =
        std::make_unique<SpaceReclaimer>(*db_, *codec_, steps_, *throttle_, options_.memtable_bytes / 8, hooks_.post);
    wants_dictionaries_ = !options_.has_scattered_writes && !options_.is_offline;
    wants_blob_files_ = wants_dictionaries_ && !kLeaksBlobFiles;
    if (wants_blob_files_ && !live_files(*db_).blob_files.empty()) {
      enable_blob_files();  // otherwise with the first write
    }
    return {};
  }

  [[nodiscard]] Lookup get(ByteView key, Callback<> ready) override { return lookups_->get(key, ready); }
  void prefetch(std::vector<std::string> keys) override { lookups_->prefetch(std::move(keys)); }
  [[nodiscard]] Result<std::optional<Buffer>> get_blocking(ByteView key) override {
    return lookups_->get_blocking(key);
  }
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
                            Callback<Result<RecordPage>> done) override {
    client_reads_->read_page(std::move(cursor), max_bytes, done);
  }
  void read_async(std::vector<Buffer> keys, Callback<Result<RecordValues>> done) override {
    client_reads_->read_values(std::move(keys), done);
  }
  [[nodiscard]] Status write(RecordBatch batch) override;
  void flush(Callback<Status> done) override;
  void verify(Callback<Status> done) override { verifier_->verify(done); }
  void reclaim_space(FreeSpace free) override {
    lookups_->drop_unclaimed();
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
  void read_page_on(posix::WorkerThread& thread, std::shared_ptr<RecordCursor> cursor, std::size_t max_bytes,
                    Callback<Result<RecordPage>> done);
  void enable_blob_files();
  [[nodiscard]] bool is_space_short() const;

  const EngineOptions options_;
  const EngineHooks hooks_;
  WriteRation ration_;
  rocksdb::WriteOptions write_options_;
  rocksdb::WriteBatch write_batch_;  ///< reused, because allocating each batch causes many page faults
  const std::shared_ptr<bool> alive_ = std::make_shared<bool>(true);  ///< false after destruction; loop thread only
  const std::shared_ptr<ValueCodec> codec_ = std::make_shared<ValueCodec>();
  const std::shared_ptr<Throttle> throttle_ = std::make_shared<Throttle>();
  const std::shared_ptr<FileSplitter> splitter_ = std::make_shared<FileSplitter>(options_.has_scattered_writes);
  StepwiseCompaction steps_{*splitter_, [this] { watcher_->look(db_.get()); }};
  std::shared_ptr<Watcher> watcher_;
  posix::InodeWait inode_wait_;
  std::unique_ptr<rocksdb::Env> space_guard_;  ///< may be null
  std::unique_ptr<rocksdb::DB> db_;
  std::uint64_t unflushed_bytes_ = 0;
  std::optional<PointLookups> lookups_;
  std::optional<ClientReads> client_reads_;
  std::unique_ptr<posix::WorkerThread> scanner_;
  std::unique_ptr<posix::WorkerThread> background_scanner_;
  std::size_t erased_ranges_ = 0;  ///< range deletions since the last flush began
  std::unique_ptr<posix::WorkerThread> flusher_;
  std::optional<FileVerifier> verifier_;
  std::unique_ptr<SpaceReclaimer> reclaimer_;
  bool wants_dictionaries_ = false;
  bool wants_blob_files_ = false;  ///< true until they are enabled
};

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
    if (lookups_->has_fetches()) {
      const std::string next_key = std::string(op.key.view()) + '\0';
      lookups_->forget(op.key.view(), op.kind == Kind::erase_range ? op.value.view() : ByteView(next_key));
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
  lookups_->add_threads_to(threads);
  client_reads_->add_threads_to(threads);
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

}  // namespace

Result<std::unique_ptr<RecordStore>> open_rocksdb_store(const std::string& directory, const EngineOptions& options,
                                                        EngineHooks hooks) {
  QUORATE_TRY(check_flush_mark(directory));
  auto store = std::make_unique<RocksDbStore>(options, std::move(hooks));
  QUORATE_TRY(store->open(directory));
  return store;
}

}  // namespace quorate::env
