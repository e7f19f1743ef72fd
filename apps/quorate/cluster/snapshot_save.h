#pragma once
// Downloads a node's state as an etcd snapshot file with Maintenance.Snapshot, for `quorate snapshot save`.

#include <string>
#include <vector>

#include "base/result.h"
#include "env/record_store.h"
#include "etcd/files/snapshot_file.h"
#include "net/client/tcp_connect.h"

namespace quorate {

/// Downloads a snapshot from the first endpoint that accepts a connection. The download is renamed to `path`, replacing
/// any existing file, only when it is complete, durable and verified.
[[nodiscard]] Result<etcd::SnapshotStatus> save_snapshot(const std::string& path,
                                                         const std::vector<client::Endpoint>& endpoints);

/// Likewise, for the chunks of an etcd::backup::FileCursor. `is_interrupted` is asked after each.
[[nodiscard]] Result<etcd::SnapshotStatus> save_snapshot(const std::string& path, env::RecordCursor& chunks,
                                                         bool (*is_interrupted)());

}  // namespace quorate
