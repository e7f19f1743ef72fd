#include "library/service/apply_queue.h"

#include <algorithm>
#include <tuple>
#include <utility>

#include "group/conditions/disk_reserve.h"
#include "group/state_machine/command.h"
#include "library/state/group_number.h"

namespace quorate::library {
namespace {

/// The approximate overhead of an entry in the log and in memory.
constexpr std::size_t kEntryOverheadBytes = 64;
/// The state machine reports its progress this many times per full queue. So the queue is refilled before it is empty.
constexpr std::size_t kReportsPerQueue = 4;

/// How much the files of an on-disk state machine may grow between two commits. On a small disk, that is an eighth of
/// the default reserve.
std::uint64_t max_growth_bytes(const GroupConfig& config, const env::DiskSpace& disk) {
  return std::min(config.save_after_bytes, 4 * group::max_file_bytes(disk));
}

}  // namespace

ApplyQueue::ApplyQueue(const service::GroupContext& context, const GroupConfig& config,
                       const GroupEnvironment& environment, Calls& calls, service::EngineContext& engine_context,
                       service::RequestEngine& engine, std::function<void()> on_changed)
    : group_(context.group),
      config_(config),
      loop_(context.loop),
      records_(context.records),
      workers_(environment.workers),
      calls_(calls),
      engine_context_(engine_context),
      engine_(engine),
      on_changed_(std::move(on_changed)),
      fence_(environment.fence),
      files_(context.group, config.files, environment.files),
      queue_(context.loop, environment.workers, config.applies_on_loop),
      runner_(context.group, files_, environment.workers, queue_.worker(), *this,
              max_growth_bytes(config, environment.files.space(""))),
      snapshots_(context, config, files_, environment.workers, *this, environment.on_snapshot_failure),
      backups_(context, files_, environment.workers, *this,
               [this] { return owner_ == nullptr ? env::Headroom() : engine_context_.replica->headroom(); }),
      policy_(config, context.clock, context.loop, Callback<>::to<&ApplyQueue::schedule>(this)) {}

// ---- start and stop -----------------------------------------------------------------------------------------

Result<LogIndex> ApplyQueue::recover(Generation generation) {
  const Result<Manifest> manifest = read_manifest(records_, {group_, generation});
  QUORATE_TRY(manifest);
  durable_generation_ = generation_ = generation;
  manifest_ = *manifest;
  if (manifest_.is_damaged) {
    // Check the state files again, because an operator may have restored them. This blocks the loop, but happens only
    // at a start after damage was found.
    manifest_.is_damaged = !check_files();
    manifest_.index = manifest_.is_damaged ? LogIndex() : manifest_.index;
  }
  manifest_index_ = enqueued_ = manifest_.index;
  return enqueued_;
}

Status ApplyQueue::check_files() {
  const StateName name{generation_, manifest_.index};
  if (!manifest_.is_on_disk) {
    const Result<std::unique_ptr<BlockReader>> file = files_.open_state(name);
    QUORATE_TRY(file);
    return (*file)->finish();
  }
  if (std::error_code reason; !std::filesystem::exists(files_.state_machine_directory(generation_), reason)) {
    return fail(ErrorCode::corrupt, "the state machine's directory is missing");
  }
  return check_commits(files_, name);
}

void ApplyQueue::set_owner(group::FileStateMachineOwner* owner) {
  owner_ = owner;
  resume_ = {};
  snapshots_.set_owner(owner);
}

void ApplyQueue::open_state_machine(v1::detail::StateMachineType type, Done<void> done) {
  if (!damage_.text.empty()) {
    done(damage_);
  } else {
    // If the saved state is damaged, the state machine starts empty and replays the whole log. Clear the old manifest,
    // so that it cannot match the files that the state machine will write.
    if (manifest_.is_damaged && write_manifest(records_, {group_, generation_}, {})) {
      records_.flush(Callback<Status>::to<&ApplyQueue::on_manifest_flushed>(this));
    }
    opened_ = std::move(done);
    is_on_disk_ = type.is_on_disk;
    has_frozen_views_ = type.has_frozen_views;
    reads_last_commit_ = type.is_on_disk && type.has_concurrent_reads;
    has_digest_ = type.has_replica_digest;
    queue_.add([this, type = std::move(type), from = StateName{generation_, manifest_.index},
                is_on_disk = manifest_.is_on_disk]() mutable { runner_.start(std::move(type), from, is_on_disk); });
  }
}

void ApplyQueue::close_state_machine() {
  status_.is_open = false;
  replayed_ = enqueued_ = manifest_.index;  // the next state machine begins there, as after a restart
  queue_.add([this] { runner_.end(); });
}

void ApplyQueue::on_loaded(std::uint64_t size_bytes) {
  status_.saved_bytes = size_bytes;
  if (opened_) {
    status_.is_open = true;
    status_.stopped.reset();
    schedule();
    on_changed_();
    std::exchange(opened_, nullptr)({});
  }
}

void ApplyQueue::on_state_machine_stopped(const v1::Error& reason, ErrorCode cause, Generation damaged) {
  status_.stop_cause = cause;
  const Manifest manifest{.index = manifest_.index, .is_on_disk = manifest_.is_on_disk, .is_damaged = true};
  if (damaged != generation_ || files_.is_cancelled() || !write_manifest(records_, {group_, generation_}, manifest)) {
    stop(reason);
    return;
  }
  damage_ = reason;
  records_.flush(Callback<Status>::to<&ApplyQueue::on_manifest_flushed>(this));
}

void ApplyQueue::on_manifest_flushed(std::uint64_t, Status) {
  if (!damage_.text.empty()) {
    stop(damage_);
  }
}

void ApplyQueue::shut_down(const v1::Error& reason) {
  files_.cancel();
  stop(reason);
  backups_.shut_down(reason);
  snapshots_.shut_down();
  queue_.add([this] { runner_.end(); });  // on its own worker, because it may be tied to that thread
}

/// Visits the workers in an order in which each one follows all workers that post jobs to it.
void ApplyQueue::erase(std::function<void()> done) {
  const auto on = [this](Worker worker, Job job) -> Job {
    return [this, worker, job = std::move(job)]() mutable { workers_.post(worker, std::move(job)); };
  };
  Job remove_files = [this, next = on(Worker::loop, std::move(done))]() mutable {
    std::ignore = files_.remove_all();  // the next start retries
    next();
  };
  queue_.add([this] { runner_.end(); });
  queue_.add(
      on(Worker::saving, on(queue_.worker(), on(Worker::transfer, on(Worker::saving, std::move(remove_files))))));
}

void ApplyQueue::stop(const v1::Error& reason) {
  if (!status_.stopped || opened_) {
    status_.stopped = reason;
  }
  policy_.on_state_machine_stopped();
  calls_.fail_all(reason.text);
  reads_after_commit_.clear();
  for (std::vector<SaveCallback>* save_callbacks : {&current_save_callbacks_, &next_save_callbacks_}) {
    for (SaveCallback& on_saved_state : std::exchange(*save_callbacks, {})) {
      on_saved_state(nullptr);
    }
  }
  for (PendingSave& pending : std::exchange(pending_saves_, {})) {
    pending.done(v1::Error{v1::ErrorCode::stopped, reason.text});
  }
  on_changed_();
  if (opened_) {
    std::exchange(opened_, nullptr)(reason);
  }
}

StateMachineStatus ApplyQueue::status() const {
  StateMachineStatus status = status_;
  status.applied = runner_.applied();
  status.version = runner_.version();
  status.finished = runner_.finished() >= last_command_ ? enqueued_ : runner_.finished();
  return status;
}

// ---- entries and reads --------------------------------------------------------------------------------------

bool ApplyQueue::admit_entries(std::size_t bytes) {
  bytes_since_stop_ = status_.stopped ? bytes_since_stop_ + bytes : 0;
  return bytes_since_stop_ <= config_.save_after_bytes;
}

bool ApplyQueue::takes_entries() const {
  return is_running() && !is_sealed_ && queued_bytes_ < config_.max_queued_bytes && !policy_.is_due();
}

group::WorkStatus ApplyQueue::apply(const EntryId& id, const Buffer& command, group::Work& work, Callback<> ready) {
  if (!takes_entries()) {
    resume_ = ready;
    return group::WorkStatus::pending;
  }
  work.spend(1);
  publish_durable_index();
  last_command_ = enqueued_ = id.index;
  const Result<group::Command> decoded = group::decode_command(command.view());
  std::shared_ptr<Replies> replies = decoded ? calls_.on_committed(decoded->header.request) : nullptr;
  queue_.add([this, index = id.index, command, replies = std::move(replies)] {
    runner_.apply(index, command.view(), replies.get());
  });
  count(command.size() + kEntryOverheadBytes);
  return group::WorkStatus::done;
}

std::optional<LogIndex> ApplyQueue::replay_log(group::LogReader& log) {
  if (!is_running() || is_replaying_slice_) {
    return std::nullopt;
  }
  replayed_ = std::max(replayed_, enqueued_);
  const LogIndex last = log.last_entry().index;
  if (replayed_ >= last) {
    return replayed_;
  }
  is_replaying_slice_ = true;
  if (std::vector<consensus::Entry> entries;
      log.read_entries(replayed_.next(), last, entries, Callback<Status>::to<&ApplyQueue::on_slice_ended>(this))) {
    for (const consensus::Entry& entry : entries) {
      replayed_ = entry.id.index;
      if (entry.kind == consensus::EntryKind::command) {
        queue_.add([this, entry] { runner_.apply(entry.id.index, entry.payload.view(), nullptr); });
      }
    }
    after_queued_jobs([this] { on_slice_ended(0, {}); });
  }
  return std::nullopt;
}

void ApplyQueue::on_slice_ended(std::uint64_t, Status read) {
  is_replaying_slice_ = false;
  status_.stop_cause = read ? status_.stop_cause : read.error().code;
  read ? on_changed_() : stop({v1::ErrorCode::io, read.error().text});
}

void ApplyQueue::count(std::size_t bytes) {
  queued_bytes_ += bytes;
  unreported_bytes_ += bytes;
  if (unreported_bytes_ >= config_.max_queued_bytes / kReportsPerQueue) {
    after_queued_jobs([this, done = std::exchange(unreported_bytes_, 0)] {
      queued_bytes_ -= done;
      schedule();
    });
  }
  policy_.on_entry(bytes, status_.saved_bytes, is_on_disk_);
}

void ApplyQueue::after_queued_jobs(Job job) {
  queue_.add([this, job = std::move(job)]() mutable { workers_.post(Worker::loop, std::move(job)); });
}

std::optional<LogIndex> ApplyQueue::poll_finished_index() {
  if (!is_running() || is_sealed_) {
    return std::nullopt;
  }
  if (std::exchange(polled_, enqueued_) != enqueued_) {
    after_queued_jobs([finished = finished_, index = enqueued_] { *finished = index; });
  }
  return *finished_;
}

void ApplyQueue::run_queries(std::shared_ptr<Queries> queries) {
  if (reads_last_commit_ && policy_.has_unsaved_entries()) {
    reads_after_commit_.push_back(std::move(queries));
    policy_.request_save();
  } else {
    queue_.add([this, queries = std::move(queries)] { runner_.read(queries); });
  }
}

void ApplyQueue::open_view(const std::shared_ptr<group::StateView>& view) {
  queue_.add([this, index = enqueued_, weak = std::weak_ptr(view)] {
    workers_.post(Worker::loop, [weak, digest = runner_.digest_at(index)] {
      if (const std::shared_ptr<group::StateView> open = weak.lock()) {
        open->digest = digest.value_or(0);
        open->advance(digest ? group::StateView::Stage::ready : group::StateView::Stage::lost);
      }
    });
  });
}

void ApplyQueue::publish_durable_index() {
  if (is_on_disk_ && owner_ != nullptr) {
    runner_.set_durable(owner_->writable());
  }
}

void ApplyQueue::on_log_durable() {
  publish_durable_index();
  schedule();
}

void ApplyQueue::schedule(std::uint64_t) {
  const bool has_work = is_running() && (resume_ || policy_.is_due());
  if (has_work && !std::exchange(is_scheduled_, true)) {
    loop_.defer(Callback<>::to<&ApplyQueue::advance>(this));
  }
}

void ApplyQueue::advance(std::uint64_t) {
  is_scheduled_ = false;
  if (owner_ == nullptr || !is_running()) {
    return;
  }
  if (policy_.is_due() && owner_->writable() >= enqueued_) {
    policy_.on_save_started();
    current_save_callbacks_ = std::exchange(next_save_callbacks_, {});
    const bool needs_view = std::exchange(needs_view_, false);
    queue_.add([this, index = enqueued_, needs_view] { runner_.save(index, needs_view); });
    for (std::shared_ptr<Queries>& queries : std::exchange(reads_after_commit_, {})) {
      run_queries(std::move(queries));
    }
  }
  if (resume_ && takes_entries()) {
    std::exchange(resume_, {})();
  }
}

// ---- saving -------------------------------------------------------------------------------------------------

void ApplyQueue::save_soon(SaveCallback on_saved_state) {
  if (!is_running()) {
    on_saved_state(nullptr);
    return;
  }
  const std::uint64_t missing = makes_copies() ? missing_disk_bytes(0, status_.saved_bytes) : 0;
  if (missing != 0) {
    SavedState state{.is_on_disk = true};
    state.view = fail(ErrorCode::no_space, "the disk lacks " + std::to_string(missing) + " bytes for a copy of " +
                                               std::to_string(status_.saved_bytes) +
                                               " bytes beside its reserve; free that space, or give the state machine "
                                               "a freeze function, which needs no copy");
    on_saved_state(std::make_shared<const SavedState>(std::move(state)));
    return;
  }
  needs_view_ = true;
  next_save_callbacks_.push_back(std::move(on_saved_state));
  policy_.request_save();
}

/// Removing a copy may take long, and runs none of the user's code.
void ApplyQueue::close_view(std::shared_ptr<FileView> view, std::string reason) {
  Job close = [view = std::move(view), reason = std::move(reason)] { view->close(reason); };
  makes_copies() ? workers_.post(Worker::saving, std::move(close)) : queue_.add(std::move(close));
}

void ApplyQueue::save(Done<std::uint64_t> done) {
  ++unwritten_saves_;
  next_save_callbacks_.push_back([this, done = std::move(done)](std::shared_ptr<const SavedState> state) mutable {
    --unwritten_saves_;
    if (state == nullptr) {
      done(v1::Error{v1::ErrorCode::stopped, status_.stopped->text});
    } else if (is_sealed_) {  // the state may have uncommitted commands, and no manifest will point to it
      done(v1::Error{v1::ErrorCode::stopped, group_text(group_) + " is being recovered"});
    } else {
      pending_saves_.push_back({manifest_.index, state->command_index, std::move(done)});
      complete_durable_saves();
    }
  });
  policy_.request_save();
}

/// A start reads the generation from the log, and the state's index from the manifest of that generation. A stopped
/// replica updates neither.
bool ApplyQueue::is_durable(const PendingSave& pending) const {
  return owner_ != nullptr && durable_generation_ == generation_ && flushed_index_ >= pending.manifest_index;
}

void ApplyQueue::complete_durable_saves() {
  while (!pending_saves_.empty() && is_durable(pending_saves_.front())) {
    PendingSave durable = std::move(pending_saves_.front());
    pending_saves_.pop_front();
    durable.done(durable.command_index);
  }
}

SavedState ApplyQueue::last_saved() const {
  return {.name = {generation_, manifest_.index},
          .size_bytes = status_.saved_bytes,
          .is_on_disk = manifest_.is_on_disk || is_on_disk_};
}

void ApplyQueue::on_files_grown(std::uint64_t bytes) {
  note_written(bytes);
  policy_.request_save();
}

void ApplyQueue::on_state_durable(std::shared_ptr<const SavedState> state) {
  policy_.on_save_finished();
  ++status_.saves;
  const std::uint64_t kept_bytes = state->is_on_disk ? std::min(status_.saved_bytes, state->size_bytes) : 0;
  note_written(state->size_bytes - kept_bytes);
  status_.saved_bytes = state->size_bytes;
  const bool advances_manifest =
      state->name.generation == generation_ && state->name.index > manifest_.index && state->name.index <= enqueued_;
  if (advances_manifest && owner_ != nullptr) {
    manifest_ = {.index = state->name.index, .is_on_disk = state->is_on_disk};
    owner_->on_state_saved();
  }
  snapshots_.on_saved(state, makes_copies());
  for (SaveCallback& on_saved_state : std::exchange(current_save_callbacks_, {})) {
    on_saved_state(state);
  }
  schedule();
}

LogIndex ApplyQueue::collect(LogIndex durable, env::RecordBatch& batch) {
  if (manifest_.index > manifest_index_ && manifest_.index <= durable) {
    put_manifest(batch, {group_, generation_}, manifest_);
    manifest_index_ = manifest_.index;
  }
  return manifest_index_;
}

/// The manifest is durable, so older state files can go. A failure to remove them is ignored: a leftover file does no
/// harm, and the next purge retries.
void ApplyQueue::on_saved(LogIndex index) {
  if (index > flushed_index_) {
    flushed_index_ = index;
    workers_.post(Worker::saving,
                  [this, name = StateName{generation_, index}] { std::ignore = files_.remove_states_before(name); });
    complete_durable_saves();
  }
}

// ---- a snapshot replaces the state --------------------------------------------------------------------------

void ApplyQueue::adopt_restored() {
  std::tie(generation_, manifest_) = snapshots_.take_received();
  manifest_index_ = flushed_index_ = replayed_ = enqueued_ = manifest_.index;
  policy_.on_state_replaced();
  resume_ = {};
  engine_.on_state_replaced();
  if (opened_ || is_running()) {
    queue_.add([this, from = StateName{generation_, manifest_.index}] { runner_.load(from); });
    ++status_.pending_loads;
    after_queued_jobs([this] { --status_.pending_loads; });
  }
}

/// Called once the log durably names the present generation. Deletes the files of all others. Older ones are deleted
/// through the job queue, so that the old state machine has closed its files by then.
void ApplyQueue::drop_other_generations() {
  durable_generation_ = generation_;
  complete_durable_saves();
  snapshots_.remove_stale_snapshots(generation_);
  if (generation_ > group::kFirstGeneration) {
    queue_.add([this, last = generation_.previous()] {
      workers_.post(Worker::saving,
                    [this, last] { std::ignore = files_.remove_generations(group::kFirstGeneration, last); });
    });
  }
}

}  // namespace quorate::library
