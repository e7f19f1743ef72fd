#pragma once
// The environment of the store's tests. Its engine is a map that may return `pending` and lose its last batches. Its
// observer records all events. Requests are built with codec's encoders; transactions with TxnBuilder.

#include <algorithm>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <random>
#include <set>
#include <string>
#include <vector>

#include <gtest/gtest.h>

#include "codec/writer.h"
#include "etcd/store/range_scan.h"
#include "etcd/store/state_machine/store_impl.h"
#include "etcd/wire/request.h"
#include "simulator/fakes/files.h"

namespace quorate::etcd::store::test {

/// An ordered map that keeps its batches, so that a crash can leave any prefix of them.
class FakeRecords final : public env::RecordStore {
 public:
  std::uint64_t pending_percent = 0;
  std::mt19937_64 random{7};
  std::vector<env::RecordBatch> batches;
  std::uint64_t gets = 0;
  bool discards_writes = false;  ///< for tests that measure the store's memory

  env::Lookup get(ByteView key, Callback<> ready) override {
    EXPECT_TRUE(static_cast<bool>(ready));
    ++gets;
    const std::string name(key);
    if (pending_percent > 0 && fetched_.erase(name) == 0 && random() % 100 < pending_percent) {
      waiting_.emplace_back(name, ready);
      return {env::Lookup::State::pending, {}};
    }
    const auto found = data_.find(name);
    return found == data_.end() ? env::Lookup{} : env::Lookup{env::Lookup::State::value, found->second};
  }
  Result<std::optional<Buffer>> get_blocking(ByteView key) override {
    const auto found = data_.find(std::string(key));
    return found == data_.end() ? std::optional<Buffer>() : std::optional<Buffer>(found->second);
  }
  std::unique_ptr<env::RecordCursor> scan(ByteView from, ByteView to) override {
    return std::make_unique<Cursor>(data_, from, to);
  }
  void read_page_async(std::shared_ptr<env::RecordCursor> cursor, std::size_t max_bytes,
                       Callback<Result<env::RecordPage>> done) override {
    pages_.push_back({std::move(cursor), max_bytes, done});
  }
  void read_async(std::vector<Buffer> keys, Callback<Result<env::RecordValues>> done) override {
    if (pending_percent == 0) {
      env::RecordStore::read_async(std::move(keys), done);
    } else {
      reads_.emplace_back(std::move(keys), done);
    }
  }
  Status write(env::RecordBatch batch) override {
    if (discards_writes) {
      return {};
    }
    apply(batch);
    batches.push_back(std::move(batch));
    return {};
  }
  void flush(Callback<Status> done) override { done({}); }
  bool stalled() const override { return false; }
  std::uint64_t size_bytes() const override { return data_.size(); }

  /// Completes all fetches and pages in progress.
  void arrive() {
    for (PageRead& page : std::exchange(pages_, {})) {
      page.done(env::read_page(*page.cursor, page.max_bytes));
    }
    for (auto& [keys, done] : std::exchange(reads_, {})) {
      env::RecordStore::read_async(std::move(keys), done);
    }
    auto waiting = std::move(waiting_);
    waiting_.clear();
    for (auto& [key, ready] : waiting) {
      fetched_.insert(key);
      ready();
    }
  }
  /// Drops everything but the first `count` batches.
  void crash(std::size_t count) {
    data_.clear();
    fetched_.clear();
    waiting_.clear();
    pages_.clear();
    reads_.clear();
    batches.resize(count);
    for (const env::RecordBatch& batch : batches) {
      apply(batch);
    }
  }
  std::size_t record_count() const { return data_.size(); }

 private:
  struct PageRead {
    std::shared_ptr<env::RecordCursor> cursor;
    std::size_t max_bytes = 0;
    Callback<Result<env::RecordPage>> done;
  };
  using Data = std::map<std::string, Buffer>;
  class Cursor final : public env::RecordCursor {
   public:
    Cursor(const Data& data, ByteView from, ByteView to)
        : data_(data.lower_bound(std::string(from)), data.lower_bound(std::string(to))), at_(data_.begin()) {}
    bool valid() const override { return at_ != data_.end(); }
    ByteView key() const override { return at_->first; }
    ByteView value() const override { return at_->second.view(); }
    void next() override { ++at_; }
    Status status() const override { return {}; }

