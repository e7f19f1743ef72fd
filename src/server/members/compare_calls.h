#pragma once
// The operator calls behind `quorate replica compare`. Format: docs/internals/formats/operator_calls.md.
//
// Only root starts a comparison. Its reports are read with the secret ticket that root has chosen, because a member
// that was found to differ can no longer check that a caller is root.

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "node/consistency/comparison_report.h"
#include "node/node.h"
#include "service/operator_call.h"

namespace quorate::server {

inline constexpr std::string_view kComparableGroupsCall = "replicas/groups";
inline constexpr std::string_view kCompareCall = "replicas/compare";
inline constexpr std::string_view kComparisonReportCall = "replicas/report";

struct ComparableGroup {
  GroupId id{};
  std::string name{};
};
inline constexpr auto kComparableGroupsFields = [](auto& field, auto& groups) {
  field(1, groups, [](auto& inner, auto& group) { inner.in_order(group.id, group.name); });
};

/// The request of kCompareCall and of kComparisonReportCall.
struct CompareRequest {
  GroupId group{};
  std::uint64_t ticket = 0;  ///< a random number that identifies the comparison
};
inline constexpr auto kCompareRequestFields = [](auto& field, auto& one) { field.in_order(one.group, one.ticket); };

/// Adds nothing if the cluster's protocol has no log.
void add_compare_calls(node::Node& node, service::OperatorCalls& calls);

}  // namespace quorate::server
