#include "etcd/store/records/write_buffer.h"

#include <algorithm>

namespace quorate::etcd::store {
namespace {

constexpr std::size_t kBatchCost = 2U << 20;  // the engine takes a few milliseconds to write such a batch

auto put_blocks_into(env::RecordBatch& batch) {
  return [&batch](const Buffer& block) {
    batch.put(block.slice(0, kRevisionKeyBytes), block.slice(kRevisionKeyBytes, block.size() - kRevisionKeyBytes));
  };
}

Buffer revision_key_of(const RecordKeys& keys, Revision at) {
  const RevisionKey key = keys.revision(at);
  return Buffer::copy_of({key.data(), key.size()});
}

}  // namespace

void WriteBuffer::restart(group::RecordSpace space, const Meta& state, Buffer index_head) {
  keys_ = RecordKeys(space);
  recent_.restart(state.revision + 1);
  states_.clear();
  ops_.clear();
  ops_up_to_last_erasure_ = 0;
  failed_ = {};
  collected_ = state.applied;
  collected_state_ = state;
  index_head_ = std::move(index_head);
}

void WriteBuffer::add_revision(Revision at, Buffer block) {
  while (recent_.uncollected_bytes() > max_unwritten_bytes_ && failed_.empty()) {
    write_early(at.main);
  }
  recent_.append(at, std::move(block));
}

/// Writes a batch of revision records, but does not advance the meta record. It repeats that record, because a new
/// store has none yet.
void WriteBuffer::write_early(std::int64_t last) {
  env::RecordBatch batch;
  std::size_t budget = kBatchCost;
  recent_.collect(last, budget, put_blocks_into(batch));
  add_meta(batch);
  if (records_.write(batch)) {
    recent_.trim();
  } else {
    failed_ = std::move(batch);
  }
}

void WriteBuffer::erase_revision(LogIndex index, Revision at) {
  erase(index, revision_key_of(keys_, at));
  ops_up_to_last_erasure_ = ops_.size();
}

void WriteBuffer::erase_revisions(LogIndex index, Revision first, Revision end) {
  ops_.push_back({index, {Op::Kind::erase_range, revision_key_of(keys_, first), revision_key_of(keys_, end)}});
  ops_up_to_last_erasure_ = ops_.size();
}

/// Moves buffered records to `batch`. A large revision takes several batches, and only the last one advances the
/// applied index and the revision in the meta record. A crash in between is harmless, because records above the meta
/// record's revision are ignored.
LogIndex WriteBuffer::collect(LogIndex applied, env::RecordBatch& batch) {
  if (failed_.empty()) {
    recent_.trim();
  }
  const bool has_ops = !ops_.empty() && ops_.front().index <= applied;
  if (applied <= collected_ && !has_ops) {
    return collected_;
  }
  batch.ops.insert(batch.ops.end(), failed_.ops.begin(), failed_.ops.end());
  failed_ = {};
  std::size_t budget = kBatchCost;
  LogIndex reached = applied;
  while (!states_.empty() && states_.front().applied <= applied) {
    if (!recent_.collect(states_.front().revision, budget, put_blocks_into(batch))) {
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
  add_meta(batch);
  return count;
}

void WriteBuffer::add_meta(env::RecordBatch& batch) const {
  const Meta meta{collected_, collected_state_.revision, collected_state_.compact_revision};
  batch.put(keys_.meta(), encode_meta(meta, index_head_.view()));
}

void WriteBuffer::forget_changes(std::size_t count) {
  ops_up_to_last_erasure_ -= std::min(count, ops_up_to_last_erasure_);
  for (; count > 0; --count) {
    ops_.pop_front();
  }
}

void WriteBuffer::write_late_changes() {
  env::RecordBatch batch;
  if (const std::size_t count = add_changes(batch); count > 0 && records_.write(std::move(batch))) {
    forget_changes(count);
  }
}

}  // namespace quorate::etcd::store
