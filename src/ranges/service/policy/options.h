#pragma once
// The settings of a node's key space.

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <string>

#include "base/cost_meter.h"
#include "base/time.h"
#include "consensus/contract/core.h"
#include "group/host/host.h"
#include "ranges/placement/placement.h"
#include "ranges/store/range_reader.h"

namespace quorate::ranges {

/// The id of the range table's consensus group, whose membership follows that of the cluster.
[[nodiscard]] constexpr GroupId range_table_group(KeySpaceKind kind) {
  return GroupId(kind == KeySpaceKind::raw ? 850'000 : 850'001);
}

struct KeySpaceOptions {
  KeySpaceKind kind = KeySpaceKind::raw;
  /// If true, this key space chooses the cluster's voters (membership_voter_changer.h). False for a node's second key
  /// space.
  bool chooses_voters = true;
  consensus::CoreFactory cores{};  ///< creates the consensus core of each range; it must support quiescing
  std::string address{};           ///< HOST:PORT at which clients reach this node
  std::string zone{};
  std::string host{};
  PlacementOptions placement{};
  std::uint32_t split_load = 3000;  ///< requests a second at which a range splits; 0: never
  /// A node's replicas are replaced after it is unreachable for this long.
  Duration dead_after = std::chrono::minutes(5);
  Duration cold_after = std::chrono::minutes(1);  ///< a range with little load for this long may merge
  /// After moderate changes, a range's size is measured once its writes have paused for this long.
  Duration measure_after = std::chrono::seconds(5);
  std::size_t page_bytes = RangeReader::kPageBytes;               ///< page size of dumps and merges
  std::uint64_t max_command_bytes = kDefaultCommandBudget.bytes;  ///< see policy/write_budget.h
  /// Called before a replica is added, so that the simulator can watch its state machine.
  std::function<void(RangeStateMachine&)> on_replica{};
};

}  // namespace quorate::ranges
