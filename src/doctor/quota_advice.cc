#include "doctor/quota_advice.h"

#include <algorithm>

namespace quorate::doctor {
namespace {

bool has_room_again(const std::vector<NodeResponse>& members) {
  return !members.empty() && std::ranges::all_of(members, [](const NodeResponse& member) {
    return member.view && member.view->node.database_bytes() < member.view->node.quota_bytes() / 2;
  });
}

}  // namespace

std::vector<Finding*> quota_findings_in(Diagnosis& diagnosis) {
  std::vector<Finding*> findings;
  const auto note = [&findings](Finding& finding) {
    if (finding.kind == "alarm_no_space" || finding.kind == "quota_nearly_reached") {
      findings.push_back(&finding);
    }
  };
  for (Problem& problem : diagnosis.problems) {
    note(problem.cause);
    std::ranges::for_each(problem.consequences, note);
  }
  return findings;
}

QuotaUse advise_on_quota(std::span<Finding* const> findings, const std::vector<NodeResponse>& members) {
  const bool has_room = has_room_again(members);
  for (Finding* finding : findings) {
    finding->advice = has_room ? "there is room again; run `etcdctl alarm disarm`"
                               : "`quorate usage` shows what takes the space; " + finding->advice;
  }
  return has_room ? QuotaUse::has_room_again : QuotaUse::may_be_high;
}

}  // namespace quorate::doctor
