#include "library/service/feeder.h"

#include <tuple>
#include <utility>

#include "base/injected_bug.h"
#include "group/machine/command.h"

namespace quorate::library {
namespace {

/// About what an entry takes in the log and in memory, beside its payload.
constexpr std::size_t kEntryOverheadBytes = 64;
/// The machine reports its progress this often for a full queue. So the queue is refilled before it is empty.
constexpr std::size_t kReportsPerQueue = 4;

}  // namespace

Feeder::Feeder(const service::GroupContext& context, const GroupConfig& config, const GroupEnvironment& environment,
               Calls& calls, service::RequestEngine& engine, std::function<void()> on_changed)
    : group_(context.group),
      config_(config),
      loop_(context.loop),
      records_(context.records),
      threads_(environment.threads),
      calls_(calls),
      engine_(engine),
      on_changed_(std::move(on_changed)),
      files_(context.group, config.files, environment.files),
      queue_(context.loop, environment.threads, config.applies_on_loop),
      runner_(context.group, files_, environment.threads, queue_.lane(), *this),
      snapshots_(context, files_, environment.threads, *this),
      policy_(config, context.clock, context.loop, Callback<>::to<&Feeder::schedule>(this)) {}

// ---- start and stop -----------------------------------------------------------------------------------------

Result<LogIndex> Feeder::recover(Generation generation) {
  const Result<Mark> mark = read_mark(records_, {group_, generation});
  QUORATE_TRY(mark);
  generation_ = generation;
  mark_ = *mark;
  if (mark_.is_damaged) {
    // This blocks, but only at a start after damage. An operator may have put the files back.
    mark_.is_damaged = !files_.check_state({generation, mark_.index}, mark_.is_on_disk);
    mark_.index = mark_.is_damaged ? LogIndex() : mark_.index;
  }
  marked_ = fed_ = mark_.index;
  return fed_;
}

void Feeder::set_owner(state::FileMachineOwner* owner) {
  owner_ = owner;
  resume_ = {};
  snapshots_.set_owner(owner);
}

void Feeder::open_machine(v1::detail::MachineType type, Done<void> done) {
  if (!damage_.text.empty()) {
    done(damage_);
  } else {
    // The log is complete, and the machine begins empty. The old mark must not fit the files that it will write.
    if (mark_.is_damaged && write_mark(records_, {group_, generation_}, {})) {
      records_.flush(Callback<Status>::to<&Feeder::on_mark_flushed>(this));
    }
    opened_ = std::move(done);
    is_on_disk_ = type.is_on_disk;
    queue_.add([this, type = std::move(type), from = StateName{generation_, mark_.index}]() mutable {
      runner_.start(std::move(type), from);
    });
  }
}

void Feeder::on_loaded(std::uint64_t size_bytes) {
  status_.saved_bytes = size_bytes;
  if (opened_) {
    status_.is_open = true;
    status_.stopped.reset();
    schedule();
    on_changed_();
    std::exchange(opened_, nullptr)({});
  }
}

void Feeder::on_machine_stopped(const v1::Error& why, Generation damaged) {
  const Mark mark{.index = mark_.index, .is_on_disk = mark_.is_on_disk, .is_damaged = true};
  if (damaged != generation_ || !write_mark(records_, {group_, generation_}, mark)) {
    stop(why);
    return;
  }
  damage_ = why;
  records_.flush(Callback<Status>::to<&Feeder::on_mark_flushed>(this));
}

void Feeder::on_mark_flushed(std::uint64_t, Status) {
  if (!damage_.text.empty()) {
    stop(damage_);
  }
}

void Feeder::shut_down(const v1::Error& why) {
  files_.cancel();
  stop(why);
  snapshots_.shut_down(why);
}

void Feeder::stop(const v1::Error& why) {
  if (!status_.stopped || opened_) {
    status_.stopped = why;
  }
  policy_.on_machine_stopped();
  calls_.fail_all(why.text);
  for (std::vector<Wish>* wishes : {&served_, &wishes_}) {
    for (Wish& wish : std::exchange(*wishes, {})) {
      wish(nullptr);
    }
  }
  on_changed_();
  if (opened_) {
    std::exchange(opened_, nullptr)(why);
  }
}

MachineStatus Feeder::status() const {
  MachineStatus status = status_;
  status.applied = runner_.applied();
  status.version = runner_.version();
  return status;
}

// ---- entries and reads --------------------------------------------------------------------------------------

bool Feeder::takes_entries() const {
  return is_running() && queued_bytes_ < config_.max_queued_bytes && !policy_.is_due();
}

state::Execution Feeder::apply(const EntryId& id, const Buffer& command, state::Work& work, Callback<> ready) {
  if (!takes_entries()) {
    resume_ = ready;
    return state::Execution::pending;
  }
  work.spend(1);
  fed_ = id.index;
  const Result<state::Command> decoded = state::decode_command(command.view());
  std::shared_ptr<Replies> replies = decoded ? calls_.on_committed(decoded->header.request) : nullptr;
  queue_.add([this, index = id.index, command, replies = std::move(replies)] {
    runner_.apply(index, command.view(), replies.get());
  });
  count(command.size() + kEntryOverheadBytes);
  return state::Execution::done;
}

void Feeder::count(std::size_t bytes) {
  queued_bytes_ += bytes;
  unreported_bytes_ += bytes;
  if (unreported_bytes_ >= config_.max_queued_bytes / kReportsPerQueue) {
    queue_.add([this, done = std::exchange(unreported_bytes_, 0)] {
      threads_.post(Lane::loop, [this, done] {
        queued_bytes_ -= done;
        schedule();
      });
    });
  }
  policy_.on_entry(bytes, status_.saved_bytes, is_on_disk_);
}

void Feeder::run_queries(std::shared_ptr<Queries> queries) {
  queue_.add([this, queries = std::move(queries)] { runner_.read(*queries); });
}

void Feeder::schedule(std::uint64_t) {
  if (is_running() && (resume_ || policy_.is_due()) && !std::exchange(is_scheduled_, true)) {
    loop_.defer(Callback<>::to<&Feeder::advance>(this));
  }
}

void Feeder::advance(std::uint64_t) {
  is_scheduled_ = false;
  if (owner_ == nullptr || !is_running()) {
    return;
  }
  if (policy_.is_due() && (owner_->writable() >= fed_ || QUORATE_INJECTED_BUG(library_saves_ahead_of_log))) {
    policy_.on_save_started();
    served_ = std::exchange(wishes_, {});
    const bool is_copied = is_on_disk_ && !served_.empty();
    queue_.add([this, index = fed_, copy = is_copied ? files_.copy_directory(++copies_) : std::filesystem::path()] {
      runner_.save(index, copy);
    });
  }
  if (resume_ && takes_entries()) {
    std::exchange(resume_, {})();
  }
}

// ---- saving -------------------------------------------------------------------------------------------------

void Feeder::save_soon(Wish wish) {
  if (!is_running()) {
    wish(nullptr);
    return;
  }
  wishes_.push_back(std::move(wish));
  policy_.request_save();
}

SavedState Feeder::last_saved() const { return {.name = {generation_, mark_.index}, .is_on_disk = mark_.is_on_disk}; }

void Feeder::on_state_durable(std::shared_ptr<const SavedState> state) {
  policy_.on_save_finished();
  ++status_.saves;
  status_.saved_bytes = state->size_bytes;
  if (state->name.generation == generation_ && state->name.index > mark_.index && owner_ != nullptr) {
    mark_ = {.index = state->name.index, .is_on_disk = state->is_on_disk};
    owner_->on_state_saved();
  }
  snapshots_.on_saved(state);
  for (Wish& wish : std::exchange(served_, {})) {
    wish(state->is_on_disk && state->copy.empty() ? nullptr : state);
  }
  schedule();
}

LogIndex Feeder::collect(LogIndex durable, env::RecordBatch& batch) {
  if (mark_.index > marked_ && mark_.index <= durable) {
    put_mark(batch, {group_, generation_}, mark_);
    marked_ = mark_.index;
  }
  return marked_;
}

/// A file that cannot be removed does no harm, and the next removal tries again.
void Feeder::on_saved(LogIndex index) {
  if (index > tidied_) {
    tidied_ = index;
    threads_.post(Lane::saving,
                  [this, name = StateName{generation_, index}] { std::ignore = files_.remove_states_before(name); });
  }
}

// ---- a snapshot replaces the state --------------------------------------------------------------------------

void Feeder::adopt_restored() {
  std::tie(generation_, mark_) = snapshots_.take_received();
  marked_ = tidied_ = fed_ = mark_.index;
  policy_.on_state_replaced();
  resume_ = {};
  engine_.on_state_replaced();
  if (opened_ || is_running()) {
    queue_.add([this, from = StateName{generation_, mark_.index}] { runner_.load(from); });
  }
}

/// The job passes the machine's queue first, so the old machine has closed its files.
void Feeder::drop_other_generations() {
  snapshots_.remove_remains(generation_);
  if (generation_ > state::kFirstGeneration) {
    queue_.add([this, last = generation_.previous()] {
      threads_.post(Lane::saving,
                    [this, last] { std::ignore = files_.remove_generations(state::kFirstGeneration, last); });
    });
  }
}

}  // namespace quorate::library
