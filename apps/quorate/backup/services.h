#pragma once
// The services that a backup can have, from the products' adapters.

#include <algorithm>
#include <array>
#include <span>
#include <string>

#include "backup/service.h"
#include "etcd/backup/adapter.h"
#include "etcd/backup/old_format.h"
#include "ranges/backup/adapter.h"
#include "ranges/backup/old_format.h"
#include "zookeeper/backup/adapter.h"
#include "zookeeper/backup/old_format.h"

namespace quorate::backup_cli {

using backup::Service;

inline constexpr const char* kEtcd = etcd::kBackupName;
inline constexpr const char* kTree = zookeeper::kBackupName;

/// In the order of a backup. The key spaces come first, so that they precede every time that its logs can restore.
inline const std::array kServices{ranges::backup_service(ranges::KeySpaceKind::raw),
                                  ranges::backup_service(ranges::KeySpaceKind::transactional), etcd::backup_service(),
                                  zookeeper::backup_service()};

/// The files of the backups before release 0.5.
inline const std::array kOldFormats{ranges::old_backup_format(), zookeeper::old_backup_format(),
                                    etcd::old_backup_format()};

[[nodiscard]] inline Result<Service> find_service(const std::string& name) {
  const auto found = std::ranges::find(kServices, name, &Service::name);
  if (found == kServices.end()) {
    return fail(ErrorCode::invalid, "this version cannot back up or restore the service " + name + "; see --services");
  }
  return *found;
}

/// The names of the services that have data in these groups.
[[nodiscard]] inline std::vector<std::string> services_in(std::span<const GroupId> stored) {
  std::vector<std::string> names;
  for (const Service& service : kServices) {
    if (!service.first_group_in(stored).is_none()) {
      names.emplace_back(service.name);
    }
  }
  return names;
}

/// A repository may also have services of a later release.
[[nodiscard]] inline std::string version_text(const std::string& service, std::int64_t version) {
  const Result<Service> found = find_service(service);
  return found ? found->version_text(version) : "version " + std::to_string(version);
}

}  // namespace quorate::backup_cli
