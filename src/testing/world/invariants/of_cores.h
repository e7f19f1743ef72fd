#pragma once
// The invariants that look only at the consensus cores, and so hold for every service.

#include <memory>
#include <vector>

#include "testing/world/invariants/invariant.h"
#include "testing/world/ledger.h"
#include "testing/world/membership_ledger.h"

namespace quorate::sim {

/// The invariants that hold for the protocol. The ledgers must outlive them.
[[nodiscard]] std::vector<std::unique_ptr<Invariant>> invariants_of_cores(const consensus::CoreFactory& protocol,
                                                                          const consensus::CoreConfig& config,
                                                                          const Ledger& ledger,
                                                                          const MembershipLedger& memberships);

}  // namespace quorate::sim
