// Runs random commands against a naive model and compares replies, events, history and hashes. The engine delays every
// read, and memory keeps almost nothing. Crashes leave any prefix of the engine's batches.
#include <deque>
#include <functional>

#include <gtest/gtest.h>

#include "etcd/store/store_model_for_test.h"
#include "etcd/store/validate.h"

namespace quorate::etcd::store {
namespace {

using test::Model;
using test::ModelOp;
using test::ModelReply;
using test::ModelTxn;
using test::World;
using wire::CompareRequest;
using wire::RangeRequest;
using wire::RequestOp;

class Generator {
 public:
  explicit Generator(std::uint64_t seed) : random_(seed) {
    for (const char* key : {"a", "ab", "abc", "b", "ba", "c", "c1", "c2", "c3", "d", "foo", "fop", "z"}) {
      keys_.emplace_back(key);
    }
    keys_.push_back(std::string("a\0", 2));
    keys_.push_back(std::string("\0", 1));
    keys_.push_back("\xFF");
  }
  std::int64_t below(std::int64_t bound) {
    return static_cast<std::int64_t>(random_() % static_cast<std::uint64_t>(bound));
  }
  bool chance(int percent) { return below(100) < percent; }
  ByteView key() { return keys_[static_cast<std::size_t>(below(static_cast<std::int64_t>(keys_.size())))]; }
  ByteView range_end() {
    if (chance(45)) {
      return {};
    }
    return chance(15) ? ByteView(keys_[keys_.size() - 2]) : key();
  }
  ByteView value() {
    return chance(10) ? ByteView()
                      : ByteView(values_.emplace_back(static_cast<std::size_t>(1 + below(40)),
                                                      static_cast<char>('p' + below(4))));
  }
  std::int64_t lease() { return chance(70) ? 0 : below(5) - 1; }
  std::int64_t near(std::int64_t revision) {
    if (chance(40)) {
      return 0;
    }
    if (chance(10)) {
      return -1 - below(3);
    }
    return std::max<std::int64_t>(0, revision - 12) + below(14);
  }
  RangeRequest range(std::int64_t revision) {
    RangeRequest request{.key = key(), .range_end = range_end(), .revision = near(revision)};
    if (chance(40)) {
      request.limit = below(6) - 1;
    }
    if (chance(50)) {
      request.sort_order = static_cast<std::int32_t>(below(3));
      request.sort_target = static_cast<std::int32_t>(below(5));
    }
    request.keys_only = chance(15);
    request.count_only = chance(10);
    if (chance(20)) {
      request.min_mod_revision = near(revision);
      request.max_mod_revision = near(revision);
    }
    if (chance(20)) {
      request.min_create_revision = near(revision);
      request.max_create_revision = near(revision);
    }
    return request;
  }
  wire::PutRequest put() {
    wire::PutRequest request{.key = key(), .lease = lease(), .prev_kv = chance(30)};
    request.ignore_value = chance(10);
    request.ignore_lease = chance(10);
    if (request.ignore_lease) {
      request.lease = 0;
    }
    if (!request.ignore_value) {
      request.value = value();
    }
    return request;
  }
  wire::DeleteRangeRequest erase() { return {.key = key(), .range_end = range_end(), .prev_kv = chance(40)}; }
  CompareRequest compare(const Model& model) {
    CompareRequest request{
        .result = static_cast<std::int32_t>(below(4)), .target = static_cast<std::int32_t>(below(5)), .key = key()};
    if (request.target == CompareRequest::value) {
      request.operand_value = value();
      const auto known = model.now().find(std::string(request.key));
      if (known != model.now().end() && chance(70)) {
        request.operand_value = values_.emplace_back(known->second.value);
      }
    } else {
      request.range_end = range_end();
      request.operand = request.target == CompareRequest::mod || request.target == CompareRequest::create
                            ? near(model.revision)
                            : below(4) - 1;
    }
    return request;
  }
  ModelTxn txn(const Model& model, int depth = 0) {
    ModelTxn result;
    for (std::int64_t i = below(3); i > 0; --i) {
      result.compares.push_back(compare(model));
    }
    for (auto* branch : {&result.success, &result.failure}) {
      for (std::int64_t i = below(5); i > 0; --i) {
        ModelOp op;
        const std::int64_t choice = below(100);
        if (choice < 30) {
          op.kind = RequestOp::Kind::range;
          op.range = range(model.revision);
          op.range.revision = chance(80) ? 0 : op.range.revision;
        } else if (choice < 65) {
          op.kind = RequestOp::Kind::put;
          op.put = put();
        } else if (choice < 80) {
          op.kind = RequestOp::Kind::delete_range;
          op.erase = erase();
        } else if (depth < 3) {
          op.kind = RequestOp::Kind::txn;
          op.txn = std::make_shared<ModelTxn>(txn(model, depth + 1));
        } else {
          continue;
        }
        branch->push_back(std::move(op));
      }
    }
    return result;
  }

