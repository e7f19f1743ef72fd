#include "zookeeper/hosting/audit.h"

#include <string>
#include <utility>

#include "zookeeper/api/number_format.h"

namespace quorate::zookeeper {

void write_audit_line(server::AuditLog& log, std::int64_t session, const std::vector<tree::Identity>& identities,
                      std::int64_t zxid, const AuditEvent& event) {
  const std::vector<std::pair<std::string_view, std::string>> fields{
      {"session", in_hex(session)},
      {"user", user_names(identities)},
      {"ip", identities.empty() ? "" : identities.front().id},
      {"operation", std::string(event.operation)},
      {"znode", event.path},
      {"znode_type", std::string(event.type)},
      {"acl", event.acl},
      {"result", event.has_failed ? "failure" : "success"},
      {"zxid", in_hex(zxid)}};
  json::Object record;
  for (const auto& [name, value] : fields) {
    if (!value.empty()) {
      record.untrusted(name, value);
    }
  }
  log.write(record);
}

}  // namespace quorate::zookeeper
