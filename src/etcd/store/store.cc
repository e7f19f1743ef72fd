// The state machine of store.h. It decodes commands and passes them to its parts, and replaces their state by a
// recovered one or by a snapshot. README.md shows the parts.

#include "etcd/store/store.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "base/assert.h"
#include "base/injected_bug.h"
#include "etcd/store/alarms.h"
#include "etcd/store/members.h"
#include "etcd/store/mvcc/hash_job.h"
#include "etcd/store/mvcc/reads.h"
#include "etcd/store/mvcc/writes.h"
#include "etcd/store/saved_index/recovery.h"
#include "etcd/store/saved_index/saver.h"
#include "etcd/store/users.h"

namespace quorate::kv {
namespace {

/// The size of the versions that the compactor has yet to remove. It visits all keys.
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
  StoreImpl(GroupId group, env::RecordStore& records, StoreLimits limits, StoreObserver& observer);

  // ---- StateMachine
  [[nodiscard]] Result<LogIndex> recover(Generation generation) override;
  [[nodiscard]] state::Execution apply(const EntryId& id, const Buffer& command, state::Work& work,
                                       Callback<> ready) override;
  [[nodiscard]] bool is_applying() const override { return task_.has_value(); }
  void on_time_spent(Duration took) override { execution_counts_.on_time(took, limits_.slow_command, stats_); }
  void skip(LogIndex index) override;
  void configure(LogIndex index, const state::Members& members) override {
    skip(index);
    members_.configure(index, members.all, members.urls);
  }
  [[nodiscard]] LogIndex applied() const override { return applied_; }
  [[nodiscard]] LogIndex collect(LogIndex durable, env::RecordBatch& batch) override;
  void begin_restore(Generation generation) override;
  [[nodiscard]] Status restore(ByteView key, ByteView value) override;
  [[nodiscard]] Result<LogIndex> finish_restore() override;
  void adopt_restored() override;
  void abandon_restore() override { retire_image(); }
  void hash_into(Hasher& hasher) const override;

  // ---- Store
  state::Execution range(ByteView request, Reply& reply, Callback<> ready) override {
    return reads_.range(request, reply, ready);
  }
  std::shared_ptr<RangeWalk> walk(Buffer request) override { return reads_.walk(std::move(request)); }
  state::Execution read_txn(ByteView request, Reply& reply, Callback<> ready) override {
    return reads_.read_txn(request, reply, ready);
  }
  std::shared_ptr<RangeWalk> walk_txn(Buffer request) override { return reads_.walk_txn(std::move(request)); }
  state::Execution hash_kv(std::int64_t revision, Reply& reply, Callback<> ready) override {
    return hash_job_.hash(revision, reply, ready);
  }
  HistoryPage history(Revision from, ByteView key, ByteView end, std::size_t max_events, Callback<> ready) override {
    return reads_.history(from, key, end, max_events, ready);
  }
  env::Lookup record_at(std::int64_t main, std::int64_t sub, Event& out, Callback<> ready) override {
    return reads_.record_at(main, sub, out, ready);
  }
  std::int64_t revision() const override { return mvcc_.revision(); }
  std::int64_t compact_revision() const override { return mvcc_.compact_revision(); }
  std::vector<LeaseInfo> leases() const override { return mvcc_.leases().all(); }
  std::vector<Buffer> lease_keys(std::int64_t id) const override { return mvcc_.lease_keys(id); }
  bool is_large_lease(std::int64_t id) const override {
    return mvcc_.leases().exceeds(id, limits_.max_read_keys, limits_.max_read_bytes);
  }
  std::shared_ptr<RangeWalk> walk_lease(std::int64_t id, Buffer head, Callback<> ready) override {
    return reads_.walk_lease(id, std::move(head), ready);
  }
  const std::map<NodeId, Buffer>& members() const override { return members_.published(); }
  const std::map<NodeId, Buffer>& member_urls() const override { return members_.urls(); }
  quorate::Version cluster_version() const override { return members_.cluster_version(); }
  std::vector<Alarm> alarms() const override { return alarms_.all(); }
  const auth::AuthState& auth() const override { return users_.state(); }
  Failure may_execute(const auth::Caller& caller, CommandKind kind, ByteView request) const override {
    return users_.may_execute(caller, kind, request);
  }
  Failure may_use_lease(const auth::Caller& caller, std::int64_t lease, auth::Access access) const override {
    return users_.may_use_lease(caller, lease, access);
  }
  bool compact_step(std::size_t max_records) override;
  bool is_index_due() const override { return saver_.is_due(); }
  std::uint64_t size_bytes() const override;
  std::uint64_t key_count() const override { return mvcc_.index().live_count(); }
  const StoreStats& stats() const override { return stats_; }