   private:
    Data data_;
    Data::const_iterator at_;
  };

  void apply(const env::RecordBatch& batch) {
    for (const auto& op : batch.ops) {
      const std::string key(op.key.view());
      switch (op.kind) {
        case env::RecordBatch::Op::Kind::put: data_[key] = op.value; break;
        case env::RecordBatch::Op::Kind::erase: data_.erase(key); break;
        case env::RecordBatch::Op::Kind::erase_range:
          data_.erase(data_.lower_bound(key), data_.lower_bound(std::string(op.value.view())));
          break;
        case env::RecordBatch::Op::Kind::move: QUORATE_UNREACHABLE("etcd moves no records");
      }
    }
  }

  Data data_;
  std::vector<PageRead> pages_;
  std::vector<std::pair<std::vector<Buffer>, Callback<Result<env::RecordValues>>>> reads_;
  std::set<std::string> fetched_;
  std::vector<std::pair<std::string, Callback<>>> waiting_;
};

/// An event with its bytes copied.
struct SeenEvent {
  Event::Type type{};
  std::string key;
  std::string value;
  std::int64_t create_revision = 0;
  std::int64_t mod_revision = 0;
  std::int64_t sub_revision = 0;
  std::int64_t version = 0;
  std::int64_t lease = 0;
  std::int64_t previous_revision = 0;
  std::int64_t previous_sub = 0;
  friend bool operator==(const SeenEvent&, const SeenEvent&) = default;
};

inline SeenEvent seen(const Event& event) {
  return {event.type,
          std::string(event.key.view()),
          std::string(event.value.view()),
          event.create_revision,
          event.mod_revision,
          event.sub_revision,
          event.version,
          event.lease,
          event.previous_revision,
          event.previous_sub};
}

class Observer final : public StoreObserver {
 public:
  bool wants = true;
  bool keeps_events = true;
  std::vector<SeenEvent> events;
  std::size_t largest_batch = 0;  ///< in one call
  std::optional<Reply> reply;
  int streamed_replies = 0;
  std::vector<std::int64_t> compactions;
  std::vector<std::int64_t> replaced;
  std::vector<std::int64_t> granted;
  std::vector<std::int64_t> revoked;
  std::vector<std::string> logged_out;  ///< for each change of users or roles; empty: nobody
  int version_changes = 0;

  bool wants_reply(const RequestOrigin&) const override { return wants; }
  void on_reply(const RequestOrigin& request, Reply response) override {
    EXPECT_EQ(request.number, 17U);
    streamed_replies += response.streamed_reply != nullptr ? 1 : 0;
    reply = std::move(response);
  }
  void on_events(std::int64_t revision, std::span<const Event> list) override {
    largest_batch = std::max(largest_batch, list.size());
    for (const Event& event : list) {
      EXPECT_EQ(event.mod_revision, revision);
      if (keeps_events) {
        events.push_back(seen(event));
      }
    }
  }
  void on_first_events(std::int64_t revision, std::span<const Event> list) override { on_events(revision, list); }
  void on_lease_granted(const LeaseInfo& lease) override { granted.push_back(lease.id); }
  void on_lease_revoked(std::int64_t lease) override { revoked.push_back(lease); }
  void on_compacted(std::int64_t revision) override { compactions.push_back(revision); }
  void on_versions_changed() override { ++version_changes; }
  void on_auth_changed(ByteView user) override { logged_out.emplace_back(user); }
  void on_replaced(std::int64_t revision) override { replaced.push_back(revision); }
};

/// One length-delimited protobuf field.
inline std::string field(std::uint32_t number, ByteView bytes) {
  codec::Writer out;
  out.varint(number << 3 | 2U);
  out.sized_bytes(bytes);
  return out.take();
}
inline std::string number_field(std::uint32_t number, std::int64_t value) {
  codec::Writer out;
  out.varint(number << 3);
  out.varint(static_cast<std::uint64_t>(value));
  return out.take();
}
inline std::string to_bytes(const Buffer& buffer) { return std::string(buffer.view()); }

/// Builds a TxnRequest.
struct TxnBuilder {
  std::string bytes;

