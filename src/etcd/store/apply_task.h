#pragma once
// A command while it is executed, with its reply. Owned by the store.

#include "etcd/store/store.h"
#include "etcd/wire/request.h"

namespace quorate::etcd::store {

struct ApplyTask {
  EntryId id;
  Buffer bytes;  ///< `command` points into them
  Command command;
  bool wants_reply = false;
  Reply reply;
  Callback<> ready{};  ///< see StateMachine::apply()

  [[nodiscard]] CommandKind kind() const { return static_cast<CommandKind>(command.header.kind); }
  /// Ends the command, which must not have changed anything.
  group::WorkStatus fail(Failure failure) {
    reply.failure = failure;
    return group::WorkStatus::done;
  }
};

}  // namespace quorate::etcd::store
