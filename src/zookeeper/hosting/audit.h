#pragma once
// Writes ZooKeeper's records into the node's audit log.

#include <cstdint>
#include <vector>

#include "server/logging/audit_log.h"
#include "zookeeper/api/audit.h"

namespace quorate::zookeeper {

/// Writes one line with ZooKeeper's fields, except the empty ones. Quorate adds the zxid.
/// `identities`: the client's identities, its address first; empty for the server itself.
void write_audit_line(server::AuditLog& log, std::int64_t session, const std::vector<tree::Identity>& identities,
                      std::int64_t zxid, const AuditEvent& event);

}  // namespace quorate::zookeeper
