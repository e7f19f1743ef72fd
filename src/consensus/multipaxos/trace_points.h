#pragma once
// The trace points of the protocol: each has a name, is emitted as a Trace effect, and is counted by the simulator.

#include <string_view>

#include "consensus/contract/trace_names.h"

namespace quorate::multipaxos {

inline constexpr std::string_view kTracePrefix = "multipaxos.";

/// The comments say what the event's numbers a and b mean. "Round" is the ballot's round.
QUORATE_TRACE_POINTS(TracePoint,
                     // elections
                     inquiry_started,               ///< a: the round that it would use
                     inquiry_granted,               ///< to a; b: round
                     inquiry_refused_leader_alive,  ///< to a
                     inquiry_refused_old_ballot,    ///< to a; b: round
                     inquiry_lost,                  ///< a: round
                     prepare_started,               ///< a: round, b: first slot
                     promise_given,                 ///< to a; b: round
                     promise_repeated,              ///< to a; b: round
                     prepare_refused,               ///< to a; b: round
                     prepare_ignored_leader_alive,  ///< from a; b: round
                     promise_late,                  ///< from a; b: round
                     promise_asked_again,           ///< a: the acceptor, b: first slot
                     promise_lacks_decided,         ///< a: the node to learn from, b: last slot
                     refusal_heard,                 ///< from a; b: round of the refused ballot
                     duel_lost,         ///< a higher ballot was seen during phase 1; a: own round, b: the other (P-04)
                     proposer_elected,  ///< a: round, b: first slot
                     value_adopted,     ///< at slot a; b: round in which it was accepted (P-03)
                     gap_filled,        ///< at slot a, with a no-op
                     ballot_adopted,    ///< a: old round, b: new round
                     pre_empted,        ///< the leader has seen a higher ballot; a: own round, b: the other
                     leader_silent,     ///< a: the leader
                     peer_down_hastens_election,  ///< a: the leader
                     connected_hastens_election,  ///< a: round
                     quorum_lost,                 ///< the leader steps down; a: round
                     // values
                     slots_already_accepted,   ///< acceptor: from slot a on (P-05)
                     accepted_behind_hole,     ///< acceptor: slot a; b: the last slot before the gap
                     accept_refused,           ///< acceptor: from a; b: round (P-05)
                     accepted_value_replaced,  ///< acceptor: at slot a
                     chosen_out_of_order,      ///< leader: slot a, while slot b is open
                     chosen_before_own_write,  ///< leader: up to slot a
                     late_acceptance_ignored,  ///< leader: from a, for slot b on
                     window_full,              ///< leader: follower a, next slot b
                     stalled_follower_resent,  ///< leader: follower a, from slot b on
                     send_dropped,             ///< leader: follower a, from slot b on
                     follower_restarted,       ///< leader: follower a
                     decide_sent,              ///< leader: up to slot a
                     decide_delayed,           ///< leader: up to slot a; another message may carry it
                     stale_message_ignored,    ///< from a; b: round
                     proposals_refused,        ///< a: how many
                     // catching up
                     learn_requested,      ///< from a, from slot b on
                     learn_repeated,       ///< from a, from slot b on
                     learned,              ///< up to slot a
                     learnt_by_term,       ///< up to slot a: the accepted value has the term of the decided one
                     learn_not_continued,  ///< from a: begins with slot b, which is not the next
                     decided_noted,        ///< a: up to slot
                     // snapshots
                     log_discarded,            ///< up to slot a
                     member_needs_snapshot,    ///< a, which asked from slot b on
                     snapshot_delivered,       ///< to a, up to slot b
                     snapshot_not_delivered,   ///< to a
                     snapshot_offer_declined,  ///< for slot a; own decided index b
                     snapshot_asked_for,       ///< a: the other node, b: the snapshot's slot
                     snapshot_adopted,         ///< up to slot a; the log ended at b
                     // reads
                     read_round_started,    ///< a: round, b: index
                     read_waits_for_own,    ///< a: round of the ballot (L-02)
                     read_waits_for_round,  ///< a: the round in progress
                     read_forwarded,        ///< to leader a, number b
                     read_resent,           ///< to leader a, number b
                     reads_dropped,         ///< a: how many
                     // leadership transfer
                     transfer_started,      ///< to a
                     transfer_waits,        ///< the target a has entries up to b
                     transfer_given_up,     ///< to a
                     campaign_by_transfer,  ///< a: round

                     // The following need a malformed message, a damaged disk, a membership change, a runtime that
                     // wants to discard uncommitted entries, or a rare race.
                     ahead_limit_reached,            ///< leader: last slot a; decided index b (P-07)
                     slots_kept_behind_snapshot,     ///< a: slot of the snapshot, b: last slot of the log (P-10)
                     late_snapshot_outcome_ignored,  ///< from a
                     snapshot_outrun_by_log,         ///< of slot a; own commit b
                     malformed_message,              ///< from a, of b bytes
                     critical_field_unknown,         ///< from a, number b: a later version sent the message
                     unexpected_proposer,            ///< a; b: round, which belongs to another node
                     uncertain_tail_settled,         ///< a: slot
                     promise_given_conditionally,    ///< to a; b: round (P-06)
                     damaged_promises_nothing,       ///< to a; b: round
                     damaged_waits_for_leader,       ///< a: round; this node does not run phase 1
                     elected_unanimously,            ///< a: round
                     too_many_reads,                 ///< a: how many wait
                     stale_read_answer,              ///< from a, number b
                     membership_from_snapshot,       ///< a: slot
                     reconfiguration_refused,        ///< a: ReconfigureRefusal
                     change_accepted,                ///< a: slot
                     change_replaced,                ///< a: slot
                     change_waits_for_notes,         ///< leader: slot a
                     change_found,                   ///< new leader: slot a; it runs phase 1 again after it
                     proposals_wait_for_change,      ///< leader: a: how many, b: slot of the change
                     prepared_again,                 ///< a: round; the membership changed during phase 1
                     member_left,                    ///< leader: a
                     removed_leader_retires,         ///< a: round
                     own_disk_hangs,                 ///< leader: write a (R-29)
                     discard_refused,                ///< up to slot a
                     transfer_refused                ///< to a: too few voters are reachable to elect a leader
)

inline constexpr TracePoint kFirstRareTracePoint = TracePoint::ahead_limit_reached;

}  // namespace quorate::multipaxos
