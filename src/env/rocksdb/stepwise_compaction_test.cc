// Tests compactions on a disk that has room for only a few files.

#include "env/rocksdb/stepwise_compaction.h"

#include <atomic>
#include <filesystem>
#include <future>
#include <map>
#include <memory>
#include <random>
#include <string>

#include <gtest/gtest.h>
#include <rocksdb/file_system.h>
#include <rocksdb/listener.h>
#include <unistd.h>

#include "env/rocksdb/blob_files.h"
#include "env/rocksdb/options.h"
#include "env/rocksdb/space_reclaimer.h"
#include "env/rocksdb/write_ration.h"

namespace quorate::env {
namespace {

constexpr std::uint64_t kSmallMemtableBytes = 128U << 10;

std::uint64_t table_bytes_in(const std::string& directory) {
  std::uint64_t bytes = 0;
  for (const auto& entry : std::filesystem::directory_iterator(directory)) {
    std::error_code deleted;
    const std::uint64_t size = entry.file_size(deleted);
    bytes += entry.path().extension() == ".sst" && !deleted ? size : 0;
  }
  return bytes;
}

/// Writes to table files fail once these have `capacity_bytes` in total.
class SmallDisk final : public rocksdb::FileSystemWrapper {
 public:
  explicit SmallDisk(std::string directory)
      : FileSystemWrapper(rocksdb::FileSystem::Default()), directory_(std::move(directory)) {}

  [[nodiscard]] const char* Name() const override { return "SmallDisk"; }
  rocksdb::IOStatus NewWritableFile(const std::string& path, const rocksdb::FileOptions& options,
                                    std::unique_ptr<rocksdb::FSWritableFile>* file,
                                    rocksdb::IODebugContext* debug) override {
    const rocksdb::IOStatus status = FileSystemWrapper::NewWritableFile(path, options, file, debug);
    if (status.ok() && path.ends_with(".sst")) {
      *file = std::make_unique<TableFile>(std::move(*file), *this);
    }
    return status;
  }

  std::atomic<std::uint64_t> capacity_bytes = UINT64_MAX;

 private:
  class TableFile final : public rocksdb::FSWritableFileOwnerWrapper {
   public:
    TableFile(std::unique_ptr<rocksdb::FSWritableFile> file, const SmallDisk& disk)
        : FSWritableFileOwnerWrapper(std::move(file)), disk_(disk) {}

    using FSWritableFileOwnerWrapper::Append;
    rocksdb::IOStatus Append(const rocksdb::Slice& data, const rocksdb::IOOptions& options,
                             rocksdb::IODebugContext* debug) override {
      if (table_bytes_in(disk_.directory_) + data.size() > disk_.capacity_bytes) {
        return rocksdb::IOStatus::NoSpace();
      }
      return FSWritableFileOwnerWrapper::Append(data, options, debug);
    }

   private:
    const SmallDisk& disk_;
  };

  const std::string directory_;
};

/// Like the store, it keeps the database open after a compaction has failed.
class IgnoreErrors final : public rocksdb::EventListener {
 public:
  void OnBackgroundError(rocksdb::BackgroundErrorReason, rocksdb::Status* status) override { *status = {}; }
};

/// A database of 24 files in the last level, on a disk that fill_disk() makes small.
class RocksDbOnAFullDisk : public ::testing::Test {
 protected:
  static constexpr int kKeys = 3000;
  static constexpr int kKeysOfAFile = 100;

