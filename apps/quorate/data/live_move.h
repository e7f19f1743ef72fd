#pragma once
// `quorate import zookeeper --from`: takes over the data of a running ZooKeeper ensemble. docs/zookeeper/README.md
// shows it.

#include <string>
#include <vector>

#include "zookeeper/files/import.h"

namespace quorate {

struct LiveMove {
  std::vector<std::string> servers;  ///< the client addresses of the old ensemble, as "HOST:PORT"
  std::string listen;                ///< where this member passes clients on; empty: nowhere
  bool takes_over = false;
};

// Both return the exit code.
/// Ends after the takeover, when `member` has its data directory.
[[nodiscard]] int follow_ensemble(const LiveMove& move, const server::ImportTarget& target);
[[nodiscard]] int take_over_ensemble(const LiveMove& move);

}  // namespace quorate
