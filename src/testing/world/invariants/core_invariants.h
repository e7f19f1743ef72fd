#pragma once
// The invariants that inspect only the consensus cores, and therefore hold for every service.

#include <memory>
#include <vector>

#include "testing/world/invariants/invariant.h"
#include "testing/world/log_tracker.h"
#include "testing/world/membership_tracker.h"

namespace quorate::sim {

/// The invariants that hold for the protocol. The trackers must outlive them.
[[nodiscard]] std::vector<std::unique_ptr<Invariant>> core_invariants(const consensus::CoreFactory& protocol,
                                                                      const consensus::CoreConfig& config,
                                                                      const LogTracker& logs,
                                                                      const MembershipTracker& memberships);

}  // namespace quorate::sim
