#include "env/rocksdb/cursors.h"

#include <cstddef>
#include <cstdint>
#include <string>
#include <utility>

#include <rocksdb/version.h>

#include "env/rocksdb/options.h"

namespace quorate::env {
namespace {

/// A read on the event loop skips at most this many erased or overwritten records while it looks for the next live one.
constexpr std::uint64_t kMaxSkippedOnTheLoop = 1000;

/// An iterator's status reports a block that it could not get from the cache or the disk. Before RocksDB 8.7, it can
/// lose that status after a range tombstone, and skip the rest of the level (RocksDB's HISTORY.md, 8.7.0).
constexpr bool kLosesIteratorErrors = ROCKSDB_MAJOR < 8 || (ROCKSDB_MAJOR == 8 && ROCKSDB_MINOR < 7);

/// The number of data blocks that this thread needed but did not load: block cache misses minus insertions.
thread_local std::uint64_t blocks_not_loaded = 0;

/// Detects the lost status in those releases, where each miss is followed by an insertion unless the read fails. Later
/// releases also count misses for blocks that they only look for, so it must not be used with them.
class MissCounter final : public rocksdb::Statistics {
 public:
  MissCounter() { set_stats_level(rocksdb::StatsLevel::kExceptHistogramOrTimers); }
  void recordTick(std::uint32_t ticker, std::uint64_t count) override {
    if (ticker == rocksdb::BLOCK_CACHE_DATA_MISS) {
      blocks_not_loaded += count;
    } else if (ticker == rocksdb::BLOCK_CACHE_DATA_ADD) {
      blocks_not_loaded -= count;
    }
  }
  std::uint64_t getTickerCount(std::uint32_t) const override { return 0; }
  std::uint64_t getAndResetTickerCount(std::uint32_t) override { return 0; }
  void setTickerCount(std::uint32_t, std::uint64_t) override {}
  void histogramData(std::uint32_t, rocksdb::HistogramData*) const override {}
  void recordInHistogram(std::uint32_t, std::uint64_t) override {}
  bool HistEnabledForType(std::uint32_t) const override { return false; }
};

rocksdb::Status unreadable_block() { return rocksdb::Status::Corruption("a block is not readable"); }

rocksdb::ReadOptions cursor_options() {
  rocksdb::ReadOptions out;
  // Fill the block cache even for long scans, because MissCounter needs that to detect blocks that failed to load. The
  // cost is limited: blocks that are read only once can evict at most half of the cache.
  out.fill_cache = true;
  out.background_purge_on_iterator_cleanup = true;  // otherwise file deletions could run on the loop
  return out;
}

/// The current position in a Selection. Nothing is read from the database until settle() is called.
class SelectionWalk {
 public:
  SelectionWalk(rocksdb::DB& db, Selection selection)
      : db_(db), selection_(std::move(selection)), snapshot_(is_over() ? nullptr : db.GetSnapshot()) {}
  ~SelectionWalk() {
    iterator_.reset();
    if (snapshot_ != nullptr) {
      db_.ReleaseSnapshot(snapshot_);
    }
  }
  SelectionWalk(const SelectionWalk&) = delete;
  SelectionWalk& operator=(const SelectionWalk&) = delete;

  [[nodiscard]] bool is_over() const { return at_ == selection_.intervals.size(); }
  [[nodiscard]] ByteView key() const {
    return iterator_ ? iterator_->key().ToStringView() : ByteView(selection_.intervals[at_].from);
  }
  [[nodiscard]] ByteView value() const { return iterator_ ? iterator_->value().ToStringView() : value_.ToStringView(); }
  [[nodiscard]] const Status& status() const { return status_; }

  /// Advances to the next record, or to the end. Returns false if that requires a disk read and `may_wait` is false.
  [[nodiscard]] bool settle(bool may_wait) {
    while (!is_settled_ && !is_over()) {
      Selection::Interval& interval = selection_.intervals[at_];
      const rocksdb::Status status = interval.to.empty() ? look_up(interval.from, may_wait) : step(interval, may_wait);
      is_settled_ = status.ok();
      if (is_settled_) {
        break;
      }
      iterator_.reset();
      if (status.IsNotFound()) {
        passed_key_.clear();
        ++at_;
      } else if (!may_wait) {
        return false;  // a cache miss or an error; the reader thread retries the read and reports any error
      } else {
        status_ = std::unexpected(engine_error("read", status));
        at_ = selection_.intervals.size();
      }
    }
    return true;
  }

  void pass() {
    is_settled_ = false;
    if (iterator_) {
      passed_key_ = key();
    } else {
      ++at_;
    }
  }

  void jump_to(const Selection::Interval& interval) {
    iterator_.reset();
    passed_key_.clear();
    is_settled_ = false;
    selection_.intervals = {interval};
    at_ = snapshot_ != nullptr && status_ ? 0 : 1;
  }

 private:
  [[nodiscard]] rocksdb::ReadOptions options(bool may_wait) const {
    rocksdb::ReadOptions out = cursor_options();
    out.snapshot = snapshot_;
    out.read_tier = may_wait ? rocksdb::kReadAllTier : rocksdb::kBlockCacheTier;
    out.max_skippable_internal_keys = may_wait ? 0 : kMaxSkippedOnTheLoop;
    return out;
  }

  [[nodiscard]] rocksdb::Status look_up(const std::string& key, bool may_wait) {
    value_.Reset();
    return db_.Get(options(may_wait), db_.DefaultColumnFamily(), key, &value_);
  }

