// Each test takes the reports of a healthy cluster and breaks one thing.

#include "node/health/evaluation.h"

#include <gtest/gtest.h>

#include "net/peer/handshake.h"
#include "node/health/reports_for_test.h"
#include "node/health/trends.h"

namespace quorate::health {
namespace {

class RulesTest : public ::testing::Test {
 protected:
  NodeReport& node(std::uint64_t id) { return *std::ranges::find(reports_, NodeId(id), &NodeReport::self); }
  ServiceReport& tree(std::uint64_t id) { return node(id).services[1]; }
  /// Ends the link as `from` sees it.
  void unlink(std::uint64_t from, std::uint64_t to, const peer::LinkError& reason) {
    PeerReport& peer = *std::ranges::find(node(from).peers, NodeId(to), &PeerReport::node);
    peer.is_linked = false;
    peer.link_error = reason;
  }
  void cut_off_third(const peer::LinkError& reason) {
    for (const std::uint64_t other : {1U, 2U}) {
      unlink(other, 3, reason);
      unlink(3, other, reason);
    }
    node(3).services[0].leader = tree(3).leader = NodeId();
  }
  void lose_third() {
    cut_off_third({"refused"});
    reports_.pop_back();
  }
  void stop_tree(std::uint64_t id) {
    tree(id) = {.name = "tree", .start_hint = "--tree", .first_group = GroupId(2), .is_hosted = false};
  }
  static peer::Hello hello_of(std::uint64_t from, std::uint64_t to) {
    peer::Hello hello;
    hello.cluster = ClusterId(7);
    hello.from = NodeId(from);
    hello.to = NodeId(to);
    hello.instance.incarnation = Incarnation(5);
    hello.instance.data_dir_id = 1;
    return hello;
  }

  /// "kind, kind": all findings, the most urgent first.
  std::string kinds() {
    std::string kinds;
    for (const Finding& finding : evaluate(ClusterSummary(reports_))) {
      kinds += (kinds.empty() ? "" : ", ") + finding.kind;
      EXPECT_FALSE(finding.headline.empty() || finding.impact.empty() || finding.advice.empty()) << finding.kind;
    }
    return kinds;
  }
  Finding first() { return evaluate(ClusterSummary(reports_)).at(0); }

