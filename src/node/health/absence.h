#pragma once
// Tells why a member takes no part in the cluster, and words the finding for each cause.
//
// Members see only that a link is missing. A client also sees what happens at the member's addresses, so it can tell a
// stopped process from a frozen one. A part of diagnosis.h. Pure functions.

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "node/health/cluster_summary.h"

namespace quorate::health {

/// The result of a client's request to a member.
enum class Reply : std::uint8_t {
  unknown,              ///< there was no request, or its error does not show the state of the process
  no_listener,          ///< the connection was refused
  silence,              ///< the connection was accepted, and the request timed out
  certificate_expired,  ///< the process runs, but its certificate for clients has expired
  received,             ///< the process has responded, perhaps with a refusal
};

/// The result of a client's query at a member's addresses.
struct QueryResult {
  Reply reply = Reply::unknown;
  std::string endpoint{};
  std::string error{};  ///< empty if the member has reported
  bool has_expired_peer_certificate = false;
};
using QueryResults = std::map<NodeId, QueryResult>;

enum class Absence : std::uint8_t { down, unreachable, frozen, partitioned, peer_certificate_expired };

/// None if the member is up and connected to the others.
[[nodiscard]] std::optional<Absence> find_absence(const ClusterSummary& summary, const QueryResults& query_results,
                                                  NodeId member);
/// The member's state in a table, such as "frozen".
[[nodiscard]] std::string_view state_name(Absence absence);
/// False if the member's process is known to exist, so that nobody should replace the member.
[[nodiscard]] bool may_be_lost(Absence absence);

/// One finding for `members`, which are absent for the same cause. It has no impact yet.
[[nodiscard]] Finding explain_absent_members(const ClusterSummary& summary, const QueryResults& query_results,
                                             Absence absence, const std::vector<NodeId>& members);
/// Like explain_absent_members(), for several of the `size` members of a zone, which are down or unreachable.
[[nodiscard]] Finding explain_absent_zone(const ClusterSummary& summary, const std::string& zone, std::size_t size,
                                          const std::vector<NodeId>& members);
/// The findings about members that run, but that the client cannot use.
[[nodiscard]] std::vector<Finding> evaluate_query_results(const ClusterSummary& summary,
                                                          const QueryResults& query_results);

}  // namespace quorate::health
