#pragma once
// Raft (Ongaro's paper and thesis) as a protocol core, for the list in src/consensus/protocols.
//
// README.md in this folder has the state diagram, the messages, and what differs from the paper and why.
// Cores run on the loop of their group's runtime.

#include <memory>

#include "consensus/contract/protocol.h"

namespace quorate::raft {

/// Creates a replica that restarts from `state`. The new core already has effects, which the caller must take before
/// the first step.
[[nodiscard]] std::unique_ptr<consensus::Core> make_raft(const consensus::CoreConfig& config,
                                                         consensus::PersistedState state);

[[nodiscard]] const consensus::Protocol& protocol();

}  // namespace quorate::raft
