#include "group/lineage/lineage_exchange.h"

#include "group/lineage/node_for_test.h"
#include "group/range_groups.h"

namespace quorate::group {
namespace {

/// The replica has restarted, and has no leader. Its log has five entries of term 2, of which three are committed.
class LineageExchangeTest : public NodeWithHistory {
 protected:
  LineageExchangeTest() {
    append({2, 2, 2, 2, 2});
    lineage_.on_commit(LogIndex(3));
    restart(GroupId(1));
  }
  void restart(GroupId group) {
    exchange_.emplace(group, kN1, node_, fake_core_, no_files_, lineage_, /*has_restarted=*/true,
                      Callback<>::to<&LineageExchangeTest::campaign>(this),
                      Callback<NodeId, LogIndex>::to<&LineageExchangeTest::offer>(this),
                      [this] { return former_voters_; });
  }
  void campaign(std::uint64_t) { events_.emplace_back("campaign"); }
  void offer(std::uint64_t, NodeId, LogIndex index) { events_.push_back("offer " + text(index)); }
  void on_fork(NodeId, const peer::Divergence& fork) override { events_.push_back("fork at " + text(fork.index)); }

  /// The summary of a voter whose log ends at `last`.
  static LogSummary voter(std::uint64_t last, std::uint64_t committed = 3) {
    return {.version = 7,
            .committed = LogIndex(committed),
            .end = id(last, 2),
            .voters = {kN1, kN2, kN3},
            .can_lead = true};
  }
  /// The same for a learner, or a voter with a damaged log.
  static LogSummary non_candidate(std::uint64_t last, std::uint64_t committed = 3) {
    LogSummary summary = voter(last, committed);
    summary.can_lead = false;
    return summary;
  }
  /// The same for n4, which has replaced n3 as a voter.
  static LogSummary successor(std::uint64_t last, std::uint64_t committed) {
    LogSummary summary = voter(last, committed);
    summary.voters = {kN1, kN2, kN4};
    return summary;
  }
  static LogSummary waiting(LogSummary summary) {
    summary.awaits_election = true;
    return summary;
  }
  /// Returns what the replica does.
  Events receive(NodeId from, const LogSummary& summary) {
    if (!exchange_->on_message(from, encode_lineage_message({0, summary}))) {
      events_.emplace_back("drop");
    }
    return std::exchange(events_, {});
  }
  LineageMessage attachment(NodeId to) {
    return decode_lineage_message(exchange_->attachment_for(to)).value_or(LineageMessage());
  }
  LogSummary attached_summary(NodeId to) { return attachment(to).summary.value(); }
  void acknowledge(NodeId from) {
    EXPECT_TRUE(exchange_->on_message(from, encode_lineage_message({attached_summary(from).version})));
  }
  LogSummary query(NodeId to) {
    exchange_->query(to);
    return links_.sent.at(to);
  }
  bool yields() { return exchange_->must_yield(/*is_rolled_back=*/false); }
  bool yields_after_rollback() { return exchange_->must_yield(/*is_rolled_back=*/true); }
  bool ignores(NodeId node) { return exchange_->must_ignore(node); }
  void forget(NodeId node) { exchange_->forget(node, /*is_rolled_back=*/false); }

