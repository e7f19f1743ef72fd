#pragma once
// Backs up and restores TiKV's key spaces. A record's value is the expiry time and the user's value. Blocking.

#include <string>
#include <vector>

#include "backup/catalog.h"
#include "env/record_store.h"
#include "range/backup_sink.h"
#include "range/client.h"
#include "server/members/new_member.h"

namespace quorate::backup_cli {

/// Saves the client's key space. With a `parent`, stores only the keys that differ from it; an empty record is a
/// deletion.
[[nodiscard]] Result<backup::Part> save_key_space(range_cli::RangeClient& client, range_cli::ClusterTime time,
                                                  backup::ObjectStore& store, const backup::Part& part,
                                                  const backup::Part* parent);

/// Writes the member's share of the keys with `prefix`, and returns its groups. The first is the range table, which
/// lacks the cluster's protocol.
[[nodiscard]] Result<std::vector<server::NewGroup>> restore_key_space(backup::ObjectStore& store,
                                                                      const backup::Part& part, ByteView prefix,
                                                                      const std::vector<NodeId>& voters, NodeId self,
                                                                      env::RecordStore& records);

}  // namespace quorate::backup_cli
