#pragma once
// The local copies of keys that have lost their majority. It lists them, and fills a replacement range with the newest
// ones.
//
// Invariants:
//   1. It only reads replicas. So a replacement can start over after a crash, and several replacements can use one
//      replica.
//   2. A replacement's pairs are copied to a scratch space. One batch then moves them to the replacement, and writes
//      its initial state.
//   3. A replica is needed while any of its keys are in a range without a leader, or with a single voter elsewhere.
// Callers poll until there is a result. Owned by LocalRanges, on the loop.

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <vector>

#include "ranges/range_table/range_table.h"
#include "ranges/service/recovery/log_replay.h"

namespace quorate::ranges {

class LocalRanges;

class LocalCopies {
 public:
  LocalCopies(Context& context, const RangeTable& range_table, LocalRanges& ranges, const RangeEvents& events);

  /// Removes the data that an earlier incarnation left in the scratch space.
  [[nodiscard]] Status open();
  /// All copies held by replicas that have keys in this interval. Unset if they are not known yet.
  [[nodiscard]] std::optional<std::vector<Copy>> list(ByteView start, ByteView end);
  /// Copies the local keys of `replacement` in the background. Returns true once it has added the records that create
  /// the range to `batch`, which the caller must then write at once.
  [[nodiscard]] bool inherit(const Descriptor& replacement, env::RecordBatch& batch);
  /// True if a recovery may need this replica, which is not a member of any current range.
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
  [[nodiscard]] const std::vector<Copy>* copies_of(const LocalRange& range);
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
  env::Timer timer_;
};

}  // namespace quorate::ranges
