#include "etcd/store/state_machine/store_impl.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "base/assert.h"
#include "etcd/store/mvcc/hash_job.h"
#include "etcd/store/mvcc/reads.h"
#include "etcd/store/mvcc/writes.h"
#include "etcd/store/saved_index/recovery.h"
#include "etcd/store/saved_index/saver.h"
#include "etcd/store/standby.h"
#include "etcd/store/state_machine/alarms.h"
#include "etcd/store/state_machine/auth_store.h"
#include "etcd/store/state_machine/members.h"

namespace quorate::etcd::store {
namespace {

/// Returns the total size of the versions that the compactor has yet to remove. This visits every key.
std::uint64_t obsolete_bytes_of(const Mvcc& mvcc) {
  std::uint64_t bytes = 0;
  for (KeyIndex::Cursor at = mvcc.index().lower_bound({}); at.valid(); at.next()) {
    for (std::size_t i = at.entry().obsolete_at(mvcc.compact_revision()); i > 0; --i) {
      bytes += at.entry().version_at(i - 1).size_bytes;
    }
  }
  return bytes;
}

constexpr std::size_t kKeysReleasedAtOnce = 16'384;

class StoreImpl final : public Store {
 public:
  StoreImpl(GroupId group, env::RecordStore& records, StoreOptions limits, StoreObserver& observer);

  // ---- StateMachine
  [[nodiscard]] Result<LogIndex> recover(Generation generation) override;
  [[nodiscard]] group::WorkStatus apply(const EntryId& id, const Buffer& command, group::Work& work,
                                        Callback<> ready) override;
  [[nodiscard]] bool is_applying() const override { return task_.has_value(); }
  void on_time_spent(Duration took) override { apply_counts_.on_time(took, limits_.slow_command, stats_); }
  void skip(LogIndex index) override;
  void configure(LogIndex index, const group::Members& members) override {
    skip(index);
    members_.configure(index, members.all, members.urls);
  }
  [[nodiscard]] LogIndex applied() const override { return applied_; }
  [[nodiscard]] LogIndex collect(LogIndex durable, env::RecordBatch& batch) override;
  void begin_restore(Generation generation) override;
  [[nodiscard]] Status restore(ByteView key, ByteView value) override;
  [[nodiscard]] Result<LogIndex> finish_restore() override;
  [[nodiscard]] std::uint64_t restored_memory_bytes() const override {
    return restoring_ != nullptr ? restoring_->memory_bytes() : 0;
  }
  void defer_restore() override { restoring_->pause_loading(); }
  void adopt_restored() override;
  void abandon_restore() override { retire_loaded(); }
  void hash_into(Hasher& hasher) const override;
  [[nodiscard]] std::uint64_t memory_bytes() const override;
  [[nodiscard]] bool is_comparable() const override { return true; }
  void open_view(const std::shared_ptr<group::StateView>& view) override;

