#pragma once
// etcd's tools remove the `member` folder to make a member start without data. Quorate keeps its data next to that
// folder rather than in it, so the next start detects the removal and moves the data aside.
//
// Invariants:
//   1. The folder counts as removed only if the previous start recorded that it existed
//      (posix::DataDirectory::has_lost_marker()).
//   2. Nothing is deleted. If the node refuses to start, the directory is unchanged.
//   3. The `identity` file is moved first. So after a crash, no program starts with partial data, and the next start
//      finishes the move.
// Blocking. docs/internals/formats/data_directory.md lists the steps.

#include "base/result.h"
#include "etcd/files/move_aside.h"
#include "server/config/options.h"
#include "server/logging/event_log.h"

namespace quorate::etcd {

/// Moves the node's data aside if the `member` folder was deleted, which is how etcd's tools reset a member. Must be
/// called before the data directory is opened. Fails if the directory holds another service's data.
[[nodiscard]] Status set_aside_if_removed(const server::MemberOptions& options, const OtherServices& others,
                                          server::EventLog& log);

}  // namespace quorate::etcd
