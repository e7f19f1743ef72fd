#pragma once
// The identity that a member without data takes from its peers' responses. A part of start_decision.h.
//
// Invariant: it never takes an id with which it could form a quorum, if a peer says that this id has had a data
// directory before. The member may have voted or acknowledged entries with that directory.
// Errors: ErrorCode::io if no peer has made an offer so far; otherwise the settings are wrong. Pure functions.

#include <optional>
#include <span>
#include <string>
#include <string_view>

#include "cluster/start/start_facts.h"

namespace quorate::cluster {

/// The question that a member without data puts to its peers in a members query.
[[nodiscard]] std::string question_of_new_member(const StartSettings& settings);
/// None unless `question` is a founder's question whether a member has run at its address.
[[nodiscard]] std::optional<group::JoinResponse> respond_to_founder(std::string_view question,
                                                                    const service::ClusterMembers& members,
                                                                    const group::Host& host);

/// For a member that an operator has added to a running cluster.
[[nodiscard]] Result<ClusterIdentity> offered_identity(const StartSettings& settings,
                                                       std::span<const PeerReport> reports);
/// For a member whose settings found a cluster. It may be late, or the cluster may know it from before.
[[nodiscard]] Result<ClusterIdentity> identity_of_founder(const StartSettings& settings,
                                                          std::span<const PeerReport> reports);
/// For a listed server whose Bootstrap has ended.
[[nodiscard]] Result<ClusterIdentity> identity_after_search(const StartFacts& facts);

}  // namespace quorate::cluster
