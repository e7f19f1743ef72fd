#pragma once
// A run with both services on each server: etcd's store, which owns the membership, and ZooKeeper's tree.
//
// An operator changes the servers as fast as possible (operator.h). Meanwhile faults are injected and clients write to
// both services. Each step of the operator must finish. At the end every server must have every acknowledged write.

#include <cstdint>

#include "testing/runs/run.h"

namespace quorate::sim {

[[nodiscard]] RunSettings ensemble_settings(std::uint64_t seed, consensus::CoreFactory factory);
[[nodiscard]] RunResult run_ensemble(const RunSettings& settings);

}  // namespace quorate::sim
