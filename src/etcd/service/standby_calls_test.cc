#include "etcd/service/standby_calls.h"

#include <gtest/gtest.h>

#include "codec/field_writer.h"
#include "etcd/service/cluster_for_test.h"

namespace quorate::etcd::test {
namespace {

class StandbyCallsTest : public ::testing::Test {
 protected:
  using Commands = std::vector<store::StandbyCommand>;
  static constexpr std::uint64_t kLearner = 7;

  /// Starts a standby at etcd's entry 10, with one key.
  void start(const KvConfig& config = {}) {
    Node& node = cluster.emplace(1, config)[1];
    cluster->elect(1);
    cluster->put(1, "a", "1");
    cluster->settle();
    const store::StandbyState state{.phase = store::StandbyState::Phase::following, .learner = kLearner, .index = 10};
    env::RecordBatch seed;
    seed.put(store::RecordKeys({GroupId(1), group::kFirstGeneration}).standby(),
             Buffer::adopt(encode_standby_state(state)));
    EXPECT_TRUE(node.records->write(std::move(seed)));
    node.reopen();
    cluster->elect(1);
    cluster->wait_for_catch_up(1);
    node.known_cluster_version = kNewestVersion;
  }
  /// Returns the response so far: the standby's index, or the error.
  std::string send(std::string request) {
    response = "none";
    (*cluster)[1].service->serve_standby_call(
        Buffer::adopt(std::move(request)), [this](const Result<std::string>& result) {
          const Result<StandbyStatus> status =
              result ? decode_standby_status(*result) : std::unexpected(result.error());
          if (status) {
            response = std::to_string(status->index) + (status->is_over_quota ? ", over quota" : "");
          } else {
            response = status.error().text;
          }
        });
    cluster->settle();
    return response;
  }
  std::string call(const Commands& commands) { return send(encode_standby_request(commands)); }
  static store::StandbyCommand entry(std::uint64_t index) {
    return {.learner = kLearner, .previous = index - 1, .index = index};
  }

  std::string response;
  std::optional<Cluster> cluster;
};

TEST_F(StandbyCallsTest, TheResponseIsTheStateAfterAllCommandsEvenIfSomeHadNoEffect) {
  start();
  cluster->commits = false;
  EXPECT_EQ(call({entry(11)}), "none");
  cluster->commits = true;
  EXPECT_EQ(call({entry(11), entry(12), entry(13)}), "13");
}

TEST_F(StandbyCallsTest, ReadingTheStateNeedsAQuorum) {
  start();
  EXPECT_EQ(call({}), "10");
  cluster->has_quorum = cluster->drops_reads = false;
  EXPECT_EQ(call({}), "none");
}

TEST_F(StandbyCallsTest, CommandsOfAnotherSeedNeverReachTheLog) {
  const std::string refusal = "this cluster was not imported from the follower's seed";
  cluster.emplace(1).elect(1);
  EXPECT_EQ(call({{.learner = 0}}), refusal) << "not a standby";
  start();
  EXPECT_EQ(call({entry(11), {.learner = kLearner + 1}}), refusal);
  EXPECT_EQ(send(codec::FieldWriter().bytes(1, "\xff").take()), refusal);
  EXPECT_EQ(call({}), "10");
}

TEST_F(StandbyCallsTest, OnlyAnOversizedCommandBypassesTheLimits) {
  KvConfig config;
  config.max_request_bytes = encode_standby_command(entry(12)).size();
  config.max_unapplied_entries = 0;
  start(config);
  Node& node = (*cluster)[1];
  node.applies = false;
  call({entry(11)});
  call({entry(12), {.learner = kLearner, .previous = 11, .index = 1'000'000}});
  node.applies = true;
  cluster->commit();
  cluster->settle();
  EXPECT_EQ(response, "the standby has no leader, or is overloaded") << "the first failure counts";
  EXPECT_EQ(call({}), "1000000");
}

TEST_F(StandbyCallsTest, TheResponseSaysIfTheDataExceedsTheQuota) {
  const Buffer request = wire::encode_request(wire::PutRequest{.key = "b", .value = std::string(200'000, 'x')});
  const Buffer put = group::encode_command({.kind = std::to_underlying(store::CommandKind::put)}, request.view());
  for (const auto& [quota_bytes, expected] : {std::pair{0U, "11"}, {100'000U, "11, over quota"}, {1'000'000U, "11"}}) {
    KvConfig config;
    config.quota_bytes = quota_bytes;
    start(config);
    EXPECT_EQ(call({{.learner = kLearner, .previous = 10, .index = 11, .payload = put.view()}}), expected);
  }
}

TEST_F(StandbyCallsTest, AMalformedResponseIsRefused) {
  EXPECT_FALSE(decode_standby_status("\xff"));
  EXPECT_FALSE(decode_standby_status(codec::FieldWriter().bytes(1, "\xff").take()));
}

}  // namespace
}  // namespace quorate::etcd::test
