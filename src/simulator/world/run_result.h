#pragma once
// The result and statistics of one run. Plain value types.

#include <chrono>
#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <string_view>

#include "consensus/contract/core.h"
#include "simulator/world/schedule.h"

namespace quorate::sim {

/// A change of role, and its reason.
struct RoleChange {
  consensus::Role from = consensus::Role::follower;
  consensus::Role to = consensus::Role::follower;
  std::string_view reason;
  friend auto operator<=>(const RoleChange&, const RoleChange&) = default;
};

struct RunResult {
  std::string violation;  ///< empty if the run is clean; otherwise includes the id of the invariant or checker
  /// The check that found the violation: an invariant's ID such as "I-03", or a history checker.
  std::string checker;
  std::uint64_t trace_hash = 0;  ///< the hash of all events, and of the replicas and stores at the end
  std::uint64_t events = 0;
  Duration time{};  ///< the simulated time, including the skipped parts
  std::uint64_t acknowledged = 0;
  std::uint64_t unknown = 0;
  std::uint64_t watch_events = 0;
  std::uint64_t leader_changes = 0;
  std::uint64_t crashes = 0;
  std::uint64_t power_losses = 0;
  bool was_restored = false;  ///< the cluster was lost at the end, and restored from its backup
  FaultCounts faults{};
  FaultSet possible_faults;                                ///< the faults that a run of this kind can have
  std::map<std::string_view, std::uint64_t> trace_points;  ///< the number of trace events, by name
  std::set<RoleChange> role_changes;                       ///< every distinct role change that any replica made
  std::set<std::string_view> invariants;                   ///< IDs of the invariants that checked every step
};

/// Such as "2.5 s", "12.0 min", "3.5 h" or "9.1 days".
[[nodiscard]] std::string rounded_time(std::chrono::duration<double> time);

}  // namespace quorate::sim