  // ---- Store
  group::WorkStatus range(ByteView request, Reply& reply, Callback<> ready) override {
    return reads_.range(request, reply, ready);
  }
  std::shared_ptr<IncrementalScan> scan(Buffer request) override { return reads_.scan(std::move(request)); }
  group::WorkStatus read_txn(ByteView request, Reply& reply, Callback<> ready) override {
    return reads_.read_txn(request, reply, ready);
  }
  std::shared_ptr<IncrementalScan> scan_txn(Buffer request) override { return reads_.scan_txn(std::move(request)); }
  group::WorkStatus hash_kv(std::int64_t revision, Reply& reply, Callback<> ready) override {
    return hash_job_.hash(revision, reply, ready);
  }
  HistoryPage history(const HistoryQuery& query, Callback<> ready) override { return reads_.history(query, ready); }
  env::Lookup record_at(Revision at, std::int64_t compacted, Callback<> ready) override {
    return reads_.record_at(at, compacted, ready);
  }
  std::shared_ptr<IncrementalScan> pin(std::int64_t revision) override { return reads_.pin(revision); }
  std::int64_t revision() const override { return mvcc_.revision(); }
  std::int64_t compact_revision() const override { return mvcc_.compact_revision(); }
  std::vector<LeaseInfo> leases() const override { return mvcc_.leases().all(); }
  std::vector<Buffer> lease_keys(std::int64_t id) const override { return mvcc_.lease_keys(id); }
  bool is_large_lease(std::int64_t id) const override {
    return mvcc_.changed_lease_keys() > limits_.max_read_keys ||
           mvcc_.leases().exceeds(id, limits_.max_read_keys, limits_.max_read_bytes);
  }
  std::shared_ptr<IncrementalScan> scan_lease(std::int64_t id, Buffer head, Callback<> ready) override {
    return reads_.scan_lease(id, std::move(head), ready);
  }
  const std::map<NodeId, Buffer>& members() const override { return members_.published(); }
  const std::map<NodeId, Buffer>& member_urls() const override { return members_.urls(); }
  quorate::Version cluster_version() const override { return members_.cluster_version(); }
  std::vector<Alarm> alarms() const override { return alarms_.all(); }
  const StandbyState& standby() const override { return standby_.state(); }
  const auth::AuthState& auth() const override { return auth_store_.state(); }
  bool has_unapplied_restriction() const override { return applied() < last_restriction_; }
  void note_unapplied(LogIndex index, ByteView command) override {
    last_restriction_ = restricts_access(command) ? index : last_restriction_;
  }
  Failure check_permission(const auth::Caller& caller, CommandKind kind, ByteView request) const override {
    return auth_store_.check_permission(caller, kind, request);
  }
  Failure may_use_lease(const auth::Caller& caller, std::int64_t lease, auth::Access access) const override {
    return auth_store_.may_use_lease(caller, lease, access);
  }
  bool compact_step(std::size_t max_records) override;
  bool is_index_due() const override { return saver_.is_due(); }
  double index_urgency() const override { return saver_.urgency(); }
  RecordsSize max_stored_revisions() const override {
    return has_pending_erasures() ? mvcc_.max_stored_size() : mvcc_.size();
  }
  std::uint64_t size_bytes() const override;
  std::uint64_t record_bytes(ByteView key) const override { return mvcc_.record_bytes(key); }
  std::uint64_t key_count() const override { return mvcc_.index().live_count(); }
  const KeyIndex* key_index() const override { return &mvcc_.index(); }
  IntervalSize measure(ByteView key, ByteView range_end, std::uint64_t max_visits) const override {
    const KeyIndex& index = mvcc_.index();
    const std::uint64_t end = key_range(key, range_end).open ? key_count() : index.rank(range_end);
    IntervalSize size{.keys = end - std::min(end, index.rank(key))};
    if (size.keys > max_visits) {
      return {size.keys, size_bytes()};
    }
    KeyIndex::Cursor at = index.lower_bound(key);
    for (std::uint64_t i = 0; i < size.keys; ++i, at.next()) {
      index.skip_dead(at);
      size.bytes += at.entry().latest().size_bytes;
    }
    return size;
  }
  const StoreStats& stats() const override { return stats_; }

 private:
  [[nodiscard]] RecordReader make_reader() { return {write_buffer_.keys(), records_, write_buffer_.recent(), cache_}; }
  [[nodiscard]] RangeScan::Source scan_source() {
    return {
        .index = mvcc_.index(), .recent = write_buffer_.recent(), .records = records_, .keys = write_buffer_.keys()};
  }
  [[nodiscard]] ReadLimit read_bound() const {
    return {.keys = limits_.max_read_keys, .bytes = limits_.max_read_bytes};
  }
  [[nodiscard]] group::WorkStatus run(ApplyTask& task, group::Work& work);
  void adopt_loaded();
  void retire_loaded();
  [[nodiscard]] bool has_pending_erasures() const { return compactor_.is_in_pass() || write_buffer_.has_erasures(); }
  void note_erasures();
  void release_retired(std::size_t max_keys);
  void load_deferred();

  const GroupId group_;
  env::RecordStore& records_;
  const StoreOptions limits_;
  StoreObserver& observer_;
  StoreStats stats_;
  ApplyCounts apply_counts_;
  LogIndex applied_;
  std::optional<ApplyTask> task_;  ///< the command in progress

  ValueCache cache_;
  WriteBuffer write_buffer_;
  Mvcc mvcc_;
  Reads reads_;
  Writes writes_;
  Compactor compactor_;
  IndexSaver saver_;
  /// The store's size minus Mvcc::added_bytes(). Set only if Mvcc::size_bytes() is too high, because the saved index
  /// that was loaded still lists compacted versions. See size_bytes().
  std::optional<std::uint64_t> size_before_additions_;
  HashJob hash_job_;
  Members members_;
  AuthStore auth_store_;
  Alarms alarms_;
  Standby standby_;

