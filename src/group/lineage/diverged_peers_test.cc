#include "group/lineage/diverged_peers.h"

#include <gtest/gtest.h>

#include "net/peer/known_incarnations.h"

namespace quorate::group {
namespace {

class DivergedPeersTest : public testing::Test {
 protected:
  static constexpr NodeId kN1{1}, kN2{2}, kN3{3}, kN4{4}, kN5{5};
  static constexpr Instant kHeardAt{std::chrono::seconds(1)};

  void meet_unknown(NodeId node, bool is_voter) {
    EXPECT_TRUE(peers_.on_unknown_member(node, fork_, is_voter, kHeardAt));
  }

  const peer::Refusal fork_{peer::RefusalCode::forked};
  consensus::Membership members_{.voters = {kN1, kN2, kN3}};
  DivergedPeers peers_;
};

TEST_F(DivergedPeersTest, AQuorumMustKnowOfTheFork) {
  peers_.on_refused_by(kN2, fork_);
  EXPECT_FALSE(peers_.is_outvoted_by(kN2, members_));
  peers_.on_refused(kN3, fork_);
  EXPECT_FALSE(peers_.is_outvoted_by(kN2, members_));
  peers_.on_refused_by(kN3, fork_);
  peers_.on_refused(kN3, fork_);
  EXPECT_TRUE(peers_.is_outvoted_by(kN2, members_));
  peers_.forget(kN3);
  EXPECT_FALSE(peers_.is_outvoted_by(kN2, members_));
}

TEST_F(DivergedPeersTest, AQuarantinedPeerOutvotesNobody) {
  peers_.on_refused_by(kN2, fork_);
  peers_.on_refused_by(kN3, {peer::RefusalCode::quarantined});
  EXPECT_FALSE(peers_.is_outvoted_by(kN2, members_));
}

TEST_F(DivergedPeersTest, UnknownVotersCountInAClusterThatHasGrown) {
  peers_.on_refused_by(kN2, fork_);
  meet_unknown(kN4, /*is_voter=*/true);
  meet_unknown(kN5, /*is_voter=*/false);
  EXPECT_FALSE(peers_.is_outvoted_by(kN4, members_)) << "two voters against two";
  meet_unknown(kN5, /*is_voter=*/true);
  EXPECT_TRUE(peers_.is_outvoted_by(kN4, members_));
  EXPECT_FALSE(peers_.is_outvoted_by(kN2, members_)) << "its fork may be in a group without the unknown voters";
}

TEST_F(DivergedPeersTest, WithoutUnknownVotersTheWeightsDecide) {
  members_.weights = {{1, kN1, 5}, {1, kN2, 1}, {1, kN3, 1}};
  peers_.on_refused_by(kN2, fork_);
  peers_.on_refused_by(kN3, fork_);
  meet_unknown(kN4, /*is_voter=*/false);
  EXPECT_FALSE(peers_.is_outvoted_by(kN4, members_));
}

TEST_F(DivergedPeersTest, OnlyOneOfTwoQuorumsGivesWay) {
  peers_.on_refused_by(kN2, fork_);
  const auto gives_way = [this](peer::QuorumClaim claim, std::optional<peer::QuorumClaim> own) {
    peers_.on_quorum_claim(kN2, claim, own, members_);
    peers_.on_refused_by(kN2, fork_);
    return peers_.is_outvoted_by(kN2, members_);
  };
  const std::uint32_t voters = checksum_of_voters(members_);
  const peer::QuorumClaim intact{true, voters};
  const peer::QuorumClaim rolled_back{false, voters};
  EXPECT_FALSE(gives_way(intact, rolled_back)) << "the voters are the same";
  EXPECT_TRUE(gives_way({true, voters - 1}, rolled_back));
  EXPECT_FALSE(gives_way({false, voters + 1}, intact));
  EXPECT_TRUE(gives_way({true, voters + 1}, intact));
  EXPECT_FALSE(gives_way({true, voters - 1}, intact));
  EXPECT_TRUE(gives_way({true, voters - 1}, std::nullopt));

  EXPECT_FALSE(gives_way({false, voters + 1}, std::nullopt)) << "n3 may still come";
  peers_.on_refused_by(kN3, {peer::RefusalCode::quarantined});
  EXPECT_TRUE(gives_way({false, voters + 1}, std::nullopt));
}

TEST_F(DivergedPeersTest, OnlyUnknownMembersExpire) {
  peers_.on_refused_by(kN2, fork_);
  meet_unknown(kN4, /*is_voter=*/true);
  peers_.forget_unknown_members(kHeardAt);
  EXPECT_EQ(peers_.nodes(), (std::vector{kN2, kN4}));
  peers_.forget_unknown_members(kHeardAt + Duration(1));
  EXPECT_EQ(peers_.nodes(), std::vector{kN2});
}

TEST_F(DivergedPeersTest, TheNumberOfUnknownMembersIsLimited) {
  for (std::uint64_t node = 0; node < peer::KnownIncarnations::kMaxNodes; ++node) {
    meet_unknown(NodeId(10 + node), /*is_voter=*/false);
  }
  EXPECT_FALSE(peers_.on_unknown_member(kN4, fork_, true, kHeardAt));
  EXPECT_FALSE(peers_.contains(kN4));
}

}  // namespace
}  // namespace quorate::group
