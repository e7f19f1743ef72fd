#pragma once
// The records whose versions a compaction pass has removed from the index, until they are erased from the engine.
//
// A pass finds them in the order of their keys, but the engine stores them by revision. Erasures in that order cost
// the engine far less, and a long run of them becomes one erasure.
//
// Invariants:
//   1. Records are erased in ascending order. So a crash leaves no gap in the history of a key.
//   2. A range is erased only after end_scan(), and only if keep() has named no revision in it.
// Owned by the Compactor.

#include <bitset>
#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <vector>

#include "etcd/store/index/key_entry.h"
#include "etcd/store/store.h"

namespace quorate::etcd::store {

class ObsoleteRecords {
 public:
  /// The record at `first`; with `end`, all records from `first` up to but not including `end`.
  struct Erasure {
    Revision first;
    std::optional<Revision> end{};
  };

  /// For a pass that compacts to the main revision `revision`.
  ObsoleteRecords(const ErasureOptions& options, std::int64_t revision);

  /// If erasures were taken before end_scan(), call it only once the rest of them is taken.
  void add(Revision at);
  /// Notes that a record of the main revision `main` stays.
  void keep(std::int64_t main);
  /// Declares that keep() has been called for all records that stay.
  void end_scan() { is_scanned_ = true; }

  [[nodiscard]] bool is_scanned() const { return is_scanned_; }
  /// True from when the records exceed ErasureOptions::max_bytes until all of them are taken.
  [[nodiscard]] bool is_full() const { return bytes_ > options_.max_bytes; }
  [[nodiscard]] bool empty() const { return segments_.empty() && next_.empty(); }
  /// Removes the oldest erasure. There must be one.
  [[nodiscard]] Erasure take();

 private:
  /// The records of ErasureOptions::segment_revisions consecutive main revisions.
  struct Segment {
    std::bitset<64> first_changes;  ///< those with sub-revision 0, which nearly all have
    std::vector<Revision> later_changes;
  };
  using Segments = std::map<std::int64_t, Segment>;

  [[nodiscard]] bool may_erase_whole(std::int64_t segment) const;
  [[nodiscard]] Revision start_of(std::int64_t segment) const { return {segment * options_.segment_revisions, 0}; }
  [[nodiscard]] Erasure take_from_segments();
  [[nodiscard]] Erasure take_next();

  const ErasureOptions options_;
  Segments segments_;
  std::vector<Revision> next_;  ///< the oldest records, which have left `segments_`; descending
  std::size_t bytes_ = 0;       ///< of all that was added since it was last empty

  /// For each segment from `first_tracked_` on that ends before the pass's revision: true if one of its records stays.
  std::vector<bool> has_kept_record_;
  std::int64_t first_tracked_ = 0;
  bool is_scanned_ = false;
};

}  // namespace quorate::etcd::store
