#include "node/health/link_refusals.h"

#include <algorithm>

namespace quorate::health {
namespace {

using peer::RefusalCode;

constexpr RefusalCause kRefusalCauses[] = {
    {RefusalCode::other_data_dir, true, "member_lost_data", "has lost its data, so the other members reject it",
     "restore its data directory (is its disk mounted?). If the data is lost, remove the member and add a new one: "
     "`quorate member remove`, `quorate member add`; see docs/operating/membership.md#replacing-a-member"},
    {RefusalCode::older_incarnation, true, "member_old_copy",
     "is running twice or has a stale data directory, so the other members reject it",
     "stop the process with the older data. If only the old copy is left, remove the member and add a new one: "
     "docs/operating/membership.md#replacing-a-member"},
    {RefusalCode::old_program, true, "member_old_program", "runs an older version than the cluster allows",
     "restart it with the newer binary: docs/operating/upgrades.md"},
    {RefusalCode::wrong_cluster, false, "member_of_other_cluster",
     "belongs to another cluster: it has a different --initial-cluster-token, --initial-cluster or backup",
     "compare these on all members, and find out which have the right data. Stop the others, move their data "
     "directories away, and start them with the right values"},
    {RefusalCode::wrong_consensus, false, "member_other_protocol", "has a different --consensus or binary",
     "stop the member that differs, move its data directory away, and start it with the same value as the others"},
    {RefusalCode::wrong_quorums, false, "member_other_quorums", "has a different --phase-1-quorum or --phase-2-quorum",
     "stop the member that differs, move its data directory away, and start it with the same values as the others"},
    {RefusalCode::wrong_node, false, "member_wrong_address", "is not at its peer URL: another member listens there",
     "check --listen-peer-urls and the names of both machines, or correct the URL: `quorate member update`"},
};

}  // namespace

const RefusalCause* find_refusal_cause(RefusalCode code) {
  code = code == RefusalCode::duplicate ? RefusalCode::older_incarnation : code;  // they share a finding
  const auto found = std::ranges::find(kRefusalCauses, code, &RefusalCause::code);
  return found == std::end(kRefusalCauses) ? nullptr : found;
}

std::string cause_of(const PeerReport* peer) {
  return peer == nullptr || peer->link_error.text.empty() ? "" : ": " + peer->link_error.text;
}

}  // namespace quorate::health
