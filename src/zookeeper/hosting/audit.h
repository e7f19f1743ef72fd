#pragma once
// Writes ZooKeeper's audit log into the node's log.

#include <cstdint>
#include <vector>

#include "server/logging/event_log.h"
#include "zookeeper/api/audit.h"

namespace quorate::zookeeper {

/// Writes one line with ZooKeeper's fields, except the empty ones. The zxid is our own addition: without it, equal
/// lines would be left out as repetitions. `who`: the identities of the client, its address first; empty: the server
/// itself.
void write_audit_line(server::EventLog& log, std::int64_t session, const std::vector<tree::Identity>& identities, std::int64_t zxid,
                      const AuditEvent& event);

}  // namespace quorate::zookeeper