  std::vector<NodeReport> reports_ = healthy_reports();
};

TEST_F(RulesTest, a_healthy_cluster_has_no_findings_and_the_survey_names_what_it_saw) {
  EXPECT_EQ(kinds(), "");
  EXPECT_EQ(ClusterSummary(reports_).scope(), "keys and tree on n1, n2 and n3");
  EXPECT_TRUE(ClusterSummary(reports_).gaps().empty());
  node(3).names_all_services = false;
  EXPECT_EQ(ClusterSummary(reports_).scope(), "keys and tree on n1 and n2, and keys on n3");
  reports_.resize(1);
  EXPECT_EQ(kinds(), "");
  EXPECT_EQ(ClusterSummary(reports_).scope(), "keys and tree on n1");
  EXPECT_TRUE(ClusterSummary(reports_).gaps().at(0).contains("n2 and n3"));
}

TEST_F(RulesTest, a_member_that_a_service_has_not_added_yet_reports_no_lost_majority) {
  reports_.resize(1);
  tree(1).membership = {};
  tree(1).leader = NodeId();
  EXPECT_TRUE(first().headline.contains("has not been added")) << first().headline;
}

TEST_F(RulesTest, a_member_that_is_down_is_no_gap_in_the_survey) {
  lose_third();
  EXPECT_TRUE(ClusterSummary(reports_).gaps().empty());
}

TEST_F(RulesTest, two_members_that_do_not_run_a_service_take_its_majority) {
  stop_tree(2);
  node(3).services.pop_back();  // it never had the tree
  tree(1).leader = NodeId();
  ASSERT_EQ(kinds(), "no_majority");
  EXPECT_EQ(first().urgency, Urgency::now);
  EXPECT_EQ(first().headline,
            "tree has no majority and no leader: 1 of 3 members run it, 2 needed; not running it: n2 and n3");
  EXPECT_TRUE(first().advice.starts_with("start n2 and n3 with --tree. Only if they are permanently lost: see"));
}

TEST_F(RulesTest, one_member_that_does_not_run_a_service_leaves_no_reserve) {
  stop_tree(3);
  tree(1).progress = {{.node = NodeId(3), .is_behind = true}};
  ASSERT_EQ(kinds(), "service_not_running");
  EXPECT_TRUE(first().impact.contains("if one more fails"));
}

TEST_F(RulesTest, data_of_a_service_that_nobody_runs) {
  for (const std::uint64_t id : {1U, 2U, 3U}) {
    stop_tree(id);
  }
  ASSERT_EQ(kinds(), "service_not_running");
  EXPECT_EQ(first().urgency, Urgency::now);
  EXPECT_EQ(check_services(node(1)), (std::vector<ServiceCheck>{{"keys", ""}})) << "it was not asked to serve the tree";
}

TEST_F(RulesTest, a_node_alone_fails_the_check_of_a_service_without_a_leader) {
  tree(1).leader = NodeId();
  EXPECT_EQ(
      check_services(node(1)),
      (std::vector<ServiceCheck>{{"keys", ""}, {"tree", "tree has no leader: 3 of 3 members reachable, 2 needed"}}));
  reports_.resize(1);
  EXPECT_TRUE(first().advice.contains("were they started with --tree?"));
}

TEST_F(RulesTest, a_member_that_does_not_hear_of_the_leader) {
  tree(3).leader = NodeId();
  EXPECT_EQ(kinds(), "member_without_leader");
}

TEST_F(RulesTest, members_that_run_a_service_differently) {
  tree(1).setup = tree(2).setup = "--protocol a";
  tree(3).setup = "--protocol b";
  tree(3).first_group = GroupId(9);
  tree(3).leader = NodeId();
  ASSERT_EQ(kinds(), "setups_differ");
  EXPECT_EQ(first().headline, "the members run tree differently: --protocol a (n1 and n2); --protocol b (n3)");
}

TEST_F(RulesTest, a_reached_limit_names_who_hits_it_and_leaves_the_node_ready) {
  tree(2).limits = {{.what = "connections from one address", .limit = 60, .who = "10.0.0.9", .setting = "--most"}};
  ASSERT_EQ(kinds(), "limit_reached");
  EXPECT_EQ(first().headline,
            "tree on n2 refuses clients at 10.0.0.9: the limit of 60 connections from one address is reached");
  EXPECT_EQ(check_services(node(2)).at(1).failure, "");
}

TEST_F(RulesTest, a_wiped_member_is_one_finding_whoever_reports) {
  peer::ProcessInstance known = hello_of(3, 1).instance;
  known.data_dir_id = 2;
  cut_off_third({"any text", peer::validate_incarnation(hello_of(3, 1), known, NodeId(1))->code, NodeId(3)});
  node(3).not_ready = "it waits";
  ASSERT_EQ(kinds(), "member_lost_data");
  EXPECT_TRUE(first().headline.starts_with("member n3 has lost its data"));
  EXPECT_TRUE(first().advice.contains("remove the member and add a new one"));
  EXPECT_TRUE(first().impact.contains("if one more fails"));
  reports_.erase(reports_.begin(), reports_.begin() + 2);
  EXPECT_EQ(kinds(), "member_lost_data");
}

TEST_F(RulesTest, a_leader_that_two_wiped_members_have_elected_does_not_count) {
  node(1).services[0].leader = tree(1).leader = NodeId();
  for (const std::uint64_t id : {2U, 3U}) {
    const peer::LinkError reason{"any text", peer::RefusalCode::other_data_dir, NodeId(id)};
    unlink(1, id, reason);
    unlink(id, 1, reason);
    node(id).services[0].leader = tree(id).leader = NodeId(2);
  }
  ASSERT_EQ(kinds(), "no_majority, no_majority, member_lost_data, member_lost_data");
  EXPECT_TRUE(evaluate(ClusterSummary(reports_)).back().advice.starts_with("stop it now"));
}

TEST_F(RulesTest, a_new_member_that_all_others_refuse_blames_itself) {
  cut_off_third({"any text", peer::RefusalCode::wrong_cluster, NodeId(3)});
  reports_.erase(reports_.begin(), reports_.begin() + 2);
  EXPECT_EQ(kinds(), "no_majority, no_majority, member_of_other_cluster, member_of_other_cluster") << "it has data";
  node(3).services[0].commit = LogIndex();
  ASSERT_EQ(kinds(), "member_of_other_cluster");
  EXPECT_EQ(first().member, NodeId(3));
}

TEST_F(RulesTest, each_refusal_of_a_link_has_its_own_finding) {
  const auto kinds_after = [this](const std::optional<peer::Refusal>& refusal) {
    cut_off_third({"any text", refusal.value().code, NodeId(3)});
    EXPECT_EQ(first().member, NodeId(3)) << refusal->text;
    return kinds();
  };
  const auto with = [](auto change) {
    peer::Hello hello = hello_of(3, 1);
    change(hello);
    return peer::validate_hello(hello, hello_of(1, 3), true);
  };
  EXPECT_EQ(kinds_after(with([](peer::Hello& hello) { hello.cluster = ClusterId(8); })), "member_of_other_cluster");
  EXPECT_TRUE(first().headline.contains("--initial-cluster-token"));
  EXPECT_EQ(kinds_after(with([](peer::Hello& hello) { hello.consensus = "other"; })), "member_other_protocol");
  EXPECT_EQ(kinds_after(with([](peer::Hello& hello) { hello.quorum_sizes = {3, 1}; })), "member_other_quorums");
  EXPECT_EQ(kinds_after(with([](peer::Hello& hello) { hello.to = NodeId(2); })), "member_wrong_address");
  peer::ProcessInstance known = hello_of(3, 1).instance;
  known.incarnation = Incarnation(6);
  EXPECT_EQ(kinds_after(peer::validate_incarnation(hello_of(3, 1), known, NodeId(1))), "member_old_copy");
  EXPECT_EQ(kinds_after(peer::validate_version(hello_of(3, 1), 99)), "member_old_program");
}

TEST_F(RulesTest, a_member_without_links_is_named_with_the_reason_and_not_its_peers) {
  cut_off_third({"certificate has expired"});
  node(3).not_ready = "it waits";
  ASSERT_EQ(kinds(), "member_partitioned");
  EXPECT_EQ(first().headline, "member n3 is partitioned from the other members: certificate has expired");
  EXPECT_EQ(first().impact, "2 of 3 members reachable, 2 needed: if one more fails, nothing can be written");
}

TEST_F(RulesTest, one_missing_link_is_no_partition) {
  unlink(3, 2, {"timed out"});
  ASSERT_EQ(kinds(), "link_missing");
  EXPECT_EQ(first().headline, "member n2 has no connection to n3: timed out");
}

TEST_F(RulesTest, a_voter_that_never_started_leaves_no_reserve) {
  lose_third();
  node(1).peers[1].has_started = false;
  ASSERT_EQ(kinds(), "never_started");
  EXPECT_EQ(first().urgency, Urgency::soon);
  EXPECT_TRUE(first().impact.contains("if one more fails"));
}

TEST_F(RulesTest, a_new_member_is_not_ready_before_it_can_be_queried) {
  reports_.pop_back();
  node(1).peers[1].has_started = false;
  ASSERT_EQ(kinds(), "not_ready");
  EXPECT_EQ(first().headline, "member n3 is not ready: it is starting");
}

TEST_F(RulesTest, a_member_is_not_ready_if_one_of_its_services_is_not) {
  tree(3).not_ready = "it has not registered";
  ASSERT_EQ(kinds(), "not_ready");
  EXPECT_EQ(first().headline, "member n3 is not ready: tree: it has not registered");
}

TEST_F(RulesTest, a_learner_that_is_down_does_not_count) {
  lose_third();
  for (ServiceReport& service : node(1).services) {
    service.membership = {.voters = {NodeId(1), NodeId(2)}, .outgoing_voters = {}, .learners = {NodeId(3)}};
  }
  EXPECT_EQ(first().impact, "it does not count toward the quorum");
}

TEST_F(RulesTest, weights_decide_about_the_majority) {
  lose_third();
  tree(1).membership.weights = {{0, NodeId(1), 1}, {0, NodeId(2), 1}, {0, NodeId(3), 5}};
  tree(1).leader = tree(2).leader = NodeId();
  EXPECT_EQ(kinds(), "no_majority, member_silent");
}

TEST_F(RulesTest, a_service_without_leaders_needs_only_a_majority) {
  lose_third();
  for (NodeReport& report : reports_) {
    report.services.pop_back();
    report.services[0].needs_leader = false;
    report.services[0].leader = NodeId();
  }
  EXPECT_EQ(kinds(), "member_silent");
  reports_.pop_back();
  unlink(1, 2, {"refused"});
  EXPECT_EQ(first().headline, "keys has no majority: 1 of 3 members reachable, 2 needed");
}

TEST_F(RulesTest, one_wrong_clock_is_one_finding) {
  const Duration offset = std::chrono::seconds(2);
  node(1).peers[0].clock_offset = node(1).peers[1].clock_offset = -offset;
  node(2).peers[0].clock_offset = node(3).peers[0].clock_offset = offset;
  ASSERT_EQ(kinds(), "clock_differs");
  EXPECT_EQ(first().headline, "the clock of member n1 is 2.0 s ahead of that of n2");
}

TEST_F(RulesTest, a_log_in_repair_is_one_finding) {
  node(2).services[0].is_in_repair = true;
  node(2).not_ready = "its log was damaged";
  EXPECT_EQ(kinds(), "log_in_repair");
}

TEST_F(RulesTest, the_empty_log_of_a_rejoining_member_is_not_damaged) {
  node(2).services[0].is_in_repair = true;
  node(2).history = {{.kind = std::string(kRejoinFinding),
                      .headline = "headline",
                      .impact = "impact",
                      .advice = "advice",
                      .member = node(2).self}};
  EXPECT_EQ(kinds(), "member_rejoining");
}

TEST_F(RulesTest, WithoutALeaderAfterARollbackTheNewestDiskIsNamed) {
  const auto newest_disk = [this] {
    const std::vector<Finding> findings = evaluate(ClusterSummary(reports_));
    const auto found = std::ranges::find(findings, kNewestDiskFinding, &Finding::kind);
    return found == findings.end() ? Finding() : *found;
  };
  for (const std::uint64_t id : {1U, 2U, 3U}) {
    tree(id).leader = NodeId();
    tree(id).log.last = {LogIndex(100 - id), Term(id)};
    node(id).advice_to_continue = "force n" + std::to_string(id);
  }
  EXPECT_EQ(newest_disk().member, NodeId()) << "no disk was rolled back";

  node(3).history = {{.kind = std::string(kQuarantineFinding), .headline = "quarantined", .member = NodeId(3)}};
  EXPECT_TRUE(newest_disk().advice.ends_with("force n3"));
  tree(3).is_in_repair = true;
  EXPECT_EQ(newest_disk().member, NodeId(2));
  tree(1).leader = NodeId(1);
  EXPECT_EQ(newest_disk().member, NodeId());
  tree(1).awaits_first_commit = true;
  EXPECT_EQ(newest_disk().member, NodeId(2)) << "that leader commits nothing";
  tree(1).leader = NodeId(4);
  EXPECT_EQ(newest_disk().member, NodeId()) << "n1 may only lag behind a leader that has not responded";
}

TEST_F(RulesTest, TheNewestDiskIsChosenByAllServices) {
  for (const std::uint64_t id : {1U, 2U, 3U}) {
    for (ServiceReport& service : node(id).services) {
      service.leader = NodeId();
      service.log.last = {LogIndex(100), Term(2)};
    }
  }
  node(1).history = {{.kind = std::string(kRollbackFinding), .headline = "rolled back", .member = NodeId(1)}};
  const auto headline = [this] {
    const std::vector<Finding> findings = evaluate(ClusterSummary(reports_));
    return std::ranges::find(findings, kNewestDiskFinding, &Finding::kind)->headline;
  };
  tree(2).log.last.index = LogIndex(101);
  EXPECT_TRUE(headline().ends_with("n2 has the newest disk")) << headline();
  node(3).services[0].log.last.index = LogIndex(101);
  EXPECT_TRUE(headline().ends_with("n3 has the newest disk, but n2 has newer data of tree")) << headline();
  tree(1).leader = NodeId(1);
  EXPECT_TRUE(headline().ends_with("n3 has the newest disk, but n1 has newer data of tree")) << headline();
}

TEST_F(RulesTest, a_report_is_decoded_as_it_was_encoded_also_with_later_fields) {
  node(1).peers[0].clock_offset = -std::chrono::seconds(2);
  unlink(1, 3, {"refused"});
  tree(1).limits = {{"what", 1, "who", "setting"}};
  tree(1).alarms = {{Urgency::later, "kind", "headline", "means", "advice", "over"}};
  tree(1).progress = {{NodeId(2), LogIndex(3), true}};
  tree(1).awaits_first_commit = true;
  tree(1).membership.weights = {{1, NodeId(2), 3}};
  tree(1).elections = {{Term(4), NodeId(2), ElectionCause::restarted, std::chrono::seconds(5)}};
  node(1).peers[0].saturated_percent = 60;
  node(1).peers[0].saturated_bytes_per_second = 1000;
  node(1).has_busy_loop = true;
  const std::string bytes = encode_report(node(1));
  EXPECT_EQ(decode_report(bytes), node(1));
  EXPECT_EQ(decode_report(bytes + "\xA0\x06\x01"), node(1));
  EXPECT_EQ(decode_report(bytes.substr(0, bytes.size() - 1)), std::nullopt);
  EXPECT_EQ(decode_report(bytes + "\x52\x01\x08"), std::nullopt) << "a peer whose first field has no value";
  EXPECT_EQ(decode_report(""), std::nullopt);
}

TEST_F(RulesTest, ADetourIsNamedOnce) {
  node(1).peers[1].relay = node(3).peers[0].relay = NodeId(2);
  ASSERT_EQ(kinds(), "link_detour");
  EXPECT_EQ(evaluate(ClusterSummary(reports_)).front().headline, "members n1 and n3 reach each other only through n2");
}

TEST_F(RulesTest, ADiskThatFillsUpIsReportedWithItsTimeLeft) {
  Trends trends(std::chrono::seconds(1));
  for (std::uint64_t second = 0; second <= 100; ++second) {
    node(1).disk = {
        .free_bytes = (8000 - 10 * second) << 20, .total_bytes = 100ULL << 30, .reserve_bytes = 2000U << 20};
    trends.complete(Instant(std::chrono::seconds(second)), node(1));
  }
  ASSERT_EQ(kinds(), "disk_nearly_full");
  EXPECT_TRUE(evaluate(ClusterSummary(reports_)).front().headline.ends_with("at the present rate it is full in 8 min"));
  node(1).disk.is_below_reserve = true;
  EXPECT_EQ(kinds(), "disk_full");
}

}  // namespace
}  // namespace quorate::health
