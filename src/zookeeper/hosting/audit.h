#pragma once
// Writes ZooKeeper's audit log into the node's log.

#include <cstdint>
#include <vector>

#include "server/logging/event_log.h"
#include "zookeeper/api/audit.h"

namespace quorate::zookeeper {

/// Writes one line with ZooKeeper's fields, except the empty ones. Quorate adds the zxid, because identical lines would
/// otherwise be suppressed as repeats. `identities`: the client's identities, its address first; empty for the server
/// itself.
void write_audit_line(server::EventLog& log, std::int64_t session, const std::vector<tree::Identity>& identities,
                      std::int64_t zxid, const AuditEvent& event);

}  // namespace quorate::zookeeper
