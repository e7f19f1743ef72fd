#pragma once
// Starts a member from the configuration of a ZooKeeper server: zoo.cfg, its dynamic file, myid, and the system
// properties in SERVER_JVMFLAGS and JVMFLAGS. Blocking; used only at startup.
//
//   clientPort               the port for ZooKeeper's clients
//   server.N=HOST:2888:3888  the member "server.N"; its peer URL has the first port, the second one stays unused
//                            an observer is bootstrapped as a learner
//   dataDir                  Quorate's data is in dataDir/quorate
// No TCP port is opened for the etcd API: it listens on the Unix socket dataDir/etcd.sock, unless a flag overrides
// that.

#include <string>
#include <string_view>
#include <vector>

#include "base/result.h"
#include "zookeeper/config/settings.h"

namespace quorate::zookeeper {

/// Applies the file's settings to `options`. Returns the names of the settings that have no effect here. A
/// setting is refused if ignoring it would weaken security or risk data loss.
[[nodiscard]] Result<std::vector<std::string>> apply_zookeeper_config(const std::string& file,
                                                                      std::string_view java_flags,
                                                                      const ZookeeperOptions& options);

/// Reads SERVER_JVMFLAGS and JVMFLAGS, for apply_zookeeper_config(). As with zkServer.sh, the scripts zookeeper-env.sh
/// and java.env beside zoo.cfg may set them. Fails if such a script has ZooKeeper settings but cannot be parsed, so
/// that security settings are not silently dropped. Does not fail if the environment shows that the script has already
/// run.
[[nodiscard]] Result<std::string> read_java_flags(const std::string& config_file);

/// Creates `dataDir` and `dataLogDir` with their parent folders, unless `datadir.autocreate` is off.
[[nodiscard]] Status make_zookeeper_directories(const ZookeeperSettings& zookeeper);

}  // namespace quorate::zookeeper
