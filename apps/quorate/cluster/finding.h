#pragma once
// Formats the problems of a diagnosis (doctor/diagnosis/diagnosis.h). No I/O.

#include <string>
#include <vector>

#include "codec/json.h"
#include "doctor/diagnosis/diagnosis.h"

namespace quorate {

using doctor::Problem;
using health::Finding;
using health::Urgency;

/// A numbered list. Each problem has lines for its cause, its first consequences, its impact and its action.
[[nodiscard]] std::string describe_problems(const std::vector<Problem>& problems);
/// A JSON array.
[[nodiscard]] std::string problems_as_json(const std::vector<Problem>& problems);
/// Adds the fields "findings", "tolerated_failures" and "tolerance".
void add_diagnosis(const doctor::Diagnosis& diagnosis, json::Object& out);

}  // namespace quorate
