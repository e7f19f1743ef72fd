#include "env/rocksdb/space_reclaimer.h"

#include <algorithm>
#include <ctime>
#include <optional>
#include <thread>
#include <utility>
#include <vector>

#include "env/rocksdb/blob_files.h"
#include "env/rocksdb/garbage_estimate.h"
#include "env/rocksdb/options.h"

namespace quorate::env {
namespace {

/// With ample space, this share of the store may be garbage in blob files. So freeing a byte rewrites at most one.
constexpr double kMaxBlobGarbageShare = 0.5;
/// Freeing garbage may rewrite all blob files. Less than this share is worth that only if writes are refused.
constexpr double kMinBlobGarbageShare = 0.02;
/// reclaim() may rewrite the whole store, so it runs for at most one part in this many of the time.
constexpr int kReclaimPeriod = 5;
constexpr std::size_t kMaxDefragmentations = 16;
constexpr auto kDefragmentationPoll = std::chrono::milliseconds(200);
/// The bytes of large values between two trainings. The period grows from the first to the longest.
constexpr std::uint64_t kFirstTrainingPeriodBytes = 3U << 20;
constexpr std::uint64_t kMaxTrainingPeriodBytes = 1U << 30;
/// All dictionaries stay in memory. With this many, the store keeps the newest one until a defragmentation.
constexpr std::size_t kMaxDictionaries = 32;

}  // namespace

SpaceReclaimer::SpaceReclaimer(rocksdb::DB& db, ValueCodec& codec, StepwiseCompaction& steps, Throttle& throttle,
                               std::uint64_t min_garbage_bytes, Post post)
    : db_(db),
      codec_(codec),
      steps_(steps),
      throttle_(throttle),
      min_garbage_bytes_(min_garbage_bytes),
      post_(std::move(post)),
      training_period_bytes_(kFirstTrainingPeriodBytes) {}

SpaceReclaimer::~SpaceReclaimer() {
  *alive_ = false;
  is_closing_ = true;
}

void SpaceReclaimer::on_written(const RecordBatch& batch) {
  const auto erases = [](const RecordBatch::Op& op) { return op.kind != RecordBatch::Op::Kind::put; };
  if (!has_erased_ && std::ranges::any_of(batch.ops, erases)) {
    has_erased_ = true;
  }
  idle_checks_ = 0;
}

void SpaceReclaimer::learn_from(const RecordBatch& batch) {
  for (const RecordBatch::Op& op : batch.ops) {
    if (op.kind == RecordBatch::Op::Kind::put && suits_dictionary(op.value.view())) {
      sample_.offer(op.value.view());
      offered_bytes_ += op.value.size();
    }
  }
  if (offered_bytes_ < training_period_bytes_ || is_training_) {
    return;
  }
  offered_bytes_ = 0;
  training_period_bytes_ = std::min(4 * training_period_bytes_, kMaxTrainingPeriodBytes);
  is_training_ = true;
  thread_.add([this, sample = std::exchange(sample_, {})] {
    static_cast<void>(train_dictionary(sample));  // the next period tries again
    throttle_.pace(BackgroundWork::upkeep);
    is_training_ = false;
  });
}

Status SpaceReclaimer::train_dictionary(const ValueSample& sample) {
  if (codec_.dictionary_count() >= kMaxDictionaries) {
    return {};
  }
  std::string better = sample.train(codec_.newest_dictionary());
  return better.empty() ? Status() : codec_.add_dictionary(db_, std::move(better));
}

Status SpaceReclaimer::renew_dictionaries() {
  // kForceOptimized would skip the files that an automatic compaction writes meanwhile, and that converts no values.
  const auto rewrite_tables = [this] { return compact_tables(LastLevel::kForce); };
  const auto may_continue = [this] {
    throttle_.pace(BackgroundWork::upkeep, kAwaited);
    return !is_closing_;
  };
  QUORATE_TRY(codec_.renew(db_, rewrite_tables, may_continue));
  return compact_tables();  // drops the record with the old dictionaries
}

void SpaceReclaimer::reclaim(FreeSpace free) {
  constexpr int kMaxIdleChecks = 8;  // by then the last write is in a file that is old enough
  if (std::exchange(free_space_, free) < free) {
    idle_checks_ = 0;  // garbage that was tolerated so far may be worth freeing now
  }
  const bool is_due = free != FreeSpace::ample && has_erased_;
  if (is_reclaiming_ || (free != FreeSpace::critical && std::chrono::steady_clock::now() < next_compaction_.load()) ||
      (!is_due && idle_checks_ >= kMaxIdleChecks)) {
    return;
  }
  ++idle_checks_;
  is_reclaiming_ = true;
  // Files that are newer than the last check do not count: under load, RocksDB soon compacts them by itself.
  const std::uint64_t before = std::exchange(checked_unix_s_, static_cast<std::uint64_t>(std::time(nullptr)));
  thread_.add([this, free, is_due, before] {
    reclaim_round(free, is_due, before);
    throttle_.set_compaction_urgency(0);
    is_reclaiming_ = false;
  });
}

void SpaceReclaimer::reclaim_round(FreeSpace free, bool is_due, std::uint64_t before_unix_s) {
  const auto began = std::chrono::steady_clock::now();
  const Duration pauses_before = throttle_.compaction_pauses();
  // A round that begins with twice the tolerated garbage runs at full speed. So garbage is bounded under any load.
  const auto hurry_for = [&](std::uint64_t garbage_bytes, std::uint64_t tolerated_bytes) {
    const double excess = static_cast<double>(garbage_bytes) / static_cast<double>(tolerated_bytes + 1) - 1;
    throttle_.set_compaction_urgency(free == FreeSpace::ample ? excess : 1);
  };
  // Blob files weigh less, because compact_tables() does not rewrite them. It only reveals their garbage.
  const rocksdb::ColumnFamilyMetaData files = live_files(db_);
  const std::uint64_t limit =
      min_garbage_bytes_ + (free == FreeSpace::ample ? files.size / 4 + files.blob_file_size / 8 : 0);
  const std::uint64_t garbage_bytes = is_due ? UINT64_MAX : estimate_garbage_bytes(db_, before_unix_s);
  hurry_for(garbage_bytes, limit);
  if (garbage_bytes > limit) {
    static_cast<void>(compact_tables());  // a later call tries again
  }
  if (free != FreeSpace::ample) {
    compact_blob_files(min_garbage_bytes_, free == FreeSpace::low ? kMinBlobGarbageShare : 0);
  }
  const Duration pauses = throttle_.compaction_pauses() - pauses_before;
  next_compaction_ = began + kReclaimPeriod * (std::chrono::steady_clock::now() - began - pauses);
  // This work does not lengthen the pause, because it must keep up with the writes.
  const std::uint64_t blob_garbage = blob_garbage_bytes(live_files(db_));
  hurry_for(blob_garbage, std::max(live_file_bytes(db_), blob_garbage) - blob_garbage);
  compact_blob_files(min_garbage_bytes_, kMaxBlobGarbageShare);
}

void SpaceReclaimer::take_over_compaction() {
  has_erased_ = true;
  reclaim(FreeSpace::critical);
}

void SpaceReclaimer::defragment(std::function<void(const Status&)> done) {
  if (defragmentations_.size() >= kMaxDefragmentations) {
    done(fail(ErrorCode::busy, "too many defragmentations are waiting"));
    return;
  }
  defragmentations_.push_back(std::move(done));
  throttle_.set_awaited(true);
  // The sample and the dictionaries may have parts of erased values, which must not outlast a defragmentation.
  sample_ = {};
  offered_bytes_ = 0;
  thread_.add([this] {
    // The erasures of an acknowledged deletion arrive later, and in slices. Wait up to two seconds for their end.
    has_erased_ = true;
    for (int i = 0; i < 10 && has_erased_.exchange(false); ++i) {
      std::this_thread::sleep_for(kDefragmentationPoll);
    }
    Status tables = compact_tables();
    if (tables && codec_.dictionary_count() > 0) {
      tables = renew_dictionaries();
    }
    finish_defragmentation(tables);
  });
}

/// Each attempt is a job of its own, so that reclaim() can work while a defragmentation waits. A later defragmentation
/// may thus finish first. It then answers the oldest call, whose work it has done too.
void SpaceReclaimer::finish_defragmentation(const Status& tables) {
  const rocksdb::Status blobs = compact_blob_files(0, 0);
  if (blobs.IsTryAgain()) {
    std::this_thread::sleep_for(kDefragmentationPoll);
    thread_.add([this, tables] { finish_defragmentation(tables); });
    return;
  }
  const Status status = !tables || blobs.ok() ? tables : std::unexpected(engine_error("compact", blobs));
  post_([this, alive = alive_, status] {
    if (*alive) {
      defragmentations_.front()(status);
      defragmentations_.pop_front();
      throttle_.set_awaited(!defragmentations_.empty());
    }
  });
}

/// Compacts in slices. Given all keys at once, RocksDB may pick two distant files and rewrite everything between them
/// in one job, whose output does not fit on a full disk.
Status SpaceReclaimer::compact_tables(LastLevel last_level) {
  constexpr std::size_t kFilesOfASlice = 4;
  has_erased_ = false;
  static_cast<void>(flush_memtables(db_));  // the store reports a failure
  std::vector<rocksdb::LiveFileMetaData> files;
  db_.GetLiveFilesMetaData(&files);
  std::ranges::sort(files, {}, &rocksdb::LiveFileMetaData::largestkey);
  Status result;
  KeySpan slice;
  for (std::size_t end = kFilesOfASlice; end <= files.size() + kFilesOfASlice && !is_closing_; end += kFilesOfASlice) {
    slice.first = slice.last.value_or("");
    slice.last = end <= files.size() ? std::optional(files[end - 1].largestkey) : std::nullopt;
    if (const rocksdb::Status status = compact_slice(slice, last_level); !status.ok()) {
      has_erased_ = true;
      result = std::unexpected(engine_error("compact", status));  // the other slices may still free space
    }
  }
  return result;
}

rocksdb::Status SpaceReclaimer::compact_slice(const KeySpan& keys, LastLevel last_level) {
  rocksdb::CompactRangeOptions options;
  options.exclusive_manual_compaction = false;
  options.allow_write_stall = true;
  options.canceled = &is_closing_;
  options.bottommost_level_compaction = last_level;
  const rocksdb::Slice first = keys.first;
  const rocksdb::Slice last = keys.last ? rocksdb::Slice(*keys.last) : rocksdb::Slice();
  const rocksdb::Status at_once = db_.CompactRange(options, &first, keys.last ? &last : nullptr);
  if (!at_once.IsNoSpace()) {
    return at_once;
  }
  const rocksdb::Status in_steps = steps_.run(db_, keys, is_closing_);
  // The steps free the garbage, but do not rewrite all files of the last level.
  return last_level == LastLevel::kSkip ? in_steps : at_once;
}

rocksdb::Status SpaceReclaimer::compact_blob_files(std::uint64_t max_garbage_bytes, double max_garbage_share) {
  rocksdb::Status status = collect_blob_garbage(db_, max_garbage_bytes, max_garbage_share, is_closing_);
  if (!status.ok()) {
    has_erased_ = true;  // so that reclaim() tries again
  }
  return status;
}

}  // namespace quorate::env
