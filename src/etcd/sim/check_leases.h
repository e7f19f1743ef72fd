#pragma once
// Checks leases in a history: a leased key never expires too early, and does expire eventually.

#include <cstdint>
#include <string>

#include "etcd/sim/history.h"

namespace quorate::sim {

/// Checks the lease rules (E-03, E-05, V-07). `ttl_seconds` is the granted time to live.
/// - No key expires before its TTL has passed since the last acknowledged grant or keep-alive.
/// - No keep-alive succeeds after the lease was revoked. The keys of a revoked lease are deleted in one revision.
/// - At the end of the run, no key remains under a lease that was not kept alive.
[[nodiscard]] std::string check_leases(const History& history, std::int64_t ttl_seconds);

}  // namespace quorate::sim
