#pragma once
// The problems that the nodes' answers show, for `quorate status` and `quorate doctor`. Pure.
//
// The conditions that a node reports of itself are explained with the texts of its log
// (server/health/condition_report.h).

#include <cstdint>
#include <vector>

#include "cluster/client.h"
#include "doctor/finding.h"

namespace quorate {

/// `view`: best_view() of `answers`. In the order of the members.
[[nodiscard]] std::vector<Finding> find_member_problems(const MembershipView& view,
                                                        const std::vector<NodeAnswer>& answers);

/// The answer of that member, or null.
[[nodiscard]] const NodeAnswer* answer_of(const std::vector<NodeAnswer>& answers, std::uint64_t member);

}  // namespace quorate
