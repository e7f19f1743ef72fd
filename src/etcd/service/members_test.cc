#include <gtest/gtest.h>

#include "etcd/service/cluster_for_test.h"
#include "service/engine/member_changer.h"

namespace quorate::etcd {
namespace {

using consensus::ReconfigureRefusal;
using test::Cluster;
using test::Submitted;
using namespace std::chrono_literals;  // NOLINT(google-build-using-namespace): durations read as words

/// Voters 1, 2, 3, which have all published their members; 1 leads.
class MembersTest : public ::testing::Test {
 protected:
  MembersTest() {
    cluster_.elect(1);
    for (int node = 1; node <= 3; ++node) {
      cluster_.submit([&](service::ResponseCallback to) {
        return cluster_[node].service->publish_member(Buffer::copy_of("n"), Instant::max(), to);
      });
    }
    cluster_.settle();
  }

  Submitted& submit(int node, service::MemberChange change) {
    Submitted& submitted = cluster_.submit([&](service::ResponseCallback to) {
      return cluster_[node].service->change_members(std::move(change), Instant::max(), to);
    });
    cluster_.settle();
    return submitted;
  }
  static service::MemberChange add(std::uint64_t node) {
    return {.kind = service::MemberChange::Kind::add, .node = NodeId(node), .urls = "http://e:1"};
  }

  /// The leader's core appends the change that was requested last.
  consensus::ConfigurationChanged place(std::uint64_t index) {
    const consensus::Reconfigure& requested = leader().changes.back();
    leader().own.membership = requested.target;
    leader().known_member_urls = requested.member_urls;
    const consensus::ConfigurationChanged change{.membership = requested.target,
                                                 .id = {LogIndex(index), Term(1)},
                                                 .committed = false,
                                                 .member_urls = requested.member_urls};
    leader().service->events().on_configuration_changed(change);
    cluster_.settle();
    return change;
  }
  void commit(consensus::ConfigurationChanged change) {
    change.committed = true;
    leader().service->events().on_configuration_changed(change);
    cluster_.settle();
  }
  test::Node& leader() { return cluster_[1]; }

