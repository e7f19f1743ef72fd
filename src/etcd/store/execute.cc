#include <algorithm>
#include <utility>

#include "base/assert.h"
#include "base/injected_bug.h"
#include "codec/crc32c.h"
#include "etcd/store/store_impl.h"

namespace quorate::kv {

std::unique_ptr<Store> Store::make(GroupId group, env::RecordStore& records, StoreLimits limits,
                                   StoreObserver& observer) {
  return std::make_unique<StoreImpl>(group, records, limits, observer);
}

StoreImpl::StoreImpl(GroupId group, env::RecordStore& records, StoreLimits limits, StoreObserver& observer)
    : group_(group),
      keys_({group, state::kFirstGeneration}),
      records_(records),
      limits_(limits),
      observer_(observer),
      recent_(2, limits.recent_bytes),
      cache_(limits.cache_bytes),
      reader_(keys_, records, recent_, cache_),
      command_reader_(keys_, records, recent_, cache_) {}

void StoreImpl::skip(LogIndex index) {
  QUORATE_ASSERT(index > executed_, "indexes rise", index, executed_);
  executed_ = index;
}

state::Execution StoreImpl::execute(const EntryId& id, const Buffer& command, state::Work& work, Callback<> ready) {
  if (!task_) {
    QUORATE_ASSERT(id.index > executed_, "an entry is executed once", id.index, executed_);
    Result<Command> decoded = decode_command(command.view(), limits_.version);
    if (!decoded) {
      // If this replica skipped a command that others understand, their states would differ.
      QUORATE_ASSERT(decoded.error().code != ErrorCode::newer_format, decoded.error().text, id.index);
      executed_ = id.index;
      return state::Execution::done;
    }
    task_.emplace(Task{.id = id, .bytes = command, .command = *decoded});
    task_->wants_reply = observer_.wants_reply(decoded->header.request);
    task_->is_refused = auth_.is_enabled() && !is_allowed(*task_);
  }
  Task& task = *task_;
  QUORATE_ASSERT(task.id == id, "an entry is finished before the next one begins", id.index, task.id.index);
  work_ = &work;
  is_in_command_ = true;
  command_reader_.begin(/*keep_all=*/task.kind() != CommandKind::put);
  const state::Execution execution = task.is_refused ? state::Execution::done : run(task);
  is_in_command_ = false;
  work.spend(1);
  const bool waits = command_reader_.finish(ready) == state::Execution::pending;
  QUORATE_ASSERT(waits == (execution == state::Execution::pending), "a command waits for what it has asked for",
                 id.index, static_cast<int>(execution));
  if (execution != state::Execution::done) {
    return execution;
  }
  executed_ = id.index;
  finish_command(id.index);
  execution_counts_.add(task.kind(), task.reply.failure == Failure::none);
  if (task.wants_reply) {
    task.reply.revision = revision_;
    if (QUORATE_INJECTED_BUG(reply_revision_off) && task.kind() == CommandKind::put) {
      task.reply.revision = revision_ - 1;
    }
    observer_.on_reply(task.command.header.request, std::move(task.reply));
  }
  task_.reset();
  for (const Callback<>& waiting : std::exchange(after_command_, {})) {
    waiting();
  }
  return state::Execution::done;
}

state::Execution StoreImpl::run(Task& task) {
  switch (task.kind()) {
    case CommandKind::put: return run_put(task);
    case CommandKind::delete_range: return run_delete_range(task);
    case CommandKind::txn: return run_txn(task);
    case CommandKind::compact: run_compact(task); break;
    case CommandKind::lease_grant: run_lease_grant(task); break;
    case CommandKind::lease_revoke: return run_lease_revoke(task);
    case CommandKind::alarm: run_alarm(task); break;
    case CommandKind::publish_member: run_publish_member(task); break;
    case CommandKind::raise_version: run_raise_version(task); break;
    case CommandKind::next_version_mark: run_next_version_mark(task); break;
    case CommandKind::auth: run_auth(task); break;
    case CommandKind::as_caller: QUORATE_UNREACHABLE("the command was taken out of it", task.id.index);
  }
  return state::Execution::done;
}

void StoreImpl::drop_command() {
  task_.reset();
  changes_ = 0;
  events_.clear();
  leases_before_.clear();
  last_record_ = {};
}

void StoreImpl::finish_command(LogIndex index) {
  if (changes_ == 0) {
    return;
  }
  last_record_.mark_last();
  ++revision_;
  changes_ = 0;
  leases_before_.clear();
  journal_.push_back({index, revision_, compact_revision_});
  if (QUORATE_INJECTED_BUG(delete_without_tombstone_event)) {
    std::erase_if(events_, [](const Event& event) { return event.type == Event::Type::erase; });
  }
  observer_.on_events(revision_, events_);
  events_.clear();
}

// ---- changes --------------------------------------------------------------------------------------------------

KeyEntry* StoreImpl::find_live(ByteView key) const {
  KeyEntry* entry = index_.find(key);
  return entry != nullptr && entry->is_live() ? entry : nullptr;
}

bool StoreImpl::read_value(const Version& at, Buffer& value) {
  const env::Lookup::State state = reader().read(at.revision(), value);
  QUORATE_ASSERT(state != env::Lookup::State::absent, "the engine holds every revision of the index", at.main, at.sub);
  return state == env::Lookup::State::value;
}

Version StoreImpl::make_version(const NewRecord& record, bool tombstone) const {
  return {.main = revision_ + 1,
          .sub = static_cast<std::uint32_t>(changes_),
          .size_bytes = static_cast<std::uint32_t>(record.size_bytes()),
          .checksum = codec::crc32c(record.key_value()),
          .tombstone = tombstone};
}

void StoreImpl::put(ByteView key, ByteView value, std::int64_t lease) {
  ++stats_.puts;
  stats_.put_bytes += key.size() + value.size();
  KeyEntry& entry = index_.insert_live(key);
  const std::int64_t main = revision_ + 1;
  const codec::KeyValue kv{.key = key,
                           .create_revision = entry.is_live() ? entry.create_revision() : main,
                           .mod_revision = main,
                           .version = entry.version() + 1,
                           .value = value,
                           .lease = lease};
  const std::int64_t written_sub = QUORATE_INJECTED_BUG(wrong_sub_revision) && changes_ == 1 ? 0 : changes_;
  NewRecord record = NewRecord::make(keys_.revision({main, written_sub}), kv, false);
  Event event{.type = Event::Type::put,
              .create_revision = kv.create_revision,
              .mod_revision = main,
              .sub_revision = changes_,
              .version = kv.version,
              .lease = lease};
  if (entry.is_live()) {
    event.previous_revision = entry.latest().main;
    event.previous_sub = entry.latest().sub;
  }
  const Version version = make_version(record, false);
  note_lease(entry);
  entry.put(version, kv.create_revision, kv.version);
  leases_.attach(entry, lease);
  add_change(std::move(record), version, std::move(event));
}

void StoreImpl::erase(KeyEntry& entry) {
  const std::int64_t main = revision_ + 1;
  NewRecord record = NewRecord::make(keys_.revision({main, changes_}), {.key = entry.key()}, true);
  Event event{.type = Event::Type::erase,
              .mod_revision = main,
              .sub_revision = changes_,
              .previous_revision = entry.latest().main,
              .previous_sub = entry.latest().sub};
  const Version version = make_version(record, true);
  note_lease(entry);
  leases_.attach(entry, 0);
  entry.erase(version);
  index_.set_live(entry.key(), false);
  add_change(std::move(record), version, std::move(event));
}

void StoreImpl::add_change(NewRecord record, const Version& at, Event event) {
  Buffer block = record.buffer();
  event.key = block.slice_of(record.user_key());
  event.value = block.slice_of(record.user_value());
  size_bytes_ += record.size_bytes();
  if (events_.size() >= limits_.max_events) {
    observer_.on_first_events(revision_ + 1, events_);
    events_.clear();
  }
  events_.push_back(std::move(event));
  recent_.append(at.revision(), std::move(block));
  last_record_ = std::move(record);
  ++changes_;
}

void StoreImpl::live_keys(const KeyRange& range, std::vector<KeyEntry*>& out) const {
  if (range.single) {
    if (KeyEntry* entry = find_live(range.from)) {
      out.push_back(entry);
    }
    return;
  }
  KeyIndex::Cursor at = index_.lower_bound(range.from);
  for (at.skip_dead(); at.valid() && range.contains(at.entry().key()); at.next(), at.skip_dead()) {
    out.push_back(&at.entry());
  }
}

std::vector<ByteView> StoreImpl::pairs_of(const std::vector<Buffer>& records) {
  std::vector<ByteView> pairs;
  pairs.reserve(records.size());
  for (const Buffer& record : records) {
    pairs.push_back(record.view().substr(1));
  }
  return pairs;
}

/// Keeps the old lease for readers that ask for a lease's keys before the command is finished.
void StoreImpl::note_lease(const KeyEntry& entry) {
  if (entry.lease() != 0 && entry.latest().main <= revision_) {
    leases_before_.emplace_back(&entry, entry.lease());
  }
}

void StoreImpl::fetch_ahead(KeyIndex::Cursor at, const KeyRange& range) {
  constexpr int kRecords = 1024;
  constexpr std::size_t kBytes = 8U << 20;
  std::size_t bytes = 0;
  for (int i = 0; i < kRecords && bytes < kBytes; ++i, at.next()) {
    at.skip_dead();
    if (!at.valid() || !range.contains(at.entry().key())) {
      return;
    }
    Buffer ignored;
    (void)read_value(at.entry().latest(), ignored);
    bytes += at.entry().latest().size_bytes;
  }
}

state::Execution StoreImpl::erase_range(const codec::DeleteRangeRequest& request, bool wants_reply,
                                        Deletion& deletion) {
  const bool reads = request.prev_kv && wants_reply;
  const KeyRange range = key_range(request.key, request.range_end);
  KeyIndex::Cursor at = index_.lower_bound(deletion.next_key.empty() ? range.from : ByteView(deletion.next_key));
  for (at.skip_dead(); at.valid() && range.contains(at.entry().key()); at.skip_dead()) {
    KeyEntry& entry = at.entry();
    if (Buffer previous; reads) {
      if (!read_value(entry.latest(), previous)) {
        deletion.next_key.assign(entry.key());
        fetch_ahead(at, range);
        return state::Execution::pending;
      }
      deletion.previous.push_back(std::move(previous));
    }
    erase(entry);
    ++deletion.deleted;
    work_->spend(1);
    if (work_->is_used_up()) {
      deletion.next_key.assign(entry.key());  // this key is deleted now, so the next call skips it
      return state::Execution::paused;
    }
  }
  return state::Execution::done;
}

// ---- commands -------------------------------------------------------------------------------------------------

state::Execution StoreImpl::run_put(Task& task) {
  codec::PutRequest request;
  if (!codec::read_request(task.command.request, request)) {
    task.reply.failure = Failure::malformed;
    return state::Execution::done;
  }
  if (request.key.empty()) {
    task.reply.failure = Failure::empty_key;
    return state::Execution::done;
  }
  if (request.lease != 0 && !leases_.contains(request.lease)) {
    task.reply.failure = Failure::lease_not_found;
    return state::Execution::done;
  }
  if (!request.prev_kv && !request.ignore_value && !request.ignore_lease) {
    put(request.key, request.value, request.lease);
    return state::Execution::done;
  }
  if ((request.ignore_value || request.ignore_lease) && find_live(request.key) == nullptr) {
    task.reply.failure = Failure::key_not_found;
    return state::Execution::done;
  }
  Buffer previous;
  if (!apply_put(request, task.wants_reply, previous)) {
    return state::Execution::pending;
  }
  if (task.wants_reply) {
    task.reply.body =
        codec::encode_put_reply(request.prev_kv && !previous.empty() ? previous.view().substr(1) : ByteView());
  }
  return state::Execution::done;
}

state::Execution StoreImpl::run_delete_range(Task& task) {
  codec::DeleteRangeRequest request;
  if (!codec::read_request(task.command.request, request)) {
    task.reply.failure = Failure::malformed;
    return state::Execution::done;
  }
  if (request.key.empty()) {
    task.reply.failure = Failure::empty_key;
    return state::Execution::done;
  }
  const state::Execution execution = erase_range(request, task.wants_reply, task.deletion);
  stats_.deletes += execution == state::Execution::done ? 1 : 0;
  if (execution == state::Execution::done && task.wants_reply) {
    const std::vector<ByteView> kvs = pairs_of(task.deletion.previous);
    task.reply.body = codec::encode_reply(codec::DeleteRangeFields{.deleted = task.deletion.deleted, .prev_kvs = kvs});
  }
  return execution;
}

void StoreImpl::run_compact(Task& task) {
  codec::CompactionRequest request;
  if (!codec::read_request(task.command.request, request)) {
    task.reply.failure = Failure::malformed;
  } else if (request.revision <= compact_revision_) {
    task.reply.failure = Failure::compacted;
  } else if (request.revision > revision_) {
    task.reply.failure = Failure::future_revision;
  } else {
    last_compaction_ = {.before = compact_revision_, .is_known = true, .removed = {}};
    compact_revision_ = request.revision;
    compact_index_ = task.id.index;
    compacting_ = true;
    journal_.push_back({task.id.index, revision_, compact_revision_});
    observer_.on_compacted(compact_revision_);
  }
}

void StoreImpl::run_lease_grant(Task& task) {
  codec::LeaseGrantRequest request;
  if (!codec::read_request(task.command.request, request)) {
    task.reply.failure = Failure::malformed;
    return;
  }
  if (request.id == 0) {
    // The service sets an id before it proposes the grant, so a missing id is an error
    task.reply.failure = Failure::lease_not_found;
    return;
  }
  if (request.ttl > kMaxLeaseTtl) {
    task.reply.failure = Failure::lease_ttl_too_large;
    return;
  }
  // Before version 1 each replica decided by its own flags.
  const auto decided = static_cast<std::int64_t>(task.command.header.decided);
  const bool is_decided = decided > 0 && !QUORATE_INJECTED_BUG(lease_ttl_by_own_flag);
  const std::int64_t ttl = is_decided ? decided : std::max(request.ttl, limits_.min_lease_ttl);
  if (!leases_.grant(request.id, ttl)) {
    task.reply.failure = Failure::lease_exists;
    return;
  }
  using Op = env::RecordBatch::Op;
  add_side_op(task.id.index, {Op::Kind::put, keys_.lease(request.id), encode_lease(ttl)});
  observer_.on_lease_granted({request.id, ttl});
  if (task.wants_reply) {
    task.reply.body = codec::encode_lease_grant_reply(request.id, ttl);
  }
}

state::Execution StoreImpl::run_lease_revoke(Task& task) {
  codec::LeaseRevokeRequest request;
  if (!codec::read_request(task.command.request, request)) {
    task.reply.failure = Failure::malformed;
    return state::Execution::done;
  }
  const Term term_of_expiry = expired_in(task.command.header);
  // A suspended leader may propose an expiry after its successor renewed the lease. The term shows this (E-04).
  const bool void_expiry = !term_of_expiry.is_none() && term_of_expiry != task.id.term;
  if (void_expiry || !leases_.contains(request.id)) {
    task.reply.failure = Failure::lease_not_found;
    return state::Execution::done;
  }
  while (KeyEntry* entry = leases_.first_key(request.id)) {
    if (QUORATE_INJECTED_BUG(lease_revoke_keeps_keys)) {
      leases_.attach(*entry, 0);
      continue;
    }
    erase(*entry);
    ++stats_.deletes;
    work_->spend(1);
    if (work_->is_used_up()) {
      return state::Execution::paused;
    }
  }
  leases_.revoke(request.id);
  using Op = env::RecordBatch::Op;
  add_side_op(task.id.index, {Op::Kind::erase, keys_.lease(request.id), {}});
  observer_.on_lease_revoked(request.id);
  return state::Execution::done;
}

void StoreImpl::run_alarm(Task& task) {
  codec::AlarmRequest request;
  if (!codec::read_request(task.command.request, request)) {
    task.reply.failure = Failure::malformed;
    return;
  }
  using Op = env::RecordBatch::Op;
  const Alarm alarm{request.member, request.alarm};
  const Buffer key = keys_.alarm(alarm.member, alarm.type);
  bool answered = false;
  if (request.action == codec::AlarmRequest::activate && alarm.type != codec::AlarmRequest::none) {
    answered = true;
    if (alarms_.insert(alarm).second) {
      add_side_op(task.id.index, {Op::Kind::put, key, Buffer::copy_of(ByteView("\1", 1))});
    }
  } else if (request.action == codec::AlarmRequest::deactivate && alarms_.erase(alarm) > 0) {
    answered = true;
    add_side_op(task.id.index, {Op::Kind::erase, key, {}});
  }
  if (task.wants_reply && answered) {
    const codec::AlarmMember member{alarm.member, alarm.type};
    task.reply.body = codec::encode_alarm_reply({&member, 1});
  }
}

/// The keys as they were before the command in progress.
std::vector<Buffer> StoreImpl::lease_keys(std::int64_t id) const {
  std::vector<ByteView> keys;
  for (const KeyEntry* entry : leases_.keys(id)) {
    if (entry->latest().main <= revision_) {
      keys.push_back(entry->key());
    }
  }
  for (const auto& [entry, lease] : leases_before_) {
    if (lease == id) {
      keys.push_back(entry->key());
    }
  }
  std::ranges::sort(keys);
  std::vector<Buffer> result;
  for (const ByteView key : keys) {
    result.push_back(Buffer::copy_of(key));
  }
  return result;
}

}  // namespace quorate::kv
