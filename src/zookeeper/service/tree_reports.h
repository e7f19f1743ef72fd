#pragma once
// Reports about the tree and its watches for operators: four-letter words, the admin server and the web UI. They are
// documented in ZnodeService. Pure functions.

#include <optional>

#include "zookeeper/service/connection_table.h"
#include "zookeeper/service/watch_table.h"
#include "zookeeper/service/znode_report.h"
#include "zookeeper/tree/tree.h"

namespace quorate::zookeeper {

[[nodiscard]] ZnodeListSlice list_watches(const WatchTable& watches, const ConnectionTable& table,
                                          ZnodeListCursor& cursor);
[[nodiscard]] ZnodeListSlice list_ephemerals(const tree::NodeTable& nodes, ZnodeListCursor& cursor);
[[nodiscard]] ZnodeNodeReport report_node(const tree::Tree& tree, bool skips_acl, ByteView path, ByteView after,
                                          std::size_t max);

}  // namespace quorate::zookeeper
