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
    value_adopted,       ///< phase 1 found a value; a: own round, b: round in which the value was accepted
    own_value_proposed,  ///< a: round
    acceptance_late,     ///< a: the sender, b: round
    chosen,              ///< a: round
    refusal_heard,       ///< a: the sender, b: round of the higher ballot
    backed_off,          ///< too many voters refused (P-04); a: round of the higher ballot
    round_repeated,      ///< a probe has shown a loss, so the request is resent; a: round
    round_overtaken,     ///< a voter refused and too few others responded, so a new round starts; a: old round
    proposal_joins,      ///< a proposal joins the attempt that is already open for its cell
    proposal_too_late,   ///< a proposal arrived for a cell that is already decided
    // acceptors
    promise_given,          ///< a: the requester, b: round
    promise_repeated,       ///< a: the requester, b: round
    prepare_refused,        ///< a: the requester, b: round
    accepted,               ///< a: the sender, b: round
    accepted_replaced,      ///< a previously accepted value is replaced; a: the sender, b: round
    acceptance_repeated,    ///< a: the requester, b: round
    accept_refused,         ///< a: the requester, b: round (P-05)
    own_promise_overtaken,  ///< this node's own acceptor has since promised a higher ballot; a: round
    decision_sent,          ///< a message about a decided cell is answered with the decision; a: its sender
    // learners
    learnt,          ///< a Decided message brought a new decision; a: the sender
    decision_known,  ///< a Decided message repeated a known decision; a: the sender
    read_of_decided,
    read_finds_nothing,    ///< phase 1 of a read found no accepted value; a: round
    read_finishes,         ///< a read completes an unfinished proposal; a: own round, b: that proposal's round
    read_waits_for_round,  ///< a read waits for the next round; a: the round that began before the read

    // The following points are rare. They need a malformed message, a damaged disk, overload, or requests that clients
    // do not send.
    malformed_message,            ///< a: the sender, b: size in bytes
    critical_field_unknown,       ///< a: the sender, which runs a later version, b: field number
    unexpected_proposer,          ///< the sender does not own the ballot, or this node is no voter; a: sender, b: round
    proposal_refused,             ///< the proposal is too large, or too many cells are open
    read_refused,                 ///< too many reads are waiting, or the cell name is invalid
    disputed_decision,            ///< a: the sender; its value differs from the one decided here
    damaged_votes_not,            ///< this node lost its state and does not vote (P-06); a: the sender, b: round
    recovery_started,             ///< a: round
    recovery_refused,             ///< a: the requester, b: round
    recovery_refusal_heard,       ///< a voter refused this node's recovery; a: the voter, b: its promised round
    survey_served,                ///< a RecoveryResponse is sent; a: the requester, b: number of cells
    survey_served_conditionally,  ///< like survey_served (same a, b), but this node may have lost its last writes
    recovery_ignored,             ///< a: the sender; this node has lost its state too
    recovery_page,                ///< a RecoveryResponse arrived; a: the sender, b: number of cells
    state_recovered,              ///< a: round
    membership_is_fixed)

inline constexpr TracePoint kFirstRareTracePoint = TracePoint::malformed_message;

}  // namespace quorate::paxos
