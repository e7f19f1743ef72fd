#pragma once
// Warns of certificates and certificate authorities that expire soon. node/health/file_findings.h reports those that
// have expired. A part of warnings.h.

#include <cstdint>
#include <map>
#include <vector>

#include "doctor/observations.h"

namespace quorate::doctor {

/// Adds one finding for all members that have the same file. `probes` cover the client ports of members that do not
/// report their certificates: those with auto-TLS or an older version.
void evaluate_expiry(const ClusterSummary& summary, const std::map<std::uint64_t, MemberProbe>& probes,
                     std::vector<Finding>& findings);

}  // namespace quorate::doctor
