#pragma once
// The invariants that look only at the consensus cores, and so hold for every service.

#include <memory>
#include <vector>

#include "testing/world/invariants/invariant.h"
#include "testing/world/log_tracker.h"
#include "testing/world/membership_tracker.h"

namespace quorate::sim {

/// The invariants that hold for the protocol. The ledgers must outlive them.
[[nodiscard]] std::vector<std::unique_ptr<Invariant>> core_invariants(const consensus::CoreFactory& protocol,
                                                                          const consensus::CoreConfig& config,
                                                                          const LogTracker& logs,
                                                                          const MembershipTracker& memberships);

}  // namespace quorate::sim
