#include "zookeeper/hosting/operators.h"

#include <algorithm>
#include <functional>
#include <memory>

#include <sys/stat.h>

#include "env/posix/input/text_file.h"
#include "env/posix/unix_socket.h"
#include "server/listen/peer_certificates.h"
#include "zookeeper/config/consensus_protocol.h"

namespace quorate::zookeeper {
namespace {

Result<std::string> read_login_file(const std::string& path) {
  if (struct stat file{}; ::stat(path.c_str(), &file) != 0 || !S_ISREG(file.st_mode)) {
    return fail(ErrorCode::not_found, "'" + path + "' is not a file");  // a pipe would block the loop
  }
  return posix::read_text_file(path);
}

}  // namespace

/// The system's root counts as an owner, because it can read the data directory too.
BackupRights::Config backup_rights_of(const ZookeeperSettings& settings, const server::ServiceContext& context) {
  const auto peers = std::make_shared<server::PeerCertificates>(context.peers.tls.settings, context.node);
  BackupRights::Config config{.users = settings.backup_users,
                              .super_users = settings.super_users,
                              .read_file = read_login_file,
                              .is_of_member = std::bind_front(&server::PeerCertificates::is_of_member, peers)};
  if (struct stat directory{}; ::stat(context.member.data_dir.c_str(), &directory) == 0) {
    config.owners = {posix::unix_remote_of_user(directory.st_uid), posix::unix_remote_of_user(0)};
  }
  return config;
}

service::OperatorRights operator_rights_of(const ZookeeperSettings& settings, const server::ServiceContext& context,
                                           bool serves_tree) {
  const auto rights = std::make_shared<BackupRights>(backup_rights_of(settings, context), *context.resources.loop);
  const auto has_tree = [&node = context.node, serves_tree] {
    return serves_tree || std::ranges::any_of(node.host().absent_groups(), is_zookeeper_group);
  };
  return {.has_private_data = has_tree,
          .check = [rights](const service::OperatorCaller& caller) { return rights->check(caller, {}); }};
}

std::string own_operator_login(const ZookeeperSettings& settings) {
  return BackupRights::first_login({.users = settings.backup_users, .read_file = read_login_file});
}

}  // namespace quorate::zookeeper
