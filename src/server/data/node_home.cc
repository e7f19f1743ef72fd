#include "server/data/node_home.h"

#include <cstdlib>
#include <utility>
#include <vector>

#include "env/posix/entropy.h"
#include "server/config/node_config.h"
#include "server/data/log_place.h"
#include "server/data/unused_directory.h"

namespace quorate::server {

Result<NodeHome> open_home(const ServeOptions& options, ClusterIdentity& identity, const consensus::Protocol& protocol,
                           EventLog& log) {
  NodeHome home;
  Result<std::unique_ptr<env_posix::EventLoop>> loop = env_posix::EventLoop::make();
  if (!loop) {
    return std::unexpected(loop.error());
  }
  home.loop = std::move(*loop);
  const env_posix::DataIdentity who{.cluster = identity.cluster,
                                    .member = identity.self,
                                    .protocol = std::string(protocol.name()),
                                    .quorum_sizes = identity.quorum_sizes};
  Result<env_posix::DataDirectory> directory = env_posix::DataDirectory::open(
      options.data_dir, who, origin_of(identity), [&options] { return is_unused(options.data_dir); });
  if (!directory) {
    return std::unexpected(directory.error());
  }
  home.directory = std::move(*directory);
  Result<env_posix::Descriptor> log_lock = settle_log_place(options.data_dir, options.wal_dir, home.directory->birth());
  if (!log_lock) {
    return std::unexpected(log_lock.error());
  }
  home.log_lock = std::move(*log_lock);
  identity.cluster = home.directory->cluster();
  home.instance = {home.directory->incarnation(), home.directory->birth(), env_posix::SystemEntropy().next()};
  log_starting(options, identity, protocol, *home.directory, log);
  home.systemd =
      std::make_unique<SystemdNotifier>([](const char* name) { return std::getenv(name); }, *home.loop, *home.loop);
  Result<std::unique_ptr<env_posix::PosixFiles>> files = env_posix::PosixFiles::open(options.data_dir, *home.loop);
  if (!files) {
    return std::unexpected(files.error());
  }
  home.files = std::move(*files);
  return home;
}

}  // namespace quorate::server
