#include "library/c/state_machine.h"

#include <algorithm>
#include <chrono>
#include <stdexcept>
#include <utility>

struct quorate_io {
  std::istream* in = nullptr;               // in `load`
  std::ostream* out = nullptr;              // in `save`
  quorate::v1::FrozenView* view = nullptr;  // in `freeze_files`
  std::string reply;
  bool has_failed = false;
  std::string message;
};

namespace quorate::library::c {
namespace {

std::optional<std::string> failure_of(bool returned, const quorate_io& io) {
  if (returned && !io.has_failed) return std::nullopt;
  return io.message.empty() ? "the function has failed" : io.message;
}

/// Calls one of the user's functions, and returns its reply or throws.
template <class Function, class... Arguments>
std::string call_c(quorate_io io, Function function, Arguments... arguments) {
  if (const auto failure = failure_of(function(arguments..., &io), io)) throw std::runtime_error(*failure);
  return std::move(io.reply);
}

bool is_on_disk(const quorate_state_machine& functions) { return functions.commit != nullptr; }

thread_local const quorate_state_machine* submitting_to = nullptr;

std::string check_command(std::string_view command) {
  quorate_io io;
  return failure_of(submitting_to->check(submitting_to->context, command.data(), command.size(), &io), io).value_or("");
}

bool can_copy_files(const quorate_state_machine& functions) { return functions.copy_to || functions.freeze_files; }

bool is_only_on_disk(const quorate_state_machine& functions) {
  const bool uses_streams = functions.save || functions.load || functions.freeze;
  return functions.committed && can_copy_files(functions) && !uses_streams;
}

bool is_only_in_memory(const quorate_state_machine& functions) {
  const bool uses_files = functions.committed || can_copy_files(functions);
  return functions.save && functions.load && !uses_files;
}

}  // namespace

v1::Result<void> StateMachine::validate(const quorate_state_machine& functions) {
  const bool has_required_functions = functions.create && functions.destroy && functions.apply;
  const bool has_one_kind = is_on_disk(functions) ? is_only_on_disk(functions) : is_only_in_memory(functions);
  if (has_required_functions && has_one_kind) return {};
  return v1::Error{v1::ErrorCode::refused,
                   "a state machine needs create, destroy and apply, and either save and load, or commit, committed "
                   "and copy_to or freeze_files"};
}

void StateMachine::prepare_check(const quorate_state_machine& functions) { submitting_to = &functions; }

StateMachine::StateMachine(const quorate_state_machine& functions, const v1::Path& directory) : functions_(functions) {
  void* state = nullptr;
  call_c({}, functions_.create, functions_.context, is_on_disk(functions_) ? directory.c_str() : nullptr, &state);
  state_.reset(state, functions_.destroy);
}

std::string StateMachine::query(std::string_view query) const {
  if (functions_.query == nullptr) throw std::runtime_error("the state machine has no query function");
  return call_c({}, functions_.query, state_.get(), query.data(), query.size());
}

std::string StateMachine::apply(const v1::Step& step, std::string_view command) {
  const auto time = std::chrono::duration_cast<std::chrono::milliseconds>(step.time.time_since_epoch());
  const quorate_step converted{step.index, time.count(), step.random, step.version};
  return call_c({}, functions_.apply, state_.get(), &converted, command.data(), command.size());
}

std::uint64_t StateMachine::replica_digest() {
  std::uint64_t digest = 0;
  call_c({}, functions_.replica_digest, state_.get(), &digest);
  return digest;
}

void StateMachine::save(std::ostream& out) { call_c({.out = &out}, functions_.save, state_.get()); }

std::function<void(std::ostream&)> StateMachine::freeze() {
  if (functions_.freeze == nullptr) return nullptr;
  void* copy = nullptr;
  call_c({}, functions_.freeze, state_.get(), &copy);
  return [write = functions_.save, owned = std::shared_ptr<void>(copy, functions_.destroy)](std::ostream& out) {
    call_c({.out = &out}, write, owned.get());
  };
}

void StateMachine::load(std::istream& in) { call_c({.in = &in}, functions_.load, state_.get()); }

void StateMachine::commit(std::uint64_t index) { call_c({}, functions_.commit, state_.get(), index); }

std::uint64_t StateMachine::committed() {
  std::uint64_t index = 0;
  call_c({}, functions_.committed, state_.get(), &index);
  return index;
}

void StateMachine::copy_to(const v1::Path& directory) {
  call_c({}, functions_.copy_to, state_.get(), directory.c_str());
}

v1::FrozenView StateMachine::freeze_files() {
  v1::FrozenView frozen;
  void* view = nullptr;
  quorate_io io{.view = &frozen};
  const bool has_returned = functions_.freeze_files(state_.get(), &view, &io);
  if (has_returned && functions_.release_view != nullptr) {
    frozen.release = std::bind_front(functions_.release_view, view);
  }
  if (const auto failure = failure_of(has_returned, io)) {
    if (frozen.release) frozen.release();
    throw std::runtime_error(*failure);
  }
  for (v1::FrozenFile& file : frozen.files) {
    if (const auto read = functions_.read_view; read != nullptr) {
      file.read = [read, view, path = file.path](std::uint64_t offset, char* into, std::size_t size) {
        call_c({}, read, view, path.c_str(), offset, static_cast<void*>(into), size);
      };
    }
  }
  return frozen;
}

// The streams catch the exceptions of their buffers.
extern "C" {

bool quorate_io_write(quorate_io* io, const void* data, size_t size) try {
  const std::string_view bytes(static_cast<const char*>(data), size);
  if (io->out == nullptr) {
    io->reply += bytes;
  } else if (!(*io->out << bytes)) {
    io->has_failed = true;
  }
  return !io->has_failed;
} catch (const std::exception& exception) {
  return quorate_io_fail(io, exception.what());
}

bool quorate_io_add_file(quorate_io* io, const char* path, uint64_t size) try {
  if (io->view == nullptr) return quorate_io_fail(io, "quorate_io_add_file works only in freeze_files");
  io->view->files.push_back({path, size});
  return !io->has_failed;
} catch (const std::exception& exception) {
  return quorate_io_fail(io, exception.what());
}

size_t quorate_io_read(quorate_io* io, void* data, size_t size) {
  if (io->in == nullptr) return 0;
  return static_cast<size_t>(io->in->read(static_cast<char*>(data), static_cast<std::streamsize>(size)).gcount());
}

bool quorate_io_fail(quorate_io* io, const char* message) try {
  io->has_failed = true;
  io->message = message;
  return false;
} catch (const std::exception&) {
  return false;
}

}  // extern "C"
}  // namespace quorate::library::c

namespace quorate::v1::detail {

template <>
StateMachineType state_machine_type<library::c::StateMachine>(quorate_state_machine functions) {
  StateMachineType type;
  type.is_on_disk = library::c::is_on_disk(functions);
  type.has_own_thread = functions.own_thread == nullptr ? type.is_on_disk : *functions.own_thread;
  type.has_replica_digest = functions.replica_digest != nullptr;
  type.has_frozen_views = functions.freeze_files != nullptr;
  type.has_concurrent_reads = functions.concurrent_reads;
  type.version = std::max<std::uint32_t>(functions.version, 1);
  type.check = functions.check == nullptr ? nullptr : library::c::check_command;
  type.make = [functions](const Path& directory) {
    return std::make_unique<library::c::StateMachine>(functions, directory);
  };
  return type;
}

}  // namespace quorate::v1::detail
