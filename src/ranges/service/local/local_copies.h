#pragma once
// For unsafe recovery: finds the data that this node's replicas still have of ranges that lost their majority. It lists
// these copies, and fills a replacement range with the newest ones.
//
// Invariants:
//   1. It only reads replicas. So a replacement can start over after a crash, and several replacements can use one
//      replica.
//   2. A replacement's pairs are copied to a scratch space. One batch then moves them to the replacement, and writes
//      its initial state.
//   3. An old replica is kept while any of its keys belong to a range that has no leader, or whose only voter is
//      another node.
// Callers poll until there is a result. Owned by LocalRanges, on the loop.

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <vector>

#include "ranges/range_table/range_table.h"
#include "ranges/service/local/log_replay.h"

namespace quorate::ranges {

class LocalRanges;

class LocalCopies {
 public:
  LocalCopies(Context& context, const RangeTable& range_table, LocalRanges& ranges, const RangeEvents& events);

  /// Removes the data that an earlier incarnation left in the scratch space.
  [[nodiscard]] Status open();
  /// Finds this node's replicas that have keys in [start, end), and returns all of their copies, even those outside
  /// that interval. Returns nullopt if the copies are not known yet.
  [[nodiscard]] std::optional<std::vector<Copy>> list(ByteView start, ByteView end);
  /// Creates the range `replacement` from this node's copies of its keys. The keys are copied in the background.
  /// Returns true once the records that create the range have been added to `batch`, which the caller must then write
  /// at once.
  [[nodiscard]] bool inherit(const Descriptor& replacement, env::RecordBatch& batch);
  /// The copies of one replica; null if they are not known yet.
  [[nodiscard]] const std::vector<Copy>* copies_of(const LocalRange& range);
  /// True if an unsafe recovery may still need the data of `range`, a local replica that no longer belongs to any
  /// current range.
  [[nodiscard]] bool is_needed(const LocalRange& range) const;

 private:
  struct Known {
    Copy base;
    std::vector<Copy> copies;
  };
  struct Replacement {
    RangeId id;
    std::vector<Copy> missing;  ///< intervals that remain to be copied, processed from the back
    RangeEstimates estimates{};
    std::unique_ptr<LogReplay> replay{};
    std::shared_ptr<env::RecordCursor> cursor{};
    bool is_reading = false;
  };

  [[nodiscard]] std::optional<std::vector<Copy>> collect(ByteView start, ByteView end);
  [[nodiscard]] LogReplay::Progress advance(LogReplay& replay);
  void work(std::uint64_t);
  void copy_next();
  void on_record(std::uint64_t) { timer_.arm_no_later_than(context_.now()); }
  void on_entries(std::uint64_t range, Status fetched);
  void on_page(std::uint64_t, Result<env::RecordPage> page);
  void drop_replacement();
  void erase_scratch(env::RecordBatch& batch) const;
  void write(env::RecordBatch batch);

  Context& context_;
  const RangeTable& range_table_;
  LocalRanges& ranges_;
  const RangeEvents& events_;
  env::RecordStore& records_;
  const GroupId scratch_;
  std::map<RangeId, Known> known_;
  std::unique_ptr<LogReplay> replay_;  ///< one replay at a time, because a replay keeps its changes in memory
  std::optional<Replacement> replacement_;
  std::set<RangeId> next_replacements_;  ///< those that have found the scratch space in use
  env::Timer timer_;
};

}  // namespace quorate::ranges
