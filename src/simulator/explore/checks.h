#pragma once
// The invariants that must hold in every explored history. Each function returns a description of the violation, or an
// empty string.
//
// Names and sources are those of world/invariants. replica_step.cc checks I-02, because one replica can break it.

#include <span>
#include <string>

#include "simulator/explore/history.h"
#include "simulator/explore/replica_step.h"

namespace quorate::explore {

/// All replicas after a step. Node n is at position n - 1.
using Replicas = std::span<const Replica* const>;

/// Adds an observation from a step of `node` to the history, and checks:
/// - I-10, election safety: at most one leader per term (paper, figure 3).
/// - I-13, leader completeness: a leader has every entry that was decided in an earlier term (paper 5.4).
/// - I-03, state machine safety: never two entries for one decided index.
/// - I-14, own-term commit: a leader counts replicas only for entries of its own term (paper 5.4.2). Checked only if
///   ids identify prefixes.
/// - I-05: an entry is durable on a majority when it is first decided.
/// - L-01, L-02, linearizable reads: a read includes everything that any node had decided when the read was requested.
[[nodiscard]] std::string check_observation(const Observation& observation, NodeId node, Replicas replicas,
                                            bool ids_identify_prefix, History& history);

/// I-12, log matching (paper, figure 3): two logs that share an entry are equal up to it.
[[nodiscard]] std::string check_log_matching(NodeId node, Replicas replicas);

}  // namespace quorate::explore
