#pragma once
// `quorate import zookeeper --from`: live migration from a running ZooKeeper ensemble. See docs/zookeeper/migration.md.

#include <string>
#include <vector>

#include "zookeeper/files/import.h"

namespace quorate {

struct LiveMigration {
  std::vector<std::string> servers;  ///< the client addresses of the old ensemble, as "HOST:PORT"
  /// The address on which to accept clients and relay them to the old ensemble; empty: no relay.
  std::string listen;
  bool takes_over = false;
};

// Replicates the old ensemble's tree. Returns after the cutover, once the new member's data directory exists. Both
// functions return the process's exit code.
[[nodiscard]] int follow_ensemble(const LiveMigration& move, const zookeeper::ImportTarget& target);
[[nodiscard]] int take_over_ensemble(const LiveMigration& move);

}  // namespace quorate
