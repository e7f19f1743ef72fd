#pragma once
// The trace points of the protocol: each has a name, is emitted as a Trace effect, and is counted by the simulator.

#include <string_view>

#include "consensus/contract/trace_names.h"

namespace quorate::multipaxos {

inline constexpr std::string_view kTracePrefix = "multipaxos.";

/// Each event has up to two numbers, a and b; the comments say what they mean. "Round" is the ballot's round. A prefix
/// such as "leader:" names the role that emits the event.
QUORATE_TRACE_POINTS(TracePoint,
                     // elections
                     pre_vote_started,               ///< a: the round that the node would use
                     pre_vote_granted,               ///< a: the requester, b: round
                     pre_vote_refused_leader_alive,  ///< a: the requester
                     pre_vote_refused_old_ballot,    ///< a: the requester, b: round
                     pre_vote_lost,                  ///< a: round
                     prepare_started,                ///< a: round, b: first slot
                     promise_given,                  ///< a: the requester, b: round
                     promise_repeated,               ///< a: the requester, b: round
                     prepare_refused,                ///< a: the requester, b: round
                     prepare_ignored_leader_alive,   ///< a: the sender, b: round
                     promise_late,                   ///< a: the sender, b: round
                     promise_requested_again,        ///< a: the acceptor, b: first slot
                     promise_lacks_decided,          ///< a: the node to learn from, b: last slot
                     refusal_heard,                  ///< a: the sender, b: round of the refused ballot
                     duel_lost,         ///< a: own round, b: the higher round that was seen during phase 1 (P-04)
                     proposer_elected,  ///< a: round, b: first slot
                     value_adopted,     ///< a: slot, b: the round in which its value was accepted (P-03)
                     gap_filled,        ///< a: the slot that gets a no-op
                     ballot_adopted,    ///< a: old round, b: new round
                     pre_empted,        ///< leader: a: own round, b: the higher round that it has seen
                     leader_silent,     ///< a: the leader
                     peer_down_hastens_election,  ///< a: the leader
                     leader_suspected,            ///< a: the leader, whose link is unusually silent
                     connected_hastens_election,  ///< a: round
                     quorum_lost,                 ///< the leader steps down; a: round
                     // values
                     slots_already_accepted,   ///< acceptor: a: first slot (P-05)
                     accepted_behind_hole,     ///< acceptor: a: slot, b: the last slot before the gap
                     accept_refused,           ///< acceptor: a: the sender, b: round (P-05)
                     accepted_value_replaced,  ///< acceptor: a: slot
                     chosen_out_of_order,      ///< leader: a: the chosen slot, b: an earlier slot that is still open
                     chosen_before_own_write,  ///< leader: a: last chosen slot
                     late_acceptance_ignored,  ///< leader: a: the acceptor, b: first slot
                     window_full,              ///< leader: a: the follower, b: next slot
                     stalled_follower_resent,  ///< leader: a: the follower, b: first slot
                     send_dropped,             ///< leader: a: the follower, b: first slot
                     follower_restarted,       ///< leader: a: the follower
                     decide_sent,              ///< leader: a: decided index
                     decide_delayed,           ///< leader: a: decided index; another message may carry it
                     append_deferred,          ///< leader: a: the spare follower, b: the first new index
                     stale_message_ignored,    ///< a: the sender, b: round
                     proposals_refused,        ///< a: count
                     // catching up
                     learn_requested,      ///< a: the source node, b: first slot
                     learn_repeated,       ///< a: the source node, b: first slot
                     learned,              ///< a: last learned slot
                     learnt_by_term,       ///< a: last learned slot; the value accepted here is the decided one
                     learn_not_continued,  ///< a: the sender, b: its first slot, which is not the slot needed next
                     decided_persisted,    ///< a: the last decided slot
                     // snapshots
                     log_discarded,            ///< a: last discarded slot
                     member_needs_snapshot,    ///< a: the member, b: first slot that it asked for
                     snapshot_delivered,       ///< a: the receiver, b: the snapshot's index
                     snapshot_not_delivered,   ///< a: the receiver
                     snapshot_offer_declined,  ///< a: the snapshot's index, b: own commit index
                     snapshot_requested,       ///< a: the other node, b: the snapshot's slot
                     snapshot_adopted,         ///< a: the snapshot's index, b: last slot of the log
                     // reads
                     read_round_started,    ///< a: round, b: index
                     read_waits_for_own,    ///< a: round of the ballot (L-02)
                     read_waits_for_round,  ///< a: the round in progress
                     read_forwarded,        ///< a: the leader, b: number of the read request
                     read_resent,           ///< a: the leader, b: number of the read request
                     reads_dropped,         ///< a: count
                     // leadership transfer
                     transfer_started,      ///< a: the target of the leadership transfer
                     transfer_waits,        ///< a: the target, which must catch up, b: its match index
                     transfer_given_up,     ///< a: the target of the leadership transfer
                     campaign_by_transfer,  ///< a: round

                     // The following need a malformed message, a damaged disk, a membership change, a runtime that
                     // wants to discard uncommitted entries, or a rare race.
                     ahead_limit_reached,            ///< leader: a: last slot, b: commit index (P-07)
                     slots_kept_behind_snapshot,     ///< a: slot of the snapshot, b: last slot of the log (P-10)
                     late_snapshot_outcome_ignored,  ///< a: the receiver of the snapshot
                     snapshot_outrun_by_log,         ///< a: the snapshot's index, b: own commit index
                     malformed_message,              ///< a: the sender, b: size in bytes
                     critical_field_unknown,         ///< a: the sender, which runs a later version, b: field number
                     unexpected_proposer,            ///< a: the node, b: the round, which belongs to another node
                     uncertain_tail_settled,         ///< a: slot
                     promise_given_conditionally,    ///< a: the requester, b: round (P-06)
                     damaged_promises_nothing,       ///< a: the requester, b: round
                     damaged_waits_for_leader,       ///< a: round; this node does not run phase 1
                     elected_unanimously,            ///< a: round
                     too_many_reads,                 ///< a: number of waiting reads
                     stale_read_response,            ///< a: the sender, b: number of the read request
                     membership_from_snapshot,       ///< a: slot
                     reconfiguration_refused,        ///< a: ReconfigureRefusal
                     change_accepted,                ///< a: slot
                     change_replaced,                ///< a: slot
                     change_waits_for_acks,          ///< leader: a: slot of the change
                     change_found,                   ///< new leader: a: slot of the change; phase 1 will run again
                     proposals_wait_for_change,      ///< leader: a: count, b: slot of the change
                     prepared_again,                 ///< a: round; the membership changed during phase 1
                     member_left,                    ///< leader: a: the member
                     removed_leader_retires,         ///< a: round
                     own_disk_hangs,                 ///< leader: a: sequence number of the write (R-29)
                     discard_refused,                ///< a: the slot up to which the runtime wanted to discard
                     transfer_refused                ///< a: the target; too few voters are reachable to elect a leader
)

inline constexpr TracePoint kFirstRareTracePoint = TracePoint::ahead_limit_reached;

}  // namespace quorate::multipaxos
