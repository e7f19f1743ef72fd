// Watches: every matching event once, in order, in whole revisions, whatever sinks, compactions and the engine do.

#include <algorithm>
#include <map>
#include <random>

#include <gtest/gtest.h>

#include "codec/proto_fields.h"
#include "codec/writer.h"
#include "etcd/service/cluster_for_test.h"
#include "etcd/wire/reply.h"

namespace quorate::etcd {
namespace {

using test::Cluster;
using namespace std::chrono_literals;  // NOLINT(google-build-using-namespace): durations read as words

/// One change, as a watcher received it.
struct ReceivedEvent {
  bool is_delete = false;
  std::string key;
  std::string value;
  std::int64_t revision = 0;
  std::int64_t previous = 0;  ///< mod_revision of prev_kv
  friend bool operator==(const ReceivedEvent&, const ReceivedEvent&) = default;
};

/// Decodes the bytes and compares them with the event.
ReceivedEvent read_output(const WatchEvent& event) {
  ReceivedEvent reported;
  wire::KeyValue kv;
  wire::KeyValue previous;
  for (codec::FieldReader fields(event.encoded.view()); fields.next();) {
    if (fields.is_varint(1)) {
      reported.is_delete = fields.value() == 1;
    } else if (fields.is_bytes(2)) {
      EXPECT_TRUE(wire::read_key_value(fields.bytes(), kv));
    } else if (fields.is_bytes(3)) {
      EXPECT_TRUE(wire::read_key_value(fields.bytes(), previous));
      EXPECT_EQ(previous.key, event.event->key.view());
    }
  }
  EXPECT_EQ(kv.mod_revision, event.event->mod_revision);
  EXPECT_EQ(kv.key, event.event->key.view());
  reported.key = kv.key;
  reported.value = kv.value;
  reported.revision = kv.mod_revision;
  reported.previous = previous.mod_revision;
  return reported;
}

class Sink final : public WatchSink {
 public:
  bool can_take() const override { return !is_full; }
  void on_events(WatcherId watcher, std::int64_t header_revision, std::span<const WatchEvent> events) override {
    EXPECT_FALSE(is_full);
    EXPECT_FALSE(events.empty());
    EXPECT_EQ(missing_bytes, 0U) << "nothing comes between the parts of a revision";
    ++calls;
    if (!reported[watcher].empty()) {
      EXPECT_GT(events.front().event->mod_revision, reported[watcher].back().revision) << "a revision comes whole";
    }
    std::size_t bytes = 0;
    for (const WatchEvent& event : events) {
      reported[watcher].push_back(read_output(event));
      bytes += event.encoded.size();
    }
    max_bytes = std::max(max_bytes, bytes);
    EXPECT_GE(header_revision, reported[watcher].back().revision);
    ends[watcher].push_back(reported[watcher].size());
    fills_up_after -= fills_up_after > 0 ? 1 : 0;
    is_full = is_full || fills_up_after == 0;
  }
  void on_part(WatcherId watcher, std::int64_t, const RevisionPart& part) override {
    EXPECT_FALSE(is_full);
    EXPECT_EQ(part.is_first, missing_bytes == 0);
    if (part.is_first) {
      sender = watcher;
      missing_bytes = part.revision_bytes;
    }
    EXPECT_EQ(watcher, sender);
    const std::uint64_t before = missing_bytes;
    for (const WatchEvent& event : part.events) {
      reported[watcher].push_back(read_output(event));
      missing_bytes -= field_size_of(event.encoded.size());
    }
    max_bytes = std::max<std::size_t>(max_bytes, before - missing_bytes);
    EXPECT_EQ(part.is_last, missing_bytes == 0);
    if (part.is_last) {
      ends[watcher].push_back(reported[watcher].size());
    }
    is_full = fills_up_after > 0 && --fills_up_after == 0;
  }
  void on_compacted(WatcherId watcher, std::int64_t revision) override { compacted[watcher] = revision; }
  void on_progress(WatcherId watcher, std::int64_t revision) override {
    progress[watcher].emplace_back(reported[watcher].size(), revision);
  }

