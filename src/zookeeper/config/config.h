#pragma once
// Starts a member from the configuration of a ZooKeeper server: zoo.cfg, its dynamic file, myid, and the system
// properties in Java's options (java_options.h). Blocking; used only at startup.
//
//   clientPort               the port for ZooKeeper's clients
//   server.N=HOST:2888:3888  the member "server.N"; its peer URL has the first port, the second one stays unused
//                            an observer is bootstrapped as a learner
//   dataDir                  Quorate's data is in dataDir/quorate
// No TCP port is opened for the etcd API: it listens on the Unix socket dataDir/etcd.sock, unless a flag overrides
// that.

#include <string>
#include <vector>

#include "base/result.h"
#include "zookeeper/config/settings.h"

namespace quorate::zookeeper {

/// Applies the file's settings to `options`. Returns the names of the settings that have no effect here. A
/// setting is refused if ignoring it would weaken security or risk data loss.
[[nodiscard]] Result<std::vector<std::string>> apply_zookeeper_config(const std::string& file,
                                                                      const ZookeeperOptions& options);

/// The same for a server without a zoo.cfg: applies Java's options for logins, rights and limits. Call it once, after
/// the flags are set. They take precedence.
[[nodiscard]] Result<std::vector<std::string>> apply_java_options(const ZookeeperOptions& options);

/// Creates `dataDir` and `dataLogDir` with their parent folders, unless `datadir.autocreate` is off.
[[nodiscard]] Status make_zookeeper_directories(const ZookeeperSettings& zookeeper);

}  // namespace quorate::zookeeper
