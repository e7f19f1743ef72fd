#pragma once
// Exchanges the summaries of a replica's log with the other replicas, and draws the conclusions from them.
//
// Invariants:
// 1. After the lineage has changed or a link has come up, every message to a peer carries the summary, until that peer
//    acknowledges it. The receiver compares it before its core sees the message.
// 2. Otherwise only an occasional message carries it. An idle group sends nothing.
// 3. In its first election after a restart, a replica lets a connected voter with a more recent log go first.
// 4. After a rollback, it also waits for the snapshot of a learner that has committed more than any voter has.
// 5. After a rollback, it supports no candidate, including itself, that could win without the most recent log.
// Owned by the replica, on the node's loop. See README.md.

#include <cstdint>
#include <functional>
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
  /// `former_voters` returns LogSummary::former_voters.
  LineageExchange(GroupId group, NodeId self, HostContext& node, const std::unique_ptr<consensus::Core>& core,
                  FileStateMachine* const& files, LogLineage& log, bool has_restarted, Callback<> campaign,
                  Callback<NodeId, LogIndex> offer_snapshot, std::function<std::vector<NodeId>()> former_voters)
      : group_(group),
        self_(self),
        node_(node),
        core_(core),
        files_(files),
        log_(log),
        campaign_(campaign),
        offer_snapshot_(offer_snapshot),
        former_voters_(std::move(former_voters)),
        yields_(has_restarted) {}

  /// Call it when the lineage has a new run, or the role or the term has changed.
  void on_changed() { ++version_; }
  void on_leader_known();
  /// Call it when the link to `node` comes up or goes down. If `is_rolled_back`, the most recent log is remembered.
  void forget(NodeId node, bool is_rolled_back);

  /// The encoded LineageMessage for the next message to `node`; usually empty.
  [[nodiscard]] std::string attachment_for(NodeId node);
  /// Returns false if the bytes are malformed, or show a fork. The rest of the message must then be dropped.
  [[nodiscard]] bool on_message(NodeId from, ByteView bytes);
  /// Sends the summary in a message of its own, and asks for the peer's.
  void query(NodeId node) { send_summary(node, true); }
  [[nodiscard]] bool has_summary_of(NodeId node) const;
  /// True if a connected peer has reported that it knows a leader.
  [[nodiscard]] bool has_peer_with_leader() const;

  /// Called when the election timer expires. Returns true if the campaign must wait (invariant 3).
  /// If `is_rolled_back`, the wait has no limit.
  [[nodiscard]] bool must_yield(bool is_rolled_back);

  /// Returns true, and asks for the snapshot, while invariant 4 applies. Call it at intervals.
  [[nodiscard]] bool awaits_learner();

  /// True if the core of a rolled-back replica must not get the messages of `node` (invariant 5).
  [[nodiscard]] bool must_ignore(NodeId node);

  /// The reports of the voters since this node started. The most recent log decides who the voters are. They
  /// include its former voters, because a voter whose removal is uncommitted may have won an election since.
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
    bool has_leader = false;
    LogIndex committed{};
    EntryId end{};
    Term term{};
    std::vector<NodeId> voters{};         ///< kept only while this replica has no leader, or an uncertain tail
    std::vector<NodeId> former_voters{};  ///< likewise
  };

  [[nodiscard]] Peer& peer_of(NodeId node);
  [[nodiscard]] LogSummary summarize();
  [[nodiscard]] std::string encode_summary(Peer& peer, bool wants_summary);
  void send_summary(NodeId node, bool wants_summary);
  /// The voter with the most recent log that has reported; null if there is none.
  [[nodiscard]] const Peer* most_recent_voter() const;
  /// The connected voters whose logs are more recent than `own`, or not known.
  [[nodiscard]] std::vector<NodeId> preferred_candidates(const LogSummary& own);
  /// True if `log` is behind the most recent one, whose owner is not among its voters. All of those voters could then
  /// elect `log`, and lose that owner's entries.
  [[nodiscard]] bool has_outdated_voters(const LogSummary& log, const LogSummary& own) const;

  const GroupId group_;
  const NodeId self_;
  HostContext& node_;
  const std::unique_ptr<consensus::Core>& core_;
  FileStateMachine* const& files_;
  LogLineage& log_;
  const Callback<> campaign_;
  const Callback<NodeId, LogIndex> offer_snapshot_;
  const std::function<std::vector<NodeId>()> former_voters_;
  std::uint64_t version_ = 1;
  std::vector<Peer> peers_;
  std::unique_ptr<Peer> absent_;  ///< the last report of most_recent_voter(), if its link went down during a recovery
  bool yields_;                   ///< invariant 3 still applies
  bool is_waiting_ = false;       ///< must_yield() has postponed a campaign
  bool began_without_majority_ = false;  ///< the wait began when no candidate could have won
  std::optional<Instant> yields_until_;
  NodeId awaited_learner_;  ///< see invariant 4
};

}  // namespace quorate::group
