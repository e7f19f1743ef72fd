#pragma once
// Applies one write to a range: a put, an erasure, a transactional write, a measurement, a split or a merge step.
//
// Invariants:
//   1. The result depends only on the state, the request and the command's time.
//   2. It never waits: the caller has read the records that the request depends on.
// An instance handles one command, which has passed RangeState::refusal_of().

#include <cstdint>
#include <span>
#include <vector>

#include "base/time.h"
#include "ranges/mvcc/workspace.h"
#include "ranges/store/range_records.h"
#include "ranges/store/range_state.h"
#include "ranges/store/request.h"

namespace quorate::ranges {

class WriteApplier {
 public:
  /// The keys whose records the operation depends on.
  [[nodiscard]] static std::span<const Buffer> keys_to_read(const Operation& operation);

  /// `read` holds one stored value per key of keys_to_read(). A key without a record has an empty value.
  WriteApplier(RangeState& state, RangeRecords& records, WallTime now, std::span<const Buffer> read)
      : state_(state), records_(records), now_(now), read_(read) {}

  [[nodiscard]] Reply run(const Operation& operation);
  /// Applies a transactional write. `workspace` must already have loaded the records that the write needs.
  [[nodiscard]] Reply run(const mvcc::Operation& operation, mvcc::Workspace& workspace);
  /// True if run() has changed the descriptor or the merge state, and not just the estimates.
  [[nodiscard]] bool has_changed_descriptor() const { return has_changed_descriptor_; }
  /// The initial states of the ranges that run() has split off.
  [[nodiscard]] std::vector<RangeState>& children() { return children_; }

 private:
  Reply apply(const Put& put);
  Reply apply(const Erase& erase);
  Reply apply(const EraseRange& erase);
  Reply apply(const CompareAndSwap& swap);
  Reply apply(const Measured& measured);
  Reply apply(const Split& split);
  Reply apply(const Reserve& reserve);
  Reply apply(const Seal& seal);
  Reply apply(const Absorb& absorb);
  Reply apply(const Release& release);

  void put_pair(ByteView key, const records::Value& value);
  void make(const mvcc::Change& change);
  void end_merge();
  [[nodiscard]] bool is_reserved_for(const Merge& merge) const { return state_.is_reserved() && state_.merge == merge; }
  [[nodiscard]] bool has_absorbed() const {
    return state_.is_reserved() && state_.absorbed_to != state_.merge->source_start;
  }

  RangeState& state_;
  RangeRecords& records_;
  const WallTime now_;
  const std::span<const Buffer> read_;
  bool has_changed_descriptor_ = false;
  std::vector<RangeState> children_;
};

}  // namespace quorate::ranges
