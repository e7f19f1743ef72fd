#pragma once
// The trace points that only ZAB has. The others are in ../replicated_log/trace_points.h.

#include <string_view>

#include "consensus/contract/trace_names.h"

namespace quorate::zab {

inline constexpr std::string_view kTracePrefix = "zab.";

/// Each event has up to two numbers, a and b; the comments say what they mean. "Epoch" is the accepted epoch.
QUORATE_TRACE_POINTS(TracePoint,
                     looks_for_leader,      ///< this node starts phase 0; a: accepted epoch
                     notification_granted,  ///< a phase 0 pre-vote is granted; a: the requester, b: its last index
                     notification_refused_leader_alive,    ///< a: the requester
                     notification_refused_history_behind,  ///< a: the requester
                     notification_refused_lower_id,   ///< a: the requester; both want to lead, with equal histories
                     epoch_promised,                  ///< a: the candidate, b: epoch
                     promise_repeated,                ///< a: the candidate, b: epoch
                     epoch_refused_already_promised,  ///< a: the candidate, b: epoch
                     epoch_ignored_leader_alive,      ///< a: the sender, b: its epoch
                     newer_history_found,             ///< a voter's log is newer than the candidate's, so its promise
                                                      ///< is not counted; a: the voter, b: its last index
                     read_waits_for_own_epoch,        ///< nothing is committed in this epoch yet; a: epoch (L-02)
                     epoch_promised_conditionally     ///< this voter may have lost its log tail;
                                                      ///< a: the candidate, b: epoch
)

inline constexpr TracePoint kFirstRareTracePoint = TracePoint::epoch_promised_conditionally;

}  // namespace quorate::zab