  std::unique_ptr<LoadedState> restoring_;  ///< the state being built from an incoming snapshot
  Generation restoring_generation_;
  std::vector<std::unique_ptr<LoadedState>>
      retired_;                ///< replaced or abandoned states; their memory is freed in slices
  LogIndex last_restriction_;  ///< see has_unapplied_restriction()
};

StoreImpl::StoreImpl(GroupId group, env::RecordStore& records, StoreOptions limits, StoreObserver& observer)
    : group_(group),
      records_(records),
      limits_(limits),
      observer_(observer),
      cache_(limits.cache_bytes),
      write_buffer_(group, records, limits.recent_bytes, limits.max_unwritten_bytes),
      mvcc_(write_buffer_, observer, stats_, limits.max_events),
      reads_(mvcc_, make_reader(), scan_source(), read_bound(), stats_),
      writes_(mvcc_, make_reader(), scan_source(), read_bound(), write_buffer_, observer, stats_),
      compactor_(mvcc_, limits_),
      saver_(group, mvcc_, write_buffer_, records, limits.saved_index, stats_),
      hash_job_(mvcc_, compactor_.last()),
      members_(write_buffer_, observer, limits.version),
      auth_store_(write_buffer_, mvcc_.leases(), observer),
      alarms_(write_buffer_),
      standby_(write_buffer_) {}

// ---- commands

void StoreImpl::skip(LogIndex index) {
  QUORATE_ASSERT(index > applied_, "indexes rise", index, applied_);
  applied_ = index;
}

group::WorkStatus StoreImpl::apply(const EntryId& id, const Buffer& command, group::Work& work, Callback<> ready) {
  const bool begins = !task_;
  if (begins) {
    QUORATE_ASSERT(id.index > applied_, "an entry is applied once", id.index, applied_);
    Result<Command> decoded = decode_command(command.view(), limits_.version);
    if (!decoded) {
      // A command from a newer version must stop the node. If this replica skipped a command that other replicas apply,
      // their states would diverge.
      QUORATE_ASSERT(decoded.error().code != ErrorCode::newer_format, decoded.error().text, id.index);
      applied_ = id.index;
      return group::WorkStatus::done;
    }
    const Cost budget{limits_.reply_budget.work, std::min(limits_.reply_budget.bytes, observer_.max_reply_bytes())};
    task_.emplace(ApplyTask{.id = id, .bytes = command, .command = *decoded, .reply_meter = CostMeter(budget)});
    task_->wants_reply = observer_.wants_reply(decoded->header.request);
    const Failure refusal = standby_.admit(*task_);
    task_->reply.failure = refusal != Failure::none ? refusal : auth_store_.check(*task_);
  }
  ApplyTask& task = *task_;
  QUORATE_ASSERT(task.id == id, "an entry is finished before the next one begins", id.index, task.id.index);
  task.ready = ready;
  EffectObserver* const effects = observer_.effect_observer(task.command.header.request);
  mvcc_.report_effects_to(effects);
  if (effects != nullptr && begins) {
    effects->on_begin(task.command, mvcc_.revision() + 1, standby().is_active());
  }
  const std::uint64_t allowed_work = work.left;
  writes_.reader().begin(/*keep_all=*/task.kind() != CommandKind::put);
  const group::WorkStatus progress = task.reply.failure == Failure::none ? run(task, work) : group::WorkStatus::done;
  task.spent_work += allowed_work - work.left;
  work.spend(1);
  const bool waits = writes_.reader().finish(ready) == group::WorkStatus::pending || writes_.is_scan_pending();
  QUORATE_ASSERT(waits == (progress == group::WorkStatus::pending), "a command waits only for pending reads", id.index,
                 static_cast<int>(progress));
  if (progress != group::WorkStatus::done) {
    return progress;
  }
  applied_ = id.index;
  mvcc_.commit(id.index);
  if (standby_.finish(task, mvcc_.revision())) {
    observer_.on_standby_ended();
  }
  apply_counts_.add(task.kind(), task.reply.failure == Failure::none);
  if (effects != nullptr) {
    effects->on_applied(task.command, task.reply.failure, mvcc_.revision());
  }
  if (task.wants_reply) {
    if (!task.builds_reply()) {
      task.reply = {.failure = Failure::reply_dropped};
    }
    task.reply.revision = mvcc_.revision();
    task.reply.work = task.spent_work * kKeysPerUnit;
    observer_.on_reply(task.command.header.request, std::move(task.reply));
  }
  writes_.end_command();
  task_.reset();
  for (const Callback<>& waiting : reads_.take_waiting()) {
    waiting();
  }
  return group::WorkStatus::done;
}

group::WorkStatus StoreImpl::run(ApplyTask& task, group::Work& work) {
  switch (task.kind()) {
    case CommandKind::put: return writes_.put(task, work);
    case CommandKind::delete_range: return writes_.delete_range(task, reads_, work);
    case CommandKind::txn: return writes_.txn(task, work);
    case CommandKind::compact: return compactor_.compact(task);
    case CommandKind::lease_grant: return writes_.grant_lease(task, limits_.min_lease_ttl);
    case CommandKind::lease_revoke: return writes_.revoke_lease(task, work);
    case CommandKind::lease_checkpoint: return writes_.checkpoint_leases(task, work);
    case CommandKind::alarm: alarms_.apply(task); break;
    case CommandKind::publish_member: members_.publish(task); break;
    case CommandKind::raise_version: members_.raise_version(task); break;
    case CommandKind::auth: auth_store_.apply(task); break;
    case CommandKind::standby: break;  // Standby::finish() applies it
    case CommandKind::as_caller: QUORATE_UNREACHABLE("the command was taken out of it", task.id.index);
  }
  return group::WorkStatus::done;
}

bool StoreImpl::compact_step(std::size_t max_records) {
  release_retired(kKeysReleasedAtOnce);
  hash_job_.step();
  const LogIndex index = task_ ? task_->id.index : applied_;
  const bool has_saved = saver_.end_if_done(index);
  // The compactor may remove versions only up to the saved index's revision, so a pass waits for a new save if that
  // index is too old. Right after a save the pass does not wait again: otherwise frequent Compact commands could
  // trigger save after save, and nothing would be removed.
  const bool pass_needs_save =
      !has_saved && !compactor_.is_in_pass() && mvcc_.compact_revision() > saver_.removable_revision();
  if (pass_needs_save || saver_.is_due()) {
    saver_.try_to_begin(index, compactor_.is_in_pass());
  }
  const bool must_wait = pass_needs_save || saver_.is_rewriting() || records_.is_saturated();
  if (compactor_.is_active() && !must_wait && !reads_.holds_compaction()) {
    compactor_.step(max_records, saver_.removable_revision());
    if (!compactor_.is_in_pass()) {
      saver_.on_removed(compactor_.pass_revision(), index);
    }
  }
  saver_.write();
  note_erasures();
  if (compactor_.is_active() || hash_job_.is_active()) {
    return true;
  }
  return saver_.is_saving() || saver_.is_due() || !retired_.empty();
}

void StoreImpl::note_erasures() {
  if (!has_pending_erasures()) {
    mvcc_.on_removed_versions_erased();
  }
}

/// Returns the size that counts toward the quota. After a restart `mvcc_.size_bytes()` may be too high, because a saved
/// index may list versions whose records are already erased. That could raise the NOSPACE alarm, so a corrected size is
/// used until the compactor's first pass has lowered `mvcc_.size_bytes()`.
std::uint64_t StoreImpl::size_bytes() const {
  return size_before_additions_ ? std::min(mvcc_.size_bytes(), *size_before_additions_ + mvcc_.added_bytes())
                                : mvcc_.size_bytes();
}

/// A running compaction is credited with a part of the deleted keys. So writes pass as soon as a Compact has returned.
std::uint64_t StoreImpl::memory_bytes() const {
  std::uint64_t bytes = mvcc_.memory_bytes();
  if (const std::uint64_t keys = mvcc_.index().size(); compactor_.is_active() && keys > 0) {
    bytes -= bytes / keys * std::min(keys - key_count(), keys / 8);
  }
  return bytes;
}

void StoreImpl::open_view(const std::shared_ptr<group::StateView>& view) {
  const auto compared = std::make_shared<ComparedRecords>(mvcc_);
  compactor_.report_removals_to(compared);
  view->name_of = [compared](ByteView key, ByteView& value) { return compared->name_of(key, value); };
}

void StoreImpl::hash_into(Hasher& hasher) const {
  hasher.add(applied_);
  mvcc_.hash_into(hasher);
  alarms_.hash_into(hasher);
  members_.hash_into(hasher);
  auth_store_.state().hash_into(hasher);
  if (standby().phase != StandbyState::Phase::none) {
    hasher.add(ByteView(encode_standby_state(standby())));
  }
}

// ---- writing to the engine, recovery and snapshot restore

void StoreImpl::release_retired(std::size_t max_keys) {
  if (!retired_.empty() && !retired_.back()->release(max_keys)) {
    retired_.pop_back();
  }
}

LogIndex StoreImpl::collect(LogIndex durable, env::RecordBatch& batch) {
  release_retired(kKeysReleasedAtOnce);
  note_erasures();  // those of the last batch, because the engine does not have this one yet
  return write_buffer_.collect(std::min(applied_, durable), batch);
}

Result<LogIndex> StoreImpl::recover(Generation generation) {
  QUORATE_ASSERT(write_buffer_.is_collected(applied_), "a store is recovered before its first command", applied_);
  Result<std::unique_ptr<LoadedState>> loaded = recover_state(records_, {group_, generation}, limits_);
  QUORATE_TRY(loaded);
  QUORATE_TRY(erase_partial_revision(records_, {group_, generation}, (*loaded)->meta.revision));
  restoring_ = std::move(*loaded);
  restoring_generation_ = generation;
  stats_.start_read_bytes = restoring_->read_bytes;
  adopt_loaded();
  return applied_;
}

void StoreImpl::begin_restore(Generation generation) {
  restoring_ = std::make_unique<LoadedState>(limits_.version, limits_.large_deletion_bytes);
  restoring_generation_ = generation;
}

Status StoreImpl::restore(ByteView key, ByteView value) {
  QUORATE_ASSERT(restoring_ != nullptr, "a restore was begun", group_);
  release_retired(4);  // the states of failed transfers must not pile up
  return restoring_->add(key, value);
}

Result<LogIndex> StoreImpl::finish_restore() {
  QUORATE_ASSERT(restoring_ != nullptr, "a restore was begun", group_);
  QUORATE_TRY(restoring_->finish());
  return restoring_->meta.applied;
}

/// Queues the loaded state for destruction. release_retired() frees its memory in slices.
void StoreImpl::retire_loaded() {
  if (restoring_ != nullptr) {
    retired_.push_back(std::move(restoring_));
  }
}

/// Replaces the store's state with the loaded state. Records never change, so any records that a reader holds or is
/// fetching remain valid.
void StoreImpl::adopt_loaded() {
  LoadedState& loaded = *restoring_;
  writes_.end_command();
  task_.reset();
  applied_ = loaded.meta.applied;
  write_buffer_.restart({group_, restoring_generation_}, loaded.meta, encode_index_head(loaded.saved_index));
  mvcc_.adopt(loaded);
  compactor_.restart();
  saver_.restart(loaded);
  size_before_additions_.reset();
  if (loaded.saved_index && loaded.saved_index->removed < mvcc_.compact_revision()) {
    // The subtraction may wrap around. That is harmless, because StoreImpl::size_bytes() adds added_bytes() back.
    size_before_additions_ = mvcc_.size_bytes() - obsolete_bytes_of(mvcc_) - mvcc_.added_bytes();
  }
  members_.adopt(loaded);
  auth_store_.adopt(loaded);
  alarms_.adopt(loaded);
  standby_.adopt(std::move(loaded.standby));
  retire_loaded();
}

/// Frees the old keys, and then loads the rest of the snapshot from the engine. A failure leaves no state to go on
/// with.
void StoreImpl::load_deferred() {
  retired_.push_back(std::make_unique<LoadedState>(limits_.version));
  mvcc_.adopt(*retired_.back());  // swaps the keys
  retired_.clear();
  const Status loaded = load_remainder(records_, {group_, restoring_generation_}, *restoring_);
  QUORATE_ASSERT(loaded.has_value(), "a received snapshot can be read back", loaded.error().text);
}

void StoreImpl::adopt_restored() {
  QUORATE_ASSERT(restoring_ != nullptr && restoring_->meta.applied > applied_, "a snapshot brings a store forward",
                 applied_);
  if (!restoring_->is_loading()) {
    load_deferred();
  }
  // The sender may have written later revisions early. If the engine fails here, it also fails the next batch.
  static_cast<void>(erase_partial_revision(records_, {group_, restoring_generation_}, restoring_->meta.revision));
  adopt_loaded();
  hash_job_.cancel();
  observer_.on_replaced(mvcc_.revision());
  for (const std::vector<Callback<>>& waiting : {hash_job_.take_waiting(), reads_.take_waiting()}) {
    for (const Callback<>& ready : waiting) {
      ready();
    }
  }
  reads_.invalidate_scans();
}

}  // namespace

std::unique_ptr<Store> make_store(GroupId group, env::RecordStore& records, StoreOptions limits,
                                  StoreObserver& observer) {
  return std::make_unique<StoreImpl>(group, records, limits, observer);
}

}  // namespace quorate::etcd::store
