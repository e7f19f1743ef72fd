#pragma once
// The settings of a node's key space.

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <string>

#include "base/time.h"
#include "consensus/contract/core.h"
#include "group/host/host.h"
#include "ranges/placement/placement.h"
#include "ranges/store/range_reader.h"

namespace quorate::ranges {

/// The directory's group. It follows the cluster's members.
[[nodiscard]] constexpr GroupId range_table_group(KeySpaceKind kind) {
  return GroupId(kind == KeySpaceKind::raw ? 850'000 : 850'001);
}

struct KeySpaceOptions {
  KeySpaceKind kind = KeySpaceKind::raw;
  bool chooses_voters = true;      ///< see cluster_voters.h; false for a node's second key space
  consensus::CoreFactory cores{};  ///< the protocol of ranges; its groups must be able to rest
  std::string address{};           ///< HOST:PORT at which clients reach this node
  std::string zone{};
  std::string host{};
  PlacementOptions placement{};
  std::uint32_t split_load = 3000;                   ///< requests a second at which a range splits; 0: never
  Duration dead_after = std::chrono::minutes(5);     ///< the replicas of a node that is silent for so long are replaced
  Duration cold_after = std::chrono::minutes(1);    ///< a range with little load for so long may merge
  Duration measure_after = std::chrono::seconds(5);  ///< a range that has changed a little is measured after this pause
  std::size_t page_bytes = RangeReader::kPageBytes;  ///< of a dump, and of the records that a merge sends
  /// Called before a replica is added, so that the simulator can watch its machine and its core.
  std::function<void(RangeStateMachine&, group::GroupConfig&)> on_replica{};
};

}  // namespace quorate::ranges
