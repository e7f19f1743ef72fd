// The exact cost of a put in the simulator without faults, in time and messages. A sync takes 1 ms, a network hop 0.5
// ms.

#include <map>
#include <vector>

#include <gtest/gtest.h>

#include "consensus/protocols/each_protocol_for_test.h"
#include "etcd/service/watch_interface.h"
#include "testing/sim/cluster.h"
#include "testing/sim/requests.h"

namespace quorate::sim {
namespace {

using std::chrono::microseconds;
using std::chrono::milliseconds;

constexpr Duration kSync = milliseconds(1);
constexpr Duration kHop = microseconds(500);
const GroupId kMeasuredGroup(1);

class PutCostTest : public ::testing::TestWithParam<const consensus::Protocol*>,
                    public TraceSink,
                    public ReplicaObserver {
 public:
  explicit PutCostTest(bool as_server = false)
      : settings_(settings_of(*GetParam(), as_server)), cluster_(settings_, Random(7).split("cluster"), *this, *this) {
    cluster_.network().behaviour.delay_min = cluster_.network().behaviour.delay_max = kHop;
    for (std::uint32_t node = 1; node <= cluster_.node_count(); ++node) {
      DiskBehaviour& disk = cluster_.node(node).disk().behaviour;
      disk.latency_min = disk.latency_max = kSync;
    }
    EXPECT_TRUE(cluster_.start_all().has_value());
    while (leader_ == 0) {
      cluster_.step(Instant::max());
    }
    put();
    run_until_quiet();
  }

  void trace(const TraceEvent&) override {}
  void on_events(std::uint32_t, GroupId, std::int64_t, std::span<const etcd::store::Event>) override {}
  void on_replaced(std::uint32_t, GroupId, std::int64_t) override {}
  void on_role(std::uint32_t node, GroupId, const consensus::RoleChanged& change) override {
    leader_ = change.to == consensus::Role::leader ? node : leader_;
  }
  void on_core_start(const ReplicaId&, const consensus::PersistedState&) override {}
  void on_core_effect(const ReplicaId&, const consensus::Effect&, const consensus::Core&) override {}
  void on_core_durable(const ReplicaId&, WriteSeq) override {}
  void on_node_stopped(std::uint32_t, const Error& reason) override { FAIL() << reason.text; }

  /// Starts a put. Each response starts the next one, until `wanted_` puts have been requested.
  void begin_put() {
    ++requested_;
    (void)cluster_.node(leader_)
        .service(kMeasuredGroup)
        .put(put_request("k" + std::to_string(requested_), std::string(256, 'v')),
             cluster_.node(leader_).now() + std::chrono::seconds(60),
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
    while (completed_ < wanted_) {
      cluster_.step(Instant::max());
    }
  }
  /// Waits until no message was sent for a while, so that a heartbeat has just passed.
  void run_until_quiet() {
    for (std::uint64_t before = 0; before != chunks();) {
      before = chunks();
      for (const Instant until = cluster_.now() + milliseconds(10); cluster_.step(until);) {
      }
    }
  }
  [[nodiscard]] std::uint64_t chunks() { return cluster_.network().counters.chunks; }
  [[nodiscard]] std::vector<std::uint64_t> syncs() {
    std::vector<std::uint64_t> all;
    for (std::uint32_t node = 1; node <= cluster_.node_count(); ++node) {
      all.push_back(cluster_.node(node).disk().counters.syncs);
    }
    return all;
  }
  [[nodiscard]] LogIndex commit() { return cluster_.node(leader_).host().replica(kMeasuredGroup).status().commit; }

 protected:
  static NodeSettings settings_of(const consensus::Protocol& protocol, bool as_server) {
    NodeSettings settings;
    settings.group_count = 1;
    settings.factory = protocol.cores;
    settings.core.commit_notice_delay = milliseconds(2);
    settings.core.defers_appends = settings.core.notifies_readers = as_server;
    settings.log.segment_bytes = 1U << 20;
    return settings;
  }

  const NodeSettings settings_;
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
  while (commit() == before) {
    cluster_.step(Instant::max());
  }
  EXPECT_EQ(cluster_.now() - received, milliseconds(2));
  run_until_response();
  EXPECT_EQ(cluster_.now() - received, milliseconds(2)) << "execution and answer take no time of their own";
}

TEST_P(PutCostTest, OnePutIsOneSyncANodeAndOneMessageToAndFromEachFollower) {
  const std::vector<std::uint64_t> before = syncs();
  const std::uint64_t sent = chunks();
  put();
  EXPECT_EQ(chunks() - sent, 4U);
  for (std::uint32_t node = 0; node < cluster_.node_count(); ++node) {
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
  for (std::uint32_t node = 0; node < cluster_.node_count(); ++node) {
    EXPECT_LE((syncs()[node] - before[node]) * 50, kPuts) << "at least 50 records a sync, n" << node + 1;
  }
  EXPECT_LE((chunks() - sent) * 10, kPuts) << "at most a tenth of a message a put";
}

/// The second follower's disk is slow, so no commit needs it.
class FreshFollowerTest : public PutCostTest, public etcd::WatchSink {
 protected:
  static constexpr int kPutsOfLoad = 30;

  FreshFollowerTest() : PutCostTest(/*as_server=*/true) {
    DiskBehaviour& disk = cluster_.node(follower(2)).disk().behaviour;
    disk.latency_min = disk.latency_max = kSync + microseconds(100);
    pass(std::chrono::seconds(1));
  }
  [[nodiscard]] bool can_take() const override { return true; }
  void on_events(etcd::WatcherId, std::int64_t, std::span<const etcd::WatchEvent>) override {}
  using PutCostTest::on_events;
  void on_compacted(etcd::WatcherId, std::int64_t) override {}
  void on_progress(etcd::WatcherId, std::int64_t) override {}
  void on_read(std::uint64_t, const service::Response&) {}

  [[nodiscard]] std::uint32_t follower(std::uint32_t number) const { return (leader_ - 1 + number) % 3 + 1; }
  void pass(Duration time) {
    for (const Instant until = cluster_.now() + time; cluster_.step(until);) {
    }
  }
  void read_at(std::uint32_t node) {
    (void)cluster_.node(node)
        .service(kMeasuredGroup)
        .range(range_request("k1", "", 0, /*serializable=*/true), Instant::max(),
               service::ResponseCallback::to<&FreshFollowerTest::on_read>(this));
  }
  /// Runs `puts` sequential puts. Returns how many of them the node has not committed one hop after the response.
  int late_commits(std::uint32_t node, int puts = kPutsOfLoad) {
    int late = 0;
    for (int i = 0; i < puts; ++i) {
      put();
      pass(kHop + microseconds(1));
      late += cluster_.node(node).host().replica(kMeasuredGroup).committed() < commit() ? 1 : 0;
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
  etcd::WatchHub& watches = cluster_.node(follower(2)).service(kMeasuredGroup).watches();
  const etcd::WatcherId watcher = watches.create({.key = Buffer::copy_of("other"), .range_end = {}}, *this);
  pass(std::chrono::seconds(125));
  EXPECT_EQ(late_commits(follower(2)), 0);
  watches.cancel(watcher);
  pass(std::chrono::seconds(65));
  EXPECT_GT(late_commits(follower(2)), 0);
}

}  // namespace
}  // namespace quorate::sim
