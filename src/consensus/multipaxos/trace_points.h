#pragma once
// The trace points of the protocol: each has a name, is emitted as a Trace effect, and is counted by the simulator.

#include <string_view>

#include "consensus/contract/trace_names.h"

namespace quorate::multipaxos {

inline constexpr std::string_view kTracePrefix = "multipaxos.";

/// Each event has up to two numbers, a and b; the comments say what they mean. "Round" is the ballot's round. "On the
/// leader" or "on an acceptor" names the role that emits the event.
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
                     promise_lacks_decided,          ///< a Promise reports decided slots that this node must fetch;
                                                     ///< a: the node to fetch from, b: last slot
                     refusal_heard,                  ///< a: the sender, b: round of the refused ballot
                     duel_lost,         ///< a higher ballot appeared during phase 1 (P-04); a: own round, b: that round
                     proposer_elected,  ///< phase 1 succeeded; a: round, b: first slot to propose
                     value_adopted,     ///< a: slot, b: the round in which its value was accepted (P-03)
                     gap_filled,        ///< a: the slot that gets a no-op
                     ballot_adopted,    ///< a: old round, b: new round
                     pre_empted,        ///< the leader saw a higher ballot; a: own round, b: the higher round
                     leader_silent,     ///< no message from the leader for one election timeout; a: the leader
                     peer_down_hastens_election,  ///< the link to the leader broke; a: the leader
                     leader_suspected,            ///< a: the leader, whose link is unusually silent
                     connected_hastens_election,  ///< enough voters connected after startup; a: round
                     quorum_lost,                 ///< the leader steps down; a: round
                     // values
                     slots_already_accepted,   ///< on an acceptor;
                                               ///< a: slot that was already accepted in this ballot (P-05)
                     accepted_behind_hole,     ///< on an acceptor;
                                               ///< a: slot accepted after a gap, b: last slot before the gap
                     accept_refused,           ///< on an acceptor; a: the sender, b: its outdated round (P-05)
                     accepted_value_replaced,  ///< on an acceptor; a: the slot that gets a different value
                     chosen_out_of_order,      ///< on the leader;
                                               ///< a: the chosen slot, b: an earlier slot that is still open
                     chosen_before_own_write,  ///< on the leader; a: last chosen slot
                     late_acceptance_ignored,  ///< on the leader;
                                               ///< a: the acceptor, b: first slot that it acknowledged again
                     window_full,              ///< on the leader; a: the follower, b: next slot to send
                     stalled_follower_resent,  ///< on the leader; a: the follower, b: first slot to resend
                     send_dropped,             ///< on the leader; a: the follower, b: first slot that was not sent
                     follower_restarted,       ///< on the leader; a: the follower
                     decide_sent,              ///< on the leader; a: decided index
                     decide_delayed,           ///< on the leader; a: decided index, which a later message may carry
                     append_deferred,          ///< on the leader; a: the follower, b: first deferred slot
                     stale_message_ignored,    ///< a: the sender, b: round
                     proposals_refused,        ///< this node is not the leader, or is transferring;
                                               ///< a: number of proposals
                     // catching up
                     learn_requested,      ///< a: the source node, b: first slot
                     learn_repeated,       ///< a: the source node, b: first slot
                     learned,              ///< a: last learned slot
                     learnt_by_term,       ///< the values accepted here were confirmed as decided; a: last such slot
                     learn_not_continued,  ///< a response does not start at the slot needed next;
                                           ///< a: sender, b: its first slot
                     decided_persisted,    ///< a: the last decided slot
                     // snapshots
                     log_discarded,            ///< a: last discarded slot
                     member_needs_snapshot,    ///< a: the member, b: first slot that it asked for
                     snapshot_delivered,       ///< a: the receiver, b: the snapshot's index
                     snapshot_not_delivered,   ///< a: the receiver
                     snapshot_offer_declined,  ///< a: the snapshot's index, b: own commit index
                     snapshot_requested,       ///< a: the node that offers the snapshot, b: the snapshot's slot
                     snapshot_adopted,         ///< a: the snapshot's index, b: last slot of the log
                     // reads
                     read_round_started,    ///< a: number of the heartbeat round, b: read index
                     read_waits_for_own,    ///< the leader has not committed a slot of its own ballot yet;
                                            ///< a: ballot round (L-02)
                     read_waits_for_round,  ///< a: number of the heartbeat round in progress
                     read_forwarded,        ///< a: the leader, b: number of the read request
                     read_resent,           ///< a: the leader, b: number of the read request
                     reads_dropped,         ///< no leader is known, or the leader or role changed; a: number of reads
                     // leadership transfer
                     transfer_started,      ///< a: the target of the leadership transfer
                     transfer_waits,        ///< the target must catch up first; a: the target, b: its match index
                     transfer_given_up,     ///< a: the target of the leadership transfer
                     campaign_by_transfer,  ///< a: round

