#pragma once
// The invariants that are checked in runs of a protocol.

#include <memory>
#include <string_view>
#include <vector>

#include "testing/sim/cluster.h"
#include "testing/world/invariants/invariant.h"
#include "testing/world/ledger.h"
#include "testing/world/membership_ledger.h"

namespace quorate::sim {

/// The parts of a run that invariants look at. They must outlive the invariants.
struct Watched {
  Cluster& cluster;
  const Ledger& ledger;
  const MembershipLedger& memberships;
};

/// All invariants that hold for the protocol, except StateMachineSafety.
[[nodiscard]] std::vector<std::unique_ptr<Invariant>> invariants_of(const consensus::CoreFactory& protocol,
                                                                    const consensus::CoreConfig& config,
                                                                    const Watched& run);

/// An invariant's rule in one line: rule_of("I-10") is "a term has at most one leader".
[[nodiscard]] std::string_view rule_of(std::string_view id);

}  // namespace quorate::sim
