#pragma once
// `quorate import zookeeper --from`: live migration from a running ZooKeeper ensemble. See docs/zookeeper/migration.md.

#include <string>
#include <vector>

#include "zookeeper/files/import.h"

namespace quorate {

struct LiveMigration {
  std::vector<std::string> servers;  ///< the client addresses of the old ensemble, as "HOST:PORT"
  std::string listen;                ///< the address at which this member accepts and forwards clients; empty: none
  bool takes_over = false;
};

// Both functions return the exit code.
/// Returns after the cutover, once the new member's data directory exists.
[[nodiscard]] int follow_ensemble(const LiveMigration& move, const zookeeper::ImportTarget& target);
[[nodiscard]] int take_over_ensemble(const LiveMigration& move);

}  // namespace quorate
