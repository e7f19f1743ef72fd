// The exact cost of a put in the simulator without faults, in time and messages. A sync takes 1 ms, a network hop 0.5
// ms.

#include <algorithm>
#include <functional>
#include <vector>

#include <gtest/gtest.h>

#include "consensus/protocols/each_protocol_for_test.h"
#include "etcd/service/watch_interface.h"
#include "etcd/sim/requests.h"
#include "etcd/sim/store_service.h"
#include "simulator/sim/cluster.h"

namespace quorate::sim {
namespace {

using std::chrono::microseconds;
using std::chrono::milliseconds;

constexpr Duration kSync = milliseconds(1);
constexpr Duration kHop = microseconds(500);
const GroupId kMeasuredGroup(1);

class PutCostTest : public ::testing::TestWithParam<const consensus::Protocol*> {
 public:
  explicit PutCostTest(bool as_server = false) : cluster_(settings_of(*GetParam(), as_server), Random(7), result_) {
    cluster_.network().behaviour.delay_min = cluster_.network().behaviour.delay_max = kHop;
    cluster_.services.emplace_back([](Server& server, node::Node& node) {
      return std::make_unique<StoreService>(server, node, StoreService::Options());
    });
    cluster_.add_initial_daemons();
    for (Server* server : cluster_.servers()) {
      server->disk().behaviour.latency_min = server->disk().behaviour.latency_max = kSync;
    }
    cluster_.start_all();
    run_until(
        [this] { return std::ranges::all_of(cluster_.servers(), [](Server* one) { return one->node().is_ready(); }); });
    leader_ = cluster_.leader_of(kMeasuredGroup)->number();
    run_until_quiet();
    put();
    run_until_quiet();
  }
  void TearDown() override { EXPECT_EQ(result_.violation, ""); }

  void run_until(const std::function<bool()>& done) { EXPECT_TRUE(cluster_.run_until(std::chrono::minutes(1), done)); }
  /// Starts a put. Each response starts the next one, until `wanted_` puts have been requested.
  void begin_put() {
    ++requested_;
    (void)kv_service_of(cluster_.server(leader_))
        .put(put_request("k" + std::to_string(requested_), std::string(256, 'v')),
             cluster_.server(leader_).now() + std::chrono::seconds(60),
             service::ResponseCallback::to<&PutCostTest::on_response>(this));
  }
  void on_response(std::uint64_t, const service::Response& response) {
    EXPECT_EQ(response.outcome, service::Outcome::ok);
    ++completed_;
    if (requested_ < wanted_) {
      begin_put();
    }
  }
  /// Runs one put, from request to response.
  void put() {
    wanted_ = requested_ + 1;
    begin_put();
    run_until_response();
  }
  void run_until_response() {
    run_until([this] { return completed_ >= wanted_; });
  }
  /// Waits until no message was sent for a while, so that a heartbeat has just passed.
  void run_until_quiet() {
    for (std::uint64_t before = 0; before != chunks();) {
      before = chunks();
      cluster_.run_for(milliseconds(10));
    }
  }
  [[nodiscard]] std::uint64_t chunks() { return cluster_.network().counters.chunks; }
  [[nodiscard]] std::vector<std::uint64_t> syncs() {
    std::vector<std::uint64_t> all;
    for (std::uint32_t node = 1; node <= cluster_.host_count(); ++node) {
      all.push_back(cluster_.server(node).disk().counters.syncs);
    }
    return all;
  }
  [[nodiscard]] LogIndex commit() { return cluster_.server(leader_).host().replica(kMeasuredGroup).status().commit; }

 protected:
  static NodeSettings settings_of(const consensus::Protocol& protocol, bool as_server) {
    NodeSettings settings;
    settings.factory = protocol.cores;
    settings.core.commit_notice_delay = milliseconds(2);
    settings.core.defers_appends = settings.core.notifies_readers = as_server;
    settings.log.segment_bytes = 1U << 20;
    return settings;
  }

