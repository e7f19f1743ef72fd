#pragma once
// ZooKeeper's audit log (`audit.enable`): a line for each node that a client changes, on the server to which it is
// connected. The names are those of https://zookeeper.apache.org/doc/current/zookeeperAuditLogs.html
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
  std::string path{};       ///< empty: a multi that failed, or a change of the members
  std::string_view type{};  ///< the type of a created node
  std::string acl{};     ///< the access list that `setAcl` sets
  bool has_failed = false;
};

/// The changes that a request has made. `request` and `response` are as on the wire, after their headers. Reads change
/// nothing.
[[nodiscard]] std::vector<AuditEvent> audit_events(std::int32_t operation, ByteView request, tree::ErrorCode error,
                                                   ByteView response);
/// The names of a client's identities, with commas between them.
[[nodiscard]] std::string user_names(const std::vector<tree::Identity>& identities);

}  // namespace quorate::zookeeper
