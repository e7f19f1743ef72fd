#include "etcd/store/records/write_buffer.h"

#include <algorithm>

namespace quorate::etcd::store {

void WriteBuffer::restart(group::RecordSpace space, const Meta& state, Buffer index_head) {
  keys_ = RecordKeys(space);
  recent_.restart(state.revision + 1);
  states_.clear();
  ops_.clear();
  collected_ = state.applied;
  collected_state_ = state;
  index_head_ = std::move(index_head);
}

/// Moves buffered records to `batch`. A large revision takes several batches, and only the last one advances the
/// applied index and the revision in the meta record. A crash in between is harmless, because records above the meta
/// record's revision are ignored.
LogIndex WriteBuffer::collect(LogIndex applied, env::RecordBatch& batch) {
  constexpr std::size_t kBatchCost = 2U << 20;  // the engine takes a few milliseconds to write such a batch
  recent_.trim();
  const bool has_ops = !ops_.empty() && ops_.front().index <= applied;
  if (applied <= collected_ && !has_ops) {
    return collected_;
  }
  const auto put = [&batch](const Buffer& block) {
    batch.put(block.slice(0, kRevisionKeyBytes), block.slice(kRevisionKeyBytes, block.size() - kRevisionKeyBytes));
  };
  std::size_t budget = kBatchCost;
  LogIndex reached = applied;
  while (!states_.empty() && states_.front().applied <= applied) {
    if (!recent_.collect(states_.front().revision, budget, put)) {
      reached = states_.front().applied.previous();
      break;
    }
    collected_state_ = states_.front();
    states_.pop_front();
  }
  collected_ = std::max(collected_, reached);
  forget_changes(add_changes(batch));
  return collected_;
}

std::size_t WriteBuffer::add_changes(env::RecordBatch& batch) {
  std::size_t count = 0;
  for (; count < ops_.size() && ops_[count].index <= collected_; ++count) {
    if (const Op& op = ops_[count].op; op.key.empty()) {
      index_head_ = op.value;
    } else {
      batch.ops.push_back(op);
    }
  }
  const Meta meta{collected_, collected_state_.revision, collected_state_.compact_revision};
  batch.put(keys_.meta(), encode_meta(meta, index_head_.view()));
  return count;
}

void WriteBuffer::forget_changes(std::size_t count) {
  for (; count > 0; --count) {
    ops_.pop_front();
  }
}

void WriteBuffer::write_late_changes(env::RecordStore& records) {
  env::RecordBatch batch;
  if (const std::size_t count = add_changes(batch); count > 0 && records.write(std::move(batch))) {
    forget_changes(count);
  }
}

}  // namespace quorate::etcd::store