 private:
  [[nodiscard]] RecordReader make_reader() { return {journal_.keys(), records_, journal_.recent(), cache_}; }
  [[nodiscard]] RangeWalker::Source walk_source() {
    return {.index = mvcc_.index(), .recent = journal_.recent(), .records = records_, .keys = journal_.keys()};
  }
  [[nodiscard]] Bound read_bound() const { return {.keys = limits_.max_read_keys, .bytes = limits_.max_read_bytes}; }
  [[nodiscard]] state::Execution run(Task& task, state::Work& work);
  void adopt_image();
  void retire_image();

  const GroupId group_;
  env::RecordStore& records_;
  const StoreLimits limits_;
  StoreObserver& observer_;
  StoreStats stats_;
  ExecutionCounts execution_counts_;
  LogIndex applied_;
  std::optional<Task> task_;  ///< the command in progress

  ValueCache cache_;
  Journal journal_;
  Mvcc mvcc_;
  Reads reads_;
  Writes writes_;
  Compactor compactor_;
  IndexSaver saver_;
  /// After a start from a saved index: the size without obsolete versions, less Mvcc::added_bytes() of that time.
  std::optional<std::uint64_t> size_before_additions_;
  HashJob hash_job_;
  Members members_;
  Users users_;
  Alarms alarms_;

