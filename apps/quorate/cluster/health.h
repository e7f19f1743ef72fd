#pragma once
// Applies the health rules (node/health/rules.h) to the answers of a cluster's nodes, for `quorate status`, `quorate
// doctor` and the page. Adds what only a client can see: endpoints that do not answer, or that belong to another
// cluster. Pure.

#include <cstdint>
#include <vector>

#include "cluster/client.h"
#include "doctor/finding.h"
#include "node/health/survey.h"

namespace quorate {

struct ClusterHealth {
  health::Survey survey;
  std::vector<Finding> findings;  ///< the most urgent first
};

/// `answers` must have at least one view.
[[nodiscard]] ClusterHealth judge_health(const std::vector<NodeAnswer>& answers);

/// The answer of that member, or null.
[[nodiscard]] const NodeAnswer* answer_of(const std::vector<NodeAnswer>& answers, std::uint64_t member);
/// False if the member has no client URL that another machine could use. Then a missing answer is not a problem.
[[nodiscard]] bool can_be_asked(const v1::MemberDescription& member);

}  // namespace quorate
