#include "cluster/discovery/bootstrap.h"

#include <array>
#include <chrono>
#include <initializer_list>

#include <gtest/gtest.h>

#include "cluster/discovery/other_server_for_test.h"
#include "net/peer/fake_network_for_test.h"

namespace quorate::cluster {
namespace {

using group::JoinStatus;

constexpr Duration kElectionTimeout = std::chrono::seconds(1);
constexpr std::uint64_t kOthers = 4;
const NodeId kOldId(10);
const NodeId kNewId(11);
const std::string kOwnUrls = "http://own:1";

std::string address_of_server(std::uint64_t number) { return "other" + std::to_string(number) + ":1"; }

/// An empty server, and the four voters of a cluster with data. They are down until the test sets their response.
class EmptyServer : public testing::Test {
 protected:
  enum class As : std::uint8_t { learner, promoted, initial_member };
  using Servers = std::initializer_list<std::uint64_t>;

  explicit EmptyServer(NodeId removed = NodeId(), const service::StoredUrls& known = {}) {
    ServerList servers{{"own", kOwnUrls}};
    for (std::uint64_t number = 1; number <= kOthers; ++number) {
      servers.push_back({std::to_string(number), "http://" + address_of_server(number)});
    }
    const node::Notify notify = [this](const node::Notice& notice) { advice_ = notice.fields.back().second; };
    bootstrap_.emplace(node::NodeContext{removed, kElectionTimeout, loop_, loop_, notify}, "own", servers, known,
                       network_, [this](const BootstrapResult& result) {
                         has_joined_ = true;
                         starts_new_cluster_ = !result.reported;
                       });
  }

  /// `member` is at the URLs of the empty server. With JoinStatus::awaited these servers have had a link to it.
  void respond(Servers servers, JoinStatus join_status, NodeId member, As as = As::learner) {
    consensus::Configuration reported;
    for (std::uint64_t number = 1; number <= kOthers; ++number) {
      reported.membership.voters.emplace_back(number);
      reported.member_urls.push_back({NodeId(number), "http://" + address_of_server(number)});
    }
    if (!member.is_none()) {
      (as == As::learner ? reported.membership.learners : reported.membership.voters).push_back(member);
      reported.member_urls.push_back({member, kOwnUrls, as != As::initial_member});
    }
    for (const std::uint64_t number : servers) {
      others_[number - 1].response = {.cluster = ClusterId(7), .configuration = reported, .join_status = join_status};
      network_.listeners[address_of_server(number)] = &others_[number - 1];
    }
  }
  void stop(std::uint64_t number) { network_.listeners.erase(address_of_server(number)); }
  bool joins_within(Duration time) {
    network_.run(time);
    return has_joined_;
  }
  bool joins() { return joins_within(30 * kElectionTimeout); }
  bool joins_at_once() { return joins_within(kElectionTimeout / 3); }

  std::string advice_;
  bool starts_new_cluster_ = false;

 private:
  peer::FakeLoop loop_;
  peer::FakeNetwork network_{loop_};
  std::array<OtherServer, kOthers> others_;
  std::optional<Bootstrap> bootstrap_;
  bool has_joined_ = false;
};

/// It has applied the removals of kOldId and of itself, and the addition of kNewId at its URLs.
class RemovedServer : public EmptyServer {
 protected:
  static constexpr NodeId kOwnId{9};
  RemovedServer()
      : EmptyServer(kOwnId, {{kOwnId, Buffer()}, {kOldId, Buffer()}, {kNewId, Buffer::copy_of(kOwnUrls)}}) {}
};

TEST_F(RemovedServer, ReturnsAsItsSuccessorButNotAsAnEarlierMember) {
  respond({1}, JoinStatus::member, kOwnId);
  respond({2}, JoinStatus::member, kOldId);
  EXPECT_FALSE(joins());
  respond({3}, JoinStatus::member, kNewId);
  EXPECT_TRUE(joins());
}

TEST_F(EmptyServer, StartsANewClusterWhenAllOthersAreEmptyToo) {
  respond({1, 2, 3}, JoinStatus::no_data, NodeId());
  EXPECT_FALSE(joins_at_once()) << "the fourth server may have data";
  respond({4}, JoinStatus::no_data, NodeId());
  EXPECT_TRUE(joins_at_once());
  EXPECT_TRUE(starts_new_cluster_);
}

TEST_F(EmptyServer, TakesANewIdAtOnce) {
  respond({1, 2, 3, 4}, JoinStatus::awaited, NodeId());
  EXPECT_FALSE(joins_at_once());
  respond({1, 2, 3, 4}, JoinStatus::member, kNewId);
  EXPECT_TRUE(joins_at_once());
}

TEST_F(EmptyServer, TakesAnOldIdWhenAllHaveSaidThatItIsUnused) {
  respond({1, 2, 3}, JoinStatus::member, kOldId);
  EXPECT_FALSE(joins());
  EXPECT_TRUE(advice_.contains("other4:1") && advice_.contains("quorate member remove")) << advice_;
  respond({4}, JoinStatus::member, kOldId);
  EXPECT_TRUE(joins_at_once());
}

TEST_F(EmptyServer, TakesANewIdAlthoughAServerIsDown) {
  respond({1, 2, 3}, JoinStatus::member, kOldId);
  EXPECT_FALSE(joins());
  respond({1, 2, 3}, JoinStatus::member, kNewId);
  EXPECT_TRUE(joins_at_once());
}

TEST_F(EmptyServer, DoesNotCallAnIdNewBecauseAMinorityLackedIt) {
  respond({1, 2}, JoinStatus::awaited, NodeId());
  EXPECT_FALSE(joins());
  respond({1, 2, 3}, JoinStatus::member, kOldId);
  EXPECT_FALSE(joins());
}

TEST_F(EmptyServer, WaitsForALateHelloOfAnEarlierDisk) {
  respond({1, 2, 3, 4}, JoinStatus::member, kOldId);
  EXPECT_FALSE(joins_at_once());
  respond({4}, JoinStatus::awaited, kOldId);
  EXPECT_FALSE(joins());
}

TEST_F(EmptyServer, TakesTheIdOfAFounderAlthoughServersAreDown) {
  respond({1, 2}, JoinStatus::member, kOldId, As::initial_member);
  EXPECT_TRUE(joins());
}

TEST_F(EmptyServer, DoesNotTakeAPromotedLearnerForAFounder) {
  respond({1, 2}, JoinStatus::member, kOldId, As::promoted);
  EXPECT_FALSE(joins());
}

TEST_F(EmptyServer, RemembersThatAServerHasMetTheIdAfterThatServerIsDown) {
  respond({1, 2, 3}, JoinStatus::member, kOldId, As::initial_member);
  respond({4}, JoinStatus::awaited, kOldId, As::initial_member);
  EXPECT_FALSE(joins_at_once());
  stop(4);
  EXPECT_FALSE(joins());
}

TEST_F(EmptyServer, DoesNotTakeAnIdThatIsBeingReplacedFromALaggingServer) {
  respond({1, 2, 3}, JoinStatus::member, kOldId, As::initial_member);
  respond({4}, JoinStatus::awaited, kOldId, As::initial_member);
  EXPECT_FALSE(joins());
  respond({4}, JoinStatus::awaited, kNewId);
  EXPECT_FALSE(joins());
  stop(4);
  EXPECT_FALSE(joins());
  respond({4}, JoinStatus::member, kNewId);
  EXPECT_TRUE(joins_at_once()) << "lagging servers do not delay the new id";
}

}  // namespace
}  // namespace quorate::cluster
