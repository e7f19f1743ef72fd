#pragma once
// The invariants that inspect only the consensus cores, and therefore hold for every service.

#include <memory>
#include <string_view>
#include <vector>

#include "simulator/world/invariants/invariant.h"
#include "simulator/world/log_tracker.h"
#include "simulator/world/membership_tracker.h"

namespace quorate::sim {

/// The invariants that hold for the protocol. The trackers must outlive them.
[[nodiscard]] std::vector<std::unique_ptr<Invariant>> core_invariants(const consensus::CoreFactory& protocol,
                                                                      const consensus::CoreConfig& config,
                                                                      const LogTracker& logs,
                                                                      const MembershipTracker& memberships);

/// The invariants that still hold if a running node adds and removes replicas, as it does for ranges.
[[nodiscard]] std::vector<std::unique_ptr<Invariant>> range_invariants(const consensus::CoreFactory& protocol,
                                                                       const LogTracker& logs);

/// An invariant's rule in one line: rule_of("I-10") is "a term has at most one leader".
[[nodiscard]] std::string_view rule_of(std::string_view id);

}  // namespace quorate::sim
