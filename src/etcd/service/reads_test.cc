// Reads: linearizable ones wait for a ReadIndex that began after they arrived; serializable ones do not wait.

#include <gtest/gtest.h>

#include "etcd/service/cluster_for_test.h"

namespace quorate::etcd {
namespace {

using test::Cluster;
using test::Submitted;
using namespace std::chrono_literals;  // NOLINT(google-build-using-namespace): durations read as words

TEST(Reads, ReadsOfALoopIterationShareARound) {
  Cluster cluster;
  cluster.elect(1);
  cluster.put(1, "a", "1");
  cluster.settle();
  const std::size_t before = cluster.reads.size();
  const Buffer request = wire::encode_request(wire::RangeRequest{.key = "a"});
  for (int i = 0; i < 9; ++i) {
    cluster[2].service->range(request, Instant::max(), service::ResponseCallback());
  }
  Submitted& last = cluster.range(2, "a");
  EXPECT_EQ(cluster.reads.size(), before + 1);
  EXPECT_EQ(last.responses, 0);
  cluster.settle();
  ASSERT_TRUE(last.ok());
  EXPECT_EQ(last.response.revision, 2);
  EXPECT_FALSE(last.response.body.empty());
}

TEST(Reads, ALoopIterationBuildsFewLargeResponses) {
  KvConfig config;
  config.read_burst_bytes = 3000;
  Cluster cluster(1, config);
  cluster.elect(1);
  cluster.put(1, "a", std::string(1000, 'v'));
  cluster.settle();
  for (int i = 0; i < 10; ++i) {
    cluster.range(1, "a", true);
  }
  const auto reads = std::span(cluster.submitted).last(10);
  const auto served = [&] { return std::ranges::count_if(reads, &Submitted::ok); };
  EXPECT_EQ(served(), 3);
  cluster[1].service->abandon(reads[5]->ticket);
  cluster.pass(10ms);
  EXPECT_EQ(served(), 9);
  EXPECT_EQ(reads[5]->responses, 0);
}

TEST(Reads, SerializableOnesNeedNoLeader) {
  Cluster cluster;
  cluster.elect(1);
  cluster.wait_for_catch_up(1);
  cluster.wait_for_catch_up(2);
  cluster.elect(0);
  EXPECT_TRUE(cluster.range(1, "a", true).ok());
  Submitted& linearizable = cluster.range(1, "a");
  cluster.pass(6s);
  EXPECT_EQ(linearizable.responses, 0);
  cluster.pass(2s);
  EXPECT_EQ(linearizable.response.outcome, service::Outcome::timed_out);
}

TEST(Reads, DroppedRoundsAreStartedAgainWhenThereIsALeader) {
  Cluster cluster;
  cluster.put(1, "a", "1");
  Submitted& read = cluster.range(2, "a");
  cluster.pass(1s);
  EXPECT_EQ(read.responses, 0);
  EXPECT_EQ(cluster.traces.counts["service.round_dropped"], 1) << "not before there is one";
  cluster.elect(3);
  cluster.pass(10ms);
  EXPECT_TRUE(read.ok());
}

TEST(Reads, RoundsWithoutAResponseAreStartedAgain) {
  Cluster cluster;
  cluster.drops_reads = false;
  cluster.elect(1);
  cluster.wait_for_catch_up(2);
  cluster.has_quorum = false;
  Submitted& read = cluster.range(2, "a");
  cluster.pass(400ms);
  cluster.has_quorum = true;
  cluster.pass(50ms);
  EXPECT_EQ(read.responses, 0) << "the answer was lost";
  cluster.pass(500ms);
  EXPECT_TRUE(read.ok());
  EXPECT_EQ(cluster.traces.counts["service.round_without_response"], 1);
}

TEST(Reads, ARoundThatWasStartedAgainStillServesItsReads) {
  Cluster cluster;
  cluster.drops_reads = false;
  cluster.elect(1);
  cluster.wait_for_catch_up(2);
  cluster.has_quorum = false;
  Submitted& read = cluster.range(2, "a");
  cluster.settle();
  const RequestId first_round = cluster.reads.back().request_id;
  cluster.pass(3s);
  ASSERT_GT(cluster.traces.counts["service.round_without_response"], 0);
  cluster[2].events().on_read_ready(first_round);
  cluster.settle();
  EXPECT_TRUE(read.ok());
}

TEST(Reads, ARoundThatWaitsForTheStateMachineIsNotStartedAgain) {
  Cluster cluster;
  cluster.drops_reads = false;
  cluster.elect(1);
  cluster.wait_for_catch_up(2);
  cluster[2].applies = false;
  cluster.put(1, "a", "1");
  cluster.settle();
  Submitted& read = cluster.range(2, "a");
  cluster.pass(4s);
  EXPECT_EQ(cluster.traces.counts["service.round_without_response"], 0);
  cluster[2].applies = true;
  cluster.commit();
  cluster.pass(100ms);
  EXPECT_TRUE(read.ok());
}

TEST(Reads, ReadsWaitForValuesThatMustBeFetched) {
  Cluster cluster;
  cluster.elect(1);
  cluster.put(1, "a", std::string(1000, 'x'));
  cluster.settle();
  cluster[2].give_to_engine();
  cluster[2].store = nullptr;  // a new store has no records in memory
  struct Nobody final : store::StoreObserver {
    bool wants_reply(const store::RequestOrigin&) const override { return false; }
    void on_reply(const store::RequestOrigin&, store::Reply) override {}
    void on_events(std::int64_t, std::span<const store::Event>) override {}
    void on_lease_granted(const store::LeaseInfo&) override {}
    void on_lease_revoked(std::int64_t) override {}
    void on_compacted(std::int64_t) override {}
    void on_replaced(std::int64_t) override {}
  } nobody;
  cluster[2].store = store::make_store(GroupId(1), *cluster[2].records, {}, nobody);
  ASSERT_TRUE(cluster[2].store->recover(group::kFirstGeneration).has_value());
  cluster[2].records->behaviour.pending_per_million = 1'000'000;
  cluster[2].records->behaviour.lookup_delay = 10ms;
  cluster[2].restart();
  cluster.elect(1);
  Submitted& read = cluster.range(2, "a", true);
  Submitted& abandoned = cluster.range(2, "a", true);
  cluster[2].service->abandon(abandoned.ticket);
  EXPECT_EQ(read.responses, 0);
  cluster.pass(100ms);
  ASSERT_TRUE(read.ok());
  EXPECT_GT(read.response.body.size(), 1000U);
  EXPECT_EQ(abandoned.responses, 0);
  cluster[2].store = nullptr;  // must be destroyed before its observer
}

TEST(Reads, TransactionsAreHandledByTheirKind) {
  Cluster cluster;
  cluster.elect(1);
  cluster.settle();
  const auto txn = [&](const std::string& bytes) -> Submitted& {
    return cluster.submit([&](service::ResponseCallback to) {
      return cluster[2].service->txn(Buffer::copy_of(bytes), Instant::max(), to);
    });
  };
  const std::string put =
      "\x12\x06\x12\x04\x0a\x01"
      "a\x12";  // malformed: a value without a length
  EXPECT_EQ(txn(put).response.failure, store::Failure::malformed);
  EXPECT_TRUE(txn("").ok()) << "an empty one is local";
  const std::size_t rounds = cluster.reads.size();
  Submitted& read =
      txn(std::string("\x12\x05\x0a\x03\x0a\x01"
                      "a",
                      7));
  EXPECT_EQ(cluster.reads.size(), rounds + 1);
  Submitted& write =
      txn(std::string("\x12\x05\x12\x03\x0a\x01"
                      "a",
                      7));
  cluster.pass(100ms);
  EXPECT_TRUE(read.ok());
  EXPECT_TRUE(write.ok());
  EXPECT_EQ(cluster.log.size(), 1U);
  EXPECT_EQ(write.response.revision, 2);
}

TEST(Reads, BarriersNeedAReadRound) {
  Cluster cluster;
  Submitted& read = cluster.submit(
      [&](service::ResponseCallback to) { return cluster[2].service->barrier_read(Instant::max(), to); });
  Submitted& write = cluster.submit(
      [&](service::ResponseCallback to) { return cluster[2].service->publish_member(Buffer(), Instant::max(), to); });
  cluster.pass(1s);
  EXPECT_EQ(read.responses + write.responses, 0);
  cluster.elect(1);
  cluster.pass(100ms);
  EXPECT_TRUE(read.ok());
  EXPECT_TRUE(write.ok());
  EXPECT_EQ(cluster.log.size(), 2U) << "the publication, and the cluster version that follows it";
}

std::string body_of(const service::Response& response) {
  std::string body;
  while (body.size() < response.streamed_reply->size_bytes()) {
    Buffer chunk;
    EXPECT_EQ(response.streamed_reply->read(chunk, {}), group::WorkStatus::done);
    body += chunk.view();
  }
  return body;
}

TEST(Reads, LargeResponsesAreMadeAsTheyAreReadAndDoNotWaitForEachOther) {
  Cluster cluster;
  cluster.elect(1);
  for (const char* key : {"a", "b", "c"}) {
    cluster.put(1, key, std::string(600'000, *key));
  }
  cluster.settle();
  const Buffer request = wire::encode_request(wire::RangeRequest{.key = "a", .range_end = "x"});
  std::vector<Submitted*> reads;
  for (std::size_t i = 0; i < 20; ++i) {
    reads.push_back(&cluster.submit(
        [&](service::ResponseCallback to) { return cluster[1].service->range(request, Instant::max(), to); }));
  }
  cluster[1].service->abandon(reads[8]->ticket);
  cluster.settle();
  cluster.put(1, "b", "later");
  cluster.pass(20s);  // longer than the timeout of other requests
  ASSERT_TRUE(reads[0]->ok());
  ASSERT_NE(reads[0]->response.streamed_reply, nullptr);
  EXPECT_EQ(reads[0]->response.revision, 4);
  const std::string body = body_of(reads[0]->response);
  EXPECT_GT(body.size(), 1'800'000U);
  EXPECT_NE(body.find(std::string(600'000, 'b')), std::string::npos) << "of the revision that it began with";
  EXPECT_TRUE(reads.back()->ok());
  EXPECT_EQ(reads[8]->responses, 0);
}

TEST(Reads, ALargeTransactionOfReadsIsMadeAsItIsRead) {
  Cluster cluster;
  cluster.elect(1);
  for (const char* key : {"a", "b", "c"}) {
    cluster.put(1, key, std::string(600'000, *key));
  }
  cluster.settle();
  // success { request_range { key "a", range_end "x" } }
  const Buffer request = Buffer::copy_of(
      "\x12\x08\x0A\x06\x0A\x01"
      "a\x12\x01x");
  const Submitted& read = cluster.submit(
      [&](service::ResponseCallback to) { return cluster[1].service->txn(request, Instant::max(), to); });
  cluster.pass(50ms);
  ASSERT_TRUE(read.ok());
  ASSERT_NE(read.response.streamed_reply, nullptr);
  EXPECT_GT(body_of(read.response).size(), 1'800'000U);
}

TEST(Reads, HashKvAndAlarmsAreLocal) {
  Cluster cluster;
  cluster.elect(1);
  cluster.wait_for_catch_up(1);
  cluster.wait_for_catch_up(2);
  cluster.elect(0);
  const Submitted& hash = cluster.submit(
      [&](service::ResponseCallback to) { return cluster[2].service->hash_kv(Buffer(), Instant::max(), to); });
  EXPECT_TRUE(hash.ok());
  EXPECT_FALSE(hash.response.body.empty());
  const Buffer get = wire::encode_request(wire::AlarmRequest{});
  EXPECT_TRUE(
      cluster.submit([&](service::ResponseCallback to) { return cluster[2].service->alarm(get, Instant::max(), to); })
          .ok());
}

TEST(Reads, HashKvEndsWhileClientsWriteAndHasNoTimeout) {
  constexpr int kVersions = 50'000;  // several slices
  Cluster cluster;
  cluster.elect(1);
  for (int i = 0; i < kVersions; ++i) {
    cluster.put(1, "a", "v");
    if (i % 500 == 0) {
      cluster.settle();
    }
  }
  cluster.settle();
  const Submitted& hash = cluster.submit([&](service::ResponseCallback to) {
    return cluster[1].service->hash_kv(Buffer(), cluster.loop.now() + 1ms, to);
  });
  for (int i = 0; i < 1000 && hash.responses == 0; ++i) {
    cluster.put(1, "b", std::to_string(i));
    cluster.pass(1ms);
  }
  ASSERT_TRUE(hash.ok());
  EXPECT_GT(hash.response.revision, kVersions + 2) << "there were writes meanwhile";
}

TEST(Reads, APhysicalCompactionMayTakeLongerThanARequest) {
  Cluster cluster;
  cluster.elect(1);
  for (const char* key : {"a", "b", "c"}) {
    cluster.put(1, key, std::string(600'000, *key));
  }
  cluster.settle();
  cluster[1].reopen();  // with nothing in memory
  cluster.elect(1);
  cluster.wait_for_catch_up(1);
  const Buffer all = wire::encode_request(wire::RangeRequest{.key = "a", .range_end = "x"});
  Submitted& range =
      cluster.submit([&](service::ResponseCallback to) { return cluster[1].service->range(all, Instant::max(), to); });
  cluster.settle();
  cluster.put(1, "a", "later");
  cluster.settle();
  ASSERT_NE(range.response.streamed_reply, nullptr);
  const Buffer request = wire::encode_request(wire::CompactionRequest{.revision = 5, .physical = true});
  const Submitted& compaction = cluster.submit(
      [&](service::ResponseCallback to) { return cluster[1].service->compact(request, Instant::max(), to); });
  cluster.pass(10s);
  EXPECT_EQ(compaction.responses, 0) << "a client still reads what it removes";
  range.response = {};
  cluster.settle();
  cluster.pass(1s);
  EXPECT_TRUE(compaction.ok());
}

}  // namespace
}  // namespace quorate::etcd
