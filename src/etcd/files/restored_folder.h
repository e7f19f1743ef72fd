#pragma once
// At startup, takes over the `member` folder that `etcdutl snapshot restore` has put into the data directory. It also
// takes over the folder of a stopped etcd, if that was the cluster's only member.
//
// Invariants:
//   1. A node never starts and ignores etcd data in its directory. It takes the data over, or reports why it cannot.
//   2. A refusal changes nothing.
//   3. The data is taken over once. After a crash at any step, the next start finishes or restarts the work.
//   4. None of the operator's files are deleted. Old data and etcd's files are set aside, each on its own disk.
// Blocking. docs/internals/formats/data_directory.md lists the steps.

#include <string>

#include "base/result.h"
#include "etcd/files/move_aside.h"
#include "server/config/options.h"
#include "server/logging/event_log.h"

namespace quorate::etcd {

/// True if the directory contains etcd data, or if a previous start was interrupted while taking such data over.
[[nodiscard]] bool has_restored_folder(const std::string& data_dir);

/// Must be called before the data directory is opened. Does nothing if it has no etcd data. `options` must have their
/// defaults filled in.
[[nodiscard]] Status take_over_restored_folder(const server::MemberOptions& options, const OtherServices& others,
                                               server::EventLog& log);

}  // namespace quorate::etcd