  std::unique_ptr<Image> restoring_;  ///< the state that is built from an arriving snapshot
  Generation restoring_generation_;
  std::vector<std::unique_ptr<Image>> retired_;  ///< replaced or abandoned states; their memory is freed in slices
};

StoreImpl::StoreImpl(GroupId group, env::RecordStore& records, StoreLimits limits, StoreObserver& observer)
    : group_(group),
      records_(records),
      limits_(limits),
      observer_(observer),
      cache_(limits.cache_bytes),
      journal_(group, limits.recent_bytes),
      mvcc_(journal_, observer, stats_, limits.max_events),
      reads_(mvcc_, make_reader(), walk_source(), read_bound(), stats_),
      writes_(mvcc_, make_reader(), walk_source(), read_bound(), journal_, observer, stats_),
      compactor_(mvcc_),
      saver_(group, mvcc_, journal_, records, limits.saved_index, stats_),
      hash_job_(mvcc_, reads_.reader(), compactor_.last()),
      members_(journal_, observer, limits.version),
      users_(journal_, mvcc_.leases(), observer),
      alarms_(journal_) {}

// ---- commands

void StoreImpl::skip(LogIndex index) {
  QUORATE_ASSERT(index > applied_, "indexes rise", index, applied_);
  applied_ = index;
}

state::Execution StoreImpl::apply(const EntryId& id, const Buffer& command, state::Work& work, Callback<> ready) {
  if (!task_) {
    QUORATE_ASSERT(id.index > applied_, "an entry is executed once", id.index, applied_);
    Result<Command> decoded = decode_command(command.view(), limits_.version);
    if (!decoded) {
      // If this replica skipped a command that others understand, their states would differ.
      QUORATE_ASSERT(decoded.error().code != ErrorCode::newer_format, decoded.error().text, id.index);
      applied_ = id.index;
      return state::Execution::done;
    }
    task_.emplace(Task{.id = id, .bytes = command, .command = *decoded});
    task_->wants_reply = observer_.wants_reply(decoded->header.request);
    task_->reply.failure = users_.check(*task_);
  }
  Task& task = *task_;
  QUORATE_ASSERT(task.id == id, "an entry is finished before the next one begins", id.index, task.id.index);
  task.ready = ready;
  writes_.reader().begin(/*keep_all=*/task.kind() != CommandKind::put);
  const state::Execution execution = task.reply.failure == Failure::none ? run(task, work) : state::Execution::done;
  work.spend(1);
  const bool waits = writes_.reader().finish(ready) == state::Execution::pending || writes_.walk_waits();
  QUORATE_ASSERT(waits == (execution == state::Execution::pending), "a command waits for what it has asked for",
                 id.index, static_cast<int>(execution));
  if (execution != state::Execution::done) {
    return execution;
  }
  applied_ = id.index;
  mvcc_.commit(id.index);
  execution_counts_.add(task.kind(), task.reply.failure == Failure::none);
  if (task.wants_reply) {
    task.reply.revision = mvcc_.revision();
    if (QUORATE_INJECTED_BUG(reply_revision_off) && task.kind() == CommandKind::put) {
      task.reply.revision = mvcc_.revision() - 1;
    }
    observer_.on_reply(task.command.header.request, std::move(task.reply));
  }
  writes_.end_command();
  task_.reset();
  for (const Callback<>& waiting : reads_.take_waiting()) {
    waiting();
  }
  return state::Execution::done;
}

state::Execution StoreImpl::run(Task& task, state::Work& work) {
  switch (task.kind()) {
    case CommandKind::put: return writes_.put(task);
    case CommandKind::delete_range: return writes_.delete_range(task, work);
    case CommandKind::txn: return writes_.txn(task, work);
    case CommandKind::compact: return compactor_.compact(task);
    case CommandKind::lease_grant: return writes_.grant_lease(task, limits_.min_lease_ttl);
    case CommandKind::lease_revoke: return writes_.revoke_lease(task, work);
    case CommandKind::alarm: alarms_.execute(task); break;
    case CommandKind::publish_member: members_.publish(task); break;
    case CommandKind::raise_version: members_.raise_version(task); break;
    case CommandKind::next_version_mark: members_.mark_next_version(task); break;
    case CommandKind::auth: users_.execute(task); break;
    case CommandKind::as_caller: QUORATE_UNREACHABLE("the command was taken out of it", task.id.index);
  }
  return state::Execution::done;
}

bool StoreImpl::compact_step(std::size_t max_records) {
  hash_job_.step();
  const LogIndex index = task_ ? task_->id.index : applied_;
  const bool has_saved = saver_.end_if_done(index);
  // A pass begins in the step that ends a save. Otherwise frequent Compact commands could cause nothing but saves.
  const bool pass_needs_save =
      !has_saved && !compactor_.is_in_pass() && mvcc_.compact_revision() > saver_.removable_revision();
  if (saver_.is_due() || pass_needs_save) {
    saver_.try_to_begin(index);
  }
  if (compactor_.is_active() && !pass_needs_save && !saver_.is_saving() && !reads_.holds_compaction()) {
    compactor_.step(max_records, saver_.removable_revision());
    if (!compactor_.is_in_pass()) {
      saver_.on_removed(compactor_.pass_revision(), index);
    }
  }
  saver_.write();
  return compactor_.is_active() || hash_job_.is_active() || saver_.is_saving() || saver_.is_due();
}

/// A saved index may list obsolete versions whose records are erased already. They must not count for the quota, or a
/// restart could raise the alarm NOSPACE. After the compactor's first pass, the size of `mvcc_` is the smaller one.
std::uint64_t StoreImpl::size_bytes() const {
  return size_before_additions_ ? std::min(mvcc_.size_bytes(), *size_before_additions_ + mvcc_.added_bytes())
                                : mvcc_.size_bytes();
}

void StoreImpl::hash_into(Hasher& hasher) const {
  hasher.add(applied_);
  mvcc_.hash_into(hasher);
  alarms_.hash_into(hasher);
  members_.hash_into(hasher);
  users_.state().hash_into(hasher);
}

// ---- to the engine; from the engine or from a snapshot

LogIndex StoreImpl::collect(LogIndex durable, env::RecordBatch& batch) {
  if (!retired_.empty() && !retired_.back()->release(kKeysReleasedAtOnce)) {
    retired_.pop_back();
  }
  return journal_.collect(std::min(applied_, durable), batch);
}

Result<LogIndex> StoreImpl::recover(Generation generation) {
  QUORATE_ASSERT(journal_.is_collected(applied_), "a store is recovered before its first command", applied_);
  Result<std::unique_ptr<Image>> image = recover_image(records_, {group_, generation}, limits_);
  QUORATE_TRY(image);
  restoring_ = std::move(*image);
  restoring_generation_ = generation;
  stats_.start_read_bytes = restoring_->read_bytes;
  adopt_image();
  return applied_;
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

/// The memory is freed in slices: see collect().
void StoreImpl::retire_image() {
  if (restoring_ != nullptr) {
    retired_.push_back(std::move(restoring_));
  }
}

/// Records never change, so those that a reader holds or fetches are valid for the new state too.
void StoreImpl::adopt_image() {
  Image& image = *restoring_;
  writes_.end_command();
  task_.reset();
  applied_ = image.meta.applied;
  journal_.restart({group_, restoring_generation_}, image.meta, encode_index_head(image.saved_index));
  mvcc_.adopt(image);
  compactor_.restart();
  saver_.restart(image);
  size_before_additions_.reset();
  if (image.saved_index && image.saved_index->removed < mvcc_.compact_revision()) {
    size_before_additions_ = mvcc_.size_bytes() - obsolete_bytes_of(mvcc_) - mvcc_.added_bytes();  // may wrap around
  }
  members_.adopt(image);
  users_.adopt(image);
  alarms_.adopt(image);
  retire_image();
}

void StoreImpl::adopt_restored() {
  QUORATE_ASSERT(restoring_ != nullptr && restoring_->meta.applied > applied_, "a snapshot brings a store forward",
                 applied_);
  adopt_image();
  hash_job_.cancel();
  observer_.on_replaced(mvcc_.revision());
  for (const std::vector<Callback<>>& waiting : {hash_job_.take_waiting(), reads_.take_waiting()}) {
    for (const Callback<>& ready : waiting) {
      ready();
    }
  }
  reads_.lose_walks();
}

}  // namespace

std::unique_ptr<Store> Store::make(GroupId group, env::RecordStore& records, StoreLimits limits,
                                   StoreObserver& observer) {
  return std::make_unique<StoreImpl>(group, records, limits, observer);
}

}  // namespace quorate::kv
