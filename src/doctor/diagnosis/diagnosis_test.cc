// Each test breaks a healthy cluster, and checks the cause, its consequences and the action.

#include "doctor/diagnosis/diagnosis.h"

#include <gtest/gtest.h>

#include "base/text.h"
#include "node/health/reports_for_test.h"
#include "node/health/service_findings.h"

namespace quorate::doctor {
namespace {

class DiagnosisTest : public ::testing::Test {
 protected:
  using Ids = std::vector<std::uint64_t>;

  NodeReport& node(std::uint64_t id) { return *std::ranges::find(reports_, NodeId(id), &NodeReport::self); }
  /// Ends all links between these members and the others.
  void partition(const Ids& side) {
    const auto is_inside = [&side](NodeId member) { return std::ranges::count(side, member.value()) != 0; };
    for (NodeReport& report : reports_) {
      for (PeerReport& peer : report.peers) {
        peer.is_linked = peer.is_linked && is_inside(report.self) == is_inside(peer.node);
      }
      for (ServiceReport& service : report.services) {
        service.leader = is_inside(report.self) ? NodeId() : service.leader;
      }
    }
  }
  /// The member neither reports nor has links.
  void lose(std::uint64_t id, Reply reply) {
    partition({id});
    std::erase_if(reports_, [id](const NodeReport& report) { return report.self == NodeId(id); });
    evidence_.query_results[NodeId(id)] = {reply, "host" + std::to_string(id), "an error"};
  }
  void refuse(std::uint64_t id, peer::RefusalCode code) {
    lose(id, Reply::received);
    for (NodeReport& report : reports_) {
      PeerReport& peer = *std::ranges::find(report.peers, NodeId(id), &PeerReport::node);
      peer.link_error.refusal = code;
      peer.link_error.refused = NodeId(id);
    }
  }
  void lose_leaders() {
    for (NodeReport& report : reports_) {
      for (ServiceReport& service : report.services) {
        service.leader = NodeId();
      }
    }
  }
  void add_alarm(Urgency urgency, const std::string& kind, const std::string& advice = "advice",
                 const std::string& last_resort = "") {
    node(1).services[1].alarms.emplace_back(urgency, kind, kind, "impact", advice).last_resort = last_resort;
  }

  Diagnosis result() { return diagnose(ClusterSummary(reports_), evidence_); }
  Finding first() { return result().problems.at(0).cause; }
  /// "kind (consequence, consequence), kind".
  std::string kinds() {
    return join(result().problems, ", ", [](const Problem& problem) {
      const Finding& cause = problem.cause;
      EXPECT_FALSE(cause.headline.empty() || cause.impact.empty() || cause.advice.empty()) << cause.kind;
      const std::string consequences = join(problem.consequences, ", ", [](const Finding& one) { return one.kind; });
      return cause.kind + (consequences.empty() ? "" : " (" + consequences + ")");
    });
  }

