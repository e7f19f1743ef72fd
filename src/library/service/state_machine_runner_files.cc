// Loads and saves the state machine.

#include <algorithm>
#include <istream>
#include <ostream>
#include <tuple>
#include <utility>
#include <vector>

#include "library/service/state_machine_exceptions.h"
#include "library/service/state_machine_runner.h"
#include "library/service/state_machine_views.h"
#include "library/state/real_files.h"
#include "library/state/stream_format.h"

namespace quorate::library {
namespace {

/// Runs the user's `save` on the file. If it throws and the file has an I/O error, the I/O error is returned, because
/// it may have caused the exception.
Status write_state_machine(BlockWriter& file, const std::function<void(std::ostream&)>& write) {
  std::ostream out(&file);
  prepare_stream(out);
  const Status called = call_state_machine("save", [&] { write(out); });
  QUORATE_TRY(file.status());
  QUORATE_TRY(called);
  return out ? Status() : fail(kStateMachineFailed, "save has left its stream in a failed state");
}

}  // namespace

// ---- loading ------------------------------------------------------------------------------------------------

void StateMachineRunner::start(v1::detail::StateMachineType type, StateName from, bool is_on_disk) {
  type_ = std::move(type);
  is_stopped_ = false;
  if (const Status fits = check_metadata({.is_on_disk = is_on_disk}); !fits && !from.index.is_none()) {
    stop(fits.error());
    return;
  }
  std::ignore = files_.remove_copies();  // left by an earlier incarnation
  load(from);
}

void StateMachineRunner::load(StateName from) {
  if (is_stopped_) {
    return;
  }
  destroy_state_machine();
  journal_.reset();
  metadata_ = {.is_on_disk = type_.is_on_disk};
  reached_ = from;
  std::uint64_t size_bytes = 0;
  // Without a manifest, the state is rebuilt from the whole log. Remove any files of that generation, which may be left
  // over from a snapshot transfer.
  Status loaded = from.index.is_none() ? files_.remove_generations(from.generation, from.generation) : Status();
  if (loaded) {
    loaded = type_.is_on_disk ? open_on_disk(from, size_bytes) : load_in_memory(from, size_bytes);
  }
  if (!loaded) {
    stop(loaded.error(), loaded.error().code == ErrorCode::corrupt ? from.generation : Generation());
    return;
  }
  publish();
  finished_.store(reached_.index.value(), std::memory_order_relaxed);
  reads_->set_state_machine(state_machine_->object());
  workers_.post(Worker::loop, [this, size_bytes] { events_.on_loaded(size_bytes); });
}

Status StateMachineRunner::check_metadata(const Metadata& metadata) const {
  if (metadata.is_on_disk != type_.is_on_disk) {
    return fail(ErrorCode::foreign, metadata.is_on_disk
                                        ? "its state is from an on-disk state machine, not an in-memory one"
                                        : "its state is from an in-memory state machine, not an on-disk one");
  }
  if (metadata.version > type_.version) {
    return fail(kStateMachineFailed, "after index " + std::to_string(metadata.index) + " it needs version " +
                                         std::to_string(metadata.version) +
                                         " of its state machine, and this program has version " +
                                         std::to_string(type_.version));
  }
  return {};
}

Status StateMachineRunner::load_in_memory(StateName from, std::uint64_t& size_bytes) {
  QUORATE_TRY(call_state_machine("the state machine's constructor", [this] { state_machine_ = type_.make({}); }));
  if (from.index.is_none()) {
    return {};
  }
  const Result<std::unique_ptr<BlockReader>> file = files_.open_state(from);
  QUORATE_TRY(file);
  Result<Metadata> metadata = read_metadata(**file);
  QUORATE_TRY(metadata);
  QUORATE_TRY(check_metadata(*metadata));
  metadata_ = std::move(*metadata);
  std::istream in(file->get());
  prepare_stream(in);
  const Status called =
      call_state_machine("at index " + std::to_string(metadata_.index) + ", load", [&] { state_machine_->load(in); });
  QUORATE_TRY((*file)->finish());
  size_bytes = (*file)->size();
  return called;
}

/// Opens an on-disk state machine, and loads the newest metadata that matches the index it reports as committed.
/// Several commits can match, because metadata is also saved when only client sessions have changed.
Status StateMachineRunner::open_on_disk(StateName from, std::uint64_t& size_bytes) {
  const std::filesystem::path directory = files_.state_machine_directory(from.generation);
  if (std::error_code reason; from.index.is_none()) {
    QUORATE_TRY(make_real_directory(directory, files_.config()));
  } else if (!std::filesystem::exists(directory, reason) && !reason) {
    return fail(ErrorCode::corrupt, "the saved state is damaged: '" + directory.string() + "' is missing");
  }
  QUORATE_TRY(call_state_machine("the state machine's constructor", [&] { state_machine_ = type_.make(directory); }));
  QUORATE_TRY(call_state_machine("committed", [this] { committed_index_ = state_machine_->committed(); }));
  size_bytes = measure_files();
  Result<std::optional<Commit>> commit = find_commit(files_, from, committed_index_);
  QUORATE_TRY(commit);
  if (*commit) {
    metadata_ = std::move((*commit)->metadata);
    reached_.index = (*commit)->index;
    QUORATE_TRY(check_metadata(metadata_));
    return files_.remove_states_after(reached_);
  }
  if (from.index.is_none() && committed_index_ == 0) {
    return {};
  }
  return fail(kStateMachineFailed,
              "the files in '" + directory.string() +
                  "' are not those of this member's last commit: committed returned " +
                  std::to_string(committed_index_) +
                  ". They were deleted or replaced, or else commit has not made its index durable. Put the right files "
                  "back, or move that directory aside: the next start reports that it is missing, and the one after "
                  "gets the state from the other members");
}

// ---- saving -------------------------------------------------------------------------------------------------

void StateMachineRunner::save(LogIndex index, bool needs_view) {
  if (is_stopped_) {
    return;
  }
  auto state = std::make_shared<SavedState>(SavedState{
      .name = {reached_.generation, index}, .command_index = metadata_.index, .is_on_disk = type_.is_on_disk});
  // The state may be ahead of the replica: during a recovery, or if an on-disk state machine has restarted. It then has
  // that later index. A leader cannot wait for its replica: it may need a follower's snapshot to commit anything.
  state->name.index = std::max(index, reached_.index);
  const Status saved =
      type_.is_on_disk ? commit_on_disk(std::move(state), needs_view) : save_in_memory(std::move(state));
  metadata_.sessions.forget_changes();
  if (!saved) {
    stop_after_failed_save(saved.error());
  }
}

void StateMachineRunner::stop_after_failed_save(const Error& reason) {
  std::ignore = files_.remove_unfinished_state(reached_.generation);
  stop({reason.code, "at index " + std::to_string(metadata_.index) + ", " + reason.text});
}

/// Saves an in-memory state machine to a file. Commands are blocked only during the user's save() or freeze(). The
/// remaining work, including the final sync, runs on the saving worker.
Status StateMachineRunner::save_in_memory(std::shared_ptr<SavedState> state) {
  std::function<void(std::ostream&)> frozen;
  QUORATE_TRY(call_state_machine("freeze", [&] { frozen = state_machine_->freeze(); }));
  Result<std::unique_ptr<BlockWriter>> file = files_.begin_state(state->name.generation);
  QUORATE_TRY(file);
  (*file)->write(encode_metadata(metadata_));
  if (!frozen) {
    QUORATE_TRY(write_state_machine(**file, [this](std::ostream& out) { state_machine_->save(out); }));
  }
  workers_.post(Worker::saving, [this, state, file = std::move(*file), frozen = std::move(frozen),
                                 state_machine = state_machine_]() mutable {
    Status saved = frozen ? write_state_machine(*file, frozen) : Status();
    if (saved) {
      saved = files_.finish_state(*file, state->name);
    }
    state->size_bytes = file->size();
    if (saved) {
      workers_.post(Worker::loop, [this, state] { events_.on_state_durable(state); });
    } else {
      std::ignore = files_.remove_unfinished_state(state->name.generation);
    }
    // The user's objects are destroyed on the apply worker.
    workers_.post(
        worker_, [this, saved, state, frozen = std::move(frozen), state_machine = std::move(state_machine)]() mutable {
          frozen = nullptr;
          state_machine.reset();
          if (!saved) {
            stop({saved.error().code, "at index " + std::to_string(state->command_index) + ", " + saved.error().text});
          }
        });
  });
  return {};
}

Status StateMachineRunner::commit(StateName name) {
  QUORATE_TRY(journal_.write(name, metadata_));
  metadata_.sessions.forget_changes();
  if (std::exchange(committed_index_, metadata_.index) != metadata_.index) {
    QUORATE_TRY(call_state_machine("commit", [this] { state_machine_->commit(committed_index_); }));
  }
  return {};
}

std::uint64_t StateMachineRunner::measure_files() {
  reported_growth_bytes_ = 0;
  return growth_.restart(files_.state_machine_directory(reached_.generation), committed_index_);
}

Status StateMachineRunner::commit_on_disk(std::shared_ptr<SavedState> state, bool needs_view) {
  QUORATE_TRY(commit(state->name));
  if (needs_view) {
    state->view = make_view();
    state->metadata = encode_metadata(metadata_);
  }
  state->size_bytes = measure_files();
  workers_.post(Worker::loop, [this, state] { events_.on_state_durable(state); });
  return {};
}

/// No manifest names this commit. A start finds it all the same, like a requested one that a crash has interrupted.
void StateMachineRunner::commit_if_grown() {
  const std::uint64_t growth_bytes = growth_.growth_bytes(metadata_.index);
  if (growth_bytes >= reported_growth_bytes_ + max_growth_bytes_) {
    const std::uint64_t more_bytes = growth_bytes - std::exchange(reported_growth_bytes_, growth_bytes);
    workers_.post(Worker::loop, [this, more_bytes] { events_.on_files_grown(more_bytes); });
  }
  if (growth_bytes < max_growth_bytes_ || reached_.index.value() > durable_.load(std::memory_order_acquire)) {
    return;
  }
  if (const Status committed = commit(reached_); committed) {
    measure_files();
  } else {
    stop_after_failed_save(committed.error());
  }
}

Result<std::shared_ptr<FileView>> StateMachineRunner::make_view() {
  if (!type_.has_frozen_views) {
    return copied_view_of(*state_machine_, files_.copy_directory(++copies_), files_.config());
  }
  const auto stop_later = [this](const Error& reason) {  // stop() would close the view that is being closed
    if (!is_stopped_) {
      workers_.post(worker_, [this, reason] { stop(reason); });
    }
  };
  Result<std::shared_ptr<FileView>> view =
      frozen_view_of(*state_machine_, files_.state_machine_directory(reached_.generation), files_.config(), stop_later);
  if (view) {
    std::erase_if(frozen_views_, [](const std::shared_ptr<FileView>& earlier) { return earlier->is_closed(); });
    frozen_views_.push_back(*view);
  }
  return view;
}

}  // namespace quorate::library
