#include "cluster/discovery/forcing_order.h"

#include <vector>

#include <gtest/gtest.h>

namespace quorate::cluster {
namespace {

TEST(ForcingANewCluster, IsRefusedIfTheQuorumIsBackOrAnotherMemberWasForced) {
  using Replies = std::vector<group::MembersReply>;
  const auto objection = [](const Replies& others, bool is_unconditional = false, const Replies& leaders = {}) {
    return objection_to_forcing(ClusterId(7), {GroupId(1), is_unconditional}, others, leaders);
  };
  const group::MembersReply empty{.cluster = ClusterId(1), .join_status = group::JoinStatus::no_data};
  group::MembersReply survivor{.cluster = ClusterId(7), .join_status = group::JoinStatus::member};
  survivor.configuration.membership.voters = {NodeId(1), NodeId(2), NodeId(3), NodeId(4), NodeId(5)};
  EXPECT_EQ(objection({}), "");
  EXPECT_EQ(objection({empty, empty, survivor}), "");
  EXPECT_EQ(objection({empty, survivor, survivor}), "a majority of the members has its data");
  EXPECT_EQ(objection({empty, survivor, survivor}, /*is_unconditional=*/true, {empty, survivor}), "");
  EXPECT_EQ(objection({survivor}, /*is_unconditional=*/true, {{.cluster = ClusterId(7), .listed_urls = "leader"}}),
            "the other members have a leader");
  survivor.cluster = ClusterId(8);
  EXPECT_EQ(objection({empty, survivor}), "another server already runs cluster 8");
}

}  // namespace
}  // namespace quorate::cluster
