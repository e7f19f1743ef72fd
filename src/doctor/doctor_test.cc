// Each test takes a healthy cluster, or healthy data directories, and breaks one thing.

#include <string>

#include <gtest/gtest.h>

#include "doctor/cluster_diagnosis.h"
#include "doctor/directory_findings.h"
#include "doctor/observations_for_test.h"
#include "etcd/hosting/health_findings.h"

namespace quorate::doctor {
namespace {

constexpr ProductFindings kEtcdFindings{
    .report_at = etcd::etcd_health, .alarm_of = etcd::etcd_alarm, .warning_kind = "blocked_"};

/// "kind, kind": all findings, the most urgent first.
std::string kinds_of(const std::vector<Finding>& findings) {
  std::string kinds;
  for (const Finding& finding : findings) {
    kinds += (kinds.empty() ? "" : ", ") + finding.kind;
    EXPECT_FALSE(finding.headline.empty() || finding.impact.empty() || finding.advice.empty())
        << finding.kind << ": " << finding.headline;
  }
  return kinds;
}

class ClusterDoctorTest : public ::testing::Test {
 protected:
  MembershipView& view(std::uint64_t id) { return *observed_.responses[id - 1].view; }
  void set_metric(std::uint64_t id, const std::string& series, const std::string& value) {
    std::string& text = observed_.probes[id].metrics;
    const std::size_t at = text.find("\n" + series + " ") + series.size() + 2;
    text.replace(at, text.find('\n', at) - at, value);
  }
  void add_alarm(std::uint64_t reporter, std::uint64_t member, const std::string& name) {
    v1::Alarm& alarm = *view(reporter).node.add_alarms();
    alarm.set_member(member);
    alarm.set_name(name);
  }
  /// Adds a member to the tree that n1 reports. Weight 0 makes it an observer.
  void add_tree_member(std::uint64_t id, std::uint32_t weight) {
    v1::TreeMember& member = *view(1).node.add_tree();
    member.set_id(id);
    member.set_votes(weight != 0);
    member.set_weight(weight);
  }
  void lose(std::uint64_t id) {
    observed_.responses[id - 1].view =
        fail(ErrorCode::io, "cannot connect to 10.0.0." + std::to_string(id) + ":2379: gone");
    for (NodeResponse& response : observed_.responses) {
      if (response.view) {
        response.view->members[id - 1].set_unreachable(true);
      }
    }
  }
  /// Each cause, followed by its consequences.
  std::vector<Finding> examine() {
    std::vector<Finding> findings;
    for (const Problem& problem : diagnose_cluster(observed_, kEtcdFindings).problems) {
      findings.push_back(problem.cause);
      findings.insert(findings.end(), problem.consequences.begin(), problem.consequences.end());
    }
    return findings;
  }
  std::string state(std::uint64_t id) {
    return state_of_member(observed_, diagnose_cluster(observed_, kEtcdFindings), view(1), view(1).members[id - 1]);
  }
  std::string kinds() { return kinds_of(examine()); }

