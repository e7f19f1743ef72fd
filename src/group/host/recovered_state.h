#pragma once
// Builds a core's initial state from the recovered log and state machine.
//
// Invariant: a group is rejected if its log and its stored state machine do not fit together. The log must begin at or
// below the stored applied index; otherwise the entries in between are missing. The stored state must not be ahead of
// the log; otherwise the log has lost entries that were durable. Pure functions, used at start.

#include "consensus/contract/core.h"
#include "wal/log.h"

namespace quorate::group {

/// Builds the state that a core restarts from. `recovered`: the group's log, checked by repair_log(); null for a group
/// that is new on this node. `applied`: the last index in the state machine's records. Errors tell an operator what is
/// damaged and what to do. ErrorCode::newer_format: a newer program wrote one of the memberships.
[[nodiscard]] Result<consensus::PersistedState> make_persisted_state(GroupId group,
                                                                     const wal::RecoveredGroup* recovered,
                                                                     LogIndex applied, bool uncertain_tail);

}  // namespace quorate::group
