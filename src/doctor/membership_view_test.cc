#include "doctor/membership_view.h"

#include <gtest/gtest.h>

#include "base/text.h"
#include "doctor/observations_for_test.h"

namespace quorate::doctor {
namespace {

MembershipView view_of_leader() { return *healthy_observations().responses.front().view; }

TEST(MembershipViewTest, members_are_sorted_by_the_numbers_in_their_names) {
  v1::DescribeResponse response;
  for (const char* name : {"", "n10", "n2", "a"}) {
    response.add_members()->set_name(name);
  }
  const std::optional<MembershipView> view = read_membership_view(response.SerializeAsString());
  ASSERT_TRUE(view);
  EXPECT_EQ(join(view->members, ",", [](const v1::MemberDescription& one) { return one.name(); }), "a,n2,n10,");
}

TEST(MembershipViewTest, a_brief_response_needs_its_reference) {
  v1::DescribeResponse response;
  response.set_is_brief(true);
  EXPECT_FALSE(read_membership_view(response.SerializeAsString()));
}

TEST(MembershipViewTest, a_member_is_found_by_id_peer_url_or_a_unique_name) {
  MembershipView view = view_of_leader();
  for (const char* name : {"2", "n2", "http://10.0.0.2:2380"}) {
    EXPECT_EQ(view.find(name), &view.members[1]) << name;
  }
  EXPECT_EQ(view.find("n4").error().code, ErrorCode::not_found);
  view.members[2].set_name("n2");
  EXPECT_EQ(view.find("n2").error().code, ErrorCode::invalid);
}

TEST(MembershipViewTest, the_roles_show_a_change_of_the_voters) {
  MembershipView view = view_of_leader();
  const auto roles = [&view] {
    return join(view.members, ", ", [&view](const v1::MemberDescription& one) { return role_of(view, one); });
  };
  view.voters = {1, 2};
  EXPECT_EQ(roles(), "leader, voter, learner");
  view.outgoing_voters = {1, 3};
  EXPECT_EQ(roles(), "leader, voter (incoming), voter (outgoing)");
}

}  // namespace
}  // namespace quorate::doctor
