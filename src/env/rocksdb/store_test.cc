// Runs the conformance test on RocksDB, with crashes. Also tests the adapter's pending lookups and error messages.

#include "env/rocksdb/store.h"

#include <algorithm>
#include <condition_variable>
#include <cstdlib>
#include <deque>
#include <filesystem>
#include <fstream>
#include <iterator>
#include <mutex>
#include <random>
#include <ranges>
#include <set>

#include <gtest/gtest.h>

#include "env/rocksdb/closed_store.h"
#include "simulator/fakes/record_store_conformance_for_test.h"

namespace quorate::env {
namespace {

/// Replaces the loop: runs the work that the engine's threads posted.
class Posted {
 public:
  [[nodiscard]] EngineHooks hooks() {
    return {.post =
                [this](std::function<void()> work) {
                  const std::lock_guard lock(mutex_);
                  work_.push_back(std::move(work));
                  arrived_.notify_one();
                },
            .failed = [this](const Error& error) { failure = error; }};
  }
  void run_one() {
    std::unique_lock lock(mutex_);
    if (!arrived_.wait_for(lock, std::chrono::milliseconds(100), [this] { return !work_.empty(); })) {
      return;
    }
    const std::function<void()> work = std::move(work_.front());
    work_.pop_front();
    lock.unlock();
    work();
  }
  void drop_all() {
    const std::lock_guard lock(mutex_);
    work_.clear();
  }
  std::optional<Error> failure;

 private:
  std::mutex mutex_;
  std::condition_variable arrived_;
  std::deque<std::function<void()>> work_;
};

class TemporaryDirectory {
 public:
  TemporaryDirectory() {
    char name[] = "/tmp/quorate-engine-XXXXXX";
    path = ::mkdtemp(name);
  }
  ~TemporaryDirectory() { std::filesystem::remove_all(path); }
  std::string path;
};

class RocksDbSubject final : public fakes::ConformanceSubject {
 public:
  RocksDbSubject() { reopen(); }
  [[nodiscard]] RecordStore& store() override { return *store_; }
  void kill_and_reopen() override {
    store_.reset();
    posted_.drop_all();
    reopen();
  }
  void let_run() override { posted_.run_one(); }

