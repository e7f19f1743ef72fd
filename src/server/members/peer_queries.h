#pragma once
// Sends members queries from a process whose node does not run. Blocking.

#include <span>
#include <string>
#include <vector>

#include "cluster/start/start_facts.h"
#include "net/peer/members_query.h"
#include "server/config/options.h"

namespace quorate::server {

/// Queries these peer ports for their cluster's members. Blocks for at most two seconds.
/// `question`: see peer::MembersQuery::join_as().
[[nodiscard]] std::vector<peer::MembersQuery::Outcome> query_members(const std::vector<std::string>& addresses,
                                                                     const PeerOptions& peers,
                                                                     const std::string& question = "");

/// Decodes the responses. It may resolve host names, to find each member's name in `options`.
[[nodiscard]] std::vector<cluster::PeerReport> read_reports(std::span<const peer::MembersQuery::Outcome> outcomes,
                                                            const MemberOptions& options);

}  // namespace quorate::server