  /// Moves the iterator to the next record of `interval`. Returns NotFound at the end of the interval.
  [[nodiscard]] rocksdb::Status step(Selection::Interval& interval, bool may_wait) {
    const std::uint64_t not_loaded = blocks_not_loaded;
    if (iterator_ && iterator_may_wait_ == may_wait) {
      selection_.is_backward ? iterator_->Prev() : iterator_->Next();
    } else if (!open_iterator(interval, may_wait)) {
      return rocksdb::Status::NotFound();
    }
    if (blocks_not_loaded != not_loaded && iterator_->status().ok()) {
      return may_wait ? unreadable_block() : rocksdb::Status::Incomplete();
    }
    return iterator_->Valid() || !iterator_->status().ok() ? iterator_->status() : rocksdb::Status::NotFound();
  }

  /// Opens an iterator on the unvisited part of the interval. Returns false if no part remains.
  [[nodiscard]] bool open_iterator(Selection::Interval& interval, bool may_wait) {
    iterator_.reset();
    if (!passed_key_.empty() && selection_.is_backward) {
      interval.to = passed_key_;
    } else if (!passed_key_.empty()) {
      interval.from = passed_key_ + '\0';
    }
    if (interval.to <= interval.from) {
      return false;
    }
    lower_ = interval.from;
    upper_ = interval.to;
    rocksdb::ReadOptions bounded = options(may_wait);
    bounded.iterate_lower_bound = &lower_;
    bounded.iterate_upper_bound = &upper_;
    iterator_.reset(db_.NewIterator(bounded));
    iterator_may_wait_ = may_wait;
    selection_.is_backward ? iterator_->SeekToLast() : iterator_->Seek(lower_);
    return true;
  }

  rocksdb::DB& db_;
  Selection selection_;
  std::size_t at_ = 0;  ///< the current interval
  const rocksdb::Snapshot* const snapshot_;
  bool is_settled_ = false;
  std::string passed_key_;  ///< the last key visited in the current interval; empty if there is none
  rocksdb::Slice lower_;
  rocksdb::Slice upper_;
  std::unique_ptr<rocksdb::Iterator> iterator_;  ///< null for a single-key interval
  bool iterator_may_wait_ = false;
  rocksdb::PinnableSlice value_;  ///< the value of a single-key interval
  Status status_;
};

class SelectionCursor final : public RecordCursor {
 public:
  SelectionCursor(rocksdb::DB& db, Selection selection) : walk_(db, std::move(selection)) {}

  [[nodiscard]] bool valid() const override { return walk_.settle(true) && !walk_.is_over(); }
  [[nodiscard]] ByteView key() const override { return walk_.key(); }
  [[nodiscard]] ByteView value() const override { return walk_.value(); }
  void next() override { walk_.pass(); }
  [[nodiscard]] Status status() const override { return walk_.status(); }
  [[nodiscard]] bool is_cached() override { return walk_.settle(false); }
  void jump_to(const Selection::Interval& interval) override { walk_.jump_to(interval); }

 private:
  mutable SelectionWalk walk_;
};

/// A cursor over a key interval, whose consistent view comes from the iterator alone. It avoids a RocksDB snapshot,
/// because releasing one makes RocksDB rewrite all files that were trivially moved to the last level. In a store that
/// is keyed by revision, that would be nearly all files.
class ScanCursor final : public RecordCursor {
 public:
  ScanCursor(rocksdb::DB& db, ByteView from, std::optional<ByteView> to) : from_(from), to_(to.value_or("")) {
    rocksdb::ReadOptions options = cursor_options();
    options.iterate_upper_bound = to ? &upper_ : nullptr;
    options.adaptive_readahead = true;
    iterator_.reset(db.NewIterator(options));
  }

  [[nodiscard]] bool valid() const override {
    if (!std::exchange(is_settled_, true)) {
      const std::uint64_t not_loaded = blocks_not_loaded;
      iterator_->Valid() ? iterator_->Next() : iterator_->Seek(from_);
      status_ = blocks_not_loaded != not_loaded && iterator_->status().ok() ? unreadable_block() : iterator_->status();
    }
    return status_.ok() && iterator_->Valid();
  }
  [[nodiscard]] ByteView key() const override { return iterator_->key().ToStringView(); }
  [[nodiscard]] ByteView value() const override { return iterator_->value().ToStringView(); }
  void next() override { is_settled_ = !valid(); }
  [[nodiscard]] Status status() const override {
    return status_.ok() ? Status() : std::unexpected(engine_error("read", status_));
  }

 private:
  const std::string from_;
  const std::string to_;
  const rocksdb::Slice upper_ = to_;
  std::unique_ptr<rocksdb::Iterator> iterator_;
  mutable bool is_settled_ = false;
  mutable rocksdb::Status status_;
};

}  // namespace

std::shared_ptr<rocksdb::Statistics> make_miss_counter() {
  return kLosesIteratorErrors ? std::make_shared<MissCounter>() : nullptr;
}

std::unique_ptr<RecordCursor> open_selection(rocksdb::DB& db, Selection selection) {
  return std::make_unique<SelectionCursor>(db, std::move(selection));
}

std::unique_ptr<RecordCursor> open_scan(rocksdb::DB& db, ByteView from, std::optional<ByteView> to) {
  return !to || from < *to ? std::make_unique<ScanCursor>(db, from, to) : open_selection(db, {});
}

}  // namespace quorate::env
