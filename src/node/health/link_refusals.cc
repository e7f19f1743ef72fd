#include "node/health/link_refusals.h"

#include <algorithm>
#include <charconv>

namespace quorate::health {
namespace {

constexpr RefusalCause kRefusalCauses[] = {
    {"lost data", true, "member_lost_data", "has lost its data, so the other members refuse it",
     "put its data directory back (is its disk mounted?). If the data is lost, remove the member and add a new one: "
     "`quorate member remove`, `quorate member add`; see docs/operating/membership.md#lost-disk"},
    {"same node id twice, or", true, "member_old_copy",
     "runs twice or with an old copy of its data, so the other members refuse it",
     "stop the process with the older data. If only the old copy is left, remove the member and add a new one: "
     "docs/operating/membership.md#lost-disk"},
    {"old program", true, "member_old_program", "runs an older program than the cluster allows",
     "start it with the newer program again: docs/operating/upgrades.md"},
    {"wrong cluster", false, "member_of_other_cluster",
     "belongs to another cluster: it has another --initial-cluster-token, --initial-cluster or backup",
     "compare these on all members, and find out which have the right data. Stop the others, move their data "
     "directories away, and start them with the right values"},
    {"wrong consensus protocol", false, "member_other_protocol", "has another --consensus or program",
     "stop the member that differs, move its data directory away, and start it with the value of the others"},
    {"wrong quorum sizes", false, "member_other_quorums", "has another --phase-1-quorum or --phase-2-quorum",
     "stop the member that differs, move its data directory away, and start it with the values of the others"},
    {"wrong node", false, "member_wrong_address", "is not at its peer URL: another member listens there",
     "check --listen-peer-urls and the names of both machines, or correct the URL: `quorate member update`"},
};

}  // namespace

const RefusalCause* find_refusal_cause(std::string_view link_error) {
  const auto found = std::ranges::find_if(
      kRefusalCauses, [link_error](const RefusalCause& cause) { return link_error.starts_with(cause.begins); });
  return found == std::end(kRefusalCauses) ? nullptr : found;
}

NodeId first_node_in(std::string_view link_error) {
  constexpr std::string_view kBefore = ": node ";
  std::uint64_t id = 0;
  if (const std::size_t at = link_error.find(kBefore); at != std::string_view::npos) {
    std::from_chars(link_error.data() + at + kBefore.size(), link_error.data() + link_error.size(), id, 16);
  }
  return NodeId(id);
}

}  // namespace quorate::health
