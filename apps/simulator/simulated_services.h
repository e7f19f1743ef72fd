#pragma once
// The values of `quorate sim run --service`, and the runs that they describe. No I/O.

#include <cstdint>
#include <string>
#include <string_view>

#include "simulator/runs/run.h"

namespace quorate {

/// True for "library", "both", "all", and any comma-separated set of etcd, zookeeper, ranges and transactions.
[[nodiscard]] bool is_simulated_service(std::string_view service);

/// Draws the settings of a run. With a protocol that has no log, "etcd" stands for the register. The library's run must
/// be set up by the caller: it gets no product here. `has_fixed_servers` has no effect on "both".
[[nodiscard]] sim::RunSettings service_settings(std::string_view service, std::uint64_t seed,
                                                const consensus::CoreFactory& factory, bool has_fixed_servers = false);

}  // namespace quorate
