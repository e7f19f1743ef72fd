#pragma once
// Exchanges the summaries of a replica's log with the other replicas, and draws the conclusions from them.
//
// Invariants:
// 1. After the lineage has changed or a link has come up, every message to a peer carries the summary, until that peer
//    acknowledges it. The receiver compares it before its core sees the message.
// 2. Otherwise only an occasional message carries it. An idle group sends nothing.
// 3. In its first election after a restart, a replica lets a connected voter with a more recent log go first.
// 4. After a rollback, it also waits for the snapshot of a learner that has committed more than any voter has.
// 5. After a rollback, it supports no candidate, including itself, whose voters lack a connected one that is ahead.
// 6. If two peers have committed different entries, a replica without a leader takes the side whose entry it has.
// Owned by the replica, on the node's loop. See README.md.

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "consensus/contract/core.h"
#include "group/lineage/log_lineage.h"

namespace quorate::group {

class FileStateMachine;

class LineageExchange {
 public:
  /// `campaign` makes the core's election timer fire now. `offer_snapshot` offers a node the state up to an index.
  /// `has_restarted`: the replica starts with a restarted node. `files` is null unless the state machine has files.
  LineageExchange(GroupId group, NodeId self, HostContext& node, const std::unique_ptr<consensus::Core>& core,
                  FileStateMachine* const& files, LogLineage& log, bool has_restarted, Callback<> campaign,
                  Callback<NodeId, LogIndex> offer_snapshot)
      : group_(group),
        self_(self),
        node_(node),
        core_(core),
        files_(files),
        log_(log),
        campaign_(campaign),
        offer_snapshot_(offer_snapshot),
        yields_(has_restarted) {}

  /// Call it when the lineage has a new run, or the role or the term has changed.
  void on_changed() { ++version_; }
  void on_leader_known();
  /// Call it if a rolled-back replica stops waiting for all voters. Invariant 5 then lasts until it knows a leader.
  void on_recovery_cancelled() { has_cancelled_recovery_ = core_->status().leader.is_none(); }
  /// Call it when the link to `node` comes up or goes down.
  void forget(NodeId node);

  /// The encoded LineageMessage for the next message to `node`; usually empty.
  [[nodiscard]] std::string attachment_for(NodeId node);
  /// Returns false if the bytes are malformed, or show a fork. The rest of the message must then be dropped.
  [[nodiscard]] bool on_message(NodeId from, ByteView bytes);
  /// Sends the summary in a message of its own, and asks for the peer's.
  void query(NodeId node) { send_summary(node, true); }
  [[nodiscard]] bool has_summary_of(NodeId node) const;
  /// Like query(), but also sets LogSummary::has_forked_voter.
  void report_fork(NodeId node) { send_summary(node, true, /*has_forked_voter=*/true); }
  /// True if all voters have reported, but two of them refuse each other. No candidate can then get every vote.
  [[nodiscard]] bool are_voters_divided() { return has_heard_of_fork_ && voter_reports().missing.empty(); }

  /// Called when the election timer expires. Returns true if the campaign must wait (invariant 3).
  /// If `is_rolled_back`, the wait has no limit.
  [[nodiscard]] bool must_yield(bool is_rolled_back);

  /// Returns true, and asks for the snapshot, while invariant 4 applies. Call it at intervals.
  [[nodiscard]] bool awaits_learner();

  /// True if the core must not get the messages of `node` (invariant 5).
  [[nodiscard]] bool must_ignore(NodeId node, bool is_rolled_back);

  /// The reports of the voters since this node started. The most recent log decides who the voters are.
  struct VoterReports {
    std::vector<NodeId> voters;   ///< empty if no log names any
    std::vector<NodeId> missing;  ///< the other voters that have not reported
    Term highest_term;
  };
  [[nodiscard]] VoterReports voter_reports();

 private:
  struct Peer {
    NodeId node;
    std::uint64_t acknowledged = 0;    ///< the version that it has checked
    std::uint64_t to_acknowledge = 0;  ///< its version, until the next message to it
    std::uint8_t messages = 0;         ///< wraps around; the summary is repeated then
    bool has_reported = false;         ///< the fields below are from its last summary
    bool can_lead = false;
    bool is_learner = false;
    LogIndex committed{};
    EntryId end{};
    Term term{};
    std::vector<NodeId> voters{};  ///< kept only while this replica has no leader
    Lineage lineage{};             ///< likewise
  };

  [[nodiscard]] Peer& peer_of(NodeId node);
  [[nodiscard]] LogSummary summarize();
  [[nodiscard]] std::string encode_summary(Peer& peer, bool wants_summary, bool has_forked_voter = false);
  void send_summary(NodeId node, bool wants_summary, bool has_forked_voter = false);
  /// True if the group is a range that has moved away from one side. The range table keeps that side from serving.
  [[nodiscard]] bool has_moved_away(const std::vector<NodeId>& own, const std::vector<NodeId>& other) const;
  /// Returns the peer that invariant 6 makes this replica refuse, and the index of the fork.
  [[nodiscard]] std::optional<std::pair<NodeId, LogIndex>> find_fork_between_peers(const LogSummary& own) const;
  /// The connected voters whose logs are more recent than `own`, or not known.
  [[nodiscard]] std::vector<NodeId> preferred_candidates(const LogSummary& own);
  /// True if a connected candidate is ahead of `log` and more recent than `own`, but is not among the voters of `log`.
  /// All of those voters could then elect `log`, and lose that candidate's entries.
  [[nodiscard]] bool has_outdated_voters(const LogSummary& log, const LogSummary& own) const;

  const GroupId group_;
  const NodeId self_;
  HostContext& node_;
  const std::unique_ptr<consensus::Core>& core_;
  FileStateMachine* const& files_;
  LogLineage& log_;
  const Callback<> campaign_;
  const Callback<NodeId, LogIndex> offer_snapshot_;
  std::uint64_t version_ = 1;
  std::vector<Peer> peers_;
  bool yields_;                          ///< invariant 3 still applies
  bool is_waiting_ = false;              ///< must_yield() has postponed a campaign
  bool began_without_majority_ = false;  ///< the wait began when no candidate could have won
  bool has_cancelled_recovery_ = false;  ///< see on_recovery_cancelled()
  bool has_heard_of_fork_ = false;       ///< from report_fork(), while this replica has had no leader
  std::optional<Instant> yields_until_;
  NodeId awaited_learner_;  ///< see invariant 4
};

}  // namespace quorate::group
