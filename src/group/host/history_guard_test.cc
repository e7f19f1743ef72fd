#include "group/host/history_guard.h"

#include "group/lineage/node_for_test.h"
#include "simulator/fakes/files.h"

namespace quorate::group {
namespace {

/// A guard with real replicas. They share one scripted core, which has no leader at first.
class HistoryGuardTest : public NodeWithHistory, public HostEvents {
 protected:
  using enum HistoryStage;
  static constexpr GroupId kFirst{1}, kSecond{2};
  static constexpr Duration kHeartbeat = std::chrono::milliseconds(100);

  HistoryGuardTest() {
    config_.mesh = {.self = kN1, .checks_history = true};
    restart();
    restart();
  }

  /// Starts the next incarnation, with the first group. Returns what the guard has made of `recovery`.
  wal::Recovery restart(wal::Recovery recovery = {}) {
    saved();
    guard_.reset();
    groups_ = {};
    disk_ = peer::KnownIncarnations::open(files_, config_.known_incarnations_file).value();
    disk_->set_events(Callback<NodeId>::to<&HistoryGuardTest::on_recorded>(this), {});
    peer::ProcessInstance& instance = config_.mesh.instance;
    instance = {instance.incarnation.next(), 1, instance.start + 1};
    EXPECT_TRUE(HistoryGuard::record_start(config_, log_, recovery, *disk_));
    guard_.emplace(config_, node_, groups_, *disk_, *this, [this] { return has_all_groups_; });
    add_group(kFirst);
    EXPECT_TRUE(guard_->start());
    return recovery;
  }
  ReplicaStart start_of(GroupId group) {
    return {.group = group,
            .self = kN1,
            .core = std::make_unique<FakeCore>(core_),
            .membership = {.voters = {kN1, kN2, kN3}},
            .changes = changes_,
            .known_commit = core_.status.commit};
  }
  void add_group(GroupId group, bool starts = true) {
    auto replica = std::make_unique<ReplicaImpl>(start_of(group), node_, limits_, machine_, service_);
    guard_->on_replica_added(*replica);
    if (starts && !guard_->is_quarantined()) {
      replica->start();
    }
    groups_.add(group, {replica.get(), nullptr, std::move(replica)});
  }
  /// The guard sees only the CoreDriver of such a group.
  void add_group_without_log(GroupId group) {
    add_group(group);
    groups_.add(group, {.runtime = groups_.take(group).runtime});
  }

  /// The peer has seen a start that this disk lacks.
  void prove_rollback(NodeId prover, Incarnation seen = Incarnation(1)) { guard_->on_rolled_back(prover, {seen, 99}); }
  /// These peers send the summaries of their logs.
  void report(const Nodes& peers, GroupId group = kFirst) {
    for (const NodeId from : peers) {
      (void)groups_.replica(group)->check_lineage(from, {.lineage = encode_lineage_message({0, LogSummary()})});
    }
  }
  void refuse_as_forked(NodeId from, GroupId group = kFirst) {
    guard_->on_refused_by(from, peer::fork_refusal(from, kN1, {group, LogIndex(7)}));
  }
  void refuse_as_quarantined(NodeId from) {
    disconnect(from);
    guard_->on_refused_by(from, peer::quarantine_refusal(from, {kFirst}));
  }
  HistoryStage after(Duration time) {
    loop_.pass(time);
    return guard_->stage();
  }
  bool is_recovering(GroupId group = kFirst) { return groups_.replica(group)->has_untrusted_state(); }
  /// Completes the writes, and reads the file.
  peer::DiskState saved() {
    while (files_.complete_one()) {
    }
    return peer::KnownIncarnations::open(files_, config_.known_incarnations_file).value()->own();
  }

