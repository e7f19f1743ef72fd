#include "zookeeper/hosting/audit.h"

#include <string>
#include <utility>

#include "zookeeper/api/figures.h"

namespace quorate::server {

void write_audit_line(EventLog& log, std::int64_t session, const std::vector<znode::Identity>& who, std::int64_t zxid,
                      const zookeeper::AuditEvent& event) {
  std::vector<Field> fields{{"session", zookeeper::in_hex(session)},
                            {"user", zookeeper::user_names(who)},
                            {"ip", who.empty() ? "" : who.front().id},
                            {"operation", std::string(event.operation)},
                            {"znode", event.path},
                            {"znode_type", std::string(event.type)},
                            {"acl", event.access},
                            {"result", event.has_failed ? "failure" : "success"},
                            {"zxid", zookeeper::in_hex(zxid)}};
  std::erase_if(fields, [](const Field& field) { return field.second.empty(); });
  log.write_line(Level::info, "audit", fields);
}

}  // namespace quorate::server
