#pragma once
// The trace points that only ZAB has. The others are in ../prefix_log/trace_points.h.

#include <string_view>

#include "consensus/contract/trace_names.h"

namespace quorate::zab {

inline constexpr std::string_view kTracePrefix = "zab.";

/// The comments say what the event's numbers a and b mean. "Epoch" is the accepted one.
QUORATE_TRACE_POINTS(TracePoint,
                     looks_for_leader,                     ///< phase 0; a: accepted epoch
                     notification_granted,                 ///< to a, whose history ends at b
                     notification_refused_leader_alive,    ///< to a
                     notification_refused_history_behind,  ///< to a
                     notification_refused_lower_id,        ///< to a: both look for a leader, with equal histories
                     epoch_promised,                       ///< to a, epoch b
                     promise_repeated,                     ///< to a, epoch b
                     epoch_refused_already_promised,       ///< to a, epoch b
                     epoch_ignored_leader_alive,           ///< of a, epoch b
                     newer_history_found,                  ///< at a, up to index b: its promise does not count
                     read_waits_for_own_epoch,             ///< a: epoch (L-02)
                     epoch_promised_conditionally          ///< to a, in epoch b: the end of the own log is uncertain
)

inline constexpr TracePoint kFirstRareTracePoint = TracePoint::epoch_promised_conditionally;

}  // namespace quorate::zab
