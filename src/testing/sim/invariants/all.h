#pragma once
// The invariants that are checked in runs of a protocol.

#include <memory>
#include <string_view>
#include <vector>

#include "testing/sim/cluster.h"
#include "testing/world/invariants/invariant.h"
#include "testing/world/log_tracker.h"
#include "testing/world/membership_tracker.h"

namespace quorate::sim {

/// The parts of a run that invariants inspect. They must outlive the invariants.
struct InvariantContext {
  Cluster& cluster;
  const LogTracker& logs;
  const MembershipTracker& memberships;
};

/// All invariants that hold for the protocol, except StateMachineSafety.
[[nodiscard]] std::vector<std::unique_ptr<Invariant>> invariants_of(const consensus::CoreFactory& protocol,
                                                                    const consensus::CoreConfig& config,
                                                                    const InvariantContext& run);

/// An invariant's rule in one line: rule_of("I-10") is "a term has at most one leader".
[[nodiscard]] std::string_view rule_of(std::string_view id);

}  // namespace quorate::sim
