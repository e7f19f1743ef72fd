#pragma once
// Downloads a node's state as an etcd snapshot file with Maintenance.Snapshot, for `quorate snapshot save`.

#include <memory>
#include <string>

#include "base/result.h"
#include "env/record_store.h"
#include "etcd/files/snapshot_file.h"
#include "net/client/rpc_client.h"

namespace quorate {

/// A connection on which a frozen member fails a call within seconds.
[[nodiscard]] Result<std::unique_ptr<client::RpcClient>> connect_for_snapshot(const client::Endpoint& endpoint);

/// Downloads the member's state, which may be stale. The download is renamed to `path`, replacing any existing file,
/// only when it is complete, durable and verified.
[[nodiscard]] Result<etcd::SnapshotStatus> save_snapshot(const std::string& path, client::RpcClient& member);

/// Likewise, for the chunks of an etcd::backup::FileCursor. `is_interrupted` is asked after each.
[[nodiscard]] Result<etcd::SnapshotStatus> save_snapshot(const std::string& path, env::RecordCursor& chunks,
                                                         bool (*is_interrupted)());

}  // namespace quorate
