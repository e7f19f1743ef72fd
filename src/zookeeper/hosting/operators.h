#pragma once
// Connects the tree's BackupRights to the server: to its files, its unix sockets, its peer certificates and its ports.

#include <string>

#include "server/hosted_service.h"
#include "zookeeper/api/auth/backup_rights.h"
#include "zookeeper/config/settings.h"

namespace quorate::zookeeper {

/// The data directory must exist. The result refers to the node of `context`.
[[nodiscard]] BackupRights::Config backup_rights_of(const ZookeeperSettings& settings,
                                                    const server::ServiceContext& context);

/// The tree is private data, also on a member that only stores it. A member with no tree needs these rights too,
/// because other members may have one.
[[nodiscard]] service::OperatorRights operator_rights_of(const ZookeeperSettings& settings,
                                                         const server::ServiceContext& context, bool serves_tree);

/// The first login in the files of --zookeeper-backup-users, as NAME:PASSWORD. Empty if there is none.
[[nodiscard]] std::string own_operator_login(const ZookeeperSettings& settings);

}  // namespace quorate::zookeeper
