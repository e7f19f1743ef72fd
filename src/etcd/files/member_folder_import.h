#pragma once
// At startup, imports the `member` folder that `etcdutl snapshot restore` has put into the data directory. It also
// imports the folder of a stopped etcd, if that etcd was its cluster's only member.
//
// Invariants:
//   1. A node never silently ignores etcd data in its directory. It imports the data, or reports why it cannot.
//   2. If the node refuses to start, the directory is unchanged.
//   3. The data is imported once. After a crash at any step, the next start finishes or restarts the import.
//   4. None of the operator's files are deleted. Old data and etcd's files are set aside, each on its own disk.
//   5. At every step, etcd either finds all its files or refuses to start (server/data/etcd_fence.h).
// Blocking. docs/internals/formats/data_directory.md lists the steps.

#include <string>

#include "base/result.h"
#include "etcd/files/move_aside.h"
#include "server/config/options.h"
#include "server/logging/event_log.h"

namespace quorate::etcd {

/// True if the directory contains etcd data, or if a previous start was interrupted while importing such data.
[[nodiscard]] bool has_restored_folder(const std::string& data_dir);

/// Fails where take_over_restored_folder() would refuse the etcd data. Changes nothing.
[[nodiscard]] Status check_restored_folder(const server::MemberOptions& options);

/// Imports the etcd data in the data directory, if there is any. Must be called before the directory is opened.
/// `options` must have their defaults filled in.
[[nodiscard]] Status take_over_restored_folder(const server::MemberOptions& options, const OtherServices& others,
                                               server::EventLog& log);

}  // namespace quorate::etcd
