#include "cluster/status.h"

#include <string>

#include <gtest/gtest.h>

#include "cluster/product_findings.h"
#include "doctor/observations_for_test.h"

namespace quorate {
namespace {

/// A cluster in the zones a, b and c, of which c is down. n1 to n5 vote, and n1 leads.
doctor::ClusterObservations observe_lost_zone(std::uint64_t size) {
  doctor::ClusterObservations observed;
  MembershipView view{.leader = 1, .voters = {1, 2, 3, 4, 5}};
  for (std::uint64_t id = 1; id <= size; ++id) {
    v1::MemberDescription& member = view.members.emplace_back();
    member.set_id(id);
    member.set_name("n" + std::to_string(id));
    member.add_client_urls("http://n" + std::to_string(id));
    member.set_unreachable(id % 3 == 0);
    observed.ranges.zones[std::string(1, "cab"[id % 3])].members.emplace(id);
  }
  std::vector<NodeResponse>& responses = observed.responses;
  for (std::uint64_t id = 1; id <= size; ++id) {
    view.node.set_id(id);
    view.told_by_leader = id == 1;
    responses.push_back({"n" + std::to_string(id), view});
    if (id % 3 == 0) {
      responses.back().view = fail(ErrorCode::io, "gone");
    }
  }
  return observed;
}

TEST(LargeCluster, status_has_one_problem_and_one_row_for_a_zone_that_is_down) {
  const doctor::ClusterObservations observed = observe_lost_zone(129);
  const doctor::ClusterDiagnosis diagnosis = doctor::diagnose_cluster(observed, kProductFindings);
  ASSERT_EQ(diagnosis.problems.size(), 1U);
  EXPECT_EQ(diagnosis.problems[0].cause.headline, "zone c is unreachable, with all its 43 members");
  EXPECT_TRUE(diagnosis.problems[0].cause.impact.starts_with("4 of 5 members reachable"));
  const std::string text = describe_status(observed, diagnosis, {});
  EXPECT_TRUE(text.contains("\nc     0 of 43 ") && text.contains("learners not shown: 124")) << text;
  EXPECT_LT(text.size(), 1700U) << text;
}

TEST(StatusText, counts_a_partitioned_member_as_unreachable) {
  doctor::ClusterObservations observed = doctor::healthy_observations();
  observed.responses[0].view->members[2].set_unreachable(true);
  observed.responses[2].view->members[1].set_unreachable(true);
  const std::string text = describe_status(observed, doctor::diagnose_cluster(observed, kProductFindings), {});
  EXPECT_TRUE(text.contains("n1      2 of 3 members reachable") && text.contains("one more failure")) << text;
}

}  // namespace
}  // namespace quorate
