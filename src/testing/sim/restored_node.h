#pragma once
// Sets up a simulated node's disk and records as `quorate snapshot restore` would: the backup's records, and an empty
// log that begins after kRestoredEntry, a placeholder entry for the whole backup.
//
// Must be used before the node's first start. Fails if the backup is damaged or lacks a part of the state.

#include <cstdint>
#include <string_view>

#include "consensus/contract/core.h"
#include "env/memory/records.h"
#include "etcd/files/backup/importer.h"
#include "testing/world/disk.h"
#include "wal/log.h"

namespace quorate::sim {

/// The only group that a backup restores.
inline constexpr GroupId kRestoredGroup{1};

struct RestoredParts {
  EventQueue& queue;  ///< must be empty
  Owner owner;
  Random random;
  const wal::LogOptions& log;
  Disk& disk;
  env::MemoryRecords& records;
};

[[nodiscard]] Result<etcd::backup::ImportStats> restore_node(std::string_view file,
                                                             const consensus::CoreFactory& factory,
                                                             const consensus::Membership& members, RestoredParts parts);

}  // namespace quorate::sim