  std::vector<NodeReport> reports_ = healthy_reports();
  Evidence evidence_;
};

TEST_F(DiagnosisTest, each_absent_voter_costs_one_tolerated_failure) {
  reports_ = healthy_reports(5);
  EXPECT_EQ(kinds(), "");
  EXPECT_EQ(result().tolerance_text(), "the cluster can tolerate 2 more failures");
  lose(5, Reply::no_listener);
  EXPECT_EQ(result().tolerance_text(), "the cluster can tolerate 1 more failure");
  partition({4});
  EXPECT_EQ(result().tolerance_text(), "one more failure can stop writes");
  lose(3, Reply::silence);
  EXPECT_EQ(result().tolerance_text(), "the quorum is lost");
}

TEST_F(DiagnosisTest, the_weakest_service_and_both_sides_of_a_joint_configuration_count) {
  reports_ = healthy_reports(5);
  consensus::Membership& tree = node(1).services[1].membership;
  tree.outgoing_voters = {NodeId(1), NodeId(2), NodeId(3)};
  EXPECT_EQ(result().tolerated_failures, 1U);
  tree.outgoing_voters.clear();
  node(1).services[1].quorum_sizes = {5, 1};
  EXPECT_EQ(result().tolerated_failures, 0U);
}

TEST_F(DiagnosisTest, a_leader_with_a_phase_2_quorum_still_writes) {
  reports_ = healthy_reports(5);
  node(1).services[0].quorum_sizes = {4, 2};
  lose(4, Reply::no_listener);
  lose(5, Reply::no_listener);
  EXPECT_EQ(result().tolerance_text(), "one more failure can stop writes");
  EXPECT_EQ(first().urgency, Urgency::now);
  EXPECT_TRUE(first().impact.ends_with("do not restart the leader")) << first().impact;
  node(1).services[0].quorum_sizes = {2, 4};
  EXPECT_EQ(result().tolerance_text(), "the quorum is lost");
}

TEST_F(DiagnosisTest, a_member_with_a_full_disk_is_no_reserve) {
  node(3).resources = {{.resource = Resource::connections, .is_full = true}};
  EXPECT_EQ(result().tolerated_failures, 1U);
  node(3).resources = {{.resource = Resource::disk, .is_full = true}};
  EXPECT_EQ(result().tolerated_failures, 0U);
}

TEST_F(DiagnosisTest, members_without_a_direct_link_depend_on_a_third) {
  node(1).peers[1].relay = NodeId(2);
  ASSERT_EQ(first().headline, "members n1 and n3 reach each other only through n2");
  EXPECT_EQ(result().tolerated_failures, 0U) << "n2 must not fail";
  reports_ = healthy_reports(5);
  node(5).peers[0].is_linked = node(5).peers[1].is_linked = node(5).peers[2].is_linked = false;
  EXPECT_EQ(result().tolerated_failures, 1U) << "n5 is cut off if n4 fails";
}

TEST_F(DiagnosisTest, groups_with_three_replicas_tolerate_one_failure_whatever_the_size_of_the_cluster) {
  reports_ = healthy_reports(7);
  evidence_.placed = {{.replicas = 3, .holders = {NodeId(1), NodeId(2), NodeId(3), NodeId(4), NodeId(5)}}};
  lose(7, Reply::no_listener);
  EXPECT_EQ(result().tolerated_failures, 1U) << "n7 has no replica";
  evidence_.placed[0].lacks_replicas = true;
  EXPECT_EQ(result().tolerated_failures, 0U);
  evidence_.placed[0].lacks_replicas = false;
  node(4).resources = {{.resource = Resource::disk, .is_full = true}};
  EXPECT_EQ(result().tolerated_failures, 0U) << "n4 takes no writes";
  node(4).resources.clear();
  lose(5, Reply::no_listener);
  EXPECT_EQ(result().tolerated_failures, 0U);
}

TEST_F(DiagnosisTest, only_a_member_that_may_be_gone_is_to_be_started_or_replaced) {
  struct Case {
    Reply reply;
    bool has_expired_peer_certificate;
    std::string headline;
    std::string action;
  };
  const Case cases[] = {
      {Reply::no_listener, false, "member n3 is down: no process listens at host3", "start n3"},
      {Reply::unknown, false, "member n3 is unreachable: an error", "check the power and the network"},
      {Reply::silence, false, "member n3 is frozen: host3 accepts connections", "resume n3"},
      {Reply::received, false, "member n3 is partitioned from the other members", "repair the network"},
      {Reply::received, true, "the peer certificate of member n3 has expired", "renew the files named by --peer-cert"},
      {Reply::certificate_expired, false, "the certificate of member n3 has expired",
       "renew the files named by --cert"},
  };
  for (const Case& one : cases) {
    reports_ = healthy_reports();
    lose(3, one.reply);
    evidence_.query_results[NodeId(3)].has_expired_peer_certificate = one.has_expired_peer_certificate;
    EXPECT_TRUE(first().headline.starts_with(one.headline)) << first().headline;
    EXPECT_TRUE(first().advice.starts_with(one.action)) << first().advice;
    EXPECT_EQ(first().advice.contains("replacing-a-member"),
              one.reply == Reply::no_listener || one.reply == Reply::unknown);
  }
}

TEST_F(DiagnosisTest, a_lost_quorum_is_one_problem_that_begins_with_its_cause) {
  lose(2, Reply::no_listener);
  lose(3, Reply::no_listener);
  lose_leaders();
  node(1).not_ready = "it has no leader";
  ASSERT_EQ(kinds(), "member_silent (no_majority, not_ready)");
  EXPECT_EQ(first().urgency, Urgency::now);
  EXPECT_EQ(first().headline, "members n2 and n3 are down: no process listens at their client URLs");
  EXPECT_EQ(result().problems[0].consequences[0].headline,
            "keys and tree have no majority and no leader: 1 of 3 members reachable, 2 needed");
  EXPECT_TRUE(first().advice.ends_with("permanently lost: see docs/operating/disaster-recovery.md#quorum-loss"));
}

TEST_F(DiagnosisTest, no_disaster_recovery_is_proposed_while_a_frozen_member_can_restore_the_quorum) {
  lose(2, Reply::no_listener);
  lose(3, Reply::silence);
  lose_leaders();
  ASSERT_EQ(kinds(), "member_frozen (no_majority), member_silent") << "replacing n2 needs the quorum";
  for (const Problem& problem : result().problems) {
    EXPECT_EQ(problem.cause.urgency, Urgency::now);
    EXPECT_FALSE(problem.cause.advice.contains("disaster-recovery")) << problem.cause.advice;
  }
}

TEST_F(DiagnosisTest, a_disaster_recovery_requires_the_loss_of_the_members_of_all_causes) {
  lose(2, Reply::no_listener);
  refuse(3, peer::RefusalCode::other_data_dir);
  lose_leaders();
  ASSERT_EQ(kinds(), "member_silent (no_majority), member_lost_data") << "`member remove` needs the quorum";
  EXPECT_TRUE(first().advice.starts_with("start n2")) << first().advice;
  EXPECT_TRUE(first().advice.contains("Only if n2 and n3 are all permanently lost: see docs/operating/disaster"))
      << first().advice;
}

TEST_F(DiagnosisTest, a_recovery_of_placed_groups_requires_the_loss_of_all_absent_holders) {
  reports_ = healthy_reports(5);
  evidence_.placed = {{.replicas = 3, .holders = {NodeId(1), NodeId(2), NodeId(3)}, .symptoms = {"stuck"}}};
  add_alarm(Urgency::now, "stuck", "start them. Only if they are permanently lost: recover", "recover");
  lose(2, Reply::silence);
  lose(3, Reply::no_listener);
  EXPECT_TRUE(first().advice.ends_with("Only if n2 and n3 are all permanently lost: recover")) << first().advice;
}

TEST_F(DiagnosisTest, a_service_that_members_do_not_run_keeps_its_own_action) {
  lose(2, Reply::no_listener);
  node(3).services.pop_back();
  node(1).services[1].leader = NodeId();
  ASSERT_EQ(kinds(), "no_majority, member_silent");
  EXPECT_TRUE(first().advice.starts_with("start n3 with --tree"));
}

TEST_F(DiagnosisTest, the_smaller_side_of_a_partition_is_named_although_it_has_links_and_the_old_leader) {
  reports_ = healthy_reports(5);
  partition({1, 2});
  node(1).services[0].leader = NodeId(1);
  node(2).not_ready = "it has no leader";
  ASSERT_EQ(kinds(), "member_partitioned");
  EXPECT_EQ(first().headline, "members n1 and n2 are partitioned from the other members");
  EXPECT_TRUE(first().impact.starts_with("3 of 5 members reachable, 3 needed")) << first().impact;
}

TEST_F(DiagnosisTest, services_without_a_leader_are_one_problem) {
  lose_leaders();
  ASSERT_EQ(kinds(), "no_leader");
  EXPECT_EQ(first().headline, "keys and tree have no leader: 3 of 3 members reachable, 2 needed");
}

TEST_F(DiagnosisTest, a_member_lags_because_of_its_disk_or_its_absence) {
  node(1).services[0].progress = {{.node = NodeId(3), .is_behind = true}};
  EXPECT_EQ(kinds(), "member_behind");
  node(3).disk.is_nearly_full = node(3).disk.is_below_reserve = true;
  node(3).not_ready = "it is behind";
  EXPECT_EQ(kinds(), "disk_full (member_behind, not_ready)");
  lose(3, Reply::silence);
  EXPECT_EQ(kinds(), "member_frozen");
}

TEST_F(DiagnosisTest, the_last_resort_of_an_alarm_arrives_in_a_report) {
  reports_ = healthy_reports(5);
  evidence_.placed = {{.replicas = 3, .holders = {NodeId(1), NodeId(2), NodeId(3)}, .symptoms = {"stuck"}}};
  add_alarm(Urgency::now, "stuck", "start them, or recover", "recover");
  node(1) = *decode_report(encode_report(node(1)));
  lose(3, Reply::no_listener);
  EXPECT_TRUE(first().advice.ends_with("Only if it is permanently lost: recover")) << first().advice;
}

TEST_F(DiagnosisTest, placed_groups_suffer_only_from_the_absence_of_their_holders) {
  reports_ = healthy_reports(5);
  evidence_.placed = {{.replicas = 3, .holders = {NodeId(1), NodeId(2), NodeId(3)}, .symptoms = {"few", "stuck"}}};
  add_alarm(Urgency::soon, "few");
  add_alarm(Urgency::now, "stuck", "start them. Only if they are permanently lost: recover", "recover");
  lose(5, Reply::no_listener);
  EXPECT_EQ(kinds(), "stuck, member_silent, few");
  lose(3, Reply::no_listener);
  ASSERT_EQ(kinds(), "member_silent (stuck, few)");
  EXPECT_EQ(first().urgency, Urgency::now);
  EXPECT_TRUE(first().advice.ends_with("permanently lost: recover")) << first().advice;
}

TEST_F(DiagnosisTest, only_several_lost_members_of_a_zone_are_merged) {
  reports_ = healthy_reports(9);
  evidence_.zones = {{"x", {NodeId(1), NodeId(3), NodeId(6)}}, {"y", {NodeId(8), NodeId(9)}}};
  lose(3, Reply::no_listener);
  lose(6, Reply::unknown);
  lose(8, Reply::silence);
  lose(9, Reply::no_listener);
  ASSERT_EQ(kinds(), "zone_unreachable, member_silent, member_frozen");
  EXPECT_EQ(first().headline, "2 of 3 members in zone x are unreachable");
}

TEST_F(DiagnosisTest, odd_reports_cause_neither_a_crash_nor_an_absurd_count) {
  add_alarm(Urgency::soon, "member_silent");
  EXPECT_EQ(kinds(), "member_silent");
  reports_ = healthy_reports(1);
  node(1).services[0].is_hosted = node(1).services[1].is_hosted = false;
  EXPECT_EQ(result().tolerated_failures, std::nullopt);
}

TEST_F(DiagnosisTest, a_lost_disk_comes_first_while_the_quorum_can_replace_it) {
  reports_ = healthy_reports(5);
  lose(2, Reply::no_listener);
  refuse(3, peer::RefusalCode::other_data_dir);
  EXPECT_EQ(kinds(), "member_lost_data, member_silent");
}

TEST_F(DiagnosisTest, writes_fail_if_one_member_is_down_and_another_is_full) {
  node(2).resources = {{.resource = Resource::disk, .is_full = true}};
  EXPECT_EQ(result().tolerance_text(), "one more failure can stop writes");
  lose(3, Reply::no_listener);
  EXPECT_EQ(result().tolerance_text(), "writes that add data are refused");
  EXPECT_TRUE(first().impact.ends_with("writes that add data are refused")) << first().impact;
}

TEST_F(DiagnosisTest, writes_may_fail_if_one_log_is_damaged_and_another_disk_is_full) {
  node(2).services[0].is_in_repair = true;
  EXPECT_EQ(result().tolerance_text(), "one more failure can stop writes");
  node(3).resources = {{.resource = Resource::disk, .is_full = true}};
  EXPECT_EQ(result().tolerance_text(), "writes may fail until the damaged log is repaired");
}

TEST_F(DiagnosisTest, a_rolled_back_member_is_no_reserve_and_comes_after_the_voter_for_which_it_waits) {
  reports_ = healthy_reports(5);
  node(2).history = {
      {Urgency::now, std::string(kRollbackFinding), "headline", "impact", "start n5", "", "", NodeId(2)}};
  lose(5, Reply::silence);
  EXPECT_EQ(kinds(), "member_frozen, disk_rolled_back");
  EXPECT_EQ(result().tolerated_failures, 0U);
}

TEST_F(DiagnosisTest, a_lost_member_is_not_to_be_removed_while_a_damaged_log_prevents_an_election) {
  node(2).services[0].is_in_repair = true;
  refuse(3, peer::RefusalCode::other_data_dir);
  node(1).services[0].leader = node(2).services[0].leader = NodeId();
  ASSERT_EQ(kinds(), "member_lost_data (newest_disk), log_in_repair");
  EXPECT_FALSE(first().advice.contains("member remove")) << first().advice;
  EXPECT_TRUE(first().advice.contains("Only if it is permanently lost: continue without the writes that n1 lacks"));
  EXPECT_EQ(result().tolerance_text(), "keys has no leader");
}

TEST_F(DiagnosisTest, no_failure_is_tolerated_while_an_alarm_refuses_writes) {
  add_alarm(Urgency::now, "alarm_no_space");
  EXPECT_EQ(result().tolerance_text(), "tree refuses writes that add data");
  EXPECT_EQ(result().tolerated_failures, 0U);
  add_alarm(Urgency::now, "alarm_corrupt");
  EXPECT_EQ(result().tolerance_text(), "tree refuses all writes");
}

TEST_F(DiagnosisTest, a_service_with_groups_without_a_majority_is_not_available) {
  reports_ = healthy_reports(7);
  lose(6, Reply::no_listener);
  lose(7, Reply::no_listener);
  add_alarm(Urgency::soon, "ranges_few_replicas");
  EXPECT_EQ(availability_of(ClusterSummary(reports_).services()[1]), kAvailable);
  EXPECT_TRUE(first().impact.ends_with("the cluster continues to work")) << first().impact;

  add_alarm(Urgency::now, "ranges_no_majority");
  const ClusterSummary summary(reports_);
  EXPECT_EQ(availability_of(summary.services()[0]), kAvailable);
  EXPECT_EQ(availability_of(summary.services()[1]), "partly unavailable");
  ASSERT_EQ(kinds(), "ranges_no_majority, member_silent, ranges_few_replicas");
  EXPECT_EQ(result().problems[1].cause.impact, "some keys of tree can be neither read nor written");
  EXPECT_EQ(result().tolerance_text(), "some keys of tree can be neither read nor written");
  EXPECT_EQ(result().tolerated_failures, 0U);
}

TEST_F(DiagnosisTest, a_peer_certificate_is_a_fault_and_then_the_cause_of_a_partition) {
  node(3).certificates = {{.port = "peer", .file = "peer.crt", .validity_s = -1}};
  EXPECT_EQ(kinds(), "peer_certificate_expired");
  EXPECT_FALSE(result().is_healthy());
  partition({3});
  EXPECT_EQ(kinds(), "peer_certificate_expired");
  EXPECT_TRUE(first().impact.starts_with("it has no link to the other members; 2 of 3")) << first().impact;
  EXPECT_EQ(first().advice, "renew 'peer.crt' and its key on n3; no restart is needed");
}

TEST_F(DiagnosisTest, a_rolling_change_of_a_harmless_setting_leaves_the_cluster_healthy) {
  node(1).services[0].policy = "--limit 1";
  node(2).services[0].policy = "--limit 2";
  EXPECT_EQ(kinds(), "settings_differ");
  EXPECT_TRUE(result().is_healthy());
  node(1).services[0].setup = "one";
  node(2).services[0].setup = "another";
  EXPECT_FALSE(result().is_healthy());
}

TEST_F(DiagnosisTest, a_backup_is_not_overdue_because_one_member_has_missed_it) {
  node(1).services[1].backup_age = std::chrono::hours(30);
  add_alarm(Urgency::soon, std::string(kBackupFinding));
  EXPECT_EQ(kinds(), kBackupFinding);
  node(2).services[1].backup_age = std::chrono::hours(6);
  EXPECT_EQ(kinds(), "");
}

TEST_F(DiagnosisTest, warnings_leave_the_cluster_healthy) {
  evidence_.warning_kinds = {"blocked_"};
  evidence_.warnings = {{Urgency::soon, "setting", "headline", "impact", "advice"}};
  add_alarm(Urgency::soon, "blocked_by_disk");
  EXPECT_TRUE(result().is_healthy());
  add_alarm(Urgency::soon, "fault");
  EXPECT_FALSE(result().is_healthy());
  EXPECT_EQ(kinds(), "fault, blocked_by_disk, setting");
}

}  // namespace
}  // namespace quorate::doctor
