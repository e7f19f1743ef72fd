// Each membership invariant rejects an illegal observation, and accepts a similar legal one.

#include <gtest/gtest.h>

#include "consensus/contract/membership_codec.h"
#include "simulator/world/invariants/membership_matches_log.h"
#include "simulator/world/invariants/one_change_at_a_time.h"
#include "simulator/world/invariants/only_voters_elect.h"
#include "simulator/world/invariants/rollback_restores_membership.h"
#include "simulator/world/stub_core_for_test.h"

namespace quorate::sim {
namespace {

using consensus::CoreStatus;
using consensus::Effect;
using consensus::EntryKind;
using consensus::Membership;
using consensus::Persist;
using consensus::PersistOp;
using consensus::Put;
using consensus::Role;

Membership of(std::vector<std::uint64_t> voters, std::vector<std::uint64_t> outgoing = {}) {
  Membership membership;
  for (const std::uint64_t node : voters) {
    membership.voters.emplace_back(node);
  }
  for (const std::uint64_t node : outgoing) {
    membership.outgoing_voters.emplace_back(node);
  }
  return membership;
}

class MembershipInvariants : public ::testing::Test {
 protected:
  static ReplicaId replica(std::uint64_t node) { return {node, kGroup}; }
  static PersistOp change(std::uint64_t index, std::uint64_t term, const Membership& membership) {
    return Put{{.id = {LogIndex(index), Term(term)},
                .kind = EntryKind::configuration,
                .payload = consensus::encode_configuration({membership, {}})}};
  }
  static PersistOp noop(std::uint64_t index, std::uint64_t term) {
    return Put{{.id = {LogIndex(index), Term(term)}, .kind = EntryKind::noop, .payload = {}}};
  }
  void SetUp() override {
    logs_.start(replica(1), {});
    memberships_.start(replica(1), {});
    core_.says = {.role = Role::leader, .term = Term(2), .leader = NodeId(1), .membership = of({1, 2, 3})};
  }
  void write(std::vector<PersistOp> ops) {
    const Persist what{WriteSeq(1), std::move(ops)};
    logs_.write(replica(1), what);
    memberships_.write(replica(1), what);
  }
  /// Checks a write without adding it to the trackers.
  std::string check_effect(Invariant& invariant, std::vector<PersistOp> ops) {
    return invariant.on_effect(replica(1), Persist{WriteSeq(2), std::move(ops)}, core_);
  }

