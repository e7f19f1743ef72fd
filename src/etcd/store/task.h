#pragma once
// A command while it is executed, with its reply. Owned by the store.

#include "etcd/store/store.h"
#include "etcd/wire/request.h"

namespace quorate::kv {

struct Task {
  EntryId id;
  Buffer bytes;  ///< `command` points into them
  Command command;
  bool wants_reply = false;
  Reply reply;
  Callback<> ready{};  ///< see StateMachine::apply()

  [[nodiscard]] CommandKind kind() const { return static_cast<CommandKind>(command.header.kind); }
  /// Ends the command, which must not have changed anything.
  state::Execution fail(Failure failure) {
    reply.failure = failure;
    return state::Execution::done;
  }
};

}  // namespace quorate::kv
