#include "env/rocksdb/background_limits.h"

#include <chrono>
#include <cstdint>
#include <memory>
#include <thread>
#include <utility>

#include <rocksdb/rate_limiter.h>
#include <rocksdb/sst_file_manager.h>

#include "env/rocksdb/options.h"

namespace quorate::engine_rocksdb {
namespace {

constexpr int kBacklogFiles = kPushBackFiles / 3;  ///< with more files in level 0, compactions do not pause
constexpr std::int64_t kCompactedBytesPerSecond = 128 << 20;
constexpr std::int64_t kBytesBetweenPauses = 1 << 20;
constexpr std::int64_t kDeletedBytesPerSecond = 256 << 20;
constexpr std::uint64_t kDeletedBytesAtOnce = 4 << 20;
constexpr double kMostTrashRatio = 0.25;  ///< of the store's size; further files are deleted at once

/// RocksDB's own limiter would also delay flushes, and does not know of a backlog.
class CompactionLimiter final : public rocksdb::RateLimiter {
 public:
  explicit CompactionLimiter(std::function<int()> level0_files) : level0_files_(std::move(level0_files)) {}

  using rocksdb::RateLimiter::Request;
  void Request(std::int64_t bytes, rocksdb::Env::IOPriority priority, rocksdb::Statistics*) override {
    if (priority == rocksdb::Env::IO_LOW && level0_files_() <= kBacklogFiles) {
      std::this_thread::sleep_for(std::chrono::microseconds(bytes * 1'000'000 / kCompactedBytesPerSecond));
    }
  }
  std::int64_t GetSingleBurstBytes() const override { return kBytesBetweenPauses; }
  std::int64_t GetBytesPerSecond() const override { return kCompactedBytesPerSecond; }
  void SetBytesPerSecond(std::int64_t) override {}
  std::int64_t GetTotalBytesThrough(rocksdb::Env::IOPriority) const override { return 0; }
  std::int64_t GetTotalRequests(rocksdb::Env::IOPriority) const override { return 0; }

 private:
  const std::function<int()> level0_files_;
};

}  // namespace

void limit_background_work(rocksdb::Options& options, std::function<int()> level0_files) {
  options.rate_limiter = std::make_shared<CompactionLimiter>(std::move(level0_files));
  options.sst_file_manager.reset(rocksdb::NewSstFileManager(options.env, nullptr, "", kDeletedBytesPerSecond,
                                                            /*delete_existing_trash=*/true, nullptr, kMostTrashRatio,
                                                            kDeletedBytesAtOnce));
}

}  // namespace quorate::engine_rocksdb
