#pragma once
// Takes over the folder `member` that `etcdutl snapshot restore` has put into a data directory, when a node starts.
// Also that of an etcd which has run, if it was the only member.
//
// Invariants:
//   1. A node never starts while etcd's data waits in its directory. It takes the data over, or says why it cannot.
//   2. A refusal changes nothing.
//   3. The data is taken over once. After a crash at any step, the next start finishes the work or begins it again.
//   4. No file of the operator is deleted. Old data and etcd's files are set aside, each on its own disk.
// Blocking. docs/internals/formats/data_directory.md has the steps.

#include <string>

#include "base/result.h"
#include "etcd/files/move_aside.h"
#include "server/config/options.h"
#include "server/logging/event_log.h"

namespace quorate::etcd {

/// True if the directory has data of etcd, or if a start was interrupted while it took such data over.
[[nodiscard]] bool has_restored_folder(const std::string& data_dir);

/// Call it before the data directory is opened. Does nothing if it has no etcd data. `options` must have their defaults
/// filled in.
[[nodiscard]] Status take_over_restored_folder(const server::MemberOptions& options, const OtherServices& others,
                                               server::EventLog& log);

}  // namespace quorate::etcd
