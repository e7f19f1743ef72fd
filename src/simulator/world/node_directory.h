#pragma once
// The data directory of a simulated node. It survives restarts.
//
// copy() takes a point-in-time copy, like `cp -a` of a stopped node's directory. Later changes to one do not
// affect the other.
// Owned by the node, or by the owner of the copy.

#include <cstdint>
#include <memory>

#include "base/ids.h"
#include "env/memory/records.h"
#include "simulator/world/disk.h"
#include "simulator/world/event_queue.h"
#include "simulator/world/random.h"

namespace quorate::sim {

struct NodeDirectory {
  /// An empty directory. `random` decides its faults and delays.
  NodeDirectory(EventQueue& queue, Random random)
      : disk(std::make_unique<Disk>(queue, random.split("disk"))),
        records(std::make_unique<env::MemoryRecords>()),
        data_dir_id(random.split("birth").next()) {}

  [[nodiscard]] NodeDirectory copy(EventQueue& queue, Random random) const {
    NodeDirectory result(queue, random);
    result.disk->copy_from(*disk);
    result.records = records->copy();
    result.data_dir_id = data_dir_id;
    result.incarnation = incarnation;
    result.records_quarantined = records_quarantined;
    result.has_rejoined = has_rejoined;
    return result;
  }

  std::unique_ptr<Disk> disk;
  std::unique_ptr<env::MemoryRecords> records;  ///< the storage engine's records, kept across restarts
  std::uint64_t data_dir_id;
  Incarnation incarnation;  ///< the last incarnation that used this directory
  bool records_quarantined = false;
  bool has_rejoined = false;  ///< its member keeps its identity even with an empty log, as in the real server
};

}  // namespace quorate::sim