  // The host's part.
  void on_recorded(std::uint64_t, NodeId node) {
    if (node == kN1) {
      guard_->on_saved();
    }
  }
  void quarantine(peer::Divergence divergence) override {
    stop_replicas();
    guard_->quarantine(divergence);
  }
  void stop_replicas() override { groups_.stop(); }
  [[nodiscard]] std::vector<consensus::MemberUrls> member_urls() const override { return {{kN2, "n2"}, {kN3, "n3"}}; }
  [[nodiscard]] bool has_all_groups() const override { return has_all_groups_; }
  void on_history_event(HistoryEvent event, NodeId) override { reported_.push_back(event); }
  void on_stopped(const Error&) override {}
  void on_peer_rejected(NodeId, std::string_view) override {}
  void on_removed(std::string_view) override {}

  HostConfig config_;
  ReplicaLimits limits_;
  FakeStateMachine machine_{events_};
  FakeService service_{events_};
  fakes::TestDisk content_;
  fakes::TestFiles files_{content_};
  std::unique_ptr<peer::KnownIncarnations> disk_;
  HostedGroups groups_;
  std::optional<HistoryGuard> guard_;
  std::vector<HistoryEvent> reported_;
  std::vector<std::pair<LogIndex, consensus::Membership>> changes_;
  bool has_all_groups_ = true;
};

// ---- evidence -----------------------------------------------------------------------------------------------

TEST_F(HistoryGuardTest, AShorterLogIsARollbackUnlessDamageHidesItsEnd) {
  const auto is_rollback = [this](bool uncertain_tail, bool lost_frames, bool damage_is_repaired) {
    log_.frames = 10;
    guard_->on_log_written();
    const peer::SeenStart seen{config_.mesh.instance.incarnation, config_.mesh.instance.start,
                               disk_->own().ancestry.progress()};
    log_.frames = 9;
    wal::Recovery recovery;
    recovery.uncertain_tail = uncertain_tail;
    recovery.lost_frames = lost_frames;
    recovery.damage_is_repaired = damage_is_repaired;
    restart(std::move(recovery));
    return saved().ancestry.lacks(seen);
  };
  EXPECT_TRUE(is_rollback(false, false, false));
  EXPECT_FALSE(is_rollback(/*uncertain_tail=*/true, false, false));
  EXPECT_FALSE(is_rollback(false, /*lost_frames=*/true, false));
  EXPECT_TRUE(is_rollback(false, /*lost_frames=*/true, /*damage_is_repaired=*/true));
}

TEST_F(HistoryGuardTest, StoresTheCommitIndexOfRunningLogsExceptRanges) {
  append({1});
  core_.status.commit = LogIndex(1);
  add_group(kSecond);
  add_group_without_log(GroupId(3));
  add_group(kFirstRangeGroup);
  after(2 * kElectionTimeout);
  EXPECT_EQ(events_, Events{"append 0:"});
  EXPECT_FALSE(files_.has_work());

  add_group(GroupId(4));
  stop_replicas();
  after(2 * kElectionTimeout);
  EXPECT_EQ(events_.size(), 1U);
}

TEST_F(HistoryGuardTest, IncarnationsAreUniqueOnceTheDiskSaysSo) {
  EXPECT_EQ(node_.history.incarnation, config_.mesh.instance.incarnation);
  EXPECT_TRUE(disk_->save_now());
  restart();
  EXPECT_EQ(node_.history.incarnation.value() >> 32, config_.mesh.instance.incarnation.value());
}

TEST_F(HistoryGuardTest, RecordsNothingIfHistoriesAreNotChecked) {
  config_.mesh.checks_history = false;
  restart();
  log_.frames = 10;
  guard_->on_log_written();
  EXPECT_EQ(disk_->own().ancestry.progress().position, 0U);
  EXPECT_TRUE(saved().ancestry.has_lost({config_.mesh.instance.incarnation, config_.mesh.instance.start}));
  EXPECT_FALSE(saved().has_unique_incarnations);
  EXPECT_FALSE(loop_.fire_next(Instant::max()));
}

// ---- a rollback ---------------------------------------------------------------------------------------------

TEST_F(HistoryGuardTest, ARepairNeedsAllVotersAllGroupsAndADurableLog) {
  prove_rollback(kN2);
  prove_rollback(kN3);
  EXPECT_EQ(guard_->status().provers, (Nodes{kN2, kN3}));
  report({kN2});
  EXPECT_EQ(after(60 * kElectionTimeout), rolled_back);
  EXPECT_TRUE(is_recovering());

  report({kN3});
  has_all_groups_ = false;
  EXPECT_EQ(after(kHeartbeat), rolled_back);
  has_all_groups_ = true;
  log_.unsynced_frames = 1;
  EXPECT_EQ(after(kHeartbeat), syncing);
  EXPECT_EQ(saved().provers, (Nodes{kN2, kN3}));
  ++log_.frames;
  EXPECT_EQ(after(kHeartbeat), sound);
  EXPECT_EQ(reported_, (std::vector{HistoryEvent::rolled_back, HistoryEvent::repaired}));

  restart();
  prove_rollback(kN3);
  EXPECT_EQ(guard_->stage(), sound) << "the repair has retired this proof";
  EXPECT_TRUE(node_.history.late_provers.empty());
}

TEST_F(HistoryGuardTest, ARecoveringReplicaIgnoresACandidateThatHasMissedItsReplacement) {
  const auto reaches_core = [this](NodeId from, const LogSummary& summary) {
    const std::string lineage = encode_lineage_message({0, summary});
    return groups_.replica(kFirst)->check_lineage(from, {.core_bytes = "vote for me", .lineage = lineage});
  };
  const LogSummary replaced{.end = id(5, 2), .voters = {kN1, kN2, kN3}, .can_lead = true};
  const LogSummary successor{.end = id(9, 3), .voters = {kN1, kN2, kN4}, .can_lead = true};
  connect(kN4);
  EXPECT_TRUE(reaches_core(kN4, successor));
  EXPECT_TRUE(reaches_core(kN3, replaced)) << "a sound replica has its own log to protect what is committed";

  prove_rollback(kN4);
  report({kN2});
  core_.status.uncertain_tail = true;
  EXPECT_EQ(after(kHeartbeat), rolled_back);
  EXPECT_FALSE(reaches_core(kN3, replaced));
  EXPECT_TRUE(reaches_core(kN4, successor));
}

TEST_F(HistoryGuardTest, ARepairWaitsForAVoterUntilItsRemovalIsCommitted) {
  append({1});
  core_.status.membership.voters = {kN1, kN2};
  changes_ = {{LogIndex(1), core_.status.membership}};
  restart();
  prove_rollback(kN2);
  report({kN2});
  EXPECT_EQ(after(kElectionTimeout), rolled_back);

  core_.status.commit = LogIndex(1);
  restart();
  report({kN2});
  EXPECT_EQ(after(kElectionTimeout), sound);
}

TEST_F(HistoryGuardTest, ADamagedLastWriteIsolatesAReplicaUntilAllVotersHaveReported) {
  core_.status.uncertain_tail = true;
  restart();
  core_.status.uncertain_tail = false;  // so that the recovery ends with the isolation
  report({kN2});
  EXPECT_EQ(after(5 * kElectionTimeout), sound);
  EXPECT_TRUE(is_recovering()) << "n3 may lead with a vote that was in that write";
  report({kN3});
  after(kHeartbeat);
  EXPECT_FALSE(is_recovering());
}

TEST_F(HistoryGuardTest, ARollbackIsSavedOnceAndAppliesToLaterReplicas) {
  EXPECT_FALSE(is_recovering());
  prove_rollback(kN2);
  restart();
  prove_rollback(kN2);
  EXPECT_FALSE(files_.has_work());
  EXPECT_TRUE(is_recovering());
  report({kN2, kN3});
  EXPECT_EQ(after(kHeartbeat), sound);
}

TEST_F(HistoryGuardTest, AGroupWithoutALogMustRecoverToo) {
  add_group_without_log(kSecond);
  prove_rollback(kN2);
  report({kN2, kN3});
  EXPECT_EQ(after(kHeartbeat), rolled_back);
}

TEST_F(HistoryGuardTest, ANodeWithoutGroupsHasNothingToRepair) {
  groups_ = {};
  prove_rollback(kN2);
  EXPECT_EQ(guard_->stage(), sound);
}

TEST_F(HistoryGuardTest, ARepeatedIncarnationNeedsARestart) {
  prove_rollback(kN2, config_.mesh.instance.incarnation);
  EXPECT_TRUE(groups_.is_stopped());
  EXPECT_TRUE(saved().has_unique_incarnations);
  EXPECT_EQ(reported_.back(), HistoryEvent::must_restart);
  after(kHeartbeat);
  EXPECT_TRUE(links_.sent.empty());
}

TEST_F(HistoryGuardTest, AConnectedProverThatIsNoVoterHasOneElectionTimeoutToReport) {
  connect(kN4);
  prove_rollback(kN4);
  restart();
  report({kN2, kN3});
  EXPECT_EQ(after(kElectionTimeout - kHeartbeat), rolled_back);
  EXPECT_TRUE(links_.sent.contains(kN4));
  EXPECT_EQ(after(2 * kHeartbeat), sound);
}

TEST_F(HistoryGuardTest, AnAbsentProverIsAwaitedUntilAPeerHasALeader) {
  connect(kN4);
  prove_rollback(kN4);
  disconnect(kN4);
  report({kN2, kN3});
  EXPECT_EQ(after(100 * kElectionTimeout), rolled_back);
  (void)groups_.replica(kFirst)->check_lineage(
      kN2, {.lineage = encode_lineage_message({0, LogSummary{.has_leader = true}})});
  EXPECT_EQ(after(kHeartbeat), sound);
}

TEST_F(HistoryGuardTest, OnlyAReplicaThatRecoversWithoutALeaderWaitsForFurtherProvers) {
  add_group(kFirstRangeGroup);
  node_.history.is_listening = true;
  prove_rollback(kN2);
  report({kN2, kN3});
  report({kN2, kN3}, kFirstRangeGroup);
  has_all_groups_ = false;
  after(kHeartbeat);
  EXPECT_TRUE(is_recovering());
  EXPECT_FALSE(is_recovering(kFirstRangeGroup)) << "it waits for the range table instead";

  core_.status.leader = kN2;
  after(kHeartbeat);
  EXPECT_FALSE(is_recovering());
  core_.status.leader = NodeId();
  has_all_groups_ = true;
  EXPECT_EQ(after(kHeartbeat), sound);
}

TEST_F(HistoryGuardTest, ARepairWaitsEvenForAQuarantinedVoter) {
  prove_rollback(kN2);
  report({kN2});
  refuse_as_quarantined(kN3);
  EXPECT_EQ(after(10 * kElectionTimeout), rolled_back);
}

TEST_F(HistoryGuardTest, AProofStillCountsIfOnlyTheProversStateDiffers) {
  prove_rollback(kN2);
  guard_->on_refused_by(kN2, peer::quarantine_refusal(kN2, {kFirst, LogIndex(7), "another value"}));
  EXPECT_TRUE(is_recovering());
}

TEST_F(HistoryGuardTest, RemembersLostFramesUntilAllGroupsAreBack) {
  restart({.lost_frames = true});
  EXPECT_TRUE(restart().lost_frames);
  EXPECT_EQ(guard_->stage(), rebuilding);
  EXPECT_FALSE(guard_->status().is_rejoining);
  EXPECT_EQ(after(kHeartbeat), sound);
  EXPECT_FALSE(restart().lost_frames);
  EXPECT_TRUE(reported_.empty());
}

// ---- a fork -------------------------------------------------------------------------------------------------

TEST_F(HistoryGuardTest, TheRecoveryEndsWhenAllProversHaveDiverged) {
  prove_rollback(kN2);
  prove_rollback(kN3);
  guard_->on_fork(kN2, {kFirst});
  EXPECT_EQ(links_.excluded.at(kN2), peer::RefusalCode::forked);
  EXPECT_TRUE(is_recovering());
  refuse_as_quarantined(kN3);
  EXPECT_FALSE(is_recovering());
  EXPECT_EQ(saved().provers, Nodes());
}

TEST_F(HistoryGuardTest, ALateProverGetsTheSummariesOfAllRunningLogs) {
  add_group_without_log(kSecond);
  add_group(GroupId(3), /*starts=*/false);
  core_.status.leader = kN2;
  disconnect(kN3);
  prove_rollback(kN3);
  EXPECT_EQ(after(5 * kElectionTimeout), sound);
  connect(kN3);
  guard_->on_peer_up(kN3);
  guard_->on_peer_up(kN2);
  EXPECT_TRUE(links_.sent.at(kN3).has_served_unaware);
  EXPECT_FALSE(links_.sent.contains(kN2));

  links_.sent.clear();
  (void)groups_.take(kFirst);
  guard_->on_peer_up(kN3);
  EXPECT_TRUE(links_.sent.empty());
  after(kElectionTimeout);
  EXPECT_TRUE(node_.history.late_provers.contains(kN3));
  after(2 * kElectionTimeout);
  EXPECT_TRUE(node_.history.late_provers.empty());
}

TEST_F(HistoryGuardTest, AForkedPeerWithALeaderQuarantinesTheNode) {
  guard_->on_quorum_claim(kN2, {});
  refuse_as_forked(kN2, kSecond);
  refuse_as_forked(kN3, kSecond);
  EXPECT_EQ(after(kHeartbeat), sound) << "they have claimed no leader since the fork was found";

  guard_->on_quorum_claim(kN2, {});
  EXPECT_EQ(after(kHeartbeat), quarantined);
  EXPECT_TRUE(node_.history.is_quarantined);
  EXPECT_EQ(links_.excluded.at(kN3), peer::RefusalCode::quarantined);
  EXPECT_TRUE(reported_.empty()) << "the quarantine is not durable yet";
  EXPECT_EQ(saved().quarantine, (peer::Divergence{kSecond, LogIndex(7)}));
  EXPECT_TRUE(saved().forks.empty());
  EXPECT_EQ(reported_, std::vector{HistoryEvent::must_restart});
}

TEST_F(HistoryGuardTest, AForkIsStoredUntilThePeerIsQuarantinedOrHasRejoined) {
  refuse_as_forked(kN2, kSecond);
  refuse_as_forked(kN3, kSecond);
  refuse_as_forked(kN3, kFirst);
  refuse_as_forked(kN3, kSecond);
  restart();
  after(10 * kElectionTimeout);
  ASSERT_EQ(guard_->status().diverged_peers.size(), 2U);
  EXPECT_EQ(guard_->status().diverged_peers[1].second.divergence, (peer::Divergence{kFirst, LogIndex(7)}));

  refuse_as_quarantined(kN2);
  connect(kN3);
  guard_->on_peer_up(kN3);
  EXPECT_TRUE(links_.sent.contains(kN3)) << "they compare their logs again";
  EXPECT_EQ(saved().forks.size(), 1U);
  after(4 * kElectionTimeout);
  EXPECT_TRUE(saved().forks.empty());
}

TEST_F(HistoryGuardTest, ClaimsAQuorumOnlyWithALeaderAndSettledLinks) {
  core_.status.leader = kN2;
  refuse_as_forked(kN3);
  EXPECT_FALSE(guard_->quorum_claim_for(kN3)) << "n2 may not have compared its logs yet";
  after(2 * kElectionTimeout);
  EXPECT_TRUE(guard_->quorum_claim_for(kN3).value().is_intact);
  EXPECT_FALSE(guard_->quorum_claim_for(kN2)) << "n2 has not forked";
  for (const NodeId leader : {NodeId(), kN3}) {
    core_.status.leader = leader;
    EXPECT_FALSE(guard_->quorum_claim_for(kN3));
  }
}

TEST_F(HistoryGuardTest, RemembersAProverThatItMetWithoutALeader) {
  prove_rollback(kN3);
  refuse_as_forked(kN3);
  core_.status.leader = kN2;
  after(5 * kElectionTimeout);
  EXPECT_FALSE(guard_->quorum_claim_for(kN3).value().is_intact);
}

TEST_F(HistoryGuardTest, ANodeWithALeaderPrevailsOnlyIfThePeerAloneWasRolledBack) {
  core_.status.leader = kN2;
  refuse_as_forked(kN3);
  after(2 * kElectionTimeout);
  guard_->on_quorum_claim(kN3, {.is_intact = false});
  EXPECT_EQ(after(kHeartbeat), sound);
  guard_->on_quorum_claim(kN3, {.is_intact = true});
  EXPECT_EQ(after(kHeartbeat), quarantined);
  EXPECT_TRUE(must_give_way(peer::QuorumClaim{.is_intact = false}, {.is_intact = false}));
}

TEST_F(HistoryGuardTest, ReportsDivergedMembersUntilTheirLinksComeUp) {
  guard_->on_refused_by(kN2, {peer::RefusalCode::wrong_side});
  refuse_as_quarantined(kN3);
  refuse_as_quarantined(kN4);  // a former member
  ASSERT_EQ(guard_->status().diverged_peers.size(), 1U);
  EXPECT_EQ(guard_->status().diverged_peers[0].second.code, peer::RefusalCode::quarantined);
  guard_->on_peer_up(kN3);
  EXPECT_TRUE(guard_->status().diverged_peers.empty());
}

TEST_F(HistoryGuardTest, AQuarantinedNodeIgnoresItsPeersUntilANewClusterIsForced) {
  quarantine({kFirst});
  restart();
  prove_rollback(kN2);
  refuse_as_forked(kN2);
  EXPECT_FALSE(guard_->on_unknown_prover(kN4));
  EXPECT_TRUE(guard_->status().diverged_peers.empty());
  EXPECT_FALSE(loop_.fire_next(Instant::max()));
  EXPECT_TRUE(node_.history.is_quarantined);

  config_.force_new_cluster = true;
  restart();
  EXPECT_FALSE(node_.history.is_quarantined);
  EXPECT_FALSE(saved().quarantine);
  EXPECT_FALSE(guard_->status().is_rejoining);
}

TEST_F(HistoryGuardTest, ARejoinLastsUntilAllGroupsAreBack) {
  quarantine({kFirst});
  EXPECT_FALSE(guard_->status().is_rejoining);
  saved();
  ASSERT_TRUE(Host::end_quarantine(files_));
  restart();
  has_all_groups_ = false;
  EXPECT_EQ(after(kHeartbeat), rebuilding);
  EXPECT_TRUE(guard_->status().is_rejoining);
  has_all_groups_ = true;
  EXPECT_EQ(after(kHeartbeat), sound);
  EXPECT_FALSE(guard_->status().is_rejoining);
}

TEST_F(HistoryGuardTest, ARepairAdmitsAnUnknownProverIfALeaderOrALinkIsMissing) {
  prove_rollback(kN2);
  const auto admits = [this] {
    EXPECT_FALSE(guard_->on_unknown_prover(kN4));
    return !std::exchange(links_.peers, {}).empty();
  };
  EXPECT_TRUE(admits());
  core_.status.leader = kN2;
  EXPECT_FALSE(admits());
  disconnect(kN3);
  EXPECT_TRUE(admits());
}

TEST_F(HistoryGuardTest, AnUnknownProverHasForkedIfThisNodeHasCaughtUp) {
  core_.status.membership.voters = {kN1};
  has_all_groups_ = false;
  EXPECT_FALSE(guard_->on_unknown_prover(kN4));
  has_all_groups_ = true;
  EXPECT_EQ(guard_->on_unknown_prover(kN4).value().code, peer::RefusalCode::forked);
  EXPECT_EQ(guard_->status().diverged_peers.size(), 1U);

  after(10 * kElectionTimeout);
  EXPECT_TRUE(guard_->status().diverged_peers.empty()) << "n4 has stopped connecting";
  EXPECT_TRUE(guard_->on_unknown_prover(kN4));
  guard_->on_quorum_claim(kN4, {.is_intact = true});
  EXPECT_EQ(after(kHeartbeat), quarantined);
}

TEST_F(HistoryGuardTest, RefusesMoreUnknownProversThanItRemembers) {
  for (std::uint64_t node = 0; node <= peer::KnownIncarnations::kMaxNodes; ++node) {
    EXPECT_TRUE(guard_->on_unknown_prover(NodeId(10 + node)));
  }
}

}  // namespace
}  // namespace quorate::group
