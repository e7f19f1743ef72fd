#pragma once
// The rules about members, whatever services they run: down, refused or not ready; their links, clocks and disks.
// A part of rules.h.

#include <vector>

#include "node/health/survey.h"

namespace quorate::health {

void judge_members(const Survey& survey, std::vector<Finding>& findings);

}  // namespace quorate::health
