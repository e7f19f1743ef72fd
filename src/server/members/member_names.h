#pragma once
// Readable names of members, for log lines.

#include <functional>
#include <map>
#include <string>

#include "base/bytes.h"
#include "base/ids.h"
#include "server/members/identity.h"

namespace quorate::server {

/// A member's name, or its id if it has none.
using NameOf = std::function<std::string(NodeId)>;

/// The name that the member published at its start (`published`: one encoded etcdserverpb.Member for each). Otherwise
/// the name in --initial-cluster, otherwise the id.
[[nodiscard]] std::string name_of_member(NodeId node, const ClusterIdentity& identity,
                                         const std::map<NodeId, Buffer>& published);

}  // namespace quorate::server