  ~RocksDbOnAFullDisk() override {
    db_.reset();
    std::filesystem::remove_all(directory_);
  }
  void SetUp() override {
    rocksdb::Options options = make_rocksdb_options({.memtable_bytes = kSmallMemtableBytes});
    options.env = env_.get();
    options.write_buffer_size = 64U << 20;  // the tests decide what each flushed file has
    options.disable_auto_compactions = true;
    options.sst_partitioner_factory = splitter_;
    options.listeners.push_back(std::make_shared<IgnoreErrors>());
    db_ = open_database(options, directory_, DatabaseAccess::read_write).value();
    for (int pass = 0; pass < 2; ++pass) {  // a single file would be moved whole
      for (int key = pass; key < kKeys; key += 2) {
        put(key);
      }
      flush();
    }
    ASSERT_TRUE(db_->CompactRange({}, nullptr, nullptr).ok());
  }
  static std::string key_of(int number) { return std::to_string(100'000 + number); }
  void put(int number) {
    std::string& value = expected_[key_of(number)];
    value.resize(1000);
    std::ranges::generate(value, [this] { return static_cast<char>(random_()); });
    ASSERT_TRUE(db_->Put({}, key_of(number), value).ok());
  }
  void flush() { ASSERT_TRUE(flush_memtables(*db_).has_value()); }
  /// Each file replaces records all over the database.
  void flush_scattered_files(int count) {
    for (int file = 0; file < count; ++file) {
      for (int i = 0; i < kKeysOfAFile; ++i) {
        put(static_cast<int>(random_() % kKeys));
      }
      flush();
    }
  }
  void fill_disk(std::uint64_t free_bytes = kMemtablesOfAStep * kSmallMemtableBytes) {
    disk_->capacity_bytes = table_bytes_in(directory_) + free_bytes;
  }
  [[nodiscard]] bool has_expected_records() {
    std::map<std::string, std::string> found;
    const std::unique_ptr<rocksdb::Iterator> at(db_->NewIterator({}));
    for (at->SeekToFirst(); at->Valid(); at->Next()) {
      found[at->key().ToString()] = at->value().ToString();
    }
    return at->status().ok() && found == expected_;
  }
  [[nodiscard]] bool is_all_in_last_level() {
    const rocksdb::ColumnFamilyMetaData files = live_files(*db_);
    return files.levels.back().files.size() == files.file_count;
  }

  const std::string directory_ = ::testing::TempDir() + "quorate_steps_" + std::to_string(::getpid());
  const std::shared_ptr<SmallDisk> disk_ = std::make_shared<SmallDisk>(directory_);
  const std::unique_ptr<rocksdb::Env> env_ = rocksdb::NewCompositeEnv(disk_);
  std::size_t flushed_files_at_last_step_ = SIZE_MAX;
  const std::shared_ptr<FileSplitter> splitter_ = std::make_shared<FileSplitter>(/*has_scattered_writes=*/true);
  StepwiseCompaction steps_{*splitter_,
                            [this] { flushed_files_at_last_step_ = live_files(*db_).levels.front().files.size(); }};
  const std::atomic<bool> canceled_ = false;
  std::mt19937 random_{1};
  std::map<std::string, std::string> expected_;
  std::unique_ptr<rocksdb::DB> db_;
};

TEST_F(RocksDbOnAFullDisk, StepsFreeTheGarbageThatRocksDbCannot) {
  const std::uint64_t live_bytes = table_bytes_in(directory_);
  flush_scattered_files(12);
  fill_disk();
  ASSERT_TRUE(db_->CompactRange({}, nullptr, nullptr).IsNoSpace());

  EXPECT_TRUE(steps_.run(*db_, {}, canceled_).ok());
  EXPECT_TRUE(is_all_in_last_level());
  EXPECT_EQ(flushed_files_at_last_step_, 0U) << "the store would stay stalled";
  EXPECT_LT(table_bytes_in(directory_), live_bytes + kSmallMemtableBytes);
  EXPECT_TRUE(has_expected_records());
}

TEST_F(RocksDbOnAFullDisk, StepsKeepErasedRecordsErased) {
  flush_scattered_files(2);
  ASSERT_TRUE(db_->DeleteRange({}, db_->DefaultColumnFamily(), key_of(500), key_of(2000)).ok());
  expected_.erase(expected_.find(key_of(500)), expected_.find(key_of(2000)));
  ASSERT_TRUE(db_->Delete({}, key_of(2999)).ok());
  expected_.erase(key_of(2999));
  flush_scattered_files(3);
  fill_disk();

  EXPECT_TRUE(steps_.run(*db_, {}, canceled_).ok());
  EXPECT_TRUE(is_all_in_last_level());
  EXPECT_TRUE(has_expected_records());
}

TEST_F(RocksDbOnAFullDisk, AStepThatFailsLosesNothingAndLetsRocksDbContinue) {
  flush_scattered_files(2);
  fill_disk(/*free_bytes=*/0);

  EXPECT_TRUE(steps_.run(*db_, {}, canceled_).IsNoSpace());
  EXPECT_FALSE(db_->GetOptions().disable_auto_compactions);
  EXPECT_TRUE(has_expected_records());
}

TEST_F(RocksDbOnAFullDisk, ADefragmentationFallsBackToSteps) {
  flush_scattered_files(12);
  fill_disk();
  ValueCodec codec;
  std::promise<Status> done;
  Throttle throttle;
  SpaceReclaimer reclaimer(*db_, codec, steps_, throttle, 0, [](const std::function<void()>& work) { work(); });

  reclaimer.defragment([&done](const Status& status) { done.set_value(status); });
  EXPECT_TRUE(done.get_future().get().has_value());
  EXPECT_TRUE(is_all_in_last_level());
  EXPECT_TRUE(has_expected_records());
}

TEST(WriteRation, HoldsWritesOnlyWhileSpaceIsShort) {
  bool is_short = false;
  WriteRation ration(100, [&is_short] { return is_short; });
  ration.on_written(1000);
  EXPECT_FALSE(ration.is_used_up());

  is_short = true;
  ration.on_written(99);
  EXPECT_FALSE(ration.is_used_up());
  ration.on_written(1);
  EXPECT_TRUE(ration.is_used_up());
  ration.renew();
  EXPECT_FALSE(ration.is_used_up());

  ration.on_written(100);
  is_short = false;
  EXPECT_FALSE(ration.is_used_up());
}

}  // namespace
}  // namespace quorate::env
