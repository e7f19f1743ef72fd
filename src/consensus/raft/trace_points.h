#pragma once
// The trace points that only Raft has. The others are in ../replicated_log/trace_points.h.

#include <string_view>

#include "consensus/contract/trace_names.h"

namespace quorate::raft {

inline constexpr std::string_view kTracePrefix = "raft.";

/// Each event has up to two numbers, a and b; the comments say what they mean. "Term" is the node's own unless said
/// otherwise.
QUORATE_TRACE_POINTS(TracePoint,
                     pre_vote_started,               ///< a: term
                     pre_vote_granted,               ///< a: the requester, b: the requested term
                     pre_vote_refused_leader_alive,  ///< a: the requester
                     pre_vote_refused_log_behind,    ///< a: the requester
                     pre_vote_refused_old_term,      ///< a: the requester, b: the requested term
                     vote_granted,                   ///< a: the candidate, b: term
                     vote_repeated,                  ///< a: the candidate, b: term (R-20)
                     vote_refused_already_voted,     ///< a: the candidate, b: term
                     vote_refused_log_behind,        ///< a: the candidate, b: term
                     vote_ignored_leader_alive,      ///< a: the candidate, b: its term
                     read_waits_for_own_term,        ///< the leader has committed nothing in its term yet;
                                                     ///< a: term (L-02)
                     vote_granted_conditionally      ///< this voter may have lost its log tail;
                                                     ///< a: the candidate, b: term
)

inline constexpr TracePoint kFirstRareTracePoint = TracePoint::vote_granted_conditionally;

}  // namespace quorate::raft