  Cluster cluster_;
};

TEST_F(MembersTest, CompletesWhenTheChangeIsCommitted) {
  const Submitted& requested = submit(1, add(5));
  ASSERT_EQ(leader().changes.size(), 1U);
  EXPECT_EQ(leader().changes[0].target.learners, std::vector{NodeId(5)});
  const auto change = place(40);
  EXPECT_EQ(requested.responses, 0);
  commit(change);
  ASSERT_TRUE(requested.ok());
  EXPECT_EQ(service::read_member_response(requested.response.body.view()), NodeId(5));
}

// A later version may add a field that changes the meaning of a request.
TEST_F(MembersTest, AForwardedChangeWithAnUnknownCriticalFieldIsRefused) {
  codec::Writer change;
  change.bytes(service::encode_member_change(add(5)).view());
  codec::write_critical_field(change, 4, 9, "");
  codec::Writer message;
  service::write_head(message, {.from = Incarnation(1), .to = Incarnation(1), .sequence = 1000});
  service::write_item(message, {.kind = service::ItemKind::query,
                                .detail = std::to_underlying(service::QueryKind::member_change),
                                .number = 7,
                                .attempt = 1,
                                .bytes = change.view()});
  leader().service->events().on_service_message(NodeId(2), message.take_buffer());
  EXPECT_TRUE(leader().changes.empty());
  EXPECT_EQ(cluster_.traces.counts["service.critical_field_unknown"], 1);
}

// As in etcd: a newly established link may fail again.
TEST_F(MembersTest, AnAdditionNeedsLinksThatAreSomeSecondsOld) {
  leader().all_linked_since = cluster_.loop.now();
  EXPECT_EQ(submit(1, add(5)).response.outcome, service::Outcome::unhealthy_cluster);
  cluster_.pass(5s);
  submit(1, add(5));
  EXPECT_EQ(leader().changes.size(), 1U);
}

TEST_F(MembersTest, AFollowerForwardsItAndGivesTheSameResponse) {
  const Submitted& requested = submit(2, add(5));
  ASSERT_EQ(leader().changes.size(), 1U);
  commit(place(40));
  EXPECT_TRUE(requested.ok());
  EXPECT_EQ(submit(3, {.kind = service::MemberChange::Kind::remove, .node = NodeId(77)}).response.outcome,
            service::Outcome::member_not_found);
}

// M-03: also through a follower.
TEST_F(MembersTest, ASecondChangeWaitsForTheFirst) {
  const Submitted& first = submit(1, add(5));
  const Submitted& second = submit(2, {.kind = service::MemberChange::Kind::remove, .node = NodeId(3)});
  EXPECT_EQ(leader().changes.size(), 1U);
  commit(place(40));
  EXPECT_TRUE(first.ok());
  cluster_.pass(100ms);
  ASSERT_EQ(leader().changes.size(), 2U);
  EXPECT_EQ(leader().changes[1].target.voters, (std::vector{NodeId(1), NodeId(2)}));
  EXPECT_EQ(second.responses, 0);
}

TEST_F(MembersTest, ATemporaryRefusalOfTheCoreIsTriedAgain) {
  submit(1, add(5));
  leader().service->events().on_reconfiguration_refused(leader().changes[0].request_id,
                                                        ReconfigureRefusal::no_own_entry_committed);
  cluster_.pass(100ms);
  EXPECT_EQ(leader().changes.size(), 2U);
}

TEST_F(MembersTest, AFinalRefusalOfTheCoreIsReported) {
  const Submitted& requested = submit(2, add(5));
  leader().service->events().on_reconfiguration_refused(leader().changes[0].request_id,
                                                        ReconfigureRefusal::quorums_do_not_fit);
  cluster_.settle();
  EXPECT_EQ(requested.response.outcome, service::Outcome::quorums_do_not_fit);
}

TEST_F(MembersTest, AChangeWhoseLeaderFailedIsUnknownAndNotSentAgain) {
  const Submitted& requested = submit(2, add(5));
  place(40);
  cluster_.elect(3);
  cluster_.pass(8s);
  EXPECT_EQ(requested.responses, 1);
  EXPECT_TRUE(requested.response.outcome == service::Outcome::timed_out ||
              requested.response.outcome == service::Outcome::timed_out_leader_lost);
  EXPECT_TRUE(cluster_[3].changes.empty());
}

/// Node 2 asked the leader, node 1, to remove itself. Node 1 did so and stopped without responding.
TEST_F(MembersTest, TheLogRespondsForALeaderThatRemovedItself) {
  const Submitted& requested = submit(2, {.kind = service::MemberChange::Kind::remove, .node = NodeId(1)});
  consensus::ConfigurationChanged change = place(40);
  const Submitted& nobody = submit(3, {.kind = service::MemberChange::Kind::remove, .node = NodeId(77)});
  cluster_[1].is_cut_off = true;
  cluster_.elect(3);
  cluster_.pass(100ms);
  EXPECT_EQ(requested.responses, 0) << "it may be replaced still";
  change.committed = true;
  for (const int node : {2, 3}) {
    cluster_[node].service->events().on_configuration_changed(change);
  }
  cluster_.pass(100ms);
  ASSERT_TRUE(requested.ok());
  EXPECT_EQ(service::read_member_response(requested.response.body.view()), NodeId(1));
  EXPECT_EQ(nobody.responses, 0) << "a node that was no member before was not removed";
}

/// The leader's response arrives before the commit index. The removed node can no longer confirm it with a ReadIndex.
TEST_F(MembersTest, ANodeThatRemovesItselfGetsAResponseEvenIfItLearnsOfTheCommitLast) {
  const Submitted& requested = submit(2, {.kind = service::MemberChange::Kind::remove, .node = NodeId(2)});
  consensus::ConfigurationChanged change = place(40);
  change.committed = true;
  leader().service->events().on_configuration_changed(change);
  cluster_.pass(Cluster::kHop * 2);
  cluster_[2].is_cut_off = true;
  cluster_.pass(100ms);
  EXPECT_EQ(requested.responses, 0) << "it has not executed it";
  cluster_[2].own.membership = change.membership;
  cluster_[2].service->events().on_configuration_changed(change);
  cluster_.pass(10ms);
  ASSERT_TRUE(requested.ok());
  EXPECT_EQ(service::read_member_response(requested.response.body.view()), NodeId(2));
}

TEST_F(MembersTest, AnOverwrittenChangeDoesNotBlockTheNextLeader) {
  submit(1, add(5));
  place(40);
  cluster_.elect(3);
  leader().own.membership.learners.clear();  // the entry was overwritten, and a snapshot hid the new one
  cluster_.elect(1);
  const Submitted& next = submit(1, add(6));
  ASSERT_EQ(leader().changes.size(), 2U);
  commit(place(50));
  EXPECT_TRUE(next.ok());
}

TEST_F(MembersTest, AnAddedVoterVotesWhenItHasCaughtUp) {
  submit(1, add(5));
  commit(place(40));
  cluster_.pass(1s);
  EXPECT_EQ(leader().changes.size(), 1U) << "it has not started";
  cluster_.submit([&](service::ResponseCallback to) {  // publishes node 5's member through node 3
    return cluster_[3].service->publish_member(Buffer::copy_of("n5"), Instant::max(), to);
  });
  leader().own.membership.voters = {NodeId(1), NodeId(2)};
  leader().own.membership.learners = {NodeId(3)};
  leader().known_member_urls = {{NodeId(3), "http://e:1", true}};
  leader().service->events().on_configuration_changed(
      {.membership = leader().own.membership, .id = {LogIndex(41), Term(1)}, .committed = true, .member_urls = {}});
  cluster_.pass(1s);
  EXPECT_EQ(leader().changes.size(), 1U) << "it is behind";
  leader().known_progress = {{NodeId(3), LogIndex(1'000'000)}};
  cluster_.pass(1s);
  ASSERT_GE(leader().changes.size(), 2U);
  EXPECT_EQ(leader().changes[1].target.voters, (std::vector{NodeId(1), NodeId(2), NodeId(3)}));
}

}  // namespace
}  // namespace quorate::etcd
