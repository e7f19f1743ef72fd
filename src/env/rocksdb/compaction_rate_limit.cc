#include "env/rocksdb/compaction_rate_limit.h"

#include <algorithm>
#include <cstdint>
#include <memory>
#include <utility>

#include <rocksdb/listener.h>
#include <rocksdb/rate_limiter.h>
#include <rocksdb/sst_file_manager.h>

#include "env/rocksdb/options.h"

namespace quorate::env {
namespace {

/// Between these numbers of files in level 0, the floor of compactions rises to full speed.
constexpr int kBacklogFiles = kBackpressureFiles / 3;
constexpr int kFullSpeedFiles = 2 * kBacklogFiles;
constexpr std::int64_t kCompactedBytesPerSecond = 128 << 20;
constexpr std::int64_t kFlushedBytesPerSecond = 64 << 20;
constexpr std::int64_t kBytesBetweenPauses = 1 << 20;
constexpr std::int64_t kDeletedBytesPerSecond = 256 << 20;
constexpr std::uint64_t kDeletedBytesAtOnce = 4 << 20;
/// Obsolete files are normally deleted gradually. They are deleted immediately if their total size exceeds both
/// kMaxTrashRatio of all files and kMaxTrashBytes.
constexpr double kMaxTrashRatio = 0.25;
constexpr double kMaxTrashBytes = 1 << 30;

/// RocksDB calls it before each read and write of a flush or a compaction. Reads count too, because a compaction of
/// erased records writes almost nothing.
class WorkLimiter final : public rocksdb::RateLimiter {
 public:
  WorkLimiter(rocksdb::Env& env, std::shared_ptr<Throttle> throttle, std::function<Backlog()> backlog)
      : RateLimiter(Mode::kAllIo), env_(env), throttle_(std::move(throttle)), backlog_(std::move(backlog)) {}

  using rocksdb::RateLimiter::Request;
  void Request(std::int64_t bytes, rocksdb::Env::IOPriority priority, rocksdb::Statistics*, OpType type) override {
    const Backlog backlog = backlog_();
    const std::int64_t written_bytes = type == OpType::kWrite ? bytes : 0;
    if (priority == rocksdb::Env::IO_LOW) {
      const double urgency = 1.0 * (backlog.level0_files - kBacklogFiles) / (kFullSpeedFiles - kBacklogFiles);
      throttle_->pace(BackgroundWork::file_compaction, urgency);
      spare_disk(urgency > 0 ? 0 : written_bytes, kCompactedBytesPerSecond);
    } else if (priority == rocksdb::Env::IO_HIGH) {
      const double urgency = backlog.sealed_memtables - 1;
      throttle_->pace(BackgroundWork::flush, urgency);
      spare_disk(urgency > 0 ? 0 : written_bytes, kFlushedBytesPerSecond);
    }
  }
  std::int64_t GetSingleBurstBytes() const override { return kBytesBetweenPauses; }
  std::int64_t GetBytesPerSecond() const override { return kCompactedBytesPerSecond; }
  void SetBytesPerSecond(std::int64_t) override {}
  std::int64_t GetTotalBytesThrough(rocksdb::Env::IOPriority) const override { return 0; }
  std::int64_t GetTotalRequests(rocksdb::Env::IOPriority) const override { return 0; }

 private:
  void spare_disk(std::int64_t bytes, std::int64_t bytes_per_second) {
    if (bytes > 0) {
      env_.SleepForMicroseconds(static_cast<int>(bytes * 1'000'000 / bytes_per_second));
    }
  }

  rocksdb::Env& env_;
  const std::shared_ptr<Throttle> throttle_;
  const std::function<Backlog()> backlog_;
};

/// RocksDB deletes obsolete files at a limited rate, but immediately once they exceed a ratio of the store's size. In a
/// small store one compaction may exceed any fixed ratio. So this listener adjusts the ratio to allow at least
/// kMaxTrashBytes.
class TrashLimit final : public rocksdb::EventListener {
 public:
  explicit TrashLimit(std::shared_ptr<rocksdb::SstFileManager> files) : files_(std::move(files)) {}

  void OnCompactionCompleted(rocksdb::DB*, const rocksdb::CompactionJobInfo&) override {
    const auto all_bytes = static_cast<double>(files_->GetTotalSize() + 1);
    files_->SetMaxTrashDBRatio(std::max(kMaxTrashRatio, kMaxTrashBytes / all_bytes));
  }

 private:
  const std::shared_ptr<rocksdb::SstFileManager> files_;
};

}  // namespace

void limit_background_work(rocksdb::Options& options, std::shared_ptr<Throttle> throttle,
                           std::function<Backlog()> backlog) {
  options.rate_limiter = std::make_shared<WorkLimiter>(*options.env, std::move(throttle), std::move(backlog));
  options.sst_file_manager.reset(rocksdb::NewSstFileManager(options.env, nullptr, "", kDeletedBytesPerSecond,
                                                            /*delete_existing_trash=*/true, nullptr, kMaxTrashRatio,
                                                            kDeletedBytesAtOnce));
  options.listeners.push_back(std::make_shared<TrashLimit>(options.sst_file_manager));
}

}  // namespace quorate::env