  ClusterObservations observed_ = healthy_observations();
};

TEST_F(ClusterDoctorTest, a_healthy_cluster_has_no_findings) { EXPECT_EQ(kinds(), ""); }

TEST_F(ClusterDoctorTest, a_member_that_is_down) {
  lose(3);
  EXPECT_EQ(kinds(), "member_silent");
  EXPECT_NE(examine()[0].impact.find("2 of 3 members reachable, 2 needed: if one more fails"), std::string::npos);
}

TEST_F(ClusterDoctorTest, without_a_majority_it_names_the_survivor_and_what_would_be_lost) {
  lose(2);
  lose(3);
  view(1).leader = 0;
  EXPECT_EQ(kinds(), "member_silent, no_majority");
  const Finding first = examine()[0];
  EXPECT_EQ(examine()[1].headline, "etcd has no majority and no leader: 1 of 3 members reachable, 2 needed");
  EXPECT_NE(first.impact.find("Only n1 is reachable; it has the data up to revision 51"), std::string::npos)
      << first.impact;
  EXPECT_NE(first.advice.find("start n2 and n3"), std::string::npos) << first.advice;
  EXPECT_NE(first.advice.find("--endpoints 10.0.0.1:2379"), std::string::npos) << first.advice;
}

TEST_F(ClusterDoctorTest, of_several_survivors_it_names_the_one_with_the_newest_data) {
  lose(3);
  view(1).leader = view(2).leader = 0;
  view(1).quorum_sizes = view(2).quorum_sizes = {3, 3};
  EXPECT_EQ(kinds(), "member_silent, no_majority");
  EXPECT_NE(examine()[0].impact.find("n1 and n2 are reachable; n2 has the data up to revision 52"), std::string::npos);
}

TEST_F(ClusterDoctorTest, no_leader_although_a_majority_responds) {
  view(1).leader = view(2).leader = view(3).leader = 0;
  EXPECT_EQ(kinds(), "no_leader");
}

TEST_F(ClusterDoctorTest, alarms_are_named_once_with_their_remedy) {
  for (std::uint64_t id = 1; id <= 3; ++id) {
    add_alarm(id, 2, "NOSPACE");
    add_alarm(id, 3, "CORRUPT");
  }
  EXPECT_EQ(kinds(), "alarm_no_space, alarm_corrupt");
  EXPECT_NE(examine()[0].advice.find("raise the quota"), std::string::npos);
}

TEST_F(ClusterDoctorTest, members_with_unix_sockets_on_other_machines_are_no_problem) {
  observed_.responses.erase(observed_.responses.begin() + 1, observed_.responses.end());
  observed_.responses[0].endpoint = "unix:/data/1/etcd.sock";
  for (v1::MemberDescription& member : view(1).members) {
    member.set_client_urls(0, "unix:///data/" + std::to_string(member.id()) + "/etcd.sock");
  }
  observed_.responses.push_back({"unix:/data/2/etcd.sock", fail(ErrorCode::io, "cannot connect")});
  EXPECT_EQ(kinds(), "");
  view(1).members[2].set_unreachable(true);
  EXPECT_EQ(kinds(), "member_silent");
}

TEST_F(ClusterDoctorTest, a_removed_member_that_still_runs_is_no_other_cluster) {
  view(1).health = diagnose_cluster(observed_, kEtcdFindings).summary.reports().front();
  observed_.responses.push_back({"10.0.0.9:2379", view(1)});
  observed_.responses.back().view->told_by_leader = false;
  observed_.responses.back().view->node.set_id(9);
  EXPECT_EQ(kinds(), "former_member");
}

TEST_F(ClusterDoctorTest, two_processes_that_respond_as_one_member) {
  view(1).health = diagnose_cluster(observed_, kEtcdFindings).summary.reports().front();
  observed_.responses.push_back({"10.0.0.9:2379", view(1)});
  EXPECT_EQ(kinds(), "") << "two addresses of one process";
  observed_.responses.back().view->health->process = 2;
  EXPECT_EQ(kinds(), "same_member");
}

TEST_F(ClusterDoctorTest, a_member_that_waits_for_a_majority) {
  view(2).node.set_not_ready("it has started and is waiting for a majority");
  EXPECT_EQ(kinds(), "not_ready");
}

TEST_F(ClusterDoctorTest, a_member_that_tells_only_that_it_catches_up) {
  view(2) = MembershipView();
  view(2).node.set_id(2);
  view(2).node.set_version("1.0.0");
  view(2).node.set_not_ready("it is catching up");
  ASSERT_EQ(kinds(), "not_ready");
  EXPECT_EQ(examine()[0].headline, "member n2 is not ready: it is catching up");
}

TEST_F(ClusterDoctorTest, a_member_that_never_started) {
  lose(3);
  observed_.responses.pop_back();
  view(1).members[2].set_name("");
  view(1).members[2].clear_client_urls();
  EXPECT_EQ(kinds(), "never_started");
}

TEST_F(ClusterDoctorTest, a_client_url_that_only_the_members_reach) {
  lose(3);
  view(1).members[2].set_unreachable(false);
  view(2).members[2].set_unreachable(false);
  EXPECT_EQ(kinds(), "client_url_unreachable");
}

TEST_F(ClusterDoctorTest, a_member_without_connections_is_named_and_not_its_peers) {
  view(1).members[2].set_unreachable(true);
  view(3).members[1].set_unreachable(true);
  EXPECT_EQ(kinds(), "member_partitioned");
  EXPECT_EQ(state(3), "partitioned");
  observed_.probes[3].peer_certificate_validity = std::chrono::seconds(-1);
  EXPECT_EQ(kinds(), "peer_certificate_expired");
}

TEST_F(ClusterDoctorTest, the_error_of_a_query_tells_why_a_member_is_absent) {
  lose(3);
  NodeResponse& third = observed_.responses[2];
  EXPECT_EQ(state(3), "unreachable");
  third.view = fail(ErrorCode::connection_refused, "");
  EXPECT_EQ(state(3), "down");
  third.view = fail(ErrorCode::no_response, "closed");
  EXPECT_EQ(state(3), "unreachable") << "a proxy may have closed the connection";
  third.has_timed_out = true;
  EXPECT_EQ(state(3), "frozen");
  third = {third.endpoint, fail(ErrorCode::io, "no TLS connection")};
  observed_.probes[3].certificate_validity = std::chrono::seconds(-1);
  EXPECT_EQ(kinds(), "certificate_expired, member_partitioned");
}

TEST_F(ClusterDoctorTest, a_peer_url_at_which_nobody_listens) {
  observed_.probes[2].peer_url_error = "connection refused";
  EXPECT_EQ(kinds(), "peer_url_unreachable");
  observed_.probes[1].peer_url_error = observed_.probes[3].peer_url_error = "no answer";
  EXPECT_EQ(kinds(), "") << "the members have a network of their own";
}

TEST_F(ClusterDoctorTest, client_urls_that_lead_to_the_clients_own_machine) {
  for (std::uint64_t id = 1; id <= 3; ++id) {
    view(id).members[0].set_client_urls(0, "http://localhost:2379");
  }
  EXPECT_EQ(kinds(), "client_url_local");
  for (std::uint64_t id = 1; id <= 3; ++id) {
    for (v1::MemberDescription& member : view(id).members) {
      member.set_peer_urls(0, "http://127.0.0.1:" + std::to_string(2380 + member.id()));
    }
  }
  EXPECT_EQ(kinds(), "") << "all members are on one machine";
}

TEST_F(ClusterDoctorTest, peer_urls_of_which_some_have_tls) {
  view(1).members[1].set_peer_urls(0, "https://10.0.0.2:2380");
  EXPECT_EQ(kinds(), "peer_urls_mixed");
}

TEST_F(ClusterDoctorTest, two_voters_get_a_third_from_a_running_learner) {
  view(1).voters = {1, 2};
  ASSERT_EQ(kinds(), "two_voters");
  EXPECT_TRUE(examine()[0].advice.ends_with("`quorate member promote n3`")) << examine()[0].advice;
  lose(3);
  EXPECT_EQ(examine().back().advice, "add a third voter: `quorate member add`");
}

TEST_F(ClusterDoctorTest, an_unknown_name_may_be_that_of_a_member_that_has_not_started) {
  EXPECT_TRUE(view(1).find("n4").error().text.contains("`quorate member add`"));
  view(1).members[2].set_name("");
  EXPECT_TRUE(view(1).find("n3").error().text.ends_with("use its ID or its peer URL: 3 (http://10.0.0.3:2380)"));
}

TEST_F(ClusterDoctorTest, two_voters) {
  view(1).voters = {1, 2};
  EXPECT_EQ(kinds(), "two_voters");
}

TEST_F(ClusterDoctorTest, a_change_of_the_voters_that_does_not_end) {
  view(1).outgoing_voters = {1, 2};
  EXPECT_EQ(kinds(), "change_unfinished");
}

TEST_F(ClusterDoctorTest, members_with_different_versions_and_flags) {
  view(2).node.set_version("1.1.0");
  EXPECT_EQ(kinds(), "versions_differ");
  EXPECT_EQ(examine()[0].headline, "the members run different versions: 1.0.0 (n1 and n3); 1.1.0 (n2)");
  view(2).node.set_version("1.0.0");
  set_metric(3, "quorate_election_timeout_seconds", "3");
  EXPECT_EQ(kinds(), "election_timeouts_differ");
  set_metric(3, "quorate_election_timeout_seconds", "1");
  set_metric(3, "quorate_heartbeat_interval_seconds", "0.2");
  EXPECT_EQ(kinds(), "heartbeat_intervals_differ");
  set_metric(3, "quorate_heartbeat_interval_seconds", "0.1");
  view(1).node.set_quota_bytes(8 * kGibibyte);
  EXPECT_EQ(kinds(), "quotas_differ");
}

TEST_F(ClusterDoctorTest, a_database_that_comes_near_its_quota) {
  view(2).node.set_database_bytes(9 * kGibibyte / 5);
  EXPECT_EQ(kinds(), "quota_nearly_reached");
}

TEST_F(ClusterDoctorTest, few_file_descriptors) {
  set_metric(1, "process_open_fds", "900");
  EXPECT_EQ(kinds(), "few_file_descriptors");
}

TEST_F(ClusterDoctorTest, repeated_elections_and_a_saturated_link_are_found_but_are_healthy) {
  view(1).health = diagnose_cluster(observed_, kEtcdFindings).summary.reports().front();
  for (const std::uint64_t term : {1U, 2U, 3U}) {
    view(1).health->services[0].elections.push_back({Term(term), NodeId(2), health::ElectionCause::link_silent});
  }
  view(1).health->peers[0].saturated_percent = 90;
  EXPECT_EQ(kinds(), "repeated_elections, link_saturated");
  EXPECT_TRUE(diagnose_cluster(observed_, kEtcdFindings).is_healthy());
}

TEST_F(ClusterDoctorTest, a_network_that_is_slow_for_the_election_timeout) {
  set_metric(1, "etcd_network_peer_round_trip_time_seconds_sum{To=\"2\"}", "15");
  EXPECT_EQ(kinds(), "") << "several regions need no tuning";
  set_metric(1, "etcd_network_peer_round_trip_time_seconds_sum{To=\"2\"}", "40");
  EXPECT_EQ(kinds(), "election_timeout_short");
}

TEST_F(ClusterDoctorTest, a_few_long_round_trips_are_no_slow_network) {
  const std::string bucket = "etcd_network_peer_round_trip_time_seconds_bucket{To=\"2\",le=";
  set_metric(1, "etcd_network_peer_round_trip_time_seconds_sum{To=\"2\"}", "40");
  observed_.probes[1].metrics += bucket + "\"0.0001\"} 0\n" + bucket + "\"0.0512\"} 90\n" + bucket + "\"+Inf\"} 100\n";
  EXPECT_EQ(kinds(), "") << "a member was paused";
  set_metric(1, bucket + "\"0.0512\"}", "10");
  EXPECT_EQ(kinds(), "election_timeout_short");
}

TEST_F(ClusterDoctorTest, messages_with_wrong_checksums) {
  set_metric(1, "etcd_network_peer_received_failures_total{From=\"2\"}", "7");
  EXPECT_EQ(kinds(), "messages_damaged");
}

TEST_F(ClusterDoctorTest, a_damaged_log_that_was_repaired) {
  set_metric(1, "quorate_log_damaged_places", "1");
  EXPECT_EQ(kinds(), "log_was_damaged");
  set_metric(1, "quorate_groups_in_repair", "1");
  EXPECT_EQ(kinds(), "") << "the member itself reports that it waits for repair";
}

TEST_F(ClusterDoctorTest, a_certificate_that_ends_soon) {
  observed_.probes[1].certificate_validity = std::chrono::days(200);
  EXPECT_EQ(kinds(), "");
  observed_.probes[1].certificate_validity = std::chrono::days(10);
  EXPECT_EQ(kinds(), "certificate_ends");
}

TEST_F(ClusterDoctorTest, endpoints_that_do_not_belong_to_the_cluster) {
  observed_.responses.push_back({"10.0.0.9:2379", fail(ErrorCode::io, "cannot connect to 10.0.0.9:2379")});
  EXPECT_EQ(kinds(), "wrong_endpoint");
  MembershipView other;
  other.node.set_id(77);
  observed_.responses.back().view = other;
  ASSERT_EQ(kinds(), "foreign_endpoint");
  EXPECT_EQ(examine()[0].urgency, Urgency::now);
}

TEST_F(ClusterDoctorTest, the_endpoint_of_a_member_with_another_token_is_no_second_problem) {
  MembershipView foreign = view(3);
  foreign.node.set_id(77);
  foreign.members[2].set_id(77);
  lose(3);
  observed_.responses[2].view = foreign;
  const health::NodeReport report = diagnose_cluster(observed_, kEtcdFindings).summary.reports().front();
  ASSERT_EQ(diagnose_cluster(observed_, kEtcdFindings).problems.size(), 2U) << "no refusal shows that this node is n3";
  view(1).health = report;
  view(1).health->peers[1].link_error.refusal = peer::RefusalCode::wrong_cluster;
  EXPECT_EQ(kinds(), "member_of_other_cluster, foreign_endpoint");
  EXPECT_EQ(diagnose_cluster(observed_, kEtcdFindings).problems.size(), 1U);
}

TEST_F(ClusterDoctorTest, a_removed_member_with_a_weight_in_zookeepers_tree) {
  add_tree_member(1, 2);
  add_tree_member(2, 0);
  add_tree_member(3, 1);
  EXPECT_EQ(kinds(), "");
  add_tree_member(10, 1);
  ASSERT_EQ(kinds(), "removed_member_votes");
  EXPECT_EQ(examine()[0].headline, "member a was removed, but still votes for the ZooKeeper tree: weight 1 in group 0");
}

TEST_F(ClusterDoctorTest, the_most_urgent_comes_first) {
  set_metric(1, "process_open_fds", "900");
  view(2).node.set_version("1.1.0");
  add_alarm(1, 2, "CORRUPT");
  EXPECT_EQ(kinds(), "alarm_corrupt, few_file_descriptors, versions_differ");
}

/// Two stopped members of one cluster.
class DirectoryDoctorTest : public ::testing::Test {
 protected:
  DirectoryDoctorTest() {
    for (std::uint64_t id = 1; id <= 2; ++id) {
      server::StoppedDirectory& directory = directories_.emplace_back();
      directory.path = "/data/n" + std::to_string(id);
      directory.identity = {.who = {.cluster = ClusterId(9), .member = NodeId(id), .protocol = "p"}, .origin = {}};
      directory.last_entry = {LogIndex(70), Term(3)};
      directory.space = {.free_bytes = 50 * kGibibyte, .total_bytes = 100 * kGibibyte};
    }
  }
  std::string kinds() { return kinds_of(examine_directories(directories_)); }
  void lose_identity(ErrorCode code) {
    directories_[0].identity.reset();
    directories_[0].identity_status = fail(code, "why");
  }