  TxnBuilder& compare(std::int32_t target, std::int32_t result, ByteView key, std::int64_t operand,
                      ByteView range_end = {}) {
    constexpr std::uint32_t kOperand[] = {4, 5, 6, 7, 8};
    std::string compare =
        number_field(1, result) + number_field(2, target) + field(3, key) + number_field(kOperand[target], operand);
    if (!range_end.empty()) {
      compare += field(64, range_end);
    }
    bytes += field(1, compare);
    return *this;
  }
  TxnBuilder& compare_value(std::int32_t result, ByteView key, ByteView value) {
    bytes += field(1, number_field(1, result) + number_field(2, 3) + field(3, key) + field(7, value));
    return *this;
  }
  TxnBuilder& op(bool success, std::uint32_t kind, ByteView request) {
    bytes += field(success ? 2 : 3, field(kind, request));
    return *this;
  }
  TxnBuilder& put(bool success, const wire::PutRequest& request) {
    return op(success, 2, wire::encode_request(request).view());
  }
  TxnBuilder& range(bool success, const wire::RangeRequest& request) {
    return op(success, 1, wire::encode_request(request).view());
  }
  TxnBuilder& erase(bool success, const wire::DeleteRangeRequest& request) {
    return op(success, 3, wire::encode_request(request).view());
  }
  TxnBuilder& txn(bool success, const TxnBuilder& nested) { return op(success, 4, nested.bytes); }
};

/// A store, its engine and its observer; applies commands to completion.
class World {
 public:
  explicit World(StoreOptions limits = {}) : limits_(limits) { start(); }

  FakeRecords records;
  fakes::TestDisk disk;  ///< for the saved index
  std::optional<fakes::TestFiles> files;
  Observer observer;
  std::unique_ptr<Store> store;
  std::uint64_t readies = 0;
  std::uint64_t work = UINT64_MAX;  ///< the limit of one call of the store
  std::function<void()> between;    ///< called whenever a command pauses

