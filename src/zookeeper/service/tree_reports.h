#pragma once
// Reports about the tree and its watches for operators: four-letter words, the admin server and the cluster's page.
// ZnodeService describes them. Pure functions.

#include <optional>

#include "zookeeper/service/connection_table.h"
#include "zookeeper/service/watch_table.h"
#include "zookeeper/service/znode_report.h"
#include "zookeeper/tree/tree.h"

namespace quorate::service {

[[nodiscard]] ZnodeListSlice list_watches(const WatchTable& watches, const ConnectionTable& table,
                                          ZnodeListCursor& place);
[[nodiscard]] ZnodeListSlice list_ephemerals(const znode::NodeTable& nodes, ZnodeListCursor& place);
[[nodiscard]] ZnodeNodeReport report_node(const znode::Tree& tree, bool skips_acl, ByteView path, ByteView after,
                                          std::size_t most);

}  // namespace quorate::service
