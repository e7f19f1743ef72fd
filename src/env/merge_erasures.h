#pragma once
// RocksDB cuts overlapping range tombstones into fragments, and lists all tombstones of each. That takes quadratic time
// and memory, in the thread that reads next. So a batch gives it only the union of its erased ranges.

#include <algorithm>
#include <ranges>
#include <utility>

#include "env/interval_set.h"
#include "env/record_store.h"

namespace quorate::env {

/// Returns a batch with the same effect, whose erased ranges are disjoint. `batch` has no moves.
[[nodiscard]] inline RecordBatch merge_erasures(RecordBatch batch) {
  using Op = RecordBatch::Op;
  if (std::ranges::count(batch.ops, Op::Kind::erase_range, &Op::kind) < 2) {
    return batch;
  }
  // No erasure covers an earlier change that stays. So all erasures can come first.
  IntervalSet erased;
  RecordBatch merged;
  for (Op& op : std::views::reverse(batch.ops)) {
    if (op.kind == Op::Kind::erase_range) {
      erased.add(op.key.view(), op.value.view());
    } else if (!erased.contains(op.key.view())) {
      merged.ops.push_back(std::move(op));
    }
  }
  for (const auto& [from, to] : erased) {
    merged.erase_range(Buffer::copy_of(from), Buffer::copy_of(to));
  }
  std::ranges::reverse(merged.ops);
  return merged;
}

}  // namespace quorate::env
