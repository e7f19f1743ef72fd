#include "zookeeper/hosting/audit.h"

#include <string>

#include "zookeeper/api/number_format.h"

namespace quorate::zookeeper {

void write_audit_line(server::EventLog& log, std::int64_t session, const std::vector<tree::Identity>& identities,
                      std::int64_t zxid, const AuditEvent& event) {
  std::vector<server::Field> fields{{"session", in_hex(session)},
                                    {"user", user_names(identities)},
                                    {"ip", identities.empty() ? "" : identities.front().id},
                                    {"operation", std::string(event.operation)},
                                    {"znode", event.path},
                                    {"znode_type", std::string(event.type)},
                                    {"acl", event.acl},
                                    {"result", event.has_failed ? "failure" : "success"},
                                    {"zxid", in_hex(zxid)}};
  std::erase_if(fields, [](const server::Field& field) { return field.second.empty(); });
  log.write_line(server::Level::info, "audit", fields);
}

}  // namespace quorate::zookeeper
