#pragma once
// The trace points of the protocol: each has a name, is emitted as a Trace effect, and is counted by the simulator.

#include <string_view>

#include "consensus/contract/trace_names.h"

namespace quorate::paxos {

inline constexpr std::string_view kTracePrefix = "paxos.";

/// Each event has up to two numbers, a and b; the comments say what they mean. "Round" is the ballot's round.
QUORATE_TRACE_POINTS(
    TracePoint,
    // proposers
    prepare_started,     ///< a: round
    promise_late,        ///< a: the sender, b: round
    value_adopted,       ///< a: own round, b: round in which it was accepted
    own_value_proposed,  ///< a: round
    acceptance_late,     ///< a: the sender, b: round
    chosen,              ///< a: round
    refusal_heard,       ///< a: the sender, b: round of the higher ballot
    backed_off,          ///< a: round of the higher ballot; too many voters refused (P-04)
    round_repeated,      ///< a: round; no response in time
    round_overtaken,     ///< a: round; one voter refused, and too few responded in time
    proposal_joins,      ///< another proposal for the same cell waits here
    proposal_too_late,   ///< the cell is decided
    // acceptors
    promise_given,          ///< a: the requester, b: round
    promise_repeated,       ///< a: the requester, b: round
    prepare_refused,        ///< a: the requester, b: round
    accepted,               ///< a: the sender, b: round
    accepted_replaced,      ///< a: the sender, b: round; another value was accepted before
    acceptance_repeated,    ///< a: the requester, b: round
    accept_refused,         ///< a: the requester, b: round (P-05)
    own_promise_overtaken,  ///< a: round; this node's acceptor has promised a higher one since
    decision_sent,          ///< a: the node that sent a message about a decided cell
    // learners
    learnt,          ///< a: the sender
    decision_known,  ///< a: the sender
    read_of_decided,
    read_finds_nothing,    ///< a: round
    read_finishes,         ///< a: own round, b: round of the unfinished proposal
    read_waits_for_round,  ///< a: round; it began before the read

    // The following need a malformed message, a damaged disk, overload, or requests that clients do not send.
    malformed_message,            ///< a: the sender, b: size in bytes
    critical_field_unknown,       ///< a: the sender, which runs a later version, b: field number
    unexpected_proposer,          ///< a: the sender, b: round; the sender does not own the ballot, or has no vote
    proposal_refused,             ///< too large, or too many cells are open
    read_refused,                 ///< too many reads wait
    disputed_decision,            ///< a: the sender; its value differs from the one decided here
    damaged_votes_not,            ///< a: the sender, b: round (P-06)
    recovery_started,             ///< a: round
    recovery_refused,             ///< a: the requester, b: round
    recovery_refusal_heard,       ///< a: the sender, b: round
    survey_served,                ///< a: the requester, b: number of cells
    survey_served_conditionally,  ///< a: the requester, b: number of cells
    recovery_ignored,             ///< a: the sender; this node has lost its state too
    recovery_page,                ///< a: the sender, b: number of cells
    state_recovered,              ///< a: round
    membership_is_fixed)

inline constexpr TracePoint kFirstRareTracePoint = TracePoint::malformed_message;

}  // namespace quorate::paxos