  LogTracker logs_;
  MembershipTracker memberships_{of({1, 2, 3})};
  StubCore core_;
};

TEST_F(MembershipInvariants, I20OneChangeAtATimeAndNeverTwoMajorities) {
  OneChangeAtATime invariant(logs_, memberships_);
  write({noop(1, 1), noop(2, 2)});
  core_.says.commit = LogIndex(1);
  EXPECT_NE(check_effect(invariant, {change(3, 2, of({1, 2, 3, 4}))}), "") << "nothing of term 2 is committed";
  core_.says.commit = LogIndex(2);
  EXPECT_EQ(check_effect(invariant, {change(3, 2, of({1, 2, 3, 4}))}), "");
  EXPECT_EQ(check_effect(invariant, {change(3, 2, of({4, 5, 6}, {1, 2, 3}))}), "") << "both halves agree";
  EXPECT_NE(check_effect(invariant, {change(3, 2, of({1, 4, 5}))}), "") << "2 and 3, and 4 and 5";
  write({change(3, 2, of({1, 2, 3, 4}))});
  EXPECT_NE(check_effect(invariant, {change(4, 2, of({1, 2, 3}))}), "") << "the one before is not committed";
  core_.says.commit = LogIndex(3);
  EXPECT_EQ(check_effect(invariant, {change(4, 2, of({1, 2, 3}))}), "");
}

TEST_F(MembershipInvariants, I21TheMembershipInUseIsInTheLog) {
  MembershipMatchesLog latest(memberships_, true);
  MembershipMatchesLog committed(memberships_, false);
  const auto says = [&](Invariant& invariant) { return invariant.on_status(1, kGroup, core_.says, LogIndex()); };
  EXPECT_EQ(says(latest), "");
  EXPECT_EQ(says(committed), "");
  write({noop(1, 2), change(2, 2, of({1, 2}))});
  EXPECT_NE(says(latest), "");
  EXPECT_EQ(says(committed), "");
  core_.says.membership = of({1, 2});
  EXPECT_EQ(says(latest), "");
  EXPECT_NE(says(committed), "") << "nobody has decided it";
  core_.says.commit = LogIndex(2);
  EXPECT_EQ(says(committed), "");
  write({consensus::DiscardBelow{{LogIndex(2), Term(2)}, of({1, 2})}});
  EXPECT_EQ(says(latest), "") << "the log begins with it";
  write({consensus::ResetTo{{LogIndex(9), Term(3)}, of({2, 3}), Generation(2)}});
  EXPECT_NE(says(latest), "") << "a snapshot has brought another";
}

TEST_F(MembershipInvariants, I22LearnersDoNotElect) {
  consensus::CoreFactory protocol;
  protocol.vote_of = [](ByteView message) {
    return std::optional(consensus::Vote{
        .kind = message == "asked" ? consensus::Vote::Kind::requested : consensus::Vote::Kind::given, .term = Term(2)});
  };
  OnlyVotersElect invariant(protocol, {});
  const auto vote = [&](std::uint64_t node) {
    (void)invariant.on_effect(replica(node), consensus::Send{.to = NodeId(1), .message = Buffer::copy_of("given")},
                              core_);
  };
  const auto leads = [&] {
    return invariant.on_effect(replica(1), consensus::RoleChanged{.to = Role::leader, .term = Term(2)}, core_);
  };
  core_.says.membership.learners = {NodeId(4)};
  EXPECT_NE(leads(), "") << "its own vote alone";
  vote(4);
  EXPECT_NE(leads(), "") << "a learner's vote";
  vote(3);
  EXPECT_EQ(leads(), "");
  core_.says.membership.outgoing_voters = {NodeId(1), NodeId(5), NodeId(6)};
  EXPECT_NE(leads(), "") << "one half of a joint membership";
  vote(6);
  EXPECT_EQ(leads(), "");
}

// Three groups: 1 and 2, 3 with more weight than 4, and 5.
TEST_F(MembershipInvariants, WithWeightsMostGroupsDecide) {
  Membership membership = of({1, 2, 3, 4, 5});
  membership.weights = {{1, NodeId(1), 1}, {1, NodeId(2), 1}, {2, NodeId(3), 3}, {2, NodeId(4), 1}, {9, NodeId(5), 1}};
  const auto are_quorum = [&](std::vector<std::uint64_t> nodes) {
    return is_phase_2_quorum(membership, {}, [&](NodeId node) { return std::ranges::count(nodes, node.value()) > 0; });
  };
  EXPECT_TRUE(are_quorum({3, 5}));
  EXPECT_TRUE(are_quorum({1, 2, 5}));
  EXPECT_FALSE(are_quorum({1, 4, 5})) << "a majority of the nodes";
  membership.outgoing_voters = {NodeId(1), NodeId(2)};
  EXPECT_FALSE(are_quorum({3, 5})) << "one half of a joint membership";
  EXPECT_TRUE(are_quorum({1, 2, 5}));
}

TEST_F(MembershipInvariants, I23TruncatingRestoresTheEarlierMembership) {
  RollbackRestoresMembership invariant(memberships_);
  write({noop(1, 1), change(2, 1, of({1, 2}))});
  core_.says.membership = of({1, 2});
  EXPECT_NE(check_effect(invariant, {consensus::TruncateFrom{LogIndex(2)}}), "");
  EXPECT_EQ(check_effect(invariant, {consensus::TruncateFrom{LogIndex(3)}}), "");
  core_.says.membership = of({1, 2, 3});
  EXPECT_EQ(check_effect(invariant, {consensus::TruncateFrom{LogIndex(2)}, noop(2, 2)}), "");
  EXPECT_NE(check_effect(invariant, {consensus::TruncateFrom{LogIndex(2)}, change(2, 2, of({2, 3}))}), "")
      << "another change in its place";
}

}  // namespace
}  // namespace quorate::sim
