#pragma once
// The answer of a cluster's member to a node that asks it for the members. Blocking: reading it may look up names.

#include <string>
#include <vector>

#include "base/result.h"
#include "group/host/member_url_table.h"
#include "net/peer/members_query.h"
#include "server/config/options.h"
#include "server/members/identity.h"

namespace quorate::server {

struct MembersResponse {
  std::string by;            ///< the address of that member
  ClusterIdentity identity;  ///< `self` is none if no member has the peer URLs of this node
  group::JoinStatus join_status = group::JoinStatus::unknown;
};

/// An error's text is meant to follow the member's address.
[[nodiscard]] Result<MembersResponse> read_members_response(const peer::MembersQuery::Outcome& outcome,
                                                            const MemberOptions& options);

/// An address of env::Transport, for people.
[[nodiscard]] std::string host_and_port(std::string_view address);

}  // namespace quorate::server
