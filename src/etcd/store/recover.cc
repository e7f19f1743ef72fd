#include <algorithm>
#include <utility>

#include "base/assert.h"
#include "etcd/store/store_impl.h"

namespace quorate::kv {
namespace {

constexpr std::size_t kKeysReleasedAtOnce = 16'384;
constexpr std::size_t kBatchCost = 2U << 20;  ///< limit of one batch for the engine, which takes some milliseconds

}  // namespace

// ---- to the engine --------------------------------------------------------------------------------------------

/// The records of a large revision are written in several batches. The last batch has the applied index that covers all
/// of them. Until then, records above the revision of the meta record are ignored.
LogIndex StoreImpl::collect(LogIndex durable, env::RecordBatch& batch) {
  const LogIndex applied = std::min(executed_, durable);
  recent_.trim();
  if (!retired_.empty() && !retired_.back()->release(kKeysReleasedAtOnce)) {
    retired_.pop_back();
  }
  const bool has_side_ops = !side_ops_.empty() && side_ops_.front().index <= applied;
  if (applied <= collected_ && !has_side_ops) {
    return collected_;
  }
  const auto put = [&batch](const Buffer& block) {
    batch.put(block.slice(0, kRevisionKeyBytes), block.slice(kRevisionKeyBytes, block.size() - kRevisionKeyBytes));
  };
  std::size_t room = kBatchCost;
  LogIndex reached = applied;
  while (!journal_.empty() && journal_.front().index <= applied) {
    if (!recent_.collect(journal_.front().revision, room, put)) {
      reached = journal_.front().index.previous();
      break;
    }
    engine_has_ = journal_.front();
    journal_.pop_front();
  }
  collected_ = std::max(collected_, reached);
  while (!side_ops_.empty() && side_ops_.front().index <= collected_) {
    batch.ops.push_back(std::move(side_ops_.front().op));
    side_ops_.pop_front();
  }
  batch.put(keys_.meta(), encode_meta({collected_, engine_has_.revision, engine_has_.compact_revision}));
  return collected_;
}

// ---- from the engine, or from a snapshot ------------------------------------------------------------------------

Result<LogIndex> StoreImpl::recover(Generation generation) {
  QUORATE_ASSERT(executed_ == collected_ && journal_.empty(), "a store is recovered before its first command",
                 executed_);
  begin_restore(generation);
  const state::RecordSpace space{group_, generation};
  const auto cursor = records_.scan(space.first().view(), space.behind().view());
  for (; cursor->valid(); cursor->next()) {
    QUORATE_TRY(restore(cursor->key().substr(kSpaceBytes), cursor->value()));
  }
  QUORATE_TRY(cursor->status());
  const Result<LogIndex> index = finish_restore();
  if (index) {
    take_over_restored();
  }
  return index;
}

void StoreImpl::begin_restore(Generation generation) {
  restoring_ = std::make_unique<Image>(limits_.version);
  restoring_generation_ = generation;
}

Status StoreImpl::restore(ByteView key, ByteView value) {
  QUORATE_ASSERT(restoring_ != nullptr, "a restore was begun", group_);
  return restoring_->add(key, value);
}

Result<LogIndex> StoreImpl::finish_restore() {
  QUORATE_ASSERT(restoring_ != nullptr, "a restore was begun", group_);
  QUORATE_TRY(restoring_->finish());
  return restoring_->meta.applied;
}

void StoreImpl::abandon_restore() { retire(std::move(restoring_)); }

/// The memory is freed in slices: see collect().
void StoreImpl::retire(std::unique_ptr<Image> image) {
  if (image != nullptr) {
    retired_.push_back(std::move(image));
  }
}

/// Records never change, so records that the reader holds or fetches are valid for the new state too. Waiting readers
/// are called.
void StoreImpl::take_over_restored() {
  Image& image = *restoring_;
  keys_ = RecordKeys({group_, restoring_generation_});
  index_.swap(image.index);
  std::swap(leases_, image.leases);
  alarms_ = std::move(image.alarms);
  members_ = std::move(image.members);
  member_urls_ = std::move(image.member_urls);
  version_ = image.version_record;
  auth_ = std::move(image.auth);
  executed_ = image.meta.applied;
  revision_ = image.meta.revision;
  compact_revision_ = image.meta.compact_revision;
  revision_without_records_ = image.has_compacted_revision ? -1 : compact_revision_;
  size_bytes_ = image.size_bytes;
  recent_.restart(revision_ + 1);
  drop_command();
  journal_.clear();
  side_ops_.clear();
  collected_ = executed_;
  engine_has_ = {executed_, revision_, compact_revision_};
  compact_index_ = LogIndex();
  // The last compaction may not have removed everything, so the index is searched once.
  pass_key_.clear();
  compacting_ = compact_revision_ > 0;
  last_compaction_ = LastCompaction{};
  retire(std::move(restoring_));
}

void StoreImpl::adopt_restored() {
  QUORATE_ASSERT(restoring_ != nullptr && restoring_->meta.applied > executed_, "a snapshot brings a store forward",
                 executed_);
  take_over_restored();
  hash_job_ = HashJob{};
  observer_.on_replaced(revision_);
  std::vector<Callback<>> waiting = std::exchange(hash_waiters_, {});
  waiting.insert(waiting.end(), after_command_.begin(), after_command_.end());
  after_command_.clear();
  for (const Callback<>& ready : waiting) {
    ready();
  }
  lose_walks();
}

}  // namespace quorate::kv
