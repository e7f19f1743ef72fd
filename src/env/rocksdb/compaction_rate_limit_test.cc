// Tests the limits on the disk load of RocksDB's background work (docs/internals/design/storage.md#background-work).

#include "env/rocksdb/compaction_rate_limit.h"

#include <atomic>
#include <filesystem>
#include <memory>
#include <string>

#include <gtest/gtest.h>
#include <rocksdb/db.h>
#include <rocksdb/sst_file_manager.h>
#include <unistd.h>

#include "env/rocksdb/cursors.h"
#include "env/rocksdb/options.h"

namespace quorate::env {
namespace {

class CountedPauses final : public rocksdb::EnvWrapper {
 public:
  using EnvWrapper::EnvWrapper;
  void SleepForMicroseconds(int microseconds) override { paused_us += microseconds; }
  std::atomic<int> paused_us = 0;
};

/// A database with two files of 1 MiB that overlap.
class RocksDbBackground : public ::testing::Test {
 protected:
  ~RocksDbBackground() override {
    db_.reset();
    std::filesystem::remove_all(directory_);
  }
  void SetUp() override {
    rocksdb::Options options = make_rocksdb_options({});
    options.env = &env_;
    options.compression = rocksdb::kNoCompression;
    limit_background_work(options, throttle_, [this] { return backlog_.load(); });
    db_ = open_database(options, directory_, DatabaseAccess::read_write).value();
    flush_a_file();
    flush_a_file();
  }
  void flush_a_file() {
    ASSERT_TRUE(db_->Put({}, "key", std::string(1U << 20, 'v')).ok());
    ASSERT_TRUE(db_->Put({}, "zero", "").ok());
    ASSERT_TRUE(db_->Flush({}).ok());
  }

  const std::string directory_ = ::testing::TempDir() + "quorate_background_" + std::to_string(::getpid());
  CountedPauses env_{rocksdb::Env::Default()};
  const std::shared_ptr<Throttle> throttle_ = std::make_shared<Throttle>();
  std::atomic<Backlog> backlog_ = Backlog{.sealed_memtables = 1, .level0_files = 4};
  std::unique_ptr<rocksdb::DB> db_;
};

TEST_F(RocksDbBackground, FlushesAndCompactionsPause) {
  EXPECT_NEAR(env_.paused_us.exchange(0), 2e6 / 64, 400) << "2 MiB at 64 MiB a second";
  ASSERT_TRUE(db_->CompactRange({}, nullptr, nullptr).ok());
  EXPECT_NEAR(env_.paused_us, 1e6 / 128, 100) << "1 MiB at 128 MiB a second";
}

TEST_F(RocksDbBackground, PausesEndBeforeWritersMustWait) {
  env_.paused_us = 0;
  backlog_ = {.sealed_memtables = kBackpressureMemtables - 1, .level0_files = kBackpressureFiles / 2};
  flush_a_file();
  ASSERT_TRUE(db_->CompactRange({}, nullptr, nullptr).ok());
  EXPECT_EQ(env_.paused_us, 0);
}

TEST_F(RocksDbBackground, ACompactionThatWritesNothingIsPacedToo) {
  for (int key = 0; key < 20'000; ++key) {
    ASSERT_TRUE(db_->Put({}, "m" + std::to_string(key), "value").ok());
  }
  ASSERT_TRUE(db_->Flush({}).ok());
  ASSERT_TRUE(db_->DeleteRange({}, db_->DefaultColumnFamily(), "a", "zz").ok());
  ASSERT_TRUE(db_->Flush({}).ok());
  throttle_->set_headroom({.has_clients = true});
  ASSERT_TRUE(db_->CompactRange({}, nullptr, nullptr).ok());
  EXPECT_GE(throttle_->compaction_pauses(), pause_after(std::chrono::milliseconds(1), kMinShare));
}

TEST_F(RocksDbBackground, AllFilesOfASmallStoreMayWaitForTheirDeletion) {
  ASSERT_TRUE(db_->CompactRange({}, nullptr, nullptr).ok());
  EXPECT_GE(db_->GetOptions().sst_file_manager->GetMaxTrashDBRatio(), 1);
}

TEST_F(RocksDbBackground, AScanKeepsItsViewWithoutASnapshot) {
  const auto scan = open_scan(*db_, "a", "z");
  ASSERT_TRUE(db_->Delete({}, "key").ok());
  ASSERT_TRUE(db_->CompactRange({}, nullptr, nullptr).ok());
  EXPECT_TRUE(scan->valid());
  std::uint64_t snapshots = 0;
  ASSERT_TRUE(db_->GetIntProperty("rocksdb.num-snapshots", &snapshots));
  EXPECT_EQ(snapshots, 0U);
}

}  // namespace
}  // namespace quorate::env
