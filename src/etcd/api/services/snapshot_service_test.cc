// Maintenance.Snapshot: a whole file in chunks, as fast as the client reads. A snapshot that ends early frees
// everything.

#include "etcd/api/services/snapshot_service.h"

#include <deque>
#include <map>

#include "etcd/api/server/api_fixture_for_test.h"
#include "etcd/store/records/record.h"

namespace quorate::etcd {
namespace {

constexpr std::string_view kPath = "/etcdserverpb.Maintenance/Snapshot";
constexpr group::RecordSpace kSpace{GroupId(1), Generation(1)};

using Records = std::map<std::string, std::string>;

class MapCursor final : public env::RecordCursor {
 public:
  MapCursor(const Records& records, const Status& end) : at_(records.begin()), end_(records.end()), ends_with_(end) {}
  bool valid() const override { return at_ != end_; }
  ByteView key() const override { return at_->first; }
  ByteView value() const override { return at_->second; }
  void next() override { ++at_; }
  Status status() const override { return at_ == end_ ? ends_with_ : Status(); }

 private:
  Records::const_iterator at_;
  Records::const_iterator end_;
  const Status& ends_with_;
};

/// An engine that reads a page when the test says so.
class PageStore final : public env::RecordStore {
 public:
  struct Read {
    std::shared_ptr<env::RecordCursor> cursor;
    std::size_t max_bytes = 0;
    Callback<Result<env::RecordPage>> done;
  };
  void read_page_async(std::shared_ptr<env::RecordCursor> cursor, std::size_t max_bytes,
                       Callback<Result<env::RecordPage>> done) override {
    reads.push_back({std::move(cursor), max_bytes, done});
  }
  bool read_one() {
    if (reads.empty()) {
      return false;
    }
    Read read = std::move(reads.front());
    reads.pop_front();
    read.done(env::read_page(*read.cursor, read.max_bytes));
    return true;
  }
  env::Lookup get(ByteView, Callback<>) override { return {}; }
  Result<std::optional<Buffer>> get_blocking(ByteView) override { return std::optional<Buffer>(); }
  std::unique_ptr<env::RecordCursor> scan(ByteView, ByteView) override { return nullptr; }
  Status write(env::RecordBatch) override { return {}; }
  void flush(Callback<Status>) override {}
  bool stalled() const override { return false; }
  std::uint64_t size_bytes() const override { return 0; }

  std::deque<Read> reads;
};

class SnapshotServiceTest : public ApiTest {
 protected:
  SnapshotServiceTest() {
    const store::RecordKeys keys(kSpace);
    records.emplace(keys.meta().view(), store::encode_meta({LogIndex(40), 3001, -1}).view());
    for (std::int64_t revision = 2; revision <= 3001; ++revision) {
      const std::string key = "key" + std::to_string(revision);
      store::NewRecord record = store::NewRecord::make(
          keys.revision({revision, 0}), {.key = key, .mod_revision = revision, .value = std::string(1000, 'v')}, false);
      record.mark_last();
      const ByteView block = record.buffer().view();
      records.emplace(block.substr(0, store::kRevisionKeyBytes), block.substr(store::kRevisionKeyBytes));
      service.fake_store.stored_revisions_now += {.records = 1, .bytes = block.size()};
    }
  }
  std::int32_t begin() { return unary(kPath, pb::SnapshotRequest()); }
  void pin(std::size_t index = 0) {
    service.pins.at(index)({.index = LogIndex(40),
                            .first = std::make_shared<MapCursor>(records, end),
                            .second = std::make_shared<MapCursor>(records, end),
                            .store = &store});
  }
  /// Reads pages until no more are requested.
  void read_all() {
    while (store.read_one()) {
      run();
    }
  }