                     // The following points are rare. They need a malformed message, a damaged disk, a membership
                     // change, a runtime that tries to discard uncommitted entries, or a rare race.
                     ahead_limit_reached,            ///< the leader's window is full (P-07);
                                                     ///< a: last slot, b: commit index
                     slots_kept_behind_snapshot,     ///< the slots after an installed snapshot are kept (P-10);
                                                     ///< a: slot of the snapshot, b: last slot of the log
                     late_snapshot_outcome_ignored,  ///< a: the receiver of the snapshot
                     snapshot_outrun_by_log,         ///< the log caught up before the snapshot arrived;
                                                     ///< a: the snapshot's index, b: commit index
                     malformed_message,              ///< a: the sender, b: size in bytes
                     critical_field_unknown,         ///< a: the sender, which runs a later version, b: field number
                     unexpected_proposer,            ///< a: the node, b: the round, which belongs to another node
                     uncertain_tail_settled,         ///< the log is trusted again; a: commit index
                     promise_given_conditionally,    ///< this node promises, but may have lost its log tail; a: the
                                                     ///< requester, b: round (P-06)
                     damaged_promises_nothing,       ///< this node lost data and makes no promise;
                                                     ///< a: the requester, b: round
                     damaged_waits_for_leader,       ///< a damaged replica declines to run phase 1; a: round
                     elected_unanimously,            ///< phase 1 needed all voters because of disk damage; a: round
                     too_many_reads,                 ///< a: number of waiting reads
                     stale_read_response,            ///< a: the sender, b: number of the read request
                     membership_from_snapshot,       ///< a: slot of the snapshot that changed the membership
                     reconfiguration_refused,        ///< a: the reason, as a ReconfigureRefusal
                     change_accepted,                ///< a: slot of the accepted membership change
                     change_replaced,                ///< a: slot in which another value replaced a membership change
                     change_waits_for_acks,  ///< too few voters have recorded a chosen membership change; a: its slot
                     change_found,           ///< phase 1 found a membership change and will run again;
                                             ///< a: its slot
                     proposals_wait_for_change,  ///< on the leader; a: number of proposals, b: slot of the change
                     prepared_again,             ///< a: round; the membership changed during phase 1
                     member_left,                ///< on the leader;
                                                 ///< a: the removed member, which gets no more messages
                     removed_leader_retires,     ///< a removed leader starts to transfer leadership; a: round
                     own_disk_hangs,             ///< on the leader; a: sequence number of the stalled write (R-29)
                     follower_blocked,           ///< on the leader; a: a follower that gets heartbeats, no Accepts
                     discard_refused,            ///< a: the slot up to which the runtime wanted to discard
                     transfer_refused            ///< a: the target; too few voters are reachable to elect a leader
)

inline constexpr TracePoint kFirstRareTracePoint = TracePoint::ahead_limit_reached;

}  // namespace quorate::multipaxos
