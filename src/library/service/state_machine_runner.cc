// Applies commands and runs reads. Loading and saving are in state_machine_runner_files.cc.

#include "library/service/state_machine_runner.h"

#include <algorithm>
#include <chrono>
#include <utility>

#include "base/hash.h"
#include "group/state_machine/command.h"
#include "library/service/state_machine_exceptions.h"
#include "library/state/group_number.h"

namespace quorate::library {

void StateMachineRunner::apply(LogIndex index, ByteView entry, Replies* replies) {
  if (type_.is_on_disk && !is_stopped_) {
    commit_if_grown();
  }
  if (is_stopped_ || index <= reached_.index) {
    return;
  }
  reached_.index = index;
  const auto stop_as_too_old = [this, index] {
    stop({ErrorCode::newer_format, "log entry " + std::to_string(index.value()) + " needs a newer version of Quorate"});
  };
  const Result<group::Command> command = group::decode_command(entry);
  if (!command || command->header.kind != kOperationsKind) {
    stop_as_too_old();
    return;
  }
  const auto time_ms = static_cast<std::uint64_t>(std::max<std::int64_t>(command->header.time.unix_ms, 0));
  metadata_.time_ms = std::max(metadata_.time_ms, time_ms);
  metadata_.sessions.expire(metadata_.time_ms);
  Hasher random;
  random.add(command->header.decided);
  codec::Reader in(command->request);
  for (std::size_t position = 0; !in.at_end(); ++position) {
    const std::optional<Operation> operation = read_operation(in);
    if (!operation) {
      stop_as_too_old();
      return;
    }
    if (files_.is_cancelled()) {
      stop({kStateMachineFailed, "the node has stopped"});
      return;
    }
    random.add(std::uint64_t{position});
    std::optional<v1::Result<std::string>> result = apply_operation(*operation, random.value());
    if (!result) {
      return;
    }
    publish();
    if (Done<std::string> done = replies == nullptr ? nullptr : replies->take(position)) {
      if (!*result && result->error().code == v1::ErrorCode::not_done && replies->has_other_attempts) {
        result = v1::Error{v1::ErrorCode::unknown, result->error().text};
      }
      done(std::move(*result));
    }
  }
  finished_.store(index.value(), std::memory_order_relaxed);
}

std::optional<v1::Result<std::string>> StateMachineRunner::apply_operation(const Operation& operation,
                                                                           std::uint64_t random) {
  switch (operation.kind) {
    case Operation::Kind::command: return run_command(operation.command, random);
    case Operation::Kind::command_once:
    case Operation::Kind::command_after: return apply_once(operation, random);
    case Operation::Kind::open_session: {
      codec::Writer id;
      id.u64(metadata_.sessions.open(random, operation.number, metadata_.time_ms));
      return id.take();
    }
    case Operation::Kind::close_session: metadata_.sessions.close(operation.session); break;
    case Operation::Kind::raise_version:
      metadata_.version = std::max(metadata_.version, static_cast<std::uint32_t>(operation.number));
      if (const Status fits = check_metadata(metadata_); !fits) {
        stop(fits.error());
        return std::nullopt;
      }
  }
  return std::string();
}

std::optional<v1::Result<std::string>> StateMachineRunner::apply_once(const Operation& operation,
                                                                      std::uint64_t random) {
  using Known = Sessions::Known;
  const Known known =
      metadata_.sessions.look_up(operation.session, operation.number, metadata_.time_ms, operation.after);
  if (known.kind == Known::Kind::completed) {
    return *known.reply;
  }
  if (known.kind == Known::Kind::too_early) {
    return v1::Error{v1::ErrorCode::not_done,
                     "number " + std::to_string(operation.after) + " of session " + std::to_string(operation.session) +
                         " has failed; retry the failed commands in order, or open a new session"};
  }
  if (known.kind != Known::Kind::is_new) {
    return v1::Error{v1::ErrorCode::session_expired,
                     "session " + std::to_string(operation.session) +
                         (known.kind == Known::Kind::no_session
                              ? " has ended, or was never opened"
                              : " has forgotten number " + std::to_string(operation.number) + ": it remembers only " +
                                    std::to_string(Sessions::kWindow) + " numbers up to its highest")};
  }
  std::optional<std::string> reply = run_command(operation.command, random);
  if (reply) {
    metadata_.sessions.remember(operation.session, operation.number, *reply);
  }
  return reply;
}

std::optional<std::string> StateMachineRunner::run_command(ByteView command, std::uint64_t random) {
  const v1::Step step{.index = metadata_.index + 1,
                      .time = decltype(v1::Step::time)(std::chrono::milliseconds(metadata_.time_ms)),
                      .random = random,
                      .version = metadata_.version};
  std::string reply;
  if (const Status called = call_state_machine("apply", [&] { reply = state_machine_->apply(step, command); });
      !called) {
    stop({kStateMachineFailed, "at index " + std::to_string(step.index) + ", " + called.error().text});
    return std::nullopt;
  }
  metadata_.index = step.index;
  return reply;
}

void StateMachineRunner::read(const std::shared_ptr<Queries>& queries) {
  for (std::size_t position = 0; position < queries->size() && !is_stopped_; ++position) {
    if (type_.has_concurrent_reads) {
      workers_.post(Worker::read, [reads = reads_, queries] { reads->run_next(*queries); });
    } else if (const std::unique_ptr<v1::detail::Query> query = queries->take(position)) {
      run_query(*query, state_machine_->object());
    }
  }
}

std::optional<std::uint64_t> StateMachineRunner::digest_at(LogIndex index) {
  if (is_stopped_ || reached_.index > index || type_.version != metadata_.version) {
    return std::nullopt;
  }
  std::optional<std::uint64_t> digest;
  if (const Status called = call_state_machine("replica_digest", [&] { digest = state_machine_->replica_digest(); });
      !called) {
    stop(called.error());
  }
  return digest;
}

void StateMachineRunner::publish() {
  applied_.store(metadata_.index, std::memory_order_relaxed);
  version_.store(metadata_.version, std::memory_order_relaxed);
}

void StateMachineRunner::destroy_state_machine() {
  reads_->set_state_machine(nullptr);
  for (const std::shared_ptr<FileView>& view : std::exchange(frozen_views_, {})) {
    view->close("the state machine was replaced or has stopped");
  }
  state_machine_.reset();
}

void StateMachineRunner::stop(const Error& reason, Generation damaged) {
  if (std::exchange(is_stopped_, true)) {
    return;
  }
  destroy_state_machine();
  v1::ErrorCode code = v1::ErrorCode::io;
  if (reason.code == kStateMachineFailed) {
    code = v1::ErrorCode::stopped;
  } else if (reason.code == ErrorCode::foreign) {
    code = v1::ErrorCode::refused;
  }
  v1::Error error{code, group_text(group_) + " has stopped on this member: " + reason.text};
  if (!damaged.is_none()) {
    error.text += "; open the node again, and it gets the state from its log or from the other members";
  }
  workers_.post(Worker::loop, [this, error = std::move(error), cause = reason.code, damaged] {
    events_.on_state_machine_stopped(error, cause, damaged);
  });
}

}  // namespace quorate::library