  RunResult result_;
  std::uint32_t leader_ = 0;
  std::uint64_t requested_ = 0, completed_ = 0, wanted_ = 0;
  Cluster cluster_;
};
INSTANTIATE_TEST_SUITE_P(All, PutCostTest, protocols::each_ordered(), protocols::name_of_case);

/// The leader syncs in parallel with replication (thesis 10.2.1), so a commit takes a hop, a sync and a hop.
TEST_P(PutCostTest, ACommitTakesExactlyTwoMilliseconds) {
  const Instant received = cluster_.now();
  const LogIndex before = commit();
  wanted_ = requested_ + 1;
  begin_put();
  run_until([&] { return commit() != before; });
  EXPECT_EQ(cluster_.now() - received, milliseconds(2));
  run_until_response();
  EXPECT_EQ(cluster_.now() - received, milliseconds(2)) << "execution and answer take no time of their own";
}

TEST_P(PutCostTest, OnePutIsOneSyncANodeAndOneMessageToAndFromEachFollower) {
  const std::vector<std::uint64_t> before = syncs();
  const std::uint64_t sent = chunks();
  put();
  EXPECT_EQ(chunks() - sent, 4U);
  for (std::uint32_t node = 0; node < cluster_.host_count(); ++node) {
    EXPECT_EQ(syncs()[node] - before[node], 1U) << "n" << node + 1;
  }
}

TEST_P(PutCostTest, AThousandInFlightShareSyncsAndMessages) {
  constexpr std::uint64_t kInFlight = 1000;
  constexpr std::uint64_t kPuts = 10'000;
  const std::vector<std::uint64_t> before = syncs();
  const std::uint64_t sent = chunks();
  wanted_ = requested_ + kPuts;
  for (std::uint64_t i = 0; i < kInFlight; ++i) {
    begin_put();
  }
  run_until_response();
  for (std::uint32_t node = 0; node < cluster_.host_count(); ++node) {
    EXPECT_LE((syncs()[node] - before[node]) * 50, kPuts) << "at least 50 records a sync, n" << node + 1;
  }
  EXPECT_LE((chunks() - sent) * 10, kPuts) << "at most a tenth of a message a put";
}

/// The second follower's disk is slow, so no commit needs it.
class FreshFollowerTest : public PutCostTest, public etcd::WatchSink {
 protected:
  static constexpr int kPutsOfLoad = 30;

  FreshFollowerTest() : PutCostTest(/*as_server=*/true) {
    DiskBehaviour& disk = cluster_.server(follower(2)).disk().behaviour;
    disk.latency_min = disk.latency_max = kSync + microseconds(100);
    pass(std::chrono::seconds(1));
  }
  [[nodiscard]] bool can_take() const override { return true; }
  void on_events(etcd::WatcherId, std::int64_t, std::span<const etcd::WatchEvent>) override {}
  void on_compacted(etcd::WatcherId, std::int64_t) override {}
  void on_progress(etcd::WatcherId, std::int64_t) override {}
  void on_read(std::uint64_t, const service::Response&) {}

  [[nodiscard]] std::uint32_t follower(std::uint32_t number) const { return (leader_ - 1 + number) % 3 + 1; }
  void pass(Duration time) { cluster_.run_for(time); }
  void read_at(std::uint32_t node) {
    (void)kv_service_of(cluster_.server(node))
        .range(range_request("k1", "", 0, /*serializable=*/true), Instant::max(),
               service::ResponseCallback::to<&FreshFollowerTest::on_read>(this));
  }
  /// Runs `puts` sequential puts. Returns how many of them the node has not committed one hop after the response.
  int late_commits(std::uint32_t node, int puts = kPutsOfLoad) {
    int late = 0;
    for (int i = 0; i < puts; ++i) {
      put();
      pass(kHop + microseconds(1));
      late += cluster_.server(node).host().replica(kMeasuredGroup).committed() < commit() ? 1 : 0;
    }
    return late;
  }
};
INSTANTIATE_TEST_SUITE_P(All, FreshFollowerTest, protocols::each_ordered(), protocols::name_of_case);

TEST_P(FreshFollowerTest, AQuietGroupDelaysNothingAndABusyOneDelaysWhatNobodySees) {
  EXPECT_EQ(late_commits(follower(2), 5), 0);
  EXPECT_GT(late_commits(follower(2)), 0);
  pass(milliseconds(500));
  EXPECT_EQ(late_commits(follower(1), 5), 0);
}

TEST_P(FreshFollowerTest, ASerializableReadEndsTheDelaysOfItsFollowerForAWhile) {
  for (const std::uint32_t number : {1U, 2U}) {
    EXPECT_GT(late_commits(follower(number)), 0);
    read_at(follower(number));
    EXPECT_EQ(late_commits(follower(number)), 0) << "without waiting for a heartbeat";
    EXPECT_GT(late_commits(follower(3 - number)), 0);
    pass(std::chrono::seconds(55));
    EXPECT_EQ(late_commits(follower(number)), 0);
    pass(std::chrono::seconds(70));
  }
}

TEST_P(FreshFollowerTest, AWatcherEndsThemForAsLongAsItExists) {
  etcd::WatchHub& watches = kv_service_of(cluster_.server(follower(2))).watches();
  const etcd::WatcherId watcher = watches.create({.key = Buffer::copy_of("other"), .range_end = {}}, *this);
  pass(std::chrono::seconds(125));
  EXPECT_EQ(late_commits(follower(2)), 0);
  watches.cancel(watcher);
  pass(std::chrono::seconds(65));
  EXPECT_GT(late_commits(follower(2)), 0);
}

}  // namespace
}  // namespace quorate::sim