  std::vector<server::StoppedDirectory> directories_;
};

TEST_F(DirectoryDoctorTest, healthy_directories_have_no_findings) {
  EXPECT_EQ(kinds(), "");
  EXPECT_NE(describe_directories(directories_).find("index 70, term 3"), std::string::npos);
}

TEST_F(DirectoryDoctorTest, directories_with_which_no_node_starts) {
  lose_identity(ErrorCode::corrupt);
  EXPECT_EQ(kinds(), "identity_damaged");
  lose_identity(ErrorCode::newer_format);
  EXPECT_EQ(kinds(), "newer_version");
  lose_identity(ErrorCode::not_found);
  EXPECT_EQ(kinds(), "not_a_data_directory");
  directories_[0].is_empty = true;
  EXPECT_EQ(kinds(), "directory_empty");
}

TEST_F(DirectoryDoctorTest, logs_that_are_missing_unreadable_or_damaged) {
  directories_[0].log = fail(ErrorCode::not_found, "'log' is missing");
  EXPECT_EQ(kinds(), "log_missing");
  directories_[0].log = fail(ErrorCode::corrupt, "segment 3 is missing");
  EXPECT_EQ(kinds(), "log_unreadable");
  directories_[0].log = {};
  directories_[0].log_damage = {"log/1, offset 4096"};
  EXPECT_EQ(kinds(), "log_damaged");
}

TEST_F(DirectoryDoctorTest, record_stores_that_are_damaged_or_left_over) {
  directories_[1].records = fail(ErrorCode::corrupt, "000012.sst");
  directories_[1].old_records = {"engine.damaged-4"};
  EXPECT_EQ(kinds(), "records_damaged, old_records");
}

TEST_F(DirectoryDoctorTest, full_disks_and_wrong_owners) {
  directories_[0].space.free_bytes = kGibibyte;
  directories_[1].foreign_files = {"lock"};
  EXPECT_EQ(kinds(), "wrong_owner, disk_nearly_full");
}

TEST_F(DirectoryDoctorTest, directories_that_do_not_fit_together) {
  directories_[1].identity->who.protocol = "q";
  EXPECT_EQ(kinds(), "protocols_differ");
  directories_[1].identity->who.member = NodeId(1);
  EXPECT_EQ(kinds(), "same_member");
  directories_[1].identity->who.cluster = ClusterId(8);
  EXPECT_EQ(kinds(), "clusters_differ");
}

}  // namespace
}  // namespace quorate::doctor
