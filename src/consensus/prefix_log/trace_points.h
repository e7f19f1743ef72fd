#pragma once
// The trace points that Raft and ZAB share. Each protocol adds those of its election, and its name as a prefix.

#include <algorithm>
#include <array>
#include <cstddef>
#include <string_view>

#include "consensus/contract/trace_names.h"

namespace quorate::consensus {

/// The comments say what the event's numbers a and b mean. "Term" is the node's own unless said otherwise.
QUORATE_TRACE_POINTS(PrefixLogPoint,
                     // elections
                     pre_vote_lost,               ///< a: term
                     campaign_started,            ///< a: new term
                     stale_vote_ignored,          ///< a: the sender, b: term of the vote
                     split_vote_retried,          ///< a: term
                     leader_elected,              ///< a: term
                     higher_term_adopted,         ///< a: the old term, b: the new one
                     leader_silent,               ///< a: the leader
                     peer_down_hastens_election,  ///< a: the leader
                     connected_hastens_election,  ///< a: term
                     quorum_lost,                 ///< the leader steps down; a: term
                     deposed_leader_told,         ///< a: the sender of an old term, b: its term
                     // replication
                     append_rejected_missing,   ///< follower: a: the leader's previous index, b: own last one
                     append_rejected_conflict,  ///< follower: a: the leader's previous index, b: own term there
                     entries_already_there,     ///< follower: a: how many entries it had already (R-10)
                     conflict_truncated,        ///< follower: from index a on; b: its last index
                     reject_repairs,            ///< leader: a: the follower, b: its new next index
                     late_reject_ignored,       ///< leader: from follower a, for index b (R-19)
                     late_ack_ignored,          ///< leader: from follower a, for index b (R-07)
                     probe_to_replicate,        ///< leader: follower a, match b
                     window_full,               ///< leader: follower a, next b
                     stalled_follower_probed,   ///< leader: follower a, next b
                     send_dropped,              ///< leader: follower a, from index b on
                     follower_restarted,        ///< leader: a: the follower, b: its match index before the restart
                     commit_notice_sent,        ///< leader: index a
                     commit_notice_delayed,     ///< leader: index a; another message may carry it
                     commit_before_own_write,   ///< leader: index a, own durable index b
                     older_term_not_committed,  ///< leader: index a of term b is on a majority and waits (figure 8)
                     stale_message_ignored,     ///< a: the sender, b: its term
                     proposals_refused,         ///< a: how many; not leader, or transferring leadership
                     // snapshots
                     log_discarded,            ///< up to index a
                     follower_needs_snapshot,  ///< leader: follower a needs entries before b, where the log begins
                     snapshot_delivered,       ///< a: the receiver, b: the snapshot's index
                     snapshot_not_delivered,   ///< a: the receiver
                     snapshot_offer_declined,  ///< a: the snapshot's index, b: own commit index
                     snapshot_asked_for,       ///< a: the other node, b: the snapshot's index
                     snapshot_adopted,         ///< up to index a; the log ended at b
                     // reads
                     read_round_started,    ///< a: round, b: index
                     read_waits_for_round,  ///< a: the round in progress
                     read_forwarded,        ///< a: the leader, b: number of the read request
                     read_resent,           ///< a: the leader, b: number of the read request
                     reads_dropped,         ///< a: how many; the leader or the role changed
                     // transfer of leadership
                     transfer_started,    ///< a: the target of the leadership transfer
                     transfer_waits,      ///< a: the target, which must catch up, b: its match index
                     transfer_given_up,   ///< a: the target of the leadership transfer
                     timeout_now_obeyed,  ///< a: term
                     // membership
                     reconfiguration_refused,  ///< a: ReconfigureRefusal
                     joint_state_entered,      ///< leader: at index a
                     joint_state_left,         ///< leader: at index a
                     member_left,              ///< leader: a: the member, b: its match index; it gets no more messages
                     removed_leader_retires,   ///< a: term
                     membership_adopted,       ///< a: index
                     membership_rolled_back,   ///< a: index of the truncated change
                     // a damaged disk
                     damaged_waits_for_leader,  ///< in term a: it does not campaign
                     vote_refused_damaged,      ///< a: the candidate, b: term; this node has lost its promises
                     terms_asked,               ///< a: how many voters
                     term_told,                 ///< a: the node, b: its term
                     damage_repaired,           ///< up to index a
                     follower_uncounted,        ///< leader: a has lost its promises
                     follower_counts_again,     ///< leader: a, with match b

                     // The following need a malformed message, an uncertain tail, a runtime that wants to discard
                     // uncommitted entries, or a log and a snapshot that reach a follower at the same time.
                     late_snapshot_outcome_ignored,  ///< a: the receiver of the snapshot
                     snapshot_outrun_by_log,         ///< a: the snapshot's index, b: own commit index
                     malformed_message,              ///< a: the sender, b: size in bytes
                     critical_field_unknown,         ///< a: the sender, which runs a later version, b: field number
                     unexpected_leader,              ///< a claims to lead term b, but that term has another leader
                     append_conflicts_with_commit,   ///< index a
                     uncertain_tail_settled,         ///< a: last index
                     elected_unanimously,            ///< a: term; some voters' log ends are uncertain
                     too_many_reads,                 ///< a: how many wait
                     stale_read_answer,              ///< a: the sender, b: number of the read request
                     membership_from_snapshot,       ///< a: index
                     own_disk_hangs,                 ///< leader: write a is not durable; it transfers leadership (R-29)
                     discard_refused                 ///< up to index a: not committed, or not in the log
)

inline constexpr auto kCommonPrefixLogPoints = static_cast<std::size_t>(PrefixLogPoint::late_snapshot_outcome_ignored);

/// The common shared points, the protocol's own, then the rare shared ones. So all rare points are at the end.
template <const std::string_view& kPrefix, class Own>
inline constexpr auto kSharedAndOwnNames = [] {
  std::array<std::string_view, kTracePointCount<PrefixLogPoint> + kTracePointCount<Own>> names{};
  const auto own = std::ranges::copy(kTraceNames<kPrefix, PrefixLogPoint>, names.begin()).out;
  std::ranges::copy(kTraceNames<kPrefix, Own>, own);
  std::rotate(names.begin() + kCommonPrefixLogPoints, own, names.end());
  return names;
}();

}  // namespace quorate::consensus
