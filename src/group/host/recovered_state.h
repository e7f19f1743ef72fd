#pragma once
// Builds a core's initial state from the recovered log and state machine.
//
// Invariant: a group whose log and records are inconsistent is rejected. The log must begin at or below the last index
// in the records, else entries between them are missing. The records must not contain more than the log ever confirmed,
// else the log lost confirmed entries. Pure functions, used at start.

#include "consensus/contract/core.h"
#include "wal/log.h"

namespace quorate::group {

/// `recovered`: null for a group that is new on this node; otherwise repair_log() has checked it. `applied`: the last
/// index in the state machine's records. Errors tell an operator what is damaged and what to do.
/// ErrorCode::newer_format: a newer program wrote one of the memberships.
[[nodiscard]] Result<consensus::PersistedState> make_persisted_state(GroupId group,
                                                                     const wal::RecoveredGroup* recovered,
                                                                     LogIndex applied, bool uncertain_tail);

}  // namespace quorate::group
