#pragma once
// RocksDB splits overlapping range tombstones into fragments, and lists all tombstones for each fragment. This costs
// the next reader quadratic time and memory. So RocksDB is given only the union of a batch's erased ranges.

#include <algorithm>
#include <ranges>
#include <utility>

#include "env/interval_set.h"
#include "env/record_store.h"

namespace quorate::env {

/// Returns a batch with the same effect, whose erased ranges are disjoint. `batch` must not contain moves.
[[nodiscard]] inline RecordBatch merge_erasures(RecordBatch batch) {
  using Op = RecordBatch::Op;
  if (std::ranges::count(batch.ops, Op::Kind::erase_range, &Op::kind) < 2) {
    return batch;
  }
  // Drop every operation whose key a later erase_range covers. All erase_range operations can then be moved to the
  // front of the batch without changing its effect.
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
