#pragma once
// The progress or the result of comparing one group's replicas. A value type.

#include <cstdint>
#include <string>
#include <vector>

#include "base/ids.h"

namespace quorate::node {

struct ComparisonReport {
  enum class Outcome : std::uint8_t {
    running,
    not_compared,
    equal,             ///< all members agree, except perhaps the absent ones
    minority_differs,  ///< confirmed, and the members that agree are a majority of the voters and a quorum
    no_majority,       ///< confirmed, but it is unknown which members are right
  };

  GroupId group{};
  Outcome outcome = Outcome::running;
  LogIndex index{};
  std::uint64_t records = 0;        ///< found equal so far
  std::vector<NodeId> absent{};     ///< the members that did not take part
  std::vector<NodeId> differing{};  ///< the members outside the largest set that agrees
  /// The first difference, or the reason why nothing was compared. It may name a key, so only root may see it.
  std::string detail{};

  [[nodiscard]] bool is_mismatch() const {
    return outcome == Outcome::minority_differs || outcome == Outcome::no_majority;
  }
};

/// For codec/field_list.h.
inline constexpr auto kComparisonReportFields = [](auto& field, auto& report) {
  field.in_order(report.group, report.outcome, report.index, report.records, report.absent, report.differing,
                 report.detail);
};

}  // namespace quorate::node
