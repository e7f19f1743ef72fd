#pragma once
// Holds the member list in the settings against the members of a data directory. A part of start_decision.h.
//
// As in etcd, a member with data keeps its identity, and its list may be stale. The list stops a start only if it
// suggests that this is the wrong directory, or that the members have moved or are gone. Pure functions.

#include <vector>

#include "cluster/start/start_decision.h"

namespace quorate::cluster {

/// Fails if the settings have other weights than those with which the cluster was founded.
[[nodiscard]] Status check_weights(const StartSettings& settings, const ClusterIdentity& first);

/// Returns the warnings for a member that will start with `step`. `facts` must have the log's facts.
[[nodiscard]] Result<std::vector<node::Notice>> check_member_list(const StartFacts& facts, StartStep step);

}  // namespace quorate::cluster
