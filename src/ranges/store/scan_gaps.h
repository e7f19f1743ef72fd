#pragma once
// The intervals of a range in which recent scans found no key before their first result. Later scans skip them.
//
// A deleted key costs a scan time until RocksDB compacts it, and in a transactional range until GC has removed it. So
// each read of a queue's head would otherwise pass over all items that have left the queue.
//
// Invariants:
//   1. No key of a gap has been put since the view of the scan that found it.
//   2. A gap holds for one version of the range, because splits and merges move records without a put.
// Owned by RangeRecords, on the loop. A cursor that scan() returns may run on a reader thread.

#include <cstdint>
#include <memory>
#include <optional>
#include <utility>
#include <vector>

#include "base/bytes.h"
#include "env/record_store.h"

namespace quorate::ranges {

class ScanGaps {
 public:
  /// How a scan reads. Its times are the timestamps of transactions, or Unix milliseconds in a raw range.
  struct View {
    std::uint64_t range_version = 0;
    std::uint64_t time = 0;
    /// The time from which a record's key is absent, or nothing if it may exist. Unset if the cursor itself omits the
    /// keys that are absent at `time`.
    std::optional<std::uint64_t> (*absent_since)(ByteView record) = nullptr;
  };

  /// Returns the cursor that `open` makes for the record keys of `whole`, without a gap at the start of the scan.
  template <class Open>
  [[nodiscard]] std::unique_ptr<env::RecordCursor> scan(env::Selection::Interval whole, bool is_backward,
                                                        const View& view, const Open& open) {
    std::shared_ptr<Gap> gap = begin_scan(whole, is_backward, view);
    return observe(open(std::move(whole)), std::move(gap), view);
  }

  /// Call it for each record that is written.
  void on_put(ByteView record_key);
  void clear() { gaps_.clear(); }

 private:
  struct Gap;
  class Cursor;

  /// Removes a known gap from the start of `whole`. Returns the gap that this scan may find.
  [[nodiscard]] std::shared_ptr<Gap> begin_scan(env::Selection::Interval& whole, bool is_backward, const View& view);
  [[nodiscard]] static std::unique_ptr<env::RecordCursor> observe(std::unique_ptr<env::RecordCursor> records,
                                                                  std::shared_ptr<Gap> gap, const View& view);
  void take_results();

  std::uint64_t range_version_ = 0;
  std::vector<std::shared_ptr<Gap>> gaps_;  ///< with those that scans still look for; the last used one is at the end
};

}  // namespace quorate::ranges
