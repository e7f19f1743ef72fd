#pragma once
// The trace points that only Raft has. The others are in ../prefix_log/trace_points.h.

#include <string_view>

#include "consensus/contract/trace_names.h"

namespace quorate::raft {

inline constexpr std::string_view kTracePrefix = "raft.";

/// The comments say what the event's numbers a and b mean. "Term" is the node's own unless said otherwise.
QUORATE_TRACE_POINTS(TracePoint,
                     pre_vote_started,               ///< a: term
                     pre_vote_granted,               ///< to a; b: the term asked for
                     pre_vote_refused_leader_alive,  ///< to a
                     pre_vote_refused_log_behind,    ///< to a
                     pre_vote_refused_old_term,      ///< to a, asking for term b
                     vote_granted,                   ///< to a, in term b
                     vote_repeated,                  ///< to a again, in term b (R-20)
                     vote_refused_already_voted,     ///< to a, in term b
                     vote_refused_log_behind,        ///< to a, in term b
                     vote_ignored_leader_alive,      ///< of a, in its term b
                     read_waits_for_own_term,        ///< a: term (L-02)
                     vote_granted_conditionally      ///< to a, in term b: the end of the own log is uncertain
)

inline constexpr TracePoint kFirstRareTracePoint = TracePoint::vote_granted_conditionally;

}  // namespace quorate::raft