  bool is_full = false;
  int fills_up_after = -1;
  int calls = 0;
  WatcherId sender = 0;
  std::uint64_t missing_bytes = 0;  ///< of the revision that `sender` gets in parts
  std::size_t max_bytes = 0;        ///< in one call
  std::map<WatcherId, std::vector<ReceivedEvent>> reported;
  std::map<WatcherId, std::vector<std::size_t>> ends;  ///< number of received events after each call
  std::map<WatcherId, std::int64_t> compacted;
  std::map<WatcherId, std::vector<std::pair<std::size_t, std::int64_t>>> progress;
};

WatchSpec spec_of(ByteView key, std::int64_t start, ByteView end = {}) {
  WatchSpec spec;
  spec.key = Buffer::copy_of(key);
  spec.range_end = Buffer::copy_of(end);
  spec.start_revision = start;
  return spec;
}

struct OneNode {
  explicit OneNode(KvConfig config = {}) : cluster(1, config) {
    cluster.elect(1);
    cluster.wait_for_catch_up(1);
  }
  void put(ByteView key, ByteView value) {
    cluster.put(1, key, value);
    cluster.pass(1ms);
  }
  WatchHub& hub() { return cluster[1].service->watches(); }
  Cluster cluster;
  Sink sink;
};

TEST(Watchers, LiveEventsComeAtTheEndOfTheLoopIteration) {
  OneNode node;
  node.put("a", "0");
  const WatcherId watcher = node.hub().create(spec_of("a", 0), node.sink);
  node.put("a", "1");
  node.put("b", "1");
  ASSERT_EQ(node.sink.reported[watcher].size(), 1U);
  EXPECT_EQ(node.sink.reported[watcher][0], (ReceivedEvent{.key = "a", .value = "1", .revision = 3}));
  EXPECT_EQ(node.hub().slow_watcher_count(), 0U);
  node.hub().cancel(watcher);
  node.put("a", "2");
  EXPECT_EQ(node.sink.reported[watcher].size(), 1U);
  EXPECT_EQ(node.hub().watcher_count(), 0U);
}

TEST(Watchers, HistoryComesFirstAndNeverInsideTheCall) {
  OneNode node;
  for (int i = 0; i < 300; ++i) {
    node.put("a", std::to_string(i));
  }
  const WatcherId watcher = node.hub().create(spec_of("a", 100), node.sink);
  EXPECT_EQ(node.sink.calls, 0);
  EXPECT_EQ(node.hub().slow_watcher_count(), 1U);
  node.put("a", "300");
  node.cluster.pass(10ms);
  ASSERT_EQ(node.sink.reported[watcher].size(), 203U);
  for (std::size_t i = 0; i < 203; ++i) {
    EXPECT_EQ(node.sink.reported[watcher][i].revision, static_cast<std::int64_t>(100 + i));
  }
  EXPECT_EQ(node.hub().slow_watcher_count(), 0U);
}

// A deletion of many keys comes from the history, complete, as one response. This includes watchers that were created
// while it was being applied.
TEST(Watchers, ALargeRevisionIsDeliveredWhole) {
  constexpr std::size_t kKeys = 10'000;
  OneNode node;
  for (std::size_t i = 0; i < kKeys; ++i) {
    node.cluster.put(1, "k" + std::to_string(i), "1");
    if (i % 1000 == 0) {
      node.cluster.settle();
    }
  }
  node.put("m", "1");
  const std::int64_t before = node.cluster[1].store->revision();
  const WatcherId all = node.hub().create(spec_of("k", 0, "n"), node.sink);
  const WatcherId one = node.hub().create(spec_of("k7", 0), node.sink);
  const WatcherId other = node.hub().create(spec_of("m", 0), node.sink);
  node.cluster[1].step_work = 500;
  const wire::DeleteRangeRequest request{.key = "k", .range_end = "l"};
  const test::Submitted& deleted = node.cluster.submit([&](service::ResponseCallback to) {
    return node.cluster[1].service->delete_range(encode_request(request), Instant::max(), to);
  });
  while (!node.cluster[1].store->is_applying()) {
    node.cluster.pass(100us);
  }
  node.cluster.pass(Cluster::kHop * 12);  // more than StoreOptions::max_events are applied
  ASSERT_TRUE(node.cluster[1].store->is_applying());
  const WatcherId late = node.hub().create(spec_of("k", before + 1, "n"), node.sink);
  const WatcherId later = node.hub().create(spec_of("k8", 0), node.sink);
  node.cluster.pass(100us);
  EXPECT_EQ(node.sink.calls, 0) << "nobody is told of a part";
  node.cluster.pass(100ms);
  ASSERT_TRUE(deleted.ok());
  node.put("m", "2");
  for (const WatcherId watcher : {all, late}) {
    ASSERT_EQ(node.sink.reported[watcher].size(), kKeys + 1);
    EXPECT_EQ(node.sink.ends[watcher], (std::vector<std::size_t>{kKeys, kKeys + 1}));
    EXPECT_EQ(node.sink.reported[watcher][kKeys - 1].revision, before + 1);
  }
  EXPECT_EQ(node.sink.reported[one].size(), 1U);
  EXPECT_EQ(node.sink.reported[later].size(), 1U);
  EXPECT_EQ(node.sink.reported[other].size(), 1U);
  EXPECT_EQ(node.hub().slow_watcher_count(), 0U);
}

std::string put_op(ByteView key, ByteView value) {
  codec::Writer op;
  op.u8(0x12);
  op.sized_bytes(wire::encode_request(wire::PutRequest{.key = key, .value = value}).view());
  codec::Writer txn;
  txn.u8(0x12);
  txn.sized_bytes(op.view());
  return txn.take();
}

// Many clients reject a response of more than 4 MiB.
TEST(Watchers, LargeEventsOfOneIterationComeInSeveralResponses) {
  OneNode node;
  const WatcherId live = node.hub().create(spec_of("a", 0, "b"), node.sink);
  const std::string value(100'000, 'v');
  std::string large;
  for (int i = 0; i < 12; ++i) {
    large += put_op("a" + std::to_string(i), value);
  }
  KvService& service = *node.cluster[1].service;
  const Buffer put = wire::encode_request(wire::PutRequest{.key = "a", .value = value});
  for (int i = 0; i < 23; ++i) {
    service.put(put, Instant::max(), service::ResponseCallback());
  }
  service.txn(Buffer::copy_of(large), Instant::max(), service::ResponseCallback());
  service.put(put, Instant::max(), service::ResponseCallback());
  node.cluster.pass(1ms);
  const std::vector<std::size_t> ends = {10, 20, 23, 35, 36};
  EXPECT_EQ(node.sink.ends[live], ends);
  EXPECT_LT(node.sink.max_bytes, 1'300'000U) << "only the transaction exceeds 1 MiB";
  const WatcherId late = node.hub().create(spec_of("a", 1, "b"), node.sink);
  node.cluster.pass(10ms);
  EXPECT_EQ(node.sink.reported[late], node.sink.reported[live]);
  EXPECT_LT(node.sink.max_bytes, 1'300'000U);
}

// W-03.
TEST(Watchers, AWatcherMayStartInTheFuture) {
  OneNode node;
  const WatcherId watcher = node.hub().create(spec_of("a", 4), node.sink);
  std::int64_t revision = 0;
  EXPECT_FALSE(node.hub().all_synced({&watcher, 1}, revision));
  for (int i = 2; i < 6; ++i) {
    node.put("a", std::to_string(i));
  }
  ASSERT_EQ(node.sink.reported[watcher].size(), 2U);
  EXPECT_EQ(node.sink.reported[watcher][0].revision, 4);
  EXPECT_TRUE(node.hub().all_synced({&watcher, 1}, revision));
  EXPECT_EQ(revision, 5);
}

TEST(Watchers, AFullSinkCatchesUpWhenItCanTakeAgain) {
  OneNode node;
  const WatcherId watcher = node.hub().create(spec_of("a", 0), node.sink);
  node.put("a", "1");
  node.sink.is_full = true;
  node.put("a", "2");
  node.put("a", "3");
  EXPECT_EQ(node.hub().slow_watcher_count(), 1U);
  std::int64_t revision = 0;
  EXPECT_FALSE(node.hub().all_synced({&watcher, 1}, revision));
  EXPECT_EQ(node.sink.reported[watcher].size(), 1U);
  node.sink.is_full = false;
  node.hub().on_sink_ready(node.sink);
  EXPECT_EQ(node.sink.reported[watcher].size(), 1U);
  node.cluster.pass(1ms);
  ASSERT_EQ(node.sink.reported[watcher].size(), 3U);
  EXPECT_EQ(node.sink.reported[watcher][2].value, "3");
}

/// The client reads one response, and the sink is full again.
void read_one_response(OneNode& node) {
  node.sink.is_full = false;
  node.sink.fills_up_after = 1;
  node.hub().on_sink_ready(node.sink);
  node.cluster.pass(1ms);
}

TEST(Watchers, ARevisionInPartsOutlastsACompaction) {
  OneNode node;
  for (int i = 0; i < 100; ++i) {
    node.put("k" + std::to_string(i), std::string(100'000, 'v'));
  }
  WatchSpec spec = spec_of("k", 0, "l");
  spec.prev_kv = true;
  const WatcherId first = node.hub().create(spec, node.sink);
  const WatcherId second = node.hub().create(spec, node.sink);
  node.sink.fills_up_after = 1;
  KvService& service = *node.cluster[1].service;
  service.delete_range(encode_request(wire::DeleteRangeRequest{.key = "k", .range_end = "l"}), Instant::max(), {});
  node.put("k", "after");
  ASSERT_GT(node.sink.missing_bytes, 0U);
  service.compact(encode_request(wire::CompactionRequest{.revision = 103}), Instant::max(), {});
  node.cluster.pass(1s);
  for (int i = 0; i < 20; ++i) {
    read_one_response(node);
  }
  EXPECT_EQ(node.sink.ends[first], (std::vector<std::size_t>{100, 101}));
  EXPECT_EQ(node.sink.reported[first].at(99).previous, 101);
  EXPECT_LT(node.sink.max_bytes, 1'200'000U);
  EXPECT_EQ(node.sink.compacted[second], 103);
  node.cluster.pass(1s);
  EXPECT_LT(service.store().size_bytes(), 100'000U);
}

TEST(Watchers, WatchersOfOneStreamLagAlike) {
  constexpr std::int64_t kMaxApart = 6 * 64;  // a slice has 64 events, so it covers 5 * 64 revisions of "a"
  const std::string value(4096, 'v');         // so slices do not grow
  OneNode node;
  std::vector<WatcherId> watchers;
  for (const char* key : {"a", "b", "busy"}) {
    watchers.push_back(node.hub().create(spec_of(key, 0), node.sink));
  }
  node.sink.is_full = true;
  for (int round = 0; round < 15; ++round) {
    for (int i = 0; i < 40; ++i) {  // nearly twice as many events as a response has
      for (const char* key : {"a", "busy", "b", "busy", "busy"}) {
        node.cluster.put(1, key, value);
      }
    }
    node.cluster.pass(1ms);
    read_one_response(node);
    std::vector<std::int64_t> reached;
    for (const WatcherId watcher : watchers) {
      reached.push_back(node.sink.reported[watcher].empty() ? 1 : node.sink.reported[watcher].back().revision);
    }
    ASSERT_LE(std::ranges::max(reached) - std::ranges::min(reached), kMaxApart) << "round " << round;
  }
  EXPECT_EQ(node.sink.calls, 15);
}

TEST(Watchers, ALongReplayAndLiveWatchersAlternate) {
  const std::string value(4096, 'v');
  OneNode node;
  for (int i = 0; i < 640; ++i) {
    node.put("old", value);
  }
  node.sink.is_full = true;
  const WatcherId replay = node.hub().create(spec_of("old", 1), node.sink);
  const WatcherId live = node.hub().create(spec_of("new", 0), node.sink);
  for (int round = 0; round < 6; ++round) {
    node.put("new", "1");
    read_one_response(node);
  }
  EXPECT_EQ(node.sink.ends[replay].size(), 3U);
  EXPECT_EQ(node.sink.ends[live].size(), 3U);
}

TEST(Watchers, AShortReplayDoesNotWaitForALongOne) {
  OneNode node;
  for (int i = 0; i < 640; ++i) {
    node.put("old", std::string(4096, 'v'));
  }
  node.put("new", "1");
  node.sink.is_full = true;
  const WatcherId from_first = node.hub().create(spec_of("old", 1), node.sink);
  const WatcherId from_last = node.hub().create(spec_of("new", 642), node.sink);
  node.cluster.pass(1ms);
  read_one_response(node);
  read_one_response(node);
  EXPECT_EQ(node.sink.ends[from_first].size(), 1U);
  EXPECT_EQ(node.sink.ends[from_last].size(), 1U);
  for (int i = 0; i < 4; ++i) {
    node.hub().create(spec_of("new", 642), node.sink);
    node.cluster.pass(1ms);
    read_one_response(node);
  }
  EXPECT_GT(node.sink.ends[from_first].size(), 1U) << "nor does the long one wait for ever new ones";
}

TEST(Watchers, ACompactedStartIsReported) {
  OneNode node;
  for (int i = 0; i < 8; ++i) {
    node.put("a", "x");
  }
  node.cluster.submit([&](service::ResponseCallback to) {
    return node.cluster[1].service->compact(wire::encode_request(wire::CompactionRequest{.revision = 5}),
                                            Instant::max(), to);
  });
  node.cluster.pass(1s);
  const WatcherId below = node.hub().create(spec_of("a", 4), node.sink);
  const WatcherId equal = node.hub().create(spec_of("a", 5), node.sink);
  node.cluster.pass(1ms);
  EXPECT_EQ(node.sink.compacted[below], 5);
  EXPECT_FALSE(node.sink.compacted.contains(equal));
  EXPECT_EQ(node.sink.reported[equal].size(), 5U);
  EXPECT_EQ(node.hub().watcher_count(), 1U);
}

TEST(Watchers, PreviousVersionsAndFilters) {
  OneNode node;
  WatchSpec spec = spec_of("a", 0);
  spec.prev_kv = true;
  const WatcherId previous = node.hub().create(spec, node.sink);
  spec.no_put = true;
  const WatcherId deletes = node.hub().create(spec, node.sink);
  spec.no_put = false;
  spec.no_delete = true;
  const WatcherId puts = node.hub().create(spec, node.sink);
  node.put("a", "1");
  node.put("a", "2");
  node.cluster.submit([&](service::ResponseCallback to) {
    return node.cluster[1].service->delete_range(wire::encode_request(wire::DeleteRangeRequest{.key = "a"}),
                                                 Instant::max(), to);
  });
  node.cluster.pass(1ms);
  ASSERT_EQ(node.sink.reported[previous].size(), 3U);
  EXPECT_EQ(node.sink.reported[previous][0].previous, 0);
  EXPECT_EQ(node.sink.reported[previous][1].previous, 2);
  EXPECT_EQ(node.sink.reported[previous][2],
            (ReceivedEvent{.is_delete = true, .key = "a", .revision = 4, .previous = 3}));
  EXPECT_EQ(node.sink.reported[puts].size(), 2U);
  ASSERT_EQ(node.sink.reported[deletes].size(), 1U);
  EXPECT_EQ(node.sink.reported[deletes][0].revision, 4);
}

TEST(Watchers, AnEventIsSentInTheIterationInWhichItsPreviousVersionArrives) {
  OneNode node;
  node.put("a", "1");
  node.cluster[1].reopen();
  node.cluster.announce(node.cluster[1], NodeId(1));
  node.cluster.wait_for_catch_up(1);
  const Instant arrival = node.cluster.loop.now() + 7777us;
  node.cluster[1].records->behaviour = {.pending_per_million = 1'000'000, .reads_hang_until = arrival};
  WatchSpec spec = spec_of("a", 0);
  spec.prev_kv = true;
  const WatcherId watcher = node.hub().create(spec, node.sink);
  node.put("a", "2");
  while (node.cluster.loop.now() < arrival) {
    EXPECT_EQ(node.sink.calls, 0);
    ASSERT_TRUE(node.cluster.loop.fire_next(arrival));
  }
  ASSERT_EQ(node.sink.reported[watcher].size(), 1U);
  EXPECT_EQ(node.sink.reported[watcher][0].previous, 2);
  EXPECT_EQ(node.hub().slow_watcher_count(), 0U);
}

TEST(Watchers, EventsDelayProgressNotifications) {
  KvConfig config;
  config.progress_interval = 1s;
  OneNode node(config);
  WatchSpec spec = spec_of("a", 0);
  spec.progress_notify = true;
  const WatcherId watcher = node.hub().create(spec, node.sink);
  const WatcherId silent = node.hub().create(spec_of("a", 0), node.sink);
  node.cluster.pass(1200ms);
  EXPECT_EQ(node.sink.progress[watcher], (std::vector<std::pair<std::size_t, std::int64_t>>{{0, 1}}));
  for (int i = 0; i < 30; ++i) {
    node.put("a", "1");
    node.cluster.pass(100ms);
  }
  EXPECT_EQ(node.sink.progress[watcher].size(), 1U) << "events are news enough";
  node.cluster.pass(2300ms);
  EXPECT_EQ(node.sink.progress[watcher].back(), (std::pair<std::size_t, std::int64_t>{30, 31}));
  EXPECT_TRUE(node.sink.progress[silent].empty());
}

// W-10.
TEST(Watchers, SinksMayCancelAndCreateInsideTheirCallbacks) {
  class Restless final : public WatchSink {
   public:
    explicit Restless(OneNode& node) : node_(node) {}
    bool can_take() const override { return true; }
    void on_events(WatcherId watcher, std::int64_t, std::span<const WatchEvent>) override {
      ++calls;
      node_.hub().cancel(watcher);
      node_.hub().cancel(other);
      if (calls <= 2) {
        made = node_.hub().create(spec_of("a", 1), *this);
      }
    }
    void on_compacted(WatcherId, std::int64_t) override {}
    void on_progress(WatcherId, std::int64_t) override {}
    WatcherId other = 0;
    WatcherId made = 0;
    int calls = 0;

   private:
    OneNode& node_;
  };
  OneNode node;
  Restless sink(node);
  node.hub().create(spec_of("a", 0), sink);
  sink.other = node.hub().create(spec_of("a", 0), sink);
  node.put("a", "1");
  EXPECT_EQ(sink.calls, 3) << "those that it made told it of the past; the one that it cancelled told it nothing";
  EXPECT_EQ(node.hub().watcher_count(), 0U);
}

// ---- the model ----------------------------------------------------------------------------------------------

/// Watches with random bounds, on sinks that are full at times. Meanwhile a random store changes, compacts and responds
/// late. Each watcher must get exactly the matching events of the whole history.
class Model {
 public:
  explicit Model(std::uint64_t seed) : random_(seed), cluster_(1, config(seed)) {
    cluster_.elect(1);
    cluster_.wait_for_catch_up(1);
    cluster_[1].records->behaviour.lookup_delay = 3ms;
    sinks_.resize(4);
  }

  void run() {
    for (int step = 0; step < 400; ++step) {
      this->step();
      cluster_.pass(std::chrono::microseconds(random_() % 3000));
      ASSERT_FALSE(::testing::Test::HasFailure()) << "step " << step;
    }
    cluster_[1].records->behaviour.pending_per_million = 0;
    for (Sink& sink : sinks_) {
      sink.is_full = false;
      sink.fills_up_after = -1;
      cluster_[1].service->watches().on_sink_ready(sink);
    }
    cluster_.pass(5s);
    remember();
    for (const auto& [id, watch] : watches_) {
      check(id, watch, sinks_[watch.sink]);
    }
    for (const Ended& ended : ended_) {
      check(ended.id, ended.watch, ended.sink);
    }
    EXPECT_EQ(cluster_[1].service->watches().slow_watcher_count(), 0U);
  }

  std::uint64_t reported = 0;
  std::uint64_t compacted = 0;
  std::uint64_t progress = 0;
  [[nodiscard]] fakes::TestTraces& traces() { return cluster_.traces; }

 private:
  struct Watch {
    WatchSpec spec;
    std::size_t sink = 0;
    std::int64_t from = 0;
    bool is_cancelled = false;
  };

  struct Ended {
    WatcherId id = 0;
    Watch watch;
    Sink sink;
  };

  static KvConfig config(std::uint64_t seed) {
    KvConfig config;
    if (seed % 2 == 0) {
      config.watch_slice_bytes = 2 * seed;
    }
    config.progress_interval = 100ms;
    return config;
  }
  std::string key() { return std::string(1, static_cast<char>('a' + random_() % 5)); }

  void step() {
    if (random_() % 60 == 0) {
      reopen();
    }
    switch (random_() % 16) {
      case 0: watch(); break;
      case 1: cancel(); break;
      case 2: {
        Sink& sink = sinks_[random_() % sinks_.size()];
        const bool was_full = sink.is_full;
        sink.is_full = random_() % 2 == 0;
        sink.fills_up_after = random_() % 3 == 0 ? static_cast<int>(1 + random_() % 4) : -1;
        if (was_full && !sink.is_full) {
          cluster_[1].service->watches().on_sink_ready(sink);
        }
        break;
      }
      case 3: compact(); break;
      case 4: cluster_[1].give_to_engine(); break;
      case 5:
        cluster_[1].records->behaviour.pending_per_million = random_() % 3 == 0 ? 0 : random_() % 1'000'000;
        break;
      case 6:
      case 7: write(1 + random_() % 40); break;
      default: write(1 + random_() % 3);
    }
  }

  /// The process ends, and its watchers with it.
  void reopen() {
    cluster_.pass(1ms);
    for (auto& [id, watch] : watches_) {
      cluster_[1].service->watches().cancel(id);
      watch.is_cancelled = true;
      ended_.push_back({id, watch, sinks_[watch.sink]});
    }
    watches_.clear();
    const std::size_t count = sinks_.size();
    sinks_.clear();
    sinks_.resize(count);
    cluster_[1].reopen();
    cluster_.announce(cluster_[1], NodeId(1));
    cluster_.wait_for_catch_up(1);
  }

  void write(std::uint64_t count) {
    for (std::uint64_t i = 0; i < count; ++i) {
      const std::uint64_t kind = random_() % 4;
      if (kind == 0) {
        const std::string from = key();
        const wire::DeleteRangeRequest request{.key = from, .range_end = random_() % 2 == 0 ? "" : "z"};
        cluster_[1].service->delete_range(wire::encode_request(request), Instant::max(), service::ResponseCallback());
      } else if (kind == 1) {
        const std::string first = key();
        const std::string bytes = put_op(first) + (first == "a" ? put_op("b") : put_op("a"));
        cluster_[1].service->txn(Buffer::copy_of(bytes), Instant::max(), service::ResponseCallback());
      } else {
        const std::string value = std::to_string(++values_);
        const std::string name = key();
        cluster_[1].service->put(wire::encode_request(wire::PutRequest{.key = name, .value = value}), Instant::max(),
                                 service::ResponseCallback());
      }
    }
  }
  std::string put_op(const std::string& name) {
    const std::string value = std::to_string(++values_);
    const Buffer put = wire::encode_request(wire::PutRequest{.key = name, .value = value});
    codec::Writer op;
    op.u8(0x12);
    op.sized_bytes(put.view());
    codec::Writer txn;
    txn.u8(0x12);
    txn.sized_bytes(op.view());
    return txn.take();
  }

  void compact() {
    const store::Store& store = *cluster_[1].store;
    const std::int64_t low = std::max<std::int64_t>(store.compact_revision(), 1);
    const std::int64_t revision = low + static_cast<std::int64_t>(random_() % 20);
    cluster_[1].service->compact(wire::encode_request(wire::CompactionRequest{.revision = revision}), Instant::max(),
                                 service::ResponseCallback());
  }

  void watch() {
    Watch watch;
    watch.sink = random_() % sinks_.size();
    const std::int64_t now = cluster_[1].store->revision();
    ByteView range_end = "";
    if (random_() % 2 != 0) {
      range_end = random_() % 2 == 0 ? ByteView("\0", 1) : ByteView("z");
    }
    watch.spec = spec_of(key(), 0, range_end);
    switch (random_() % 3) {
      case 0: break;
      case 1: watch.spec.start_revision = now + static_cast<std::int64_t>(random_() % 5); break;
      default: watch.spec.start_revision = 1 + static_cast<std::int64_t>(random_() % static_cast<std::uint64_t>(now));
    }
    watch.spec.prev_kv = random_() % 2 == 0;
    watch.spec.no_put = random_() % 8 == 0;
    watch.spec.no_delete = random_() % 8 == 0;
    watch.spec.progress_notify = random_() % 2 == 0;
    watch.from = watch.spec.start_revision == 0 ? now + 1 : watch.spec.start_revision;
    const WatcherId id = cluster_[1].service->watches().create(watch.spec, sinks_[watch.sink]);
    watches_.emplace(id, watch);
  }

  void cancel() {
    if (watches_.empty()) {
      return;
    }
    const auto victim = std::next(watches_.begin(), static_cast<std::ptrdiff_t>(random_() % watches_.size()));
    cluster_[1].service->watches().cancel(victim->first);
    victim->second.is_cancelled = true;
    if (Sink& sink = sinks_[victim->second.sink]; sink.sender == victim->first) {
      sink.missing_bytes = 0;
    }
  }

  /// The whole history is read from the log, by a separate store that is never compacted.
  void remember() {
    struct Keeper final : store::StoreObserver {
      explicit Keeper(Model& the_model) : model(the_model) {}
      bool wants_reply(const store::RequestOrigin&) const override { return false; }
      void on_reply(const store::RequestOrigin&, store::Reply) override {}
      void on_events(std::int64_t, std::span<const store::Event> events) override {
        for (const store::Event& event : events) {
          model.trail_.push_back({.is_delete = event.type == store::Event::Type::erase,
                                  .key = std::string(event.key.view()),
                                  .value = std::string(event.value.view()),
                                  .revision = event.mod_revision,
                                  .previous = event.previous_revision});
        }
      }
      void on_lease_granted(const store::LeaseInfo&) override {}
      void on_lease_revoked(std::int64_t) override {}
      void on_compacted(std::int64_t) override {}
      void on_replaced(std::int64_t) override {}
      Model& model;
    };
    trail_.clear();
    env::MemoryRecords memory;
    fakes::TestEntropy entropy(1);
    fakes::TestLoop loop;
    env::MemoryRecordStore records(memory, loop, loop, entropy);
    Keeper keeper(*this);
    const std::unique_ptr<store::Store> store = store::make_store(GroupId(2), records, {}, keeper);
    for (std::size_t i = 0; i < cluster_.log.size(); ++i) {
      const Result<group::Command> command = store::decode_command(cluster_.log[i].command.view());
      if (command->header.kind != std::to_underlying(store::CommandKind::compact)) {
        group::Work work;
        ASSERT_EQ(store->apply({LogIndex(i + 1), Term(1)}, cluster_.log[i].command, work,
                               Callback<>::to<&Model::on_ready>(this)),
                  group::WorkStatus::done);
      }
    }
  }
  void on_ready(std::uint64_t) {}

  void check(WatcherId id, const Watch& watch, const Sink& sink) {
    const auto found = sink.reported.find(id);
    const std::vector<ReceivedEvent> received =
        found == sink.reported.end() ? std::vector<ReceivedEvent>() : found->second;
    const bool is_compacted = sink.compacted.contains(id);
    reported += received.size();
    compacted += is_compacted ? 1 : 0;
    std::vector<ReceivedEvent> expected;
    for (const ReceivedEvent& change : trail_) {
      const bool in_bounds =
          watch.spec.range_end.empty() ? change.key == watch.spec.key.view() : change.key >= watch.spec.key.view();
      if (change.revision >= watch.from && in_bounds &&
          !(change.is_delete ? watch.spec.no_delete : watch.spec.no_put)) {
        expected.push_back(change);
      }
    }
    const bool is_whole = !watch.is_cancelled && !is_compacted;
    ASSERT_TRUE(is_whole ? received.size() == expected.size() : received.size() <= expected.size())
        << "watcher " << id << " was told " << received.size() << " of " << expected.size();
    for (std::size_t i = 0; i < received.size(); ++i) {
      ReceivedEvent want = expected[i];
      want.previous = watch.spec.prev_kv ? want.previous : 0;
      if (received[i].previous == 0) {
        want.previous = 0;  // may be compacted
      }
      ASSERT_EQ(received[i], want) << "watcher " << id << " event " << i << " revision " << received[i].revision
                                   << " for " << want.revision;
    }
    check_whole_revisions(sink, id, received);
    check_progress(sink, id, expected);
  }
  void check_whole_revisions(const Sink& sink, WatcherId id, const std::vector<ReceivedEvent>& received) {
    if (const auto ends = sink.ends.find(id); ends != sink.ends.end()) {
      for (const std::size_t end : ends->second) {
        ASSERT_TRUE(end == received.size() || received[end].revision > received[end - 1].revision)
            << "a revision in two parts";
      }
    }
  }
  void check_progress(const Sink& sink, WatcherId id, const std::vector<ReceivedEvent>& expected) {
    if (const auto notices = sink.progress.find(id); notices != sink.progress.end()) {
      progress += notices->second.size();
      for (const auto& [before, revision] : notices->second) {
        const auto covered =
            std::ranges::count_if(expected, [&](const ReceivedEvent& change) { return change.revision <= revision; });
        ASSERT_GE(before, static_cast<std::size_t>(covered)) << "progress before its events";
      }
    }
  }

  std::mt19937_64 random_;
  std::deque<Sink> sinks_;
  Cluster cluster_;
  std::map<WatcherId, Watch> watches_;
  std::vector<Ended> ended_;  ///< from earlier incarnations
  std::vector<ReceivedEvent> trail_;
  std::uint64_t values_ = 0;
};

/// Replaces the store of `node` with the state of `from`, like a snapshot.
void install(Cluster& cluster, int from, int node) {
  test::Node& source = cluster[from];
  test::Node& target = cluster[node];
  source.give_to_engine();
  constexpr Generation kNew(2);
  const group::RecordSpace old_space{GroupId(1), group::kFirstGeneration};
  const group::RecordSpace new_space{GroupId(1), kNew};
  target.store->begin_restore(kNew);
  env::RecordBatch batch;
  for (auto at = source.records->scan(old_space.first().view(), old_space.end_key().view()); at->valid(); at->next()) {
    const ByteView key = at->key().substr(group::kSpaceBytes);
    ASSERT_TRUE(target.store->restore(key, at->value()).has_value());
    batch.put(Buffer::copy_of(std::string(new_space.first().view()) + std::string(key)), Buffer::copy_of(at->value()));
  }
  ASSERT_TRUE(target.records->write(std::move(batch)).has_value());
  ASSERT_TRUE(target.store->finish_restore().has_value());
  target.store->adopt_restored();
  target.next_entry = source.next_entry;
}

// W-05: a follower that was cut off gets a snapshot while it has watches. They continue without a gap or a repeated
// event. A watcher whose next revision was compacted meanwhile is notified.
TEST(Watchers, ASnapshotCausesNeitherAGapNorARepeatedEvent) {
  for (const bool compacts : {false, true}) {
    SCOPED_TRACE(compacts);
    Cluster cluster;
    cluster.elect(1);
    cluster.settle();
    Sink sink;
    const auto put = [&](int i) {
      cluster.put(1, "a", std::to_string(i));
      cluster.pass(1ms);
    };
    for (int i = 2; i <= 10; ++i) {
      put(i);
    }
    WatchHub& hub = cluster[3].service->watches();
    const WatcherId live = hub.create(spec_of("a", 0), sink);
    const WatcherId whole = hub.create(spec_of("a", 2), sink);
    const WatcherId future = hub.create(spec_of("a", 35), sink);
    cluster.pass(10ms);
    put(11);
    cluster[3].applies = false;
    for (int i = 12; i <= 30; ++i) {
      put(i);
    }
    if (compacts) {
      const Buffer request = wire::encode_request(wire::CompactionRequest{.revision = 20});
      const test::Submitted& compacted = cluster.submit(
          [&](service::ResponseCallback to) { return cluster[1].service->compact(request, Instant::max(), to); });
      cluster.settle();
      ASSERT_TRUE(compacted.ok());
    }
    EXPECT_EQ(sink.reported[live].size(), 1U);
    install(cluster, 1, 3);
    cluster[3].applies = true;
    cluster.pass(10ms);
    for (int i = 31; i <= 40; ++i) {
      put(i);
    }
    cluster.pass(10ms);
    const auto revisions = [&](WatcherId watcher) {
      std::vector<std::int64_t> result;
      for (const ReceivedEvent& reported : sink.reported[watcher]) {
        result.push_back(reported.revision);
        EXPECT_EQ(reported.value, std::to_string(reported.revision));
      }
      return result;
    };
    const auto range = [](std::int64_t from, std::int64_t to) {
      std::vector<std::int64_t> result;
      for (; from <= to; ++from) {
        result.push_back(from);
      }
      return result;
    };
    EXPECT_EQ(revisions(future), range(35, 40));
    EXPECT_EQ(revisions(live), compacts ? range(11, 11) : range(11, 40));
    EXPECT_EQ(revisions(whole), compacts ? range(2, 11) : range(2, 40));
    EXPECT_EQ(sink.compacted.contains(live), compacts);
    EXPECT_EQ(sink.compacted.contains(whole), compacts);
    EXPECT_FALSE(sink.compacted.contains(future));
  }
}

TEST(Watchers, WatchersGetExactlyTheMatchingEvents) {
  std::uint64_t reported = 0;
  std::uint64_t compacted = 0;
  std::uint64_t progress = 0;
  std::map<std::string, int> trace_points;
  for (std::uint64_t seed = 1; seed <= 30 && !HasFailure(); ++seed) {
    SCOPED_TRACE("seed " + std::to_string(seed));
    Model model(seed);
    model.run();
    reported += model.reported;
    compacted += model.compacted;
    progress += model.progress;
    for (const auto& [name, count] : model.traces().counts) {
      trace_points[name] += count;
    }
  }
  EXPECT_GT(reported, 10'000U);
  EXPECT_GT(compacted, 20U);
  EXPECT_GT(progress, 100U);
  for (const char* name : {"service.watcher_sink_full", "service.watcher_fetches", "service.watcher_caught_up"}) {
    EXPECT_GT(trace_points[name], 50) << name;
  }
}

}  // namespace
}  // namespace quorate::etcd
