#pragma once
// A problem of a cluster or of a stopped member: what is wrong, what that means, and what to do. Pure.

#include <cstdint>
#include <string>
#include <vector>

namespace quorate {

enum class Urgency : std::uint8_t {
  now,    ///< clients are refused, or data are in danger
  soon,   ///< clients notice nothing yet; one more failure may change that
  later,  ///< something is not as it should be
};

struct Finding {
  Urgency urgency = Urgency::soon;
  std::string kind;      ///< for programs: "disk_slow"
  std::string headline;  ///< one line, with the names of the members
  std::string means;
  std::string advice;
};

/// The most urgent first. Findings of equal urgency keep their order.
void sort_by_urgency(std::vector<Finding>& findings);

/// Numbered, three lines each.
[[nodiscard]] std::string describe_findings(const std::vector<Finding>& findings);
/// A JSON list.
[[nodiscard]] std::string findings_as_json(const std::vector<Finding>& findings);

}  // namespace quorate
