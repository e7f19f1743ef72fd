#pragma once
// V-04, L-08: the revision that one member shows never decreases, even across restarts. A response has at least the
// highest revision that the same member had shown before the request.
//
// It follows that a member's visible state never goes backwards either, because check_reads() compares each response
// with the state at its revision.

#include <string>

#include "etcd/sim/history.h"

namespace quorate::sim {

/// Returns a description of the first violation, or an empty string.
[[nodiscard]] std::string check_members(const History& history);

}  // namespace quorate::sim