  const std::unique_ptr<consensus::Core> fake_core_ = std::make_unique<FakeCore>(core_);
  LogLineage lineage_{GroupId(1), node_, /*terms_rise=*/true};
  Nodes former_voters_;
  FileStateMachine* no_files_ = nullptr;
  std::optional<LineageExchange> exchange_;
};

TEST_F(LineageExchangeTest, RepeatsItsSummaryUntilItIsAcknowledged) {
  EXPECT_TRUE(attachment(kN2).summary);
  acknowledge(kN2);
  EXPECT_EQ(exchange_->attachment_for(kN2), "");
  exchange_->on_changed();
  acknowledge(kN2);
  forget(kN2);
  EXPECT_TRUE(attachment(kN2).summary);
}

TEST_F(LineageExchangeTest, LaterOnlyAnOccasionalMessageHasTheSummary) {
  acknowledge(kN2);
  int summaries = 0;
  for (int i = 0; i < 512; ++i) {
    summaries += attachment(kN2).summary ? 1 : 0;
  }
  EXPECT_EQ(summaries, 2);
}

TEST_F(LineageExchangeTest, AcknowledgesASummaryOnceAndRespondsOnlyToAQuery) {
  acknowledge(kN2);
  EXPECT_FALSE(exchange_->has_summary_of(kN2));
  EXPECT_EQ(receive(kN2, voter(5)), Events());
  EXPECT_EQ(attachment(kN2), LineageMessage{.acknowledged = 7});
  EXPECT_EQ(attachment(kN2), LineageMessage());
  EXPECT_TRUE(links_.sent.empty());
  receive(kN2, {.wants_summary = true});
  EXPECT_FALSE(links_.sent.at(kN2).wants_summary);
}

TEST_F(LineageExchangeTest, SendsNothingToAPeerThatDoesNotCheckHistories) {
  links_.unchecked = {kN2};
  exchange_->query(kN2);
  EXPECT_TRUE(links_.sent.empty());
  EXPECT_EQ(exchange_->attachment_for(kN2), "");
}

TEST_F(LineageExchangeTest, DropsAMessageThatIsMalformedOrShowsAFork) {
  EXPECT_FALSE(exchange_->on_message(kN2, "\x80"));
  EXPECT_EQ(receive(kN2, {.lineage = {{run(1, 5, 2, "other")}}}), (Events{"fork at 1", "drop"}));
  EXPECT_FALSE(exchange_->has_summary_of(kN2));
}

TEST_F(LineageExchangeTest, ReportsTheForkOfARangeThatHasMovedToOtherVoters) {
  restart(kFirstRangeGroup);
  const Lineage forked{{run(1, 5, 2, "other")}};
  EXPECT_EQ(receive(kN4, {.lineage = forked, .voters = {kN4, kN5}}), (Events{"fork at 1", "drop"}));
}

TEST_F(LineageExchangeTest, ProtectsAnEntryThatARolledBackMajorityHasReplaced) {
  EXPECT_EQ(receive(kN2, {.lineage = {{run(1, 5, 2)}}, .last_checksum = 1}), (Events{"fork at 5", "drop"}));
  EXPECT_EQ(lineage_.committed(), LogIndex(3));
  receive(kN2, {.lineage = {{run(4, 9, 3)}}, .committed = LogIndex(9), .has_served_unaware = true});
  EXPECT_EQ(lineage_.committed(), LogIndex(4));
}

TEST_F(LineageExchangeTest, TellsALateProverOnceThatItHasServed) {
  node_.history.late_provers = {kN2};
  EXPECT_FALSE(query(kN2).has_served_unaware);
  core_.status.leader = kN3;
  EXPECT_TRUE(query(kN2).has_served_unaware);
  EXPECT_FALSE(query(kN3).has_served_unaware);
  acknowledge(kN2);
  EXPECT_FALSE(query(kN2).has_served_unaware);
}

// ---- elections ----------------------------------------------------------------------------------------------

TEST_F(LineageExchangeTest, CampaignsAsSoonAsNoVoterCanHaveAMoreRecentLog) {
  EXPECT_TRUE(yields());
  EXPECT_EQ(receive(kN2, voter(5)), Events());
  EXPECT_EQ(receive(kN3, non_candidate(9)), Events{"campaign"});
  EXPECT_FALSE(yields());
}

TEST_F(LineageExchangeTest, YieldsOnlyToConnectedVotersAndOnlyInItsFirstElection) {
  receive(kN2, voter(9));
  disconnect(kN2);
  disconnect(kN3);
  EXPECT_FALSE(yields());
  connect(kN2);
  EXPECT_TRUE(yields());
  exchange_->on_leader_known();
  EXPECT_FALSE(yields());
}

TEST_F(LineageExchangeTest, YieldsForOneElectionTimeoutUnlessItWasRolledBack) {
  for (int half = 0; half < 2; ++half) {
    EXPECT_TRUE(yields());
    forget(kN3);  // a flapping link does not prolong the wait
    loop_.pass(kElectionTimeout / 2);
  }
  EXPECT_FALSE(yields());
  EXPECT_TRUE(yields_after_rollback());
}

TEST_F(LineageExchangeTest, ANewLinkRestartsAWaitThatHasEndedOrBeganWithoutAMajority) {
  core_.status.membership.voters.push_back(kN4);
  disconnect(kN3);
  EXPECT_TRUE(yields());
  loop_.pass(kElectionTimeout);
  connect(kN3);
  forget(kN3);
  EXPECT_TRUE(yields());

  loop_.pass(kElectionTimeout);
  forget(kN3);
  EXPECT_FALSE(yields()) << "this wait began with three of four voters";
  forget(kN3);
  EXPECT_TRUE(yields());
}

TEST_F(LineageExchangeTest, WhileItYieldsItsQueriesAskCandidatesToCampaign) {
  connect(kN4);
  EXPECT_FALSE(query(kN2).awaits_election);
  receive(kN3, non_candidate(9));
  EXPECT_TRUE(yields());
  EXPECT_TRUE(links_.sent.at(kN2).awaits_election);
  EXPECT_FALSE(attached_summary(kN2).awaits_election);
  EXPECT_FALSE(query(kN3).awaits_election);
  EXPECT_FALSE(query(kN4).awaits_election);
}

TEST_F(LineageExchangeTest, CampaignsForAWaitingPeerWithAnOlderLog) {
  EXPECT_EQ(receive(kN2, waiting(voter(4, 2))), Events{"campaign"});
  EXPECT_EQ(receive(kN2, waiting(voter(5))), Events());
  EXPECT_EQ(receive(kN2, voter(4)), Events());
}

TEST_F(LineageExchangeTest, ACandidateAFollowerOfALeaderAndADamagedReplicaIgnoreAWaitingPeer) {
  const consensus::Membership members = core_.status.membership;
  for (const consensus::CoreStatus& status : std::vector<consensus::CoreStatus>{
           {.role = consensus::Role::candidate}, {.leader = kN3}, {.loss = {consensus::Loss::Kind::tail}}}) {
    core_.status = status;
    core_.status.last = LogIndex(5);
    core_.status.membership = members;
    EXPECT_EQ(receive(kN2, waiting(voter(4))), Events());
  }
}

TEST_F(LineageExchangeTest, ALearnerOffersItsSnapshotToAWaitingPeerThatHasCommittedLess) {
  core_.status.membership = {.voters = {kN2, kN3}, .learners = {kN1}};
  EXPECT_EQ(receive(kN2, waiting(voter(4, 2))), Events{"offer 3"});
  EXPECT_EQ(receive(kN2, waiting(voter(4, 3))), Events());
  EXPECT_EQ(receive(kN2, voter(4, 2)), Events());
}

TEST_F(LineageExchangeTest, AfterARollbackItAwaitsALearnerThatIsAheadOfAllVoters) {
  connect(kN4);
  receive(kN4, non_candidate(9, 3));
  EXPECT_FALSE(exchange_->awaits_learner()) << "it has not committed more";
  receive(kN4, non_candidate(5, 5));
  EXPECT_FALSE(exchange_->awaits_learner()) << "this log has its entries";
  receive(kN3, non_candidate(9, 9));
  EXPECT_FALSE(exchange_->awaits_learner()) << "a damaged voter is not a learner";

  receive(kN2, voter(5));
  receive(kN4, non_candidate(9, 9));
  EXPECT_FALSE(yields());
  EXPECT_TRUE(yields_after_rollback());
  EXPECT_TRUE(links_.sent.at(kN4).awaits_election);
  receive(kN4, non_candidate(5, 5));
  EXPECT_FALSE(yields_after_rollback());

  receive(kN4, non_candidate(9, 9));
  receive(kN2, voter(9));
  EXPECT_FALSE(exchange_->awaits_learner()) << "a voter has its entries";
}

TEST_F(LineageExchangeTest, APeerIsOutdatedIfItsVotersLackTheMostRecentLog) {
  connect(kN4);
  receive(kN2, voter(7));
  receive(kN3, voter(5));
  EXPECT_FALSE(ignores(kN3)) << "it needs the vote of n2";

  receive(kN4, successor(8, 3));
  EXPECT_TRUE(ignores(kN3));
  EXPECT_FALSE(ignores(kN4));
  EXPECT_FALSE(ignores(kN5)) << "it has not reported";
  receive(kN2, voter(8));
  EXPECT_FALSE(ignores(kN2)) << "its log is as recent";

  receive(kN4, successor(9, 3));
  core_.status.leader = kN3;
  EXPECT_FALSE(ignores(kN3)) << "the election is over";
  EXPECT_TRUE(ignores(kN2));
}

TEST_F(LineageExchangeTest, ARecoveryRemembersTheMostRecentLogAfterItsLinkIsDown) {
  connect(kN4);
  receive(kN2, voter(5));
  receive(kN3, voter(5));
  receive(kN4, successor(8, 8));
  disconnect(kN4);
  exchange_->forget(kN4, /*is_rolled_back=*/true);
  EXPECT_TRUE(ignores(kN3));
  EXPECT_TRUE(yields_after_rollback()) << "its own voters lack n4 too";

  receive(kN4, successor(5, 3));  // its disk was rolled back as well
  EXPECT_FALSE(ignores(kN3));
  EXPECT_FALSE(yields_after_rollback());
}

TEST_F(LineageExchangeTest, NoPeerIsOutdatedByALearnerOrByALogThatThisReplicaHas) {
  connect(kN4);
  receive(kN3, voter(4));
  receive(kN4, non_candidate(9, 9));
  EXPECT_FALSE(ignores(kN3));
  receive(kN4, successor(5, 5));
  EXPECT_FALSE(ignores(kN3));
}

TEST_F(LineageExchangeTest, AVoterWhoseRemovalIsUncommittedMustReportAndMayHaveTheMostRecentLog) {
  LogSummary remover{.end = id(6, 2), .voters = {kN1, kN2}, .can_lead = true, .former_voters = {kN3}};
  receive(kN2, remover);
  EXPECT_EQ(exchange_->voter_reports().missing, Nodes{kN3});
  receive(kN3, {.end = id(6, 3), .voters = {kN1, kN2, kN3}, .can_lead = true});
  EXPECT_TRUE(ignores(kN2));

  forget(kN3);
  connect(kN4);
  receive(kN4, {.committed = LogIndex(6), .end = id(6, 2), .voters = {kN1, kN2}});
  EXPECT_EQ(exchange_->voter_reports().missing, Nodes()) << "n4 knows that the removal is committed";

  former_voters_ = {kN5};
  EXPECT_EQ(query(kN2).former_voters, Nodes{kN5});
}

TEST_F(LineageExchangeTest, TheMostRecentLogDecidesWhichVotersMustReport) {
  EXPECT_EQ(exchange_->voter_reports().missing, (Nodes{kN2, kN3}));
  receive(kN2, {.end = id(4, 2), .term = Term(8), .voters = {kN2}});
  EXPECT_EQ(exchange_->voter_reports().missing, Nodes{kN3});
  receive(kN2, {.end = id(9, 2)});
  EXPECT_EQ(exchange_->voter_reports().missing, Nodes{kN3}) << "that log names no voters";
  receive(kN2, {.end = id(9, 2), .voters = {kN1, kN2, kN3, kN4}});
  EXPECT_EQ(exchange_->voter_reports().missing, (Nodes{kN3, kN4}));
  links_.unchecked = {kN3};
  EXPECT_EQ(exchange_->voter_reports().missing, Nodes{kN4});
  EXPECT_EQ(exchange_->voter_reports().highest_term, Term(8));
}

TEST_F(LineageExchangeTest, AReplicaWithoutVotersLearnsThemFromAnyPeerUntilItHasALeader) {
  core_.status.membership = {};
  receive(kN2, voter(4));
  EXPECT_EQ(exchange_->voter_reports().voters, (Nodes{kN1, kN2, kN3}));
  core_.status.leader = kN2;
  receive(kN2, voter(4));
  EXPECT_EQ(exchange_->voter_reports().voters, Nodes());
}

}  // namespace
}  // namespace quorate::group
