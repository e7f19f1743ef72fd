#pragma once
// Backs up and restores TiKV's key spaces. A record's value is the expiry time and the user's value. Blocking.

#include <string>
#include <vector>

#include "env/record_store.h"
#include "node/archive/catalog.h"
#include "range/backup_sink.h"
#include "range/client.h"
#include "server/members/new_member.h"

namespace quorate::backup_cli {

/// Saves the client's key space. With a `parent`, stores only the keys that differ from it; an empty record is a
/// deletion.
[[nodiscard]] Result<archive::Part> save_key_space(range_cli::RangeClient& client, range_cli::ClusterTime time,
                                                   archive::ObjectStore& store, const archive::Part& part,
                                                   const archive::Part* parent);

/// Writes the member's share of the keys with `prefix`, and returns its groups. The first is the range table, which
/// lacks the cluster's protocol.
[[nodiscard]] Result<std::vector<server::NewGroup>> restore_key_space(archive::ObjectStore& store,
                                                                      const archive::Part& part, ByteView prefix,
                                                                      const std::vector<NodeId>& voters, NodeId self,
                                                                      env::RecordStore& records);

}  // namespace quorate::backup_cli
