#pragma once
// The command that is being applied, and its reply. Owned by the store.

#include "etcd/store/store.h"
#include "etcd/wire/request.h"

namespace quorate::etcd::store {

struct ApplyTask {
  EntryId id;
  Buffer bytes;  ///< `command` points into this buffer
  Command command;
  bool wants_reply = false;
  Reply reply;
  Callback<> ready{};  ///< called when the records that a pending command needs have arrived; see StateMachine::apply()

  [[nodiscard]] CommandKind kind() const { return static_cast<CommandKind>(command.header.kind); }
  /// Fails the command. It must not have changed anything yet.
  group::WorkStatus fail(Failure failure) {
    reply.failure = failure;
    return group::WorkStatus::done;
  }
};

}  // namespace quorate::etcd::store
