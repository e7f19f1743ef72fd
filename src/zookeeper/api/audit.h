#pragma once
// ZooKeeper's audit log (`audit.enable`): one line for each znode that a client changes, written by the server that the
// client is connected to. The field and operation names follow
// https://zookeeper.apache.org/doc/current/zookeeperAuditLogs.html
//
// Pure functions.

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "base/bytes.h"
#include "zookeeper/tree/protocol.h"

namespace quorate::zookeeper {

struct AuditEvent {
  std::string_view operation;
  std::string path{};       ///< empty for a failed multi or a reconfig
  std::string_view type{};  ///< the type of a created node
  std::string acl{};        ///< the ACL that `setAcl` sets
  bool has_failed = false;
};

/// Returns one audit event for each change that a request made; none for a read. `request` and `response` are the wire
/// bodies, without their headers.
[[nodiscard]] std::vector<AuditEvent> audit_events(std::int32_t operation, ByteView request, tree::ErrorCode error,
                                                   ByteView response);
/// The names of a client's identities, separated by commas.
[[nodiscard]] std::string user_names(const std::vector<tree::Identity>& identities);

}  // namespace quorate::zookeeper
