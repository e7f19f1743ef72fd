#pragma once
// The rules that take locks: prewrite, with its commit in one phase, and pessimistic locks. See rules.h.
//
// Pure functions. After an error, the caller drops the workspace.

#include "ranges/mvcc/history.h"
#include "ranges/mvcc/reply.h"
#include "ranges/mvcc/workspace.h"

namespace quorate::ranges::mvcc {

[[nodiscard]] Reply take_locks(const Prewrite& prewrite, Workspace& workspace, const History& history);
[[nodiscard]] Reply take_locks(const LockKeys& request, Workspace& workspace, const History& history);

}  // namespace quorate::ranges::mvcc
