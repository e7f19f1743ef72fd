#pragma once
// `quorate import zookeeper --from`: takes over the data of a running ZooKeeper ensemble. docs/zookeeper/migration.md
// shows it.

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
/// Returns after the takeover, when the new member has its data directory.
[[nodiscard]] int follow_ensemble(const LiveMigration& move, const zookeeper::ImportTarget& target);
[[nodiscard]] int take_over_ensemble(const LiveMigration& move);

}  // namespace quorate
