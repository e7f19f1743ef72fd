#pragma once
// The functions with which a product's service is backed up and restored.
//
// Each product has one adapter that fills it in: src/PRODUCT/backup/adapter.h. The program lists the services.

#include <algorithm>
#include <cstdint>
#include <memory>
#include <span>
#include <string>
#include <string_view>

#include "backup/archiver.h"
#include "consensus/contract/protocol.h"
#include "group/state_machine/offline_state.h"

namespace quorate::backup {

struct Service {
  std::string_view name;
  /// Names a Part::version, such as "revision 12".
  std::string (*version_text)(std::int64_t version) = nullptr;
  /// True for the group that has the service's log or, without one, its table of groups.
  bool (*is_first_group)(GroupId group) = nullptr;

  // ---- for a service with one log
  std::unique_ptr<group::OfflineState> (*make_state)(GroupId, env::RecordStore&) = nullptr;
  Archiver::VersionIn version_in = nullptr;
  std::int64_t version_bump = 0;  ///< see group::OfflineState::begin_timeline()
  /// The protocol of the service among a member's `stored` groups. Null if it has that of the cluster.
  Result<const consensus::Protocol*> (*own_protocol)(std::span<const GroupId> stored) = nullptr;

  // ---- for a service without one
  /// Restores all of `part` into `records`, as for a cluster of one member.
  Status (*restore_alone)(ObjectStore& store, const Part& part, env::RecordStore& records) = nullptr;

  [[nodiscard]] bool has_log() const { return make_state != nullptr; }
  /// None if the member has no data of the service.
  [[nodiscard]] GroupId first_group_in(std::span<const GroupId> stored) const {
    const auto found = std::ranges::find_if(stored, is_first_group);
    return found == stored.end() ? GroupId() : *found;
  }
};

}  // namespace quorate::backup
