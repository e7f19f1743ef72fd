#pragma once
// etcd's tools remove the folder `member` to make a member start without data. Our data is beside that folder, so the
// next start sets it aside.
//
// Invariants:
//   1. Only a folder that the last start has recorded counts as removed (posix::DataDirectory::has_lost_marker()).
//   2. Nothing is deleted, and a refusal changes nothing.
//   3. The identity moves first. So no program starts with a part of the data, and the next start finishes the work.
// Blocking. docs/internals/formats/data_directory.md has the steps.

#include "base/result.h"
#include "etcd/files/move_aside.h"
#include "server/config/options.h"
#include "server/logging/event_log.h"

namespace quorate::etcd {

/// Call it before the data directory is opened. Refuses if there is data of another service.
[[nodiscard]] Status set_aside_if_removed(const server::MemberOptions& options, const OtherServices& others, server::EventLog& log);

}  // namespace quorate::etcd
