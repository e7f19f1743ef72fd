#pragma once
// Brief reports keep the bytes that a client fetches from a cluster in proportion to its members.
//
// A report lists all members, and which of them are linked. Most members agree on this **common part**. A client
// fetches one full report as its reference, and sends the digest of that part to the other members. A member with the
// same digest omits it, and the client restores it from the reference.
//
// Invariants:
//   1. A restored report causes the same findings as the full one. Only the quoted error of a missing link and the peer
//      URLs may be those that the reference has.
//   2. The report of the membership group's leader is always full.
// Pure functions.

#include <cstdint>
#include <string>

#include "node/health/report.h"

namespace quorate::health {

/// Never 0, which stands for no reference.
[[nodiscard]] std::uint64_t digest_of_common_part(const NodeReport& report);
/// Removes the common part if it has this digest. Returns false if the report stays full.
[[nodiscard]] bool omit_common_part(NodeReport& report, std::uint64_t digest);
/// `reference_urls`: the peer URLs of the reference's own member, which no report has.
void restore_common_part(NodeReport& brief, const NodeReport& reference, const std::string& reference_urls);

}  // namespace quorate::health
