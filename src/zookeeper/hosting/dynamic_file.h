#pragma once
// Writes each change of /zookeeper/config into ZooKeeper's `dynamicConfigFile`. The server reads its server list from
// that file at startup, and so do the probes of Kubernetes operators.
//
// The file is replaced atomically and keeps its name, so zoo.cfg stays as it is.
// Owned by the service, on the node's loop. It writes the file on the loop, but only when the servers change.

#include <cstdint>
#include <string>
#include <string_view>

#include "env/posix/loop.h"
#include "env/timer.h"
#include "server/logging/event_log.h"
#include "zookeeper/config/settings.h"
#include "zookeeper/service/config_node_format.h"
#include "zookeeper/service/znode_service.h"

namespace quorate::zookeeper {

/// Returns the text `file`, updated for a change of the servers from `before` to `now`. Unrelated lines are kept,
/// because an operator may have written them. A server line keeps the parts that Ensemble does not represent:
/// additional addresses and the TLS port. This server's own line always keeps its address, because the server listens
/// there and cannot start without the line.
[[nodiscard]] std::string with_servers(std::string_view file, const Ensemble& before, const Ensemble& now,
                                       std::uint64_t own_id);

class DynamicFile {
 public:
  /// All arguments must outlive this object.
  DynamicFile(const ZookeeperSettings& settings, const ZnodeService& tree, posix::EventLoop& loop,
              server::EventLog& log);

 private:
  void compare(std::uint64_t);
  [[nodiscard]] Status write(const Ensemble& before, const Ensemble& now) const;

  const ZookeeperSettings& settings_;
  const ZnodeService& tree_;
  posix::EventLoop& loop_;
  server::EventLog& log_;
  std::string written_;  ///< the data of /zookeeper/config at the last comparison
  env::Timer timer_{loop_, Callback<>::to<&DynamicFile::compare>(this)};
};

}  // namespace quorate::zookeeper
