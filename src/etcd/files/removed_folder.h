#pragma once
// etcd's tools remove the `member` folder to make a member start without data. Quorate's data is next to that folder,
// so the next start sets it aside.
//
// Invariants:
//   1. The folder counts as removed only if the previous start recorded it (posix::DataDirectory::has_lost_marker()).
//   2. Nothing is deleted, and a refusal changes nothing.
//   3. The identity moves first. So no program starts with partial data, and the next start finishes the work.
// Blocking. docs/internals/formats/data_directory.md lists the steps.

#include "base/result.h"
#include "etcd/files/move_aside.h"
#include "server/config/options.h"
#include "server/logging/event_log.h"

namespace quorate::etcd {

/// Must be called before the data directory is opened. Fails if the directory holds another service's data.
[[nodiscard]] Status set_aside_if_removed(const server::MemberOptions& options, const OtherServices& others,
                                          server::EventLog& log);

}  // namespace quorate::etcd
