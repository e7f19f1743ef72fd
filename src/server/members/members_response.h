#pragma once
// Parses a member's response to a members query. Blocking, because it may resolve host names.

#include <string>
#include <vector>

#include "base/result.h"
#include "group/host/member_url_table.h"
#include "net/peer/members_query.h"
#include "server/config/options.h"
#include "server/members/identity.h"

namespace quorate::server {

struct MembersResponse {
  std::string by;            ///< the address of the responding member
  ClusterIdentity identity;  ///< the cluster's id and members; `self` is none if no member has this node's peer URLs
  group::JoinStatus join_status = group::JoinStatus::unknown;
};

/// Decodes one member's response. An error text is worded so that the caller can put the member's address before it.
[[nodiscard]] Result<MembersResponse> read_members_response(const peer::MembersQuery::Outcome& outcome,
                                                            const MemberOptions& options);

/// Formats an env::Transport address for display.
[[nodiscard]] std::string host_and_port(std::string_view address);

}  // namespace quorate::server