  /// Starts a new store over the engine's current records.
  LogIndex start() {
    limits_.saved_index.files = &files.emplace(disk);
    store = make_store(GroupId(3), records, limits_, observer);
    const Result<LogIndex> applied = store->recover(group::kFirstGeneration);
    EXPECT_TRUE(applied.has_value()) << (applied ? "" : applied.error().text);
    return applied.value_or(LogIndex());
  }
  /// A slice of background work. True while more is left.
  bool step(std::size_t max_records) {
    files->complete_one();
    return store->compact_step(max_records);
  }
  static Buffer command(CommandKind kind, ByteView request, std::uint64_t decided = 0) {
    return group::encode_command(
        {.kind = std::to_underlying(kind), .request = {NodeId(5), Incarnation(2), 17}, .time = {}, .decided = decided},
        request);
  }
  /// Joins a chunked response into the reply's body.
  void join_chunks(Reply& reply) {
    if (const std::shared_ptr<group::StreamedReply> chunks = std::move(reply.streamed_reply)) {
      std::string body;
      for (Buffer chunk; body.size() < chunks->size_bytes(); body += chunk.view()) {
        until_done([&](Callback<> ready) { return chunks->read(chunk, ready) == group::WorkStatus::done; });
      }
      reply.body = Buffer::adopt(std::move(body));
    }
  }
  void apply_at(const EntryId& id, const Buffer& bytes) {
    observer.reply.reset();
    for (int i = 0; i < 100'000; ++i) {
      const std::uint64_t before = readies;
      group::Work allowed{work};
      const group::WorkStatus progress = store->apply(id, bytes, allowed, Callback<>::to<&World::on_ready>(this));
      if (progress == group::WorkStatus::done) {
        if (observer.reply) {
          join_chunks(*observer.reply);
        }
        return;
      }
      if (between) {
        between();
      }
      if (progress == group::WorkStatus::paused) {
        continue;
      }
      const std::uint64_t requested = readies;
      records.arrive();
      if (requested != before) {
        continue;  // a read between the parts has already fetched the record
      }
      ASSERT_EQ(readies, before + 1) << "one call for each attempt that waits";
    }
    FAIL() << "a command never finishes";
  }
  Reply run(CommandKind kind, ByteView request, std::uint64_t decided = 0) {
    apply_at({store->applied().next(), Term(4)}, command(kind, request, decided));
    return observer.reply.value_or(Reply{});
  }
  Reply put(ByteView key, ByteView value, std::int64_t lease = 0) {
    return run(CommandKind::put,
               wire::encode_request(wire::PutRequest{.key = key, .value = value, .lease = lease}).view());
  }
  Reply erase(ByteView key, ByteView end = {}) {
    return run(CommandKind::delete_range,
               wire::encode_request(wire::DeleteRangeRequest{.key = key, .range_end = end}).view());
  }
  Reply compact(std::int64_t revision) {
    return run(CommandKind::compact, wire::encode_request(wire::CompactionRequest{.revision = revision}).view());
  }
  /// `decided` is the TTL that the leader chose, or 0 for a leader from before version 1.
  Reply grant(std::int64_t id, std::int64_t ttl, std::uint64_t decided = 0) {
    return run(CommandKind::lease_grant, wire::encode_request(wire::LeaseGrantRequest{.ttl = ttl, .id = id}).view(),
               decided);
  }
  Reply revoke(std::int64_t id, Term expired_in = {}) {
    return run(CommandKind::lease_revoke, wire::encode_request(wire::LeaseRevokeRequest{.id = id}).view(),
               expired_in.value());
  }
  template <class Invoke>
  void until_done(Invoke invoke) {
    for (int i = 0; i < 100'000; ++i) {
      if (invoke(Callback<>::to<&World::on_ready>(this))) {
        return;
      }
      records.arrive();
    }
    FAIL() << "a read never finishes";
  }
  Reply range(const wire::RangeRequest& request) {
    Reply reply;
    const Buffer bytes = wire::encode_request(request);
    bool is_large = false;
    until_done([&](Callback<> ready) {
      const group::WorkStatus progress = store->range(bytes.view(), reply, ready);
      is_large = progress == group::WorkStatus::paused;
      return progress != group::WorkStatus::pending;
    });
    if (is_large) {
      reply.body = read_all(*store->scan(bytes));
    }
    return reply;
  }
  Reply read_txn(const std::string& request) {
    Reply reply;
    bool is_large = false;
    until_done([&](Callback<> ready) {
      const group::WorkStatus progress = store->read_txn(request, reply, ready);
      is_large = progress == group::WorkStatus::paused;
      return progress != group::WorkStatus::pending;
    });
    if (is_large) {
      const std::shared_ptr<IncrementalScan> scan = store->scan_txn(Buffer::copy_of(request));
      reply.body = read_all(*scan);
      reply.failure = scan->failure();
    }
    join_chunks(reply);
    return reply;
  }
  Buffer read_all(IncrementalScan& scan) {
    ++scans;
    until_done([&](Callback<> ready) {
      group::Work allowed{3};
      return scan.prepare(allowed, ready) == group::WorkStatus::done;
    });
    std::string body;
    while (body.size() < scan.size_bytes() && !::testing::Test::HasFailure()) {
      Buffer chunk;
      until_done([&](Callback<> ready) { return scan.read(chunk, ready) == group::WorkStatus::done; });
      EXPECT_FALSE(chunk.empty());
      body += chunk.view();
    }
    EXPECT_EQ(body.size(), scan.size_bytes());
    return Buffer::adopt(std::move(body));
  }
  std::uint64_t scans = 0;  ///< responses that took more than one step
  /// Begins a HashKV that must wait. step() continues it.
  void begin_hash_kv() {
    Reply reply;
    EXPECT_EQ(store->hash_kv(0, reply, Callback<>::to<&World::on_ready>(this)), group::WorkStatus::pending);
  }
  Reply hash_kv(std::int64_t revision) {
    Reply reply;
    until_done([&](Callback<> ready) {
      const bool done = store->hash_kv(revision, reply, ready) == group::WorkStatus::done;
      (void)store->compact_step(1);
      return done;
    });
    return reply;
  }
  /// Gives the engine everything up to `durable`.
  void collect(LogIndex durable) {
    for (bool is_all = false; !is_all;) {
      env::RecordBatch batch;
      is_all = store->collect(durable, batch) >= std::min(durable, store->applied());
      if (!batch.empty()) {
        ASSERT_TRUE(records.write(std::move(batch)).has_value());
      }
    }
  }
  void collect_all() { collect(store->applied()); }
  std::uint64_t state_hash() const {
    Hasher hasher;
    store->hash_into(hasher);
    return hasher.value();
  }

  void on_ready(std::uint64_t) { ++readies; }

 private:
  StoreOptions limits_;
};

}  // namespace quorate::etcd::store::test