  Records records;
  Status end;
  PageStore store;
};

TEST_F(SnapshotServiceTest, WaitsForTheMemberToCatchUpUnlessThereIsNoLeader) {
  service.catch_up = service::Outcome::catching_up;
  const auto refused = begin();
  begin();
  EXPECT_TRUE(service.pins.empty());
  respond(0, {.outcome = service::Outcome::catching_up});
  EXPECT_EQ(response(refused).status(), "14");
  service.catch_up = service::Outcome::ok;
  respond(1, {});
  EXPECT_EQ(service.pins.size(), 1U);
  service.catch_up = service::Outcome::waits_for_leader;
  begin();
  respond(2, {.outcome = service::Outcome::waits_for_leader});
  EXPECT_EQ(service.pins.size(), 2U) << "what a survivor has can be saved";
}

TEST_F(SnapshotServiceTest, SendsAWholeFileInPieces) {
  const auto stream = begin();
  pin();
  read_all();
  EXPECT_EQ(response(stream).status(), "0");
  std::string file;
  std::vector<std::uint64_t> remaining;
  for (std::size_t i = 0; i < response(stream).messages.size(); ++i) {
    const auto chunk = message<pb::SnapshotResponse>(stream, i);
    EXPECT_FALSE(chunk.has_header());
    EXPECT_EQ(chunk.version(), "3.7.0");
    EXPECT_LE(chunk.blob().size(), 32U << 10);
    file += chunk.blob();
    remaining.push_back(chunk.remaining_bytes());
  }
  ASSERT_GT(remaining.size(), 90U);
  const std::size_t database_bytes = file.size() - codec::kSha256Bytes;
  EXPECT_EQ(file.size() % 512, codec::kSha256Bytes);
  EXPECT_EQ(remaining.front(), database_bytes - (32U << 10));
  EXPECT_EQ(remaining[remaining.size() - 2], 0U);
  EXPECT_EQ(remaining.back(), 0U);
  codec::Sha256 sum;
  sum.add(ByteView(file).substr(0, database_bytes));
  EXPECT_EQ(file.substr(database_bytes), sum.finish());
}

TEST_F(SnapshotServiceTest, ReadsNoFasterThanTheClient) {
  const auto stream = begin();
  pin();
  while (store.reads.front().max_bytes == 1) {  // the file is being measured
    store.read_one();
  }
  wire->output.holds_back = true;
  std::size_t pages = 0;
  for (; store.read_one(); ++pages) {
    run();
  }
  EXPECT_LE(pages * SnapshotService::kPageBytes,
            SnapshotService::kMaxUnsentBytes + rpc::ServerLimits().stream_window_bytes + SnapshotService::kPageBytes);
  EXPECT_TRUE(store.reads.empty());
  EXPECT_FALSE(response(stream).is_closed);
  wire->output.holds_back = false;
  run();
  EXPECT_FALSE(store.reads.empty());
  read_all();
  EXPECT_EQ(response(stream).status(), "0");
}

TEST_F(SnapshotServiceTest, EndsTheCallOfAClientThatReadsNothingForTenMinutes) {
  const auto stream = begin();
  pin();
  wire->client.reads_data = false;
  read_all();
  time.pass(SnapshotService::kStallTimeout);
  run();
  EXPECT_TRUE(store.reads.empty());
  wire->client.reads_data = true;
  EXPECT_EQ(time.timers.size(), 0U);
  const auto next = begin();
  EXPECT_NE(next, stream);
  EXPECT_EQ(service.pins.size(), 2U);
}

TEST_F(SnapshotServiceTest, ForgetsADisconnectedClient) {
  for (const bool is_pinned : {false, true}) {
    service.pins.clear();
    const auto stream = begin();
    if (is_pinned) {
      pin();
      EXPECT_EQ(store.reads.size(), 1U);
    }
    wire->client.reset(stream);
    run();
    if (!is_pinned) {
      pin();
      EXPECT_TRUE(store.reads.empty());
    } else {
      const std::weak_ptr<env::RecordCursor> file = store.reads.front().cursor;
      read_all();
      EXPECT_TRUE(file.expired()) << "nobody holds the view";
    }
  }
}

TEST_F(SnapshotServiceTest, RefusesAFifthSnapshotAtATime) {
  std::vector<std::int32_t> streams;
  for (int i = 0; i < 5; ++i) {
    streams.push_back(begin());
  }
  EXPECT_EQ(response(streams[4]).status(), "8");
  EXPECT_EQ(service.pins.size(), 4U);
  wire->client.reset(streams[0]);
  run();
  EXPECT_EQ(response(begin()).status(), "");
}

TEST_F(SnapshotServiceTest, SaysThatTheStoreIsDamaged) {
  end = fail(ErrorCode::corrupt, "block 7 is damaged");
  const auto stream = begin();
  pin();
  read_all();
  EXPECT_EQ(response(stream).status(), "15");
  EXPECT_EQ(response(stream).text(), "quorate: this node cannot create a snapshot of its data: block 7 is damaged");
  const auto last = message<pb::SnapshotResponse>(stream, response(stream).messages.size() - 1);
  EXPECT_GT(last.remaining_bytes(), 0U) << "the file has no end, and so no checksum";
}

TEST_F(SnapshotServiceTest, EndsWhenTheNodeStops) {
  const auto stream = begin();
  pin();
  store.read_one();
  api.shut_down();
  run();
  EXPECT_EQ(response(stream).status(), "14");
  read_all();
}

}  // namespace
}  // namespace quorate::etcd
