// Loads and saves the state machine.

#include <algorithm>
#include <istream>
#include <ostream>
#include <tuple>
#include <utility>
#include <vector>

#include "library/service/state_machine_exceptions.h"
#include "library/service/state_machine_runner.h"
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

Result<Metadata> read_state_metadata(GroupFiles& files, StateName name) {
  const Result<std::unique_ptr<BlockReader>> file = files.open_state(name);
  QUORATE_TRY(file);
  return read_metadata(**file);
}

}  // namespace

// ---- loading ------------------------------------------------------------------------------------------------

void StateMachineRunner::start(v1::detail::StateMachineType type, StateName from) {
  type_ = std::move(type);
  is_stopped_ = false;
  std::ignore = files_.remove_copies();  // left by an earlier incarnation
  load(from);
}

void StateMachineRunner::load(StateName from) {
  if (is_stopped_) {
    return;
  }
  state_machine_.reset();
  metadata_ = {.is_on_disk = type_.is_on_disk};
  reached_ = from;
  std::uint64_t size_bytes = 0;
  // Without a manifest, the state is rebuilt from the whole log. Remove any files of that generation, which may be left
  // over from a snapshot transfer.
  Status loaded = from.index.is_none() ? files_.remove_generations(from.generation, from.generation) : Status();
  if (loaded) {
    loaded = type_.is_on_disk ? open_on_disk(from) : load_in_memory(from, size_bytes);
  }
  if (!loaded) {
    stop(loaded.error(), loaded.error().code == ErrorCode::corrupt ? from.generation : Generation());
    return;
  }
  publish();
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

/// Opens an on-disk state machine, and loads the newest state file that matches the index it reports as committed.
/// Several files can match, because a file is also saved when only client sessions have changed.
Status StateMachineRunner::open_on_disk(StateName from) {
  const std::filesystem::path directory = files_.state_machine_directory(from.generation);
  if (std::error_code reason; from.index.is_none()) {
    QUORATE_TRY(make_real_directory(directory, files_.config()));
  } else if (!std::filesystem::exists(directory, reason) && !reason) {
    const Result<Metadata> marked = read_state_metadata(files_, from);
    if (marked) {
      QUORATE_TRY(check_metadata(*marked));
    }
    return fail(ErrorCode::corrupt, "the saved state is damaged: '" + directory.string() + "' is missing");
  }
  QUORATE_TRY(call_state_machine("the state machine's constructor", [&] { state_machine_ = type_.make(directory); }));
  QUORATE_TRY(call_state_machine("committed", [this] { committed_index_ = state_machine_->committed(); }));
  Result<std::vector<LogIndex>> indexes = files_.saved_indexes(from.generation);
  QUORATE_TRY(indexes);
  std::erase_if(*indexes, [from](LogIndex index) { return index <= from.index; });
  indexes->push_back(from.index);
  Status failure;
  for (const LogIndex index : *indexes) {
    Result<Metadata> metadata = index.is_none() ? metadata_ : read_state_metadata(files_, {from.generation, index});
    if (!metadata) {
      failure = std::unexpected(metadata.error());
    } else if (metadata->index == committed_index_) {
      metadata_ = std::move(*metadata);
      reached_.index = index;
      return check_metadata(metadata_);
    }
  }
  QUORATE_TRY(failure);
  return fail(kStateMachineFailed,
              "committed returned " + std::to_string(committed_index_) +
                  ", which is not the index of the last commit; commit must make that index durable");
}

// ---- saving -------------------------------------------------------------------------------------------------

void StateMachineRunner::save(LogIndex index, const std::filesystem::path& copy) {
  if (is_stopped_) {
    return;
  }
  auto state = std::make_shared<SavedState>(SavedState{
      .name = {reached_.generation, index}, .command_index = metadata_.index, .is_on_disk = type_.is_on_disk});
  // The state may be ahead of the replica: during a recovery, or if an on-disk state machine has restarted. It then has
  // that later index. A leader cannot wait for its replica: it may need a follower's snapshot to commit anything.
  state->name.index = std::max(index, reached_.index);
  const Status saved = type_.is_on_disk ? commit_on_disk(std::move(state), copy) : save_in_memory(std::move(state));
  if (!saved) {
    stop({saved.error().code, "at index " + std::to_string(metadata_.index) + ", " + saved.error().text});
  }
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

Status StateMachineRunner::commit_on_disk(std::shared_ptr<SavedState> state, const std::filesystem::path& copy) {
  std::string metadata = encode_metadata(metadata_);
  const Result<std::unique_ptr<BlockWriter>> file = files_.begin_state(state->name.generation);
  QUORATE_TRY(file);
  (*file)->write(metadata);
  QUORATE_TRY(files_.finish_state(**file, state->name));
  state->size_bytes = (*file)->size();
  if (std::exchange(committed_index_, metadata_.index) != metadata_.index) {
    QUORATE_TRY(call_state_machine("commit", [this] { state_machine_->commit(committed_index_); }));
  }
  if (!copy.empty()) {
    QUORATE_TRY(remove_real(copy));
    QUORATE_TRY(make_real_directory(copy, files_.config()));
    QUORATE_TRY(call_state_machine("copy_to", [&] { state_machine_->copy_to(copy); }));
    state->copy = copy;
    state->metadata = std::move(metadata);
  }
  workers_.post(Worker::loop, [this, state] { events_.on_state_durable(state); });
  return {};
}

}  // namespace quorate::library