 private:
  std::mt19937_64 random_;
  std::vector<std::string> keys_;
  std::deque<std::string> values_;
};

/// The same commands in the model, in a store with everything in memory, and in one that must fetch records and
/// crashes.
class Trial {
 public:
  explicit Trial(std::uint64_t seed)
      : generate_(seed),
        poor_({.recent_bytes = 200,
               .cache_bytes = 64 * 40,
               .max_read_keys = static_cast<std::size_t>(1 + seed % 5),
               .max_read_bytes = 40 * (seed % 7),
               .max_events = static_cast<std::size_t>(1 + seed % 3),
               .saved_index = {.min_bytes = seed % 4 != 0 ? 200 : UINT64_MAX,
                               .max_appended_percent = 50 * (seed % 5),
                               .page_rows = static_cast<std::size_t>(2 + seed)},
               .max_unwritten_bytes = 150 * (seed % 5),
               .large_deletion_bytes = 20 * (seed % 3),
               .erasure = {.segment_revisions = static_cast<std::int64_t>(1 + seed % 4),
                           .min_range_records = static_cast<std::size_t>(1 + seed % 3),
                           .max_bytes = static_cast<std::size_t>(seed % 2 == 0 ? 300 : 30'000)}}) {
    poor_.records.pending_percent = 60;
    poor_.records.random.seed(seed);
  }
  void run(int commands) {
    for (int i = 0; i < commands && !::testing::Test::HasFailure(); ++i) {
      SCOPED_TRACE("command " + std::to_string(i));
      step();
      if (generate_.chance(30)) {
        read();
      }
      if (generate_.chance(20)) {
        tend();
      }
      if (generate_.chance(3)) {
        crash();
      }
    }
    compare_all();
  }

 private:
  void expect_same(const ModelReply& expected, const Reply& got, const char* who) {
    EXPECT_EQ(static_cast<int>(got.failure), static_cast<int>(expected.failure)) << who;
    EXPECT_EQ(got.revision, expected.revision) << who;
    EXPECT_EQ(test::to_bytes(got.body), expected.body) << who;
  }
  void command(CommandKind kind, const std::string& request, const ModelReply& expected) {
    const Buffer bytes = World::command(kind, request);
    const EntryId id{rich_.store->applied().next(), Term(4)};
    log_.push_back(bytes);
    // A reader between two parts of the command sees the state before it.
    const RangeRequest all{.key = ByteView("\0", 1), .range_end = ByteView("\0", 1)};
    const RangeRequest some = generate_.range(rich_.store->revision());
    const Buffer all_before = rich_.range(all).body;
    const Reply some_before = rich_.range(some);
    const std::vector<Buffer> leased_before = rich_.store->lease_keys(1);
    poor_.work = static_cast<std::uint64_t>(generate_.below(4));
    poor_.between = [&] {
      EXPECT_TRUE(poor_.store->is_applying());
      EXPECT_EQ(poor_.range(all).body, all_before);
      const Reply some_now = poor_.range(some);
      EXPECT_EQ(some_now.body, some_before.body);
      EXPECT_EQ(some_now.revision, some_before.revision);
      EXPECT_EQ(poor_.store->lease_keys(1), leased_before);
      poor_.collect(poor_.store->applied());
      poor_.step(1);
    };
    rich_.apply_at(id, bytes);
    ASSERT_TRUE(rich_.observer.reply.has_value());
    expect_same(expected, *rich_.observer.reply, "rich");
    poor_.apply_at(id, bytes);
    poor_.between = {};
    ASSERT_TRUE(poor_.observer.reply.has_value());
    expect_same(expected, *poor_.observer.reply, "poor");
    EXPECT_EQ(rich_.observer.events, model_.events);
    EXPECT_EQ(poor_.observer.events, model_.events);
    EXPECT_EQ(rich_.state_hash(), poor_.state_hash());
    EXPECT_EQ(rich_.store->key_count(), model_.now().size());
    rich_.observer.events.clear();
    poor_.observer.events.clear();
    model_.events.clear();
  }
  void step() {
    const std::int64_t choice = generate_.below(100);
    if (choice < 35) {
      const wire::PutRequest request = generate_.put();
      command(CommandKind::put, test::to_bytes(wire::encode_request(request)), model_.put(request));
    } else if (choice < 50) {
      const wire::DeleteRangeRequest request = generate_.erase();
      command(CommandKind::delete_range, test::to_bytes(wire::encode_request(request)), model_.erase(request));
    } else if (choice < 80) {
      const ModelTxn request = generate_.txn(model_);
      const std::string bytes = test::build(request).bytes;
      if (validate_txn(bytes, 128) == Failure::none) {
        command(CommandKind::txn, bytes, model_.txn(request));
      }
    } else if (choice < 88) {
      const wire::LeaseGrantRequest request{.ttl = generate_.below(5), .id = 1 + generate_.below(3)};
      command(CommandKind::lease_grant, test::to_bytes(wire::encode_request(request)),
              model_.grant(request.id, request.ttl));
    } else if (choice < 94) {
      const wire::LeaseRevokeRequest request{.id = 1 + generate_.below(3)};
      command(CommandKind::lease_revoke, test::to_bytes(wire::encode_request(request)), model_.revoke(request.id));
    } else {
      const wire::CompactionRequest request{.revision = generate_.near(model_.revision)};
      const ModelReply expected = model_.compact(request.revision);
      command(CommandKind::compact, test::to_bytes(wire::encode_request(request)), expected);
      if (expected.failure == Failure::none) {
        last_compaction_ = log_.size();
        poor_remembers_compaction_ = true;
      }
    }
  }
  void read() {
    const RangeRequest request = generate_.range(model_.revision);
    const ModelReply expected = model_.range(request);
    expect_same(expected, rich_.range(request), "rich");
    expect_same(expected, poor_.range(request), "poor");
    const std::int64_t at = generate_.near(model_.revision);
    expect_same(model_.hash_kv(at, true), rich_.hash_kv(at), "rich");
    expect_same(model_.hash_kv(at, poor_remembers_compaction_), poor_.hash_kv(at), "poor");
    if (model_.compacted > 0) {
      expect_same(model_.hash_kv(model_.compacted, true), rich_.hash_kv(model_.compacted), "rich");
    }
    read_history();
  }
  void read_history() {
    const std::int64_t from = std::max<std::int64_t>(0, model_.compacted) + generate_.below(8);
    const ByteView key = generate_.key();
    const ByteView end = generate_.range_end();
    for (World* world : {&rich_, &poor_}) {
      std::vector<test::SeenEvent> got;
      Revision next{from, 0};
      std::shared_ptr<RangeChanges> changes;
      world->until_done([&](Callback<> ready) {
        const HistoryPage page = world->store->history({.from = next,
                                                        .key = key,
                                                        .end = end,
                                                        .max_events = 3,
                                                        .changes = changes,
                                                        .max_listed = world == &rich_ ? 7U : 2U},
                                                       ready);
        changes = page.changes;
        if (page.pending) {
          EXPECT_TRUE(page.events.empty());
          next = {page.next_revision, page.next_sub};
          return false;
        }
        for (const Event& event : page.events) {
          got.push_back(test::seen(event));
        }
        next = {page.next_revision, page.next_sub};
        return next.main > world->store->revision();
      });
      EXPECT_EQ(got, model_.history(from, key, end));
    }
  }
  void tend() {
    poor_.collect(LogIndex(static_cast<std::uint64_t>(generate_.below(static_cast<std::int64_t>(log_.size()) + 2))));
    (void)rich_.store->compact_step(2);
    poor_.step(1);
  }
  void crash() {
    const std::size_t batches = poor_.records.batches.size();
    poor_.store.reset();
    poor_.records.crash(static_cast<std::size_t>(generate_.below(static_cast<std::int64_t>(batches) + 1)));
    const LogIndex applied = poor_.start();
    poor_remembers_compaction_ = applied.value() < last_compaction_;
    poor_.observer.wants = generate_.chance(50);
    for (std::uint64_t i = applied.value(); i < log_.size(); ++i) {
      poor_.apply_at({LogIndex(i + 1), Term(4)}, log_[i]);
      if (generate_.chance(10)) {
        poor_.collect_all();
        poor_.step(2);
      }
    }
    poor_.observer.wants = true;
    poor_.observer.events.clear();
    EXPECT_EQ(rich_.state_hash(), poor_.state_hash());
    EXPECT_EQ(poor_.store->compact_revision(), model_.compacted);
  }
  /// After all compaction is done, memory and engine must contain the same as the model.
  void compare_all() {
    for (World* world : {&rich_, &poor_}) {
      while (world->step(3)) {
        world->collect_all();
      }
      world->collect_all();
      EXPECT_EQ(world->records.record_count(), model_.records.size() + model_.leases.size() + 1);
      for (std::int64_t id = 1; id <= 3; ++id) {
        std::vector<std::string> keys;
        for (const Buffer& key : world->store->lease_keys(id)) {
          keys.emplace_back(key.view());
        }
        EXPECT_EQ(keys, model_.lease_keys(id));
      }
    }
  }

  Generator generate_;
  Model model_;
  World rich_;
  World poor_;
  std::vector<Buffer> log_;
  std::size_t last_compaction_ = 0;  ///< its index in the log
  bool poor_remembers_compaction_ = false;
};

class StoreModel : public ::testing::TestWithParam<std::uint64_t> {};

TEST_P(StoreModel, agrees_with_the_naive_store) {
  Trial trial(GetParam());
  trial.run(400);
}

INSTANTIATE_TEST_SUITE_P(seeds, StoreModel, ::testing::Range<std::uint64_t>(1, 25));

}  // namespace
}  // namespace quorate::etcd::store
