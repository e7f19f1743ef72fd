#pragma once
// The trace points that Raft and ZAB share. Each protocol adds those of its election, and its name as a prefix.

#include <algorithm>
#include <array>
#include <cstddef>
#include <string_view>

#include "consensus/contract/trace_names.h"

namespace quorate::consensus {

/// Each event has up to two numbers, a and b; the comments say what they mean. "Term" is the node's own unless said
/// otherwise. A prefix such as "leader:" names the role that emits the event.
QUORATE_TRACE_POINTS(ReplicatedLogPoint,
                     // elections
                     pre_vote_lost,               ///< a: term
                     campaign_started,            ///< a: new term
                     stale_vote_ignored,          ///< a: the sender, b: term of the vote
                     split_vote_retried,          ///< a: term
                     leader_elected,              ///< a: term
                     higher_term_adopted,         ///< a: the old term, b: the new one
                     leader_silent,               ///< a: the leader
                     peer_down_hastens_election,  ///< a: the leader
                     leader_suspected,            ///< a: the leader, whose link is unusually silent
                     connected_hastens_election,  ///< a: term
                     quorum_lost,                 ///< the leader steps down; a: term
                     deposed_leader_notified,     ///< a: the deposed leader, b: its term
                     // replication
                     append_rejected_missing,   ///< follower: a: the append's previous index, b: own last index
                     append_rejected_conflict,  ///< follower: a: the append's previous index, b: own term there
                     entries_already_there,     ///< follower: a: number of entries it already had (R-10)
                     conflict_truncated,        ///< follower: a: first truncated index, b: its last index
                     reject_repairs,            ///< leader: a: the follower, b: its new next index
                     late_reject_ignored,       ///< leader: a: the follower, b: the rejected index (R-19)
                     late_ack_ignored,          ///< leader: a: the follower, b: the acknowledged index (R-07)
                     probe_to_replicate,        ///< leader: a: the follower, b: its match index
                     window_full,               ///< leader: a: the follower, b: its next index
                     stalled_follower_probed,   ///< leader: a: the follower, b: its next index
                     send_dropped,              ///< leader: a: the follower, b: first index that was not sent
                     follower_restarted,        ///< leader: a: the follower, b: its match index before the restart
                     commit_notice_sent,        ///< leader: a: commit index
                     commit_notice_delayed,     ///< leader: a: commit index; another message may carry it
                     append_deferred,           ///< leader: a: the spare follower, b: the first new index
                     commit_before_own_write,   ///< leader: a: commit index, b: the leader's durable index
                     older_term_not_committed,  ///< leader: a: the index that a majority has, b: its term (figure 8)
                     stale_message_ignored,     ///< a: the sender, b: its term
                     proposals_refused,         ///< a: count; not leader, or transferring leadership
                     // snapshots
                     log_discarded,            ///< a: last discarded index
                     follower_needs_snapshot,  ///< leader: a: the follower, b: last discarded index
                     snapshot_delivered,       ///< a: the receiver, b: the snapshot's index
                     snapshot_not_delivered,   ///< a: the receiver
                     snapshot_offer_declined,  ///< a: the snapshot's index, b: own commit index
                     snapshot_requested,       ///< a: the other node, b: the snapshot's index
                     snapshot_adopted,         ///< a: the snapshot's index, b: last index of the old log
                     // reads
                     read_round_started,    ///< a: round, b: index
                     read_waits_for_round,  ///< a: the round in progress
                     read_forwarded,        ///< a: the leader, b: number of the read request
                     read_resent,           ///< a: the leader, b: number of the read request
                     reads_dropped,         ///< a: count; the leader or the role changed
                     // leadership transfer
                     transfer_started,    ///< a: the target of the leadership transfer
                     transfer_waits,      ///< a: the target, which must catch up, b: its match index
                     transfer_given_up,   ///< a: the target of the leadership transfer
                     timeout_now_obeyed,  ///< a: term
                     // membership
                     reconfiguration_refused,  ///< a: ReconfigureRefusal
                     joint_state_entered,      ///< leader: a: index
                     joint_state_left,         ///< leader: a: index
                     member_left,              ///< leader: a: the member, b: its match index; it gets no more messages
                     removed_leader_retires,   ///< a: term
                     membership_adopted,       ///< a: index
                     membership_rolled_back,   ///< a: index of the truncated change
                     // a damaged disk
                     damaged_waits_for_leader,  ///< a: term; this node does not campaign
                     vote_refused_damaged,      ///< a: the candidate, b: term; this node has lost its promises
                     terms_requested,           ///< a: number of voters
                     term_reported,             ///< a: the node, b: its term
                     damage_repaired,           ///< a: the index up to which the log is repaired
                     follower_uncounted,        ///< leader: a: the follower that has lost its promises
                     follower_counts_again,     ///< leader: a: the follower, b: its match index

                     // The following need a malformed message, an uncertain tail, a runtime that wants to discard
                     // uncommitted entries, a log and a snapshot that reach a follower at the same time, or quiescence.
                     late_snapshot_outcome_ignored,  ///< a: the receiver of the snapshot
                     snapshot_outrun_by_log,         ///< a: the snapshot's index, b: own commit index
                     malformed_message,              ///< a: the sender, b: size in bytes
                     critical_field_unknown,         ///< a: the sender, which runs a later version, b: field number
                     unexpected_leader,              ///< a: the sender, b: the term, which has another leader
                     append_conflicts_with_commit,   ///< a: index of the conflict
                     uncertain_tail_settled,         ///< a: last index
                     elected_unanimously,            ///< a: term; some voters' log ends are uncertain
                     too_many_reads,                 ///< a: number of waiting reads
                     stale_read_response,            ///< a: the sender, b: number of the read request
                     membership_from_snapshot,       ///< a: index
                     own_disk_hangs,                 ///< leader: a: sequence number of the write (R-29)
                     discard_refused,                ///< a: the index, which is not committed or not in the log
                     leader_quiesces,                ///< a: commit index
                     leader_wakes,                   ///< a: commit index
                     follower_wakes,                 ///< a: the leader
                     leader_distrusted,              ///< a: the leader, which is down, has restarted or campaigns
                     quiesce_refused,                ///< a: the leader, b: the log equals the leader's up to here
                     waits_for_links,                ///< a: term; too few voters are connected for an election
                     follower_lost_log               ///< leader: a: the follower, b: its match index before the loss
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
