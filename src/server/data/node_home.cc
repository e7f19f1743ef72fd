#include "server/data/node_home.h"

#include <cstdlib>
#include <utility>
#include <vector>

#include <fmt/format.h>

#include "base/text.h"
#include "env/posix/entropy.h"
#include "server/data/log_location.h"
#include "server/data/unused_directory.h"

namespace quorate::server {
namespace {

/// The first line of a node's log.
void log_starting(const MemberOptions& options, const ClusterIdentity& identity, const consensus::Protocol& protocol,
                  const env_posix::DataDirectory& directory, EventLog& log) {
  const quorum::PhaseSizes& sizes = identity.quorum_sizes;
  log.info("starting", {{"name", options.name},
                        {"member", hex(identity.self.value())},
                        {"cluster", hex(identity.cluster.value())},
                        {"members", std::to_string(identity.members.size())},
                        {"consensus", std::string(protocol.name())},
                        {"quorums", sizes.are_majorities() ? "majorities" : sizes.text()},
                        {"data", options.data_dir},
                        {"start", std::to_string(directory.incarnation().value())}});
  if (const std::uint32_t mode = directory.open_to_others(); mode != 0) {
    log.warn("the data directory is open to others; what is in it is not",
             {{"data", options.data_dir}, {"mode", fmt::format("{:04o}", mode)}, {"next", "chmod 0700"}});
  }
}

}  // namespace

Result<NodeHome> open_home(const MemberOptions& options, ClusterIdentity& identity, const consensus::Protocol& protocol,
                           EventLog& log) {
  NodeHome home;
  Result<std::unique_ptr<env_posix::EventLoop>> loop = env_posix::EventLoop::make();
  QUORATE_TRY(loop);
  home.loop = std::move(*loop);
  const env_posix::DataIdentity who{.cluster = identity.cluster,
                                    .member = identity.self,
                                    .protocol = std::string(protocol.name()),
                                    .quorum_sizes = identity.quorum_sizes};
  Result<env_posix::DataDirectory> directory = env_posix::DataDirectory::open(
      options.data_dir, who, origin_of(identity), [&options] { return is_unused(options.data_dir); },
      {.allows_foreign_files = true, .has_marker = !options.server_file});
  QUORATE_TRY(directory);
  home.directory = std::move(*directory);
  Result<env_posix::Descriptor> log_lock =
      settle_log_location(options.data_dir, options.wal_dir, home.directory->birth());
  QUORATE_TRY(log_lock);
  home.log_lock = std::move(*log_lock);
  identity.cluster = home.directory->cluster();
  home.instance = {home.directory->incarnation(), home.directory->birth(), env_posix::SystemEntropy().next()};
  log_starting(options, identity, protocol, *home.directory, log);
  home.systemd =
      std::make_unique<SystemdNotifier>([](const char* name) { return std::getenv(name); }, *home.loop, *home.loop);
  Result<std::unique_ptr<env_posix::PosixFiles>> files = env_posix::PosixFiles::open(options.data_dir, *home.loop);
  QUORATE_TRY(files);
  home.files = std::move(*files);
  return home;
}

}  // namespace quorate::server
