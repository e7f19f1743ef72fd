#pragma once
// The services that a backup can have.

#include <algorithm>
#include <array>
#include <string>

#include "base/text.h"
#include "etcd/files/backup/offline_store.h"
#include "node/archive/archiver.h"
#include "ranges/hosting/flags.h"
#include "zookeeper/files/format/offline_tree.h"

namespace quorate::backup_cli {

struct Service {
  std::string_view name;
  std::optional<ranges::KeySpaceKind> key_space{};
  // For a service with one log:
  std::unique_ptr<group::OfflineState> (*make_state)(GroupId, env::RecordStore&) = nullptr;
  archive::Archiver::VersionIn version_in = nullptr;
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
