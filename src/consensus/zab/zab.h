#pragma once
// ZAB, ZooKeeper's atomic broadcast, as a protocol core, for the list in src/consensus/protocols.
//
// README.md in this folder has the phases, the messages, and what differs from the paper and from ZooKeeper, and why.
// Cores run on the loop of their group's runtime.

#include <memory>

#include "consensus/contract/protocol.h"

namespace quorate::zab {

/// Creates a replica that restarts from `state`. The new core already has effects, which the caller must take before
/// the first step.
[[nodiscard]] std::unique_ptr<consensus::Core> make_zab(const consensus::CoreConfig& config,
                                                        consensus::PersistedState state);

[[nodiscard]] const consensus::Protocol& protocol();

}  // namespace quorate::zab
