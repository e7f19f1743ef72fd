#pragma once
// The nodes' responses to a Describe request: whose view counts, and whom to ask next. No I/O.

#include <cstdint>
#include <string>
#include <vector>

#include "base/result.h"
#include "doctor/membership_view.h"

namespace quorate::doctor {

struct NodeResponse {
  std::string endpoint;  ///< host:port
  Result<MembershipView> view;
  bool has_timed_out = false;
};

/// Returns the leader's view or, if the leader did not respond, the view of the most up-to-date node. Returns null if
/// no node responded.
[[nodiscard]] const MembershipView* best_view(const std::vector<NodeResponse>& responses);
/// Why there is no view, and what to do about it.
[[nodiscard]] Error explain_missing_view(const std::vector<NodeResponse>& responses);

/// The response from the member with the given id, or null if it did not respond.
[[nodiscard]] const NodeResponse* response_of(const std::vector<NodeResponse>& responses, std::uint64_t member);
/// The member's response, or else the failure at one of its client URLs. Null if there is neither.
[[nodiscard]] const NodeResponse* result_of(const std::vector<NodeResponse>& responses,
                                            const v1::MemberDescription& member);
[[nodiscard]] bool is_endpoint_of(const v1::MemberDescription& member, const std::string& endpoint);
/// False if the member has no client URL that another machine could use. Such a member is not expected to respond.
[[nodiscard]] bool can_be_queried(const v1::MemberDescription& member);

/// Converts a client URL to an endpoint: "host:port" or "unix:PATH".
[[nodiscard]] std::string endpoint_of_url(const std::string& url);

/// The endpoints of members that have not been queried yet.
[[nodiscard]] std::vector<std::string> remaining_endpoints(const std::vector<NodeResponse>& responses);
/// The endpoints that have timed out, except those of members that the leader has given up too.
[[nodiscard]] std::vector<std::string> endpoints_to_await(const std::vector<NodeResponse>& responses);

}  // namespace quorate::doctor
