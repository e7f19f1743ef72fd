#pragma once
// One replica of one Raft group.
//
// Log replication and the invariants are in ../replicated_log/core.h. This class adds Raft's leader election: pre-votes
// (thesis 9.6) and votes (paper, figure 2).
// Runs on its group's loop. Files: core.cc, election.cc.

#include <memory>

#include "consensus/raft/trace_points.h"
#include "consensus/raft/wire.h"
#include "consensus/replicated_log/core.h"

namespace quorate::raft {

class RaftCore;

/// The types that Raft gives to ReplicatedLogCore.
struct Types {
  using Core = RaftCore;
  using Message = raft::Message;
  static constexpr auto* kDecode = &raft::decode;
  /// True for the messages whose handlers decide for themselves whether to adopt a higher term. A mere vote request
  /// must not depose a live leader.
  template <class One>
  static constexpr bool kHandlesTerm = consensus::is_one_of<One, PreVoteRequest, VoteRequest>;
  template <class One>
  static constexpr bool kIsVoteRequest = kHandlesTerm<One>;
  /// True for responses to a candidate. Their handlers decide for themselves whether a response is stale.
  template <class One>
  static constexpr bool kIsVoteResponse = consensus::is_one_of<One, PreVoteResponse, VoteResponse>;
  template <class One>
  static constexpr bool kHasEntries = consensus::is_one_of<One, AppendEntries>;
};

class RaftCore final : public consensus::ReplicatedLogCore<Types> {
 public:
  RaftCore(const consensus::CoreConfig& config, consensus::PersistedState&& state);
  [[nodiscard]] std::unique_ptr<consensus::Core> clone() const override;

 private:
  friend LeaderBasedCore;
  friend ReplicatedLogCore;
  static constexpr const std::string_view& kPrefix = kTracePrefix;
  static constexpr TracePoint kReadWaitsForCommitInTerm = TracePoint::read_waits_for_own_term;

  [[nodiscard]] AppendEntries append_after(EntryId previous) const {
    return {.term = hard_.term, .previous = previous, .commit = commit_};
  }
  /// A new leader starts to probe each follower at the end of the leader's log.
  [[nodiscard]] LogIndex first_to_send(NodeId /*node*/) const { return log_.last_index().next(); }

  // ---- election.cc
  void become_pre_candidate();
  void become_candidate(bool by_transfer);
  [[nodiscard]] bool is_up_to_date(const EntryId& last) const;
  void yield_to(NodeId from, const PreVoteRequest& message);
  using ReplicatedLogCore::on;
  void on(NodeId from, const PreVoteRequest& message);
  void on(NodeId from, const PreVoteResponse& message);
  void on(NodeId from, const VoteRequest& message);
  void on(NodeId from, const VoteResponse& message);
};

}  // namespace quorate::raft
