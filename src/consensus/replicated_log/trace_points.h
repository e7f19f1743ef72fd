#pragma once
// The trace points that Raft and ZAB share. Each protocol adds those of its election, and its name as a prefix.

#include <algorithm>
#include <array>
#include <cstddef>
#include <string_view>

#include "consensus/contract/trace_names.h"

namespace quorate::consensus {

/// Each event has up to two numbers, a and b; the comments say what they mean. "Term" is the node's own unless said
/// otherwise. "On the leader" or "on a follower" names the role that emits the event.
QUORATE_TRACE_POINTS(ReplicatedLogPoint,
                     // elections
                     pre_vote_lost,               ///< a: current term
                     campaign_started,            ///< a: new term
                     stale_vote_ignored,          ///< a: the sender, b: term of the vote
                     split_vote_retried,          ///< the candidate retries early; a: term
                     leader_elected,              ///< a: term
                     higher_term_adopted,         ///< a: the old term, b: the new one
                     leader_silent,               ///< no message from the leader for one election timeout;
                                                  ///< a: the leader
                     peer_down_hastens_election,  ///< the link to the leader broke; a: the leader
                     leader_suspected,            ///< a: the leader, whose link is unusually silent
                     connected_hastens_election,  ///< enough voters connected after startup; a: term
                     quorum_lost,                 ///< the leader steps down; a: term
                     deposed_leader_notified,     ///< a: the deposed leader, b: its term
                     // replication
                     append_rejected_missing,   ///< on a follower; a: index before the append, b: own last index
                     append_rejected_conflict,  ///< on a follower;
                                                ///< a: index before the append, b: own term at that index
                     entries_already_there,     ///< on a follower;
                                                ///< a: number of received entries that it already had (R-10)
                     conflict_truncated,        ///< on a follower;
                                                ///< a: first truncated index, b: last index before truncating
                     reject_repairs,            ///< the leader backs up after a follower rejected an append;
                                                ///< a: the follower, b: its new next index
                     late_reject_ignored,       ///< on the leader; a: the follower, b: the rejected index (R-19)
                     late_ack_ignored,          ///< on the leader; a: the follower, b: the acknowledged index (R-07)
                     probe_to_replicate,        ///< on the leader; a: the follower, b: its match index
                     window_full,               ///< on the leader; a: the follower, b: its next index
                     stalled_follower_probed,   ///< on the leader; a: the follower, b: its next index
                     send_dropped,              ///< on the leader; a: the follower, b: first index that was not sent
                     follower_restarted,        ///< on the leader;
                                                ///< a: the follower, b: its match index before the restart
                     commit_notice_sent,        ///< on the leader; a: commit index
                     commit_notice_delayed,     ///< on the leader; a: commit index, which a later message may carry
                     append_deferred,           ///< on the leader; a: the follower, b: first deferred index
                     commit_before_own_write,   ///< on the leader; a: commit index, b: the leader's own durable index
                     older_term_not_committed,  ///< on the leader;
                                                ///< a: index stored on a majority, b: its term (figure 8)
                     stale_message_ignored,     ///< a: the sender, b: its term
                     proposals_refused,         ///< this node is not the leader, or is transferring;
                                                ///< a: number of proposals
                     // snapshots
                     log_discarded,            ///< a: last discarded index
                     follower_needs_snapshot,  ///< on the leader; a: the follower, b: last discarded index
                     snapshot_delivered,       ///< a: the receiver, b: the snapshot's last index
                     snapshot_not_delivered,   ///< a: the receiver
                     snapshot_offer_declined,  ///< a: the snapshot's index, b: own commit index
                     snapshot_requested,       ///< a: the node that offers the snapshot, b: the snapshot's index
                     snapshot_adopted,         ///< a: the snapshot's index, b: last index of the old log
                     // reads
                     read_round_started,    ///< a: number of the heartbeat round, b: read index
                     read_waits_for_round,  ///< a: number of the heartbeat round in progress
                     read_forwarded,        ///< a: the leader, b: number of the read request
                     read_resent,           ///< a: the leader, b: number of the read request
                     reads_dropped,         ///< no leader is known, or the leader or role changed; a: number of reads
                     // leadership transfer
                     transfer_started,    ///< a: the target of the leadership transfer
                     transfer_waits,      ///< the target must catch up first; a: the target, b: its match index
                     transfer_given_up,   ///< a: the target of the leadership transfer
                     timeout_now_obeyed,  ///< this node campaigns because of TimeoutNow; a: term
                     // membership
                     reconfiguration_refused,  ///< a: the reason, as a ReconfigureRefusal
                     joint_state_entered,      ///< on the leader; a: index of the joint configuration entry
                     joint_state_left,         ///< on the leader; a: index of the entry that ends joint consensus
                     member_left,              ///< the leader stops replicating to a removed member;
                                               ///< a: the member, b: its match
                     removed_leader_retires,   ///< a removed leader starts to transfer leadership; a: term
                     membership_adopted,       ///< a: index of the configuration entry that took effect
                     membership_rolled_back,   ///< a: index of the truncated configuration entry
                     // a damaged disk
                     damaged_waits_for_leader,  ///< a damaged replica declines to campaign; a: term
                     vote_refused_damaged,      ///< this node lost its record of past votes, so it cannot vote;
                                                ///< a: the candidate, b: term
                     terms_requested,           ///< a: number of voters that a damaged replica asks for their term
                     term_reported,             ///< a: the voter that responded to a damaged replica, b: its term
                     damage_repaired,           ///< a: the index up to which the log is repaired
                     follower_uncounted,        ///< on the leader; a: a damaged follower, now left out of quorums
                     follower_counts_again,     ///< on the leader; a: the repaired follower, b: its match index

                     // The following points are rare. They need a malformed message, an uncertain tail, a runtime that
                     // tries to discard uncommitted entries, entries and a snapshot that reach a follower at the same
                     // time, or quiescence.
                     late_snapshot_outcome_ignored,  ///< a: the receiver of the snapshot
                     snapshot_outrun_by_log,         ///< a received snapshot is ignored: the log has its entries;
                                                     ///< a: the snapshot's index, b: commit index
                     malformed_message,              ///< a: the sender, b: size in bytes
                     critical_field_unknown,         ///< a: the sender, which runs a later version, b: field number
                     unexpected_leader,              ///< a second leader in one term; a: the sender, b: the term
                     append_conflicts_with_commit,   ///< a: index of the conflict
                     uncertain_tail_settled,         ///< a leader has confirmed the log; a: last index
                     elected_unanimously,            ///< needed all votes, as some voters may have lost data; a: term
                     too_many_reads,                 ///< a: number of waiting reads
                     stale_read_response,            ///< a: the sender, b: number of the read request
                     membership_from_snapshot,       ///< a: index of the snapshot that changed the membership
                     own_disk_hangs,                 ///< on the leader; a: sequence number of the stalled write (R-29)
                     discard_refused,                ///< a: the index, which is not committed or not in the log
                     leader_quiesces,                ///< a: commit index
                     leader_wakes,                   ///< a: commit index
                     follower_wakes,                 ///< a: the leader
                     leader_distrusted,              ///< a: the leader, which is down, has restarted or is campaigning
                     quiesce_refused,                ///< a: the leader,
                                                     ///< b: index up to which the logs are known to match
                     waits_for_links,                ///< too few voters are connected for an election; a: term
                     follower_blocked,               ///< on the leader; a: a follower that gets heartbeats, no entries
                     follower_lost_log               ///< on the leader;
                                                     ///< a: the follower, b: its match index before the loss
)

inline constexpr auto kCommonReplicatedLogPoints =
    static_cast<std::size_t>(ReplicatedLogPoint::late_snapshot_outcome_ignored);

/// All names, in this order: frequent shared points, the protocol's own points, rare shared points.
template <const std::string_view& kPrefix, class Own>
inline constexpr auto kSharedAndOwnNames = [] {
  std::array<std::string_view, kTracePointCount<ReplicatedLogPoint> + kTracePointCount<Own>> names{};
  const auto own = std::ranges::copy(kTraceNames<kPrefix, ReplicatedLogPoint>, names.begin()).out;
  std::ranges::copy(kTraceNames<kPrefix, Own>, own);
  std::rotate(names.begin() + kCommonReplicatedLogPoints, own, names.end());
  return names;
}();

}  // namespace quorate::consensus
