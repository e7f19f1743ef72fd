#pragma once
// Compares two past states of a service. Only their keys are held in memory. Blocking.

#include <functional>

#include "backup/key_event.h"
#include "backup/undo.h"

namespace quorate::backup {

using VisitChange = std::function<Status(const Change& change)>;

/// Visits the keys in `scope` that differ, in undo_order(). If `after` is null, the later state is empty.
[[nodiscard]] Status compare_states(group::OfflineState& before, group::OfflineState* after, const KeyScope& scope,
                                    const VisitChange& visit);

}  // namespace quorate::backup
