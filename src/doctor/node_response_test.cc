#include "doctor/node_response.h"

#include <gtest/gtest.h>

#include "base/text.h"
#include "doctor/observations_for_test.h"

namespace quorate::doctor {
namespace {

/// n1 to n3 have responded, and n1 leads.
class NodeResponseTest : public testing::Test {
 protected:
  MembershipView& view_of(std::size_t id) { return *responses_[id - 1].view; }
  void time_out(std::size_t id) {
    responses_[id - 1].view = fail(ErrorCode::no_response, "silent");
    responses_[id - 1].has_timed_out = true;
  }
  std::uint64_t best() { return best_view(responses_)->node.id(); }

  std::vector<NodeResponse> responses_ = healthy_observations().responses;
};

TEST_F(NodeResponseTest, the_view_of_the_leader_with_the_highest_term_counts) {
  view_of(2).commit = 200;
  EXPECT_EQ(best(), 1U);
  view_of(3).told_by_leader = true;
  view_of(3).node.set_term(5);
  EXPECT_EQ(best(), 3U);
}

TEST_F(NodeResponseTest, without_the_leader_the_newest_view_with_members_counts) {
  time_out(1);
  view_of(3).commit = 200;
  EXPECT_EQ(best(), 3U);
  view_of(3).members.clear();
  EXPECT_EQ(best(), 2U);
  time_out(2);
  time_out(3);
  EXPECT_EQ(best_view(responses_), nullptr);
}

TEST_F(NodeResponseTest, only_members_that_were_not_queried_remain) {
  responses_[0].endpoint = "balancer:2379";
  time_out(2);
  responses_.pop_back();
  EXPECT_EQ(join(remaining_endpoints(responses_), " "), "10.0.0.3:2379");
}

TEST_F(NodeResponseTest, a_silent_member_is_awaited_unless_the_leader_has_given_it_up) {
  time_out(3);
  view_of(2).members[2].set_unreachable(true);
  EXPECT_EQ(join(endpoints_to_await(responses_), " "), "10.0.0.3:2379");
  view_of(1).members[2].set_unreachable(true);
  EXPECT_TRUE(endpoints_to_await(responses_).empty());
  time_out(1);
  EXPECT_EQ(join(endpoints_to_await(responses_), " "), "10.0.0.1:2379 10.0.0.3:2379");
}

TEST_F(NodeResponseTest, a_failure_belongs_to_the_member_with_that_client_url) {
  time_out(2);
  EXPECT_EQ(response_of(responses_, 2), nullptr);
  EXPECT_EQ(result_of(responses_, view_of(1).members[1]), &responses_[1]);
}

TEST(MissingViewTest, a_refusal_is_reported_alone_and_advice_only_once) {
  std::vector<NodeResponse> responses{{"a", fail(ErrorCode::connection_refused, "a is down", "start it")},
                                      {"b", fail(ErrorCode::connection_refused, "b is down", "start it")}};
  EXPECT_EQ(explain_missing_view(responses).text, "no node is reachable: a is down; b is down; start it");
  responses.push_back({"c", fail(ErrorCode::login_required, "log in")});
  EXPECT_EQ(explain_missing_view(responses).text, "log in");
}

TEST(EndpointTest, only_a_unix_socket_keeps_its_scheme) {
  EXPECT_EQ(endpoint_of_url("https://host:2379"), "host:2379");
  EXPECT_EQ(endpoint_of_url("unix:///run/quorate"), "unix:/run/quorate");
}

}  // namespace
}  // namespace quorate::doctor