 private:
  void reopen() {
    // A tiny cache, so that lookups must go to the disk.
    const EngineOptions options{.memtable_bytes = 64U << 10, .block_cache_bytes = 0, .lose_unflushed_on_close = true};
    auto opened = open_rocksdb_store(directory_.path + "/engine", options, posted_.hooks());
    ASSERT_TRUE(opened.has_value()) << opened.error().text;
    store_ = std::move(*opened);
  }
  TemporaryDirectory directory_;
  Posted posted_;
  std::unique_ptr<RecordStore> store_;
};

TEST(RocksDbStore, Conforms) {
  for (std::uint64_t seed = 1; seed <= 4 && !HasFailure(); ++seed) {
    SCOPED_TRACE(seed);
    RocksDbSubject subject;
    fakes::check_conformance(subject, seed, 400);
  }
}

struct CompletionRecorder {
  int ready = 0;
  int flushed = 0;
  void on_ready(std::uint64_t) { ++ready; }
  void on_flushed(std::uint64_t, Status status) { flushed += status.has_value() ? 1 : 0; }
};

/// One file with a block for each record. "b" is in it, under an erased range. The cache has only "a" and "b".
class RocksDbSelection : public ::testing::Test {
 protected:
  void SetUp() override {
    RecordBatch batch;
    for (const ByteView key : {"a", "b", "c-target", "d"}) {
      batch.put(Buffer::copy_of(key), Buffer::copy_of(std::string(20'000, 'v')));
    }
    ASSERT_TRUE(store_->write(std::move(batch)).has_value());
    const auto earlier = store_->select({{{"a"}, {"b"}}});
    batch = {};
    batch.erase_range(Buffer::copy_of("b"), Buffer::copy_of("c"));
    ASSERT_TRUE(store_->write(std::move(batch)).has_value());
    CompletionRecorder reported;
    store_->flush(Callback<Status>::to<&CompletionRecorder::on_flushed>(&reported));
    while (reported.flushed == 0 && !posted_.failure) {
      posted_.run_one();
    }
    ASSERT_EQ(read_page(*earlier, SIZE_MAX)->sizes.size(), 2U);
  }

  TemporaryDirectory directory_;
  Posted posted_;
  std::unique_ptr<RecordStore> store_ =
      open_rocksdb_store(directory_.path + "/engine", {.has_scattered_writes = true}, posted_.hooks()).value();
};

TEST_F(RocksDbSelection, StopsOnTheLoopWhereTheCacheEnds) {
  const auto cursor = store_->select({{{"a", "z"}}});
  ASSERT_TRUE(cursor->is_cached());
  EXPECT_EQ(cursor->key(), "a");
  cursor->next();
  EXPECT_FALSE(cursor->is_cached());
  ASSERT_TRUE(cursor->valid());
  EXPECT_EQ(cursor->key(), "c-target");
}

TEST_F(RocksDbSelection, JumpsWithinItsMoment) {
  const auto cursor = store_->select({.intervals = {{"a", "z"}}, .may_jump = true});
  RecordBatch batch;
  batch.erase_range(Buffer::copy_of("a"), Buffer::copy_of("z"));
  ASSERT_TRUE(store_->write(std::move(batch)).has_value());
  const auto keys_after_jump = [&](const Selection::Interval& interval) {
    std::string keys;
    for (cursor->jump_to(interval); cursor->valid(); cursor->next()) {
      keys.append(cursor->key()).append(" ");
    }
    return keys;
  };
  EXPECT_EQ(keys_after_jump({"d"}), "d ");
  EXPECT_EQ(keys_after_jump({"a", "d"}), "a c-target ");
  EXPECT_EQ(keys_after_jump({"b"}), "");
  EXPECT_EQ(keys_after_jump({"b", "z"}), "c-target d ");
}

TEST_F(RocksDbSelection, APrefetchFillsTheCache) {
  const auto is_cached = [&] { return store_->select({{{"d"}}})->is_cached(); };
  ASSERT_FALSE(is_cached());
  store_->prefetch({"c", "d"});
  for (int waits = 0; waits < 600 && !is_cached(); ++waits) {
    posted_.run_one();
  }
  EXPECT_TRUE(is_cached());
}

TEST_F(RocksDbSelection, FailsAtADamagedBlockAfterAnErasedRange) {
  for (const auto& entry : std::filesystem::directory_iterator(directory_.path + "/engine")) {
    if (entry.path().extension() == ".sst") {
      std::fstream file(entry.path(), std::ios::in | std::ios::out | std::ios::binary);
      const std::string bytes(std::istreambuf_iterator<char>(file), {});
      file.seekp(static_cast<std::streamoff>(bytes.find("target"))).put('T');
    }
  }
  for (const auto& cursor : {store_->scan("a", "z"), store_->select({{{"a", "z"}}})}) {
    const Result<RecordPage> page = read_page(*cursor, SIZE_MAX);
    ASSERT_FALSE(page.has_value());
    EXPECT_EQ(page.error().code, ErrorCode::corrupt);
  }
}

TEST(RocksDbStore, ALookupFromTheDiskIsPendingThenReturnsWhatIsNewest) {
  RocksDbSubject subject;
  CompletionRecorder reported;
  RecordBatch batch;
  batch.put(Buffer::copy_of("a"), Buffer::copy_of("old"));
  batch.put(Buffer::copy_of("b"), Buffer::copy_of("kept"));
  ASSERT_TRUE(subject.store().write(std::move(batch)).has_value());
  subject.store().flush(Callback<Status>::to<&CompletionRecorder::on_flushed>(&reported));
  for (int i = 0; i < 100 && reported.flushed == 0; ++i) {
    subject.let_run();
  }
  const auto ready = Callback<>::to<&CompletionRecorder::on_ready>(&reported);
  ASSERT_EQ(subject.store().get("a", ready).state, Lookup::State::pending);
  ASSERT_EQ(subject.store().get("b", ready).state, Lookup::State::pending);
  RecordBatch newer;
  newer.put(Buffer::copy_of("a"), Buffer::copy_of("new"));
  ASSERT_TRUE(subject.store().write(std::move(newer)).has_value());
  for (int i = 0; i < 100 && reported.ready < 2; ++i) {
    subject.let_run();
  }
  ASSERT_EQ(reported.ready, 2);
  EXPECT_EQ(subject.store().get("a", ready).value.view(), "new");
  EXPECT_EQ(subject.store().get("b", ready).value.view(), "kept");
}

TEST(RocksDbStore, ADamagedRecordIsNeverAbsent) {
  TemporaryDirectory directory;
  Posted posted;
  const std::string path = directory.path + "/engine";
  const EngineOptions options{.block_cache_bytes = 0};
  CompletionRecorder reported;
  {
    auto store = open_rocksdb_store(path, options, posted.hooks());
    ASSERT_TRUE(store.has_value());
    RecordBatch batch;
    for (int i = 0; i < 2000; ++i) {
      batch.put(Buffer::adopt("key" + std::to_string(10000 + i)), Buffer::adopt(std::string(100, 'v')));
    }
    ASSERT_TRUE((*store)->write(std::move(batch)).has_value());
    (*store)->flush(Callback<Status>::to<&CompletionRecorder::on_flushed>(&reported));
    for (int i = 0; i < 100 && reported.flushed == 0; ++i) {
      posted.run_one();
    }
  }
  for (const auto& file : std::filesystem::directory_iterator(path)) {
    if (file.path().extension() == ".sst") {
      std::fstream damage(file.path(), std::ios::in | std::ios::out | std::ios::binary);
      damage.seekp(1800);  // in the second block; the first is read on opening
      damage.write("damage", 6);
    }
  }
  auto store = open_rocksdb_store(path, options, posted.hooks());
  ASSERT_TRUE(store.has_value()) << store.error().text;
  const auto found = (*store)->get("key10220", Callback<>::to<&CompletionRecorder::on_ready>(&reported));
  EXPECT_EQ(found.state, Lookup::State::pending);
  for (int i = 0; i < 50 && !posted.failure.has_value(); ++i) {
    posted.run_one();
  }
  ASSERT_TRUE(posted.failure.has_value());
  EXPECT_EQ(posted.failure->code, ErrorCode::corrupt) << posted.failure->text;
  EXPECT_EQ(reported.ready, 0);
  const auto cursor = (*store)->scan("key1", "key2");
  while (cursor->valid()) {
    cursor->next();
  }
  EXPECT_FALSE(cursor->status().has_value());
}

struct Verified {
  std::optional<Status> status;
  void on_done(std::uint64_t, Status said) { status = std::move(said); }
};

/// Verification must read the disk, even if the blocks are in the cache.
TEST(RocksDbStore, VerifyFindsADamagedFile) {
  TemporaryDirectory directory;
  Posted posted;
  const std::string path = directory.path + "/engine";
  auto store = open_rocksdb_store(path, {}, posted.hooks());
  ASSERT_TRUE(store.has_value());
  RecordBatch batch;
  for (int i = 0; i < 2000; ++i) {
    batch.put(Buffer::adopt("key" + std::to_string(10000 + i)), Buffer::adopt(std::string(100, 'v')));
  }
  ASSERT_TRUE((*store)->write(std::move(batch)).has_value());
  CompletionRecorder reported;
  (*store)->flush(Callback<Status>::to<&CompletionRecorder::on_flushed>(&reported));
  for (int i = 0; i < 100 && reported.flushed == 0; ++i) {
    posted.run_one();
  }
  const auto verify = [&] {
    Verified verified;
    (*store)->verify(Callback<Status>::to<&Verified::on_done>(&verified));
    for (int i = 0; i < 100 && !verified.status; ++i) {
      posted.run_one();
    }
    EXPECT_TRUE(verified.status.has_value());
    return verified.status.value_or(Status());
  };
  EXPECT_TRUE(verify().has_value());
  for (const auto& file : std::filesystem::directory_iterator(path)) {
    if (file.path().extension() == ".sst") {
      std::fstream damage(file.path(), std::ios::in | std::ios::out | std::ios::binary);
      damage.seekp(300);
      damage.write("damage", 6);
    }
  }
  const Status found = verify();
  ASSERT_FALSE(found.has_value());
  EXPECT_EQ(found.error().code, ErrorCode::corrupt) << found.error().text;
}

/// RocksDB takes an incomplete last record of its MANIFEST for an unfinished write.
TEST(RocksDbStore, DoesNotOpenWithoutACompletedFlush) {
  const TemporaryDirectory directory;
  Posted posted;
  std::filesystem::path manifest;
  std::uintmax_t flushed_once = 0;
  {
    const auto store = open_rocksdb_store(directory.path, {}, posted.hooks()).value();
    for (const auto& file : std::filesystem::directory_iterator(directory.path)) {
      if (file.path().filename().string().starts_with("MANIFEST-")) {
        manifest = std::max(manifest, file.path());
      }
    }
    CompletionRecorder reported;
    for (int flushes = 0; flushes < 2; ++flushes) {
      flushed_once = std::filesystem::file_size(manifest);
      RecordBatch batch;
      batch.put(Buffer::adopt("key" + std::to_string(flushes)), Buffer::copy_of("value"));
      ASSERT_TRUE(store->write(std::move(batch)).has_value());
      store->flush(Callback<Status>::to<&CompletionRecorder::on_flushed>(&reported));
      for (int i = 0; i < 600 && reported.flushed == flushes; ++i) {
        posted.run_one();
      }
    }
  }
  EXPECT_TRUE(check_rocksdb_files(directory.path).has_value());
  const auto list = [&] {
    return std::set<std::filesystem::path>(std::filesystem::directory_iterator(directory.path), {});
  };
  const auto expect_refusal = [&] {
    const std::set<std::filesystem::path> before = list();
    const auto opened = open_rocksdb_store(directory.path, {}, posted.hooks());
    ASSERT_FALSE(opened.has_value());
    EXPECT_EQ(opened.error().code, ErrorCode::corrupt) << opened.error().text;
    EXPECT_FALSE(check_rocksdb_files(directory.path).has_value());
    EXPECT_EQ(list(), before);
  };
  std::filesystem::resize_file(manifest, flushed_once + 10);
  expect_refusal();
  std::filesystem::remove(directory.path + "/CURRENT");
  expect_refusal();
}

TEST(RocksDbStore, ACheckDeletesNoFile) {
  const TemporaryDirectory directory;
  Posted posted;
  ASSERT_TRUE(open_rocksdb_store(directory.path, {}, posted.hooks()).has_value());
  const std::string trash = directory.path + "/000099.sst.trash";
  std::ofstream(trash) << "old";
  EXPECT_TRUE(check_rocksdb_files(directory.path).has_value());
  EXPECT_TRUE(std::filesystem::exists(trash));
}

TEST(RocksDbStore, AnOrderlyCloseKeepsEverything) {
  TemporaryDirectory directory;
  Posted posted;
  for (int incarnation = 0; incarnation < 2; ++incarnation) {
    auto store = open_rocksdb_store(directory.path + "/engine", {}, posted.hooks());
    ASSERT_TRUE(store.has_value());
    if (incarnation == 0) {
      RecordBatch batch;
      batch.put(Buffer::copy_of("a"), Buffer::copy_of("1"));
      ASSERT_TRUE((*store)->write(std::move(batch)).has_value());
      EXPECT_GT((*store)->size_bytes(), 0U);
    } else {
      EXPECT_EQ((**(*store)->get_blocking("a")).view(), "1");
    }
    EXPECT_FALSE((*store)->stalled());
  }
}

/// Incompressible values of 4 KiB under ascending keys, and a meta record in each batch, as in etcd's store.
class RocksDbLargeValues : public ::testing::Test {
 protected:
  static constexpr std::uint64_t kValueBytes = 4096;

  static std::string key_of(unsigned number) { return "revision" + std::to_string(10000 + number); }
  [[nodiscard]] virtual std::string value_of(unsigned number) const { return random_value(number); }
  static std::string random_value(unsigned number) {
    std::minstd_rand random(number + 1);
    std::string value(kValueBytes, '\0');
    std::ranges::generate(value, [&] { return static_cast<char>(random() >> 8); });
    return value;
  }
  Result<std::unique_ptr<RecordStore>> open(bool is_offline = false) {
    return open_rocksdb_store(directory_.path,
                              {.memtable_bytes = 256U << 10, .is_offline = is_offline, .lose_unflushed_on_close = true},
                              posted_.hooks());
  }
  bool run_until(const std::function<bool()>& is_done) {
    for (int waits = 0; waits < 1200 && !is_done(); ++waits) {
      posted_.run_one();
    }
    return is_done();
  }
  void write_and_flush(RecordBatch batch) {
    batch.put(Buffer::copy_of("meta"), {});
    ASSERT_TRUE(store_->write(std::move(batch)).has_value());
    Verified flushed;
    store_->flush(Callback<Status>::to<&Verified::on_done>(&flushed));
    ASSERT_TRUE(run_until([&] { return flushed.status.has_value(); }));
  }
  void append(unsigned flushes, unsigned values_per_flush) {
    for (unsigned flush = 0; flush < flushes; ++flush) {
      RecordBatch batch;
      for (unsigned i = 0; i < values_per_flush; ++i, ++count_) {
        batch.put(Buffer::adopt(key_of(count_)), Buffer::adopt(value_of(count_)));
      }
      write_and_flush(std::move(batch));
    }
  }
  /// Calls `change` for each key whose number ends in a digit below `tenths`.
  void change_tenths(unsigned tenths, const std::function<void(RecordBatch&, Buffer)>& change) {
    RecordBatch batch;
    for (unsigned number = 0; number < count_; ++number) {
      if (number % 10 < tenths) {
        change(batch, Buffer::adopt(key_of(number)));
      }
    }
    write_and_flush(std::move(batch));
  }
  void expect_values_beyond_tenths(unsigned tenths) {
    for (unsigned number = 0; number < count_; ++number) {
      const std::optional<Buffer> value = store_->get_blocking(key_of(number)).value();
      ASSERT_EQ(value && value->view() == value_of(number), number % 10 >= tenths) << number;
    }
  }
  void defragment() {
    std::optional<Status> result;
    store_->defragment([&](const Status& status) { result = status; });
    ASSERT_TRUE(run_until([&] { return result.has_value(); }));
    EXPECT_TRUE(result->has_value()) << result->error().text;
  }
  bool reclaims_until(FreeSpace free, const std::function<bool()>& is_done) {
    return run_until([&] {
      EXPECT_TRUE(store_->write({}).has_value());  // an idle store soon stops looking for garbage
      store_->reclaim_space(free);
      return is_done();
    });
  }
  [[nodiscard]] std::set<std::filesystem::path> blob_files() const {
    std::set<std::filesystem::path> paths;
    for (const auto& entry : std::filesystem::directory_iterator(directory_.path)) {
      if (entry.path().extension() == ".blob") {
        paths.insert(entry.path());
      }
    }
    return paths;
  }
  [[nodiscard]] std::uint64_t percent_stored() const { return 100 * store_->size_bytes() / (count_ * kValueBytes); }

  TemporaryDirectory directory_;
  Posted posted_;
  std::unique_ptr<RecordStore> store_ = open().value();
  unsigned count_ = 0;
};

TEST_F(RocksDbLargeValues, AreWrittenOnceAndCounted) {
  append(3, 40);
  const std::set<std::filesystem::path> first_files = blob_files();
  append(9, 40);
  defragment();
  EXPECT_EQ(blob_files().size(), 12U);
  EXPECT_TRUE(std::ranges::includes(blob_files(), first_files));
  EXPECT_GE(percent_stored(), 100U);
  EXPECT_LE(percent_stored(), 105U);
}

TEST_F(RocksDbLargeValues, StayInTablesWhileTheStoreIsOffline) {
  store_.reset();
  store_ = open(/*is_offline=*/true).value();
  append(1, 10);
  EXPECT_EQ(blob_files().size(), 0U);

  store_.reset();
  store_ = open().value();
  append(1, 10);
  EXPECT_EQ(blob_files().size(), 1U);
  expect_values_beyond_tenths(0);
}

TEST_F(RocksDbLargeValues, AreNotReadFromTheDiskOnTheLoop) {
  append(1, 3);
  ASSERT_TRUE(store_->get_blocking(key_of(0)).has_value());  // caches this value, and the references to the others
  const auto cursor = store_->select({{{key_of(0), "z"}}});
  ASSERT_TRUE(cursor->is_cached());
  cursor->next();
  EXPECT_FALSE(cursor->is_cached());
  ASSERT_TRUE(cursor->valid());
  EXPECT_EQ(cursor->value(), value_of(1));

  CompletionRecorder reported;
  const auto ready = Callback<>::to<&CompletionRecorder::on_ready>(&reported);
  ASSERT_EQ(store_->get(key_of(2), ready).state, Lookup::State::pending);
  ASSERT_TRUE(run_until([&] { return reported.ready == 1; }));
  EXPECT_EQ(store_->get(key_of(2), ready).value.view(), value_of(2));
}

TEST_F(RocksDbLargeValues, DrainWaitsForTheLookupsOfAllReaderThreads) {
  append(2, 40);
  CompletionRecorder fetched;
  const auto ready = Callback<>::to<&CompletionRecorder::on_ready>(&fetched);
  int pending = 0;
  for (unsigned i = 0; i < 80; ++i) {
    pending += store_->get(key_of(i), ready).state == Lookup::State::pending ? 1 : 0;
  }
  CompletionRecorder drained;
  store_->drain(Callback<>::to<&CompletionRecorder::on_ready>(&drained));
  ASSERT_TRUE(run_until([&] { return drained.ready == 1; }));
  EXPECT_EQ(fetched.ready, pending);
  for (unsigned i = 0; i < 80; ++i) {
    EXPECT_EQ(store_->get(key_of(i), ready).value.view(), value_of(i));
  }
}

TEST_F(RocksDbLargeValues, ReturnTheirSpaceWhenReplacedOrInAnErasedRange) {
  append(12, 40);
  defragment();
  change_tenths(9, [](RecordBatch& batch, Buffer key) { batch.put(std::move(key), Buffer::copy_of("short")); });
  EXPECT_TRUE(reclaims_until(FreeSpace::ample, [&] { return percent_stored() <= 30; }));
  expect_values_beyond_tenths(9);

  RecordBatch batch;
  batch.erase_range(Buffer::copy_of("r"), Buffer::copy_of("s"));
  write_and_flush(std::move(batch));
  EXPECT_TRUE(reclaims_until(FreeSpace::ample, [&] { return blob_files().empty(); }));
}

TEST_F(RocksDbLargeValues, ALittleGarbageIsFreedOnRequestOrWhenSpaceIsLow) {
  append(12, 40);
  change_tenths(1, &RecordBatch::erase);
  defragment();
  EXPECT_LE(percent_stored(), 95U);
  change_tenths(2, &RecordBatch::erase);
  EXPECT_TRUE(reclaims_until(FreeSpace::low, [&] { return percent_stored() <= 85; }));
  expect_values_beyond_tenths(2);
}

TEST_F(RocksDbLargeValues, AreNotAllCopiedWhileAScanPinsTheirFiles) {
  append(40, 40);
  change_tenths(1, &RecordBatch::erase);
  auto scan = store_->scan("a", "z");
  std::optional<Status> result;
  store_->defragment([&](const Status& status) { result = status; });
  ASSERT_TRUE(run_until([&] { return blob_files().size() > 40; }));
  const auto paused = std::chrono::steady_clock::now() + std::chrono::seconds(1);
  run_until([&] { return std::chrono::steady_clock::now() > paused; });
  ASSERT_FALSE(result.has_value());
  scan.reset();
  ASSERT_TRUE(run_until([&] { return result.has_value(); }));
  EXPECT_TRUE(result->has_value());
  EXPECT_LE(percent_stored(), 96U);
}

TEST_F(RocksDbLargeValues, ManySmallFilesAreMerged) {
  append(80, 1);
  EXPECT_TRUE(reclaims_until(FreeSpace::ample, [&] { return blob_files().size() <= 72; }));
  expect_values_beyond_tenths(0);
}

TEST_F(RocksDbLargeValues, DamageIsFound) {
  append(1, 3);
  const std::filesystem::path path = *blob_files().begin();
  const auto flip = [&](std::streamoff offset) {
    std::fstream file(path, std::ios::in | std::ios::out | std::ios::binary);
    const int byte = file.seekg(offset).get();
    file.seekp(offset).put(static_cast<char>(byte ^ 1));
  };
  const auto is_corrupt = [](const auto& result) { return !result && result.error().code == ErrorCode::corrupt; };
  flip(6000);
  EXPECT_TRUE(is_corrupt(store_->get_blocking(key_of(1))));
  EXPECT_TRUE(is_corrupt(read_page(*store_->scan("a", "z"), SIZE_MAX)));
  flip(6000);

  store_.reset();
  for (const int offset : {0, 4, 8, 12, 13, 14, 29, 36, 6000, static_cast<int>(std::filesystem::file_size(path)) - 9}) {
    EXPECT_TRUE(check_rocksdb_files(directory_.path).has_value());
    flip(offset);
    EXPECT_TRUE(is_corrupt(check_rocksdb_files(directory_.path))) << offset;
    flip(offset);
  }
  std::filesystem::resize_file(path, 6000);
  EXPECT_TRUE(is_corrupt(open()));
  std::filesystem::remove(path);
  EXPECT_TRUE(is_corrupt(open()));
}

/// Half of a value is zeros, which LZ4 removes too. Most of the rest is the same in 1,000 consecutive values.
class RocksDbSimilarValues : public RocksDbLargeValues {
 protected:
  static std::string common_part(unsigned number) { return random_value(100'000 + number / 1000).substr(0, 1800); }
  [[nodiscard]] std::string value_of(unsigned number) const override {
    if (number % 50 == 49) {
      return random_value(number);
    }
    return common_part(number) + random_value(number).substr(0, 248) + std::string(2048, '\0');
  }
  /// The training precedes the defragmentation on its thread.
  void fill_and_train() {
    append(4, 200);
    defragment();
  }
  void crash_and_reopen() {
    store_.reset();
    store_ = open().value();
  }
  [[nodiscard]] std::string all_records() const {
    std::string bytes;
    for (unsigned number = 0; number < count_; ++number) {
      bytes += key_of(number) + value_of(number);
    }
    return bytes;
  }
  /// True if a file has any part of `text`.
  [[nodiscard]] bool is_in_a_file(ByteView text) const {
    return std::ranges::any_of(std::filesystem::directory_iterator(directory_.path), [&](const auto& entry) {
      std::ifstream file(entry.path(), std::ios::binary);
      const std::string bytes(std::istreambuf_iterator<char>(file), {});
      return std::ranges::any_of(std::views::iota(0UZ, text.size() / 12),
                                 [&](std::size_t part) { return bytes.contains(text.substr(12 * part, 12)); });
    });
  }
};

TEST_F(RocksDbSimilarValues, GetNoDictionaryWhileTheStoreIsOffline) {
  store_.reset();
  store_ = open(/*is_offline=*/true).value();
  fill_and_train();
  EXPECT_GT(percent_stored(), 15U) << "only the blocks of the tables are compressed";
  crash_and_reopen();
  fill_and_train();
  EXPECT_LE(percent_stored(), 15U) << "this includes the earlier values";
  expect_values_beyond_tenths(0);
}

TEST_F(RocksDbSimilarValues, AreCompressedByFlushesAndReadInEveryWay) {
  fill_and_train();
  crash_and_reopen();
  append(1, 200);
  crash_and_reopen();
  EXPECT_LE(percent_stored(), 15U);

  expect_values_beyond_tenths(0);
  CompletionRecorder reported;
  EXPECT_EQ(store_->get(key_of(1), Callback<>::to<&CompletionRecorder::on_ready>(&reported)).value.view(), value_of(1));
  EXPECT_TRUE(read_page(*store_->scan("", "z"), SIZE_MAX).value().bytes == "meta" + all_records());
  EXPECT_TRUE(read_page(*store_->select({{{"r", "s"}}}), SIZE_MAX).value().bytes == all_records());
  for (const unsigned stride : {1U, 7U}) {  // by an iterator, and by lookups
    struct Read {
      std::optional<RecordValues> values;
      void on_done(std::uint64_t, Result<RecordValues> result) { values = result.value(); }
    } read;
    std::vector<Buffer> keys;
    std::vector<std::string> expected;
    for (unsigned number = 0; number < count_; number += stride) {
      keys.push_back(Buffer::adopt(key_of(number)));
      expected.push_back(value_of(number));
    }
    store_->read_async(keys, Callback<Result<RecordValues>>::to<&Read::on_done>(&read));
    ASSERT_TRUE(run_until([&] { return read.values.has_value(); }));
    EXPECT_TRUE(std::ranges::equal(*read.values, expected, {}, &Buffer::view));
  }

  store_.reset();
  std::string offline;
  const auto collect = [&](ByteView key, ByteView value) {
    offline.append(key).append(value);
    return Status();
  };
  EXPECT_TRUE(scan_rocksdb_files(directory_.path, "r", "s", collect).has_value());
  EXPECT_TRUE(offline == all_records());
  EXPECT_TRUE(check_rocksdb_files(directory_.path).has_value());
}

TEST_F(RocksDbSimilarValues, StayReadableInOpenCursorsWhileTheirDictionaryIsReplaced) {
  fill_and_train();
  const std::string expected = all_records();
  const auto scan = store_->scan("r", "s");               // keeps the old files
  const auto selection = store_->select({{{"r", "s"}}});  // reads the new files
  append(2, 200);
  change_tenths(3, &RecordBatch::erase);
  defragment();
  EXPECT_TRUE(read_page(*scan, SIZE_MAX).value().bytes == expected);
  EXPECT_TRUE(read_page(*selection, SIZE_MAX).value().bytes == expected);
}

TEST_F(RocksDbSimilarValues, SurviveARenewalDuringFlushes) {
  fill_and_train();
  std::optional<Status> result;
  store_->defragment([&](const Status& status) { result = status; });
  while (!result && !HasFailure()) {
    append(1, 2);
  }
  EXPECT_TRUE(result.value().has_value());
  crash_and_reopen();
  expect_values_beyond_tenths(0);
}

TEST_F(RocksDbSimilarValues, LeaveNoPartInADictionaryAfterADefragmentation) {
  append(1, 210);
  fill_and_train();
  const std::string secret = common_part(0);
  ASSERT_TRUE(is_in_a_file(secret));
  RecordBatch batch;
  batch.erase_range(Buffer::adopt(key_of(0)), Buffer::adopt(key_of(1000)));
  write_and_flush(std::move(batch));
  defragment();
  EXPECT_TRUE(run_until([&] { return !is_in_a_file(secret); }));
  crash_and_reopen();
  EXPECT_EQ(store_->get_blocking(key_of(1000)).value().value().view(), value_of(1000));
}

}  // namespace
}  // namespace quorate::env
