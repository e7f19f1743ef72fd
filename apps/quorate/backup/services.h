#pragma once
// The services that a backup can have.

#include <algorithm>
#include <array>
#include <span>
#include <string>

#include "backup/archiver.h"
#include "base/text.h"
#include "etcd/files/backup/offline_store.h"
#include "node/node.h"
#include "ranges/hosting/flags.h"
#include "ranges/service/policy/options.h"
#include "zookeeper/config/consensus_protocol.h"
#include "zookeeper/files/format/offline_tree.h"

namespace quorate::backup_cli {

struct Service {
  std::string_view name;
  std::optional<ranges::KeySpaceKind> key_space{};
  // For a service with one log:
  std::unique_ptr<group::OfflineState> (*make_state)(GroupId, env::RecordStore&) = nullptr;
  backup::Archiver::VersionIn version_in = nullptr;
};

inline constexpr char kEtcd[] = "etcd";
inline constexpr char kTree[] = "zookeeper";

/// In the order of a backup. The key spaces come first, so that they precede every time that its logs can restore.
inline constexpr std::array kServices{
    Service{ranges::service_name(ranges::KeySpaceKind::raw), ranges::KeySpaceKind::raw},
    Service{ranges::service_name(ranges::KeySpaceKind::transactional), ranges::KeySpaceKind::transactional},
    Service{kEtcd, {}, etcd::backup::make_offline_store, etcd::backup::revision_in},
    Service{kTree, {}, zookeeper::files::make_offline_tree, zookeeper::files::zxid_in}};

[[nodiscard]] inline Result<Service> find_service(const std::string& name) {
  const auto found = std::ranges::find(kServices, name, &Service::name);
  if (found == kServices.end()) {
    return fail(ErrorCode::invalid, "this version cannot back up or restore the service " + name + "; see --services");
  }
  return *found;
}

/// The group among `stored` that has the service's log or, for a key space, its range table. None if there is none.
[[nodiscard]] inline GroupId group_of(const Service& service, std::span<const GroupId> stored) {
  const auto found = std::ranges::find_if(stored, [&service](GroupId group) {
    if (service.key_space) {
      return group == ranges::range_table_group(*service.key_space);
    }
    return service.name == kTree ? zookeeper::is_zookeeper_group(group) : group == node::kFirstGroup;
  });
  return found == stored.end() ? GroupId() : *found;
}

/// The names of the services that have data in these groups.
[[nodiscard]] inline std::vector<std::string> services_in(std::span<const GroupId> stored) {
  std::vector<std::string> names;
  for (const Service& service : kServices) {
    if (!group_of(service, stored).is_none()) {
      names.emplace_back(service.name);
    }
  }
  return names;
}

[[nodiscard]] inline std::string version_text(const std::string& service, std::int64_t version) {
  if (service == kEtcd) {
    return "revision " + std::to_string(version);
  }
  if (service == kTree) {
    return "zxid 0x" + hex(static_cast<std::uint64_t>(version));
  }
  // Raw keys have no common version, because each range is read at a different moment.
  if (service == ranges::service_name(ranges::KeySpaceKind::raw)) {
    return "range by range";
  }
  return "timestamp " + std::to_string(version);
}

}  // namespace quorate::backup_cli
