#pragma once
// The invariants that are checked in runs of a protocol.

#include <map>
#include <memory>
#include <string_view>
#include <vector>

#include "testing/sim/cluster.h"
#include "testing/sim/history.h"
#include "testing/sim/invariants/invariant.h"
#include "testing/sim/ledger.h"
#include "testing/sim/membership_ledger.h"

namespace quorate::sim {

/// The parts of a run that invariants look at. They must outlive the invariants.
struct Watched {
  Cluster& cluster;
  const Ledger& ledger;
  const MembershipLedger& memberships;
  std::map<GroupId, History>& histories;
};

/// All invariants that hold for the protocol.
[[nodiscard]] std::vector<std::unique_ptr<Invariant>> invariants_of(const consensus::CoreFactory& protocol,
                                                                    const consensus::CoreConfig& config,
                                                                    const Watched& run);

/// An invariant's rule in one line: rule_of("I-10") is "a term has at most one leader".
[[nodiscard]] std::string_view rule_of(std::string_view id);

}  // namespace quorate::sim
