#pragma once
// --skip-entry: replaces committed commands by no-ops (docs/internals/design/recovery.md#skipping-an-entry).
//
// Invariant: members with the same cluster id have skipped the same entries, and none has stored their effects.
// Blocking; used before the node starts.

#include "node/node.h"
#include "server/process/node_resources.h"

namespace quorate::server {

/// True if the directory belongs to the cluster that `skip` names, or if that skip was interrupted.
[[nodiscard]] bool is_due(const EntrySkip& skip, const posix::DataDirectory& directory);
/// Fails unless the stored state of `node`, which is open but not started, ends before the entries.
[[nodiscard]] Status check_skip(const EntrySkip& skip, node::Node& node);
/// Saves the commands in a file, replaces them, and changes the cluster id. The node must be closed.
[[nodiscard]] Status skip_entries(const EntrySkip& skip, posix::DataDirectory& directory, EventLog& events);

}  // namespace quorate::server
