// Cases that the model test does not reach: refusals, members, limits, dumps, checksums and the keys for a split.

#include "ranges/store/range_state_machine.h"

#include <array>
#include <deque>
#include <string>

#include <gtest/gtest.h>

#include "ranges/store/descriptor_fields.h"
#include "ranges/store/world_for_test.h"

namespace quorate::ranges {
namespace {

constexpr RangeId kLeft(1);
constexpr RangeId kRight(2);

Put put_of(ByteView key, ByteView value, std::uint64_t ttl_s = 0) {
  return {{{bytes_of(key), bytes_of(value), ttl_s}}};
}

std::size_t stored_pairs(RangeWorld& world, RangeId range) {
  std::size_t count = 0;
  for (const auto at = world.state_machine(range).records().scan({}, {}, {}); at->valid(); at->next()) {
    ++count;
  }
  return count;
}

/// Keys from "m" on are in the right range.
Merge split_in_two(RangeWorld& world) {
  world.apply(kLeft, Split{{bytes_of("m")}, kRight});
  world.collect(kLeft);
  return {kLeft, 2, kRight, 2, "m", ""};
}

TEST(RangeRequest, HasTheDocumentedBytesAndSkipsUnknownFields) {
  const std::string bytes("\x08\x07\x10\x03\x6a\x0a\x0a\x08\x0a\x01k\x12\x01v\x18\x09");
  EXPECT_EQ(encode_request({RangeId(7), 3, put_of("k", "v", 9)}).view(), bytes);
  EXPECT_EQ(encode_request(decode_request(bytes_of(bytes + "\x18\x01")).value()).view(), bytes);
  for (std::size_t size = 0; size < bytes.size(); ++size) {
    EXPECT_FALSE(decode_request(bytes_of(bytes.substr(0, size))).has_value()) << size;
  }
}

TEST(RangeDescriptor, HasAtLeastOneKey) {
  const auto decodes = [](const Descriptor& range) {
    const std::string bytes = codec::encode_message(range, kDescriptorFields);
    return codec::decode_message<Descriptor>(bytes, kDescriptorFields).has_value();
  };
  EXPECT_TRUE(decodes({.id = kLeft, .start = "m", .end = "n"}));
  EXPECT_FALSE(decodes({.id = kLeft, .start = "m", .end = "m"}));
}

TEST(RangeStateMachine, ARefusedCommandChangesNothing) {
  RangeWorld world(1);
  const Merge merge = split_in_two(world);
  const std::uint64_t before = world.replicas.at(kLeft).hashes.rbegin()->second;
  EXPECT_EQ(world.apply_bytes(kLeft, "\xff\xff").code, ReplyCode::invalid);
  EXPECT_EQ(world.apply(kLeft, put_of(std::string(kMaxKeyBytes + 1, 'a'), "v")).code, ReplyCode::invalid);
  EXPECT_EQ(world.apply(kLeft, put_of("a", std::string(kMaxWriteBytes, 'v'))).code, ReplyCode::invalid);
  EXPECT_EQ(world.apply(kLeft, Get{{bytes_of("a")}}).code, ReplyCode::invalid);
  EXPECT_EQ(world.apply(kLeft, Put{{{bytes_of("a")}, {bytes_of("m")}}}).next.view(), "m");
  EXPECT_EQ(world.apply(kLeft, EraseRange{bytes_of("a"), bytes_of("n")}).code, ReplyCode::key_not_in_range);
  EXPECT_EQ(world.apply(kLeft, Reserve{{kLeft, 2, kRight, 2, "n", ""}}).code, ReplyCode::mismatch);
  EXPECT_EQ(world.apply(kLeft, Reserve{{kLeft, 2, RangeId(), 2, "m", ""}}).code, ReplyCode::invalid);
  EXPECT_EQ(world.apply(kRight, Seal{{kLeft, 2, kRight, 2, "n", ""}, 100}).code, ReplyCode::mismatch);
  EXPECT_EQ(world.apply(kLeft, Absorb{merge, bytes_of("m")}).code, ReplyCode::mismatch);
  EXPECT_EQ(world.read(kRight, Export{bytes_of("m")}).code, ReplyCode::mismatch);
  EXPECT_EQ(world.replicas.at(kLeft).hashes.rbegin()->second, before);
}

TEST(RangeStateMachine, SplitsOnlyWithSteadyMembersAndPassesThemOn) {
  RangeWorld world(1);
  const std::array members = {NodeId(1), NodeId(2)};
  const auto configure = [&](std::size_t voters) {
    world.replicas.at(kLeft).log.emplace_back();
    world.state_machine(kLeft).configure(
        world.state_machine(kLeft).applied().next(),
        {members, std::span(members).first(voters), std::span(members).subspan(voters), false, {}});
  };
  const Split split{{bytes_of("m"), bytes_of("t")}, kRight, true};
  configure(1);
  EXPECT_EQ(world.apply(kLeft, split).code, ReplyCode::busy);
  configure(2);
  const Reply reply = world.apply(kLeft, split);
  EXPECT_TRUE(world.state_machine(kLeft).has_pending_child_for("x"));
  world.collect(kLeft);
  EXPECT_FALSE(world.state_machine(kLeft).has_pending_child_for("x"));

  const Descriptor child{kRight, "m", "t", 3, {NodeId(1), NodeId(2)}, {}, false, LogIndex(1), true};
  EXPECT_EQ(reply.ranges.at(1), child);
  EXPECT_EQ(world.state_machine(kRight).state().descriptor, child);
  EXPECT_EQ(world.state_machine(kLeft).state().descriptor.members_index, LogIndex(4));
  EXPECT_FALSE(world.state_machine(kRight).is_descriptor_saved());
  world.state_machine(kRight).on_saved(LogIndex(1));
  EXPECT_TRUE(world.state_machine(kRight).is_descriptor_saved());
}

TEST(RangeStateMachine, ErasesThePairsOfAChildThatExistsAlready) {
  RangeWorld world(1);
  world.apply(kLeft, Put{{{bytes_of("a")}, {bytes_of("x")}}});
  world.has_children_already = true;
  split_in_two(world);
  EXPECT_EQ(stored_pairs(world, kLeft), 1U);
  EXPECT_EQ(world.store->groups(), std::vector{group_of(kLeft)});
}

TEST(RangeStateMachine, AReleaseErasesWhatWasAbsorbed) {
  RangeWorld world(1, 1);
  world.apply(kLeft, Put{{{bytes_of("a")}, {bytes_of("x")}, {bytes_of("y")}}});
  const Merge merge = split_in_two(world);
  world.apply(kLeft, Reserve{merge});
  world.apply(kRight, Seal{merge, 100});
  const Reply page = world.read(kRight, Export{bytes_of("m")});
  EXPECT_EQ(world.apply(kLeft, Absorb{merge, bytes_of("m"), page.records, bytes_of("x")}).code, ReplyCode::invalid);
  world.apply(kLeft, Absorb{merge, bytes_of("m"), page.records, page.next});
  world.collect(kLeft);
  EXPECT_EQ(stored_pairs(world, kLeft), 2U);
  world.apply(kLeft, Release{merge});
  EXPECT_EQ(stored_pairs(world, kLeft), 1U);
}

TEST(RangeStateMachine, AbsorbsNoKeyOutsideTheSource) {
  RangeWorld world(1);
  world.apply(kLeft, put_of("x", "v"));
  Merge merge = split_in_two(world);
  world.apply(kRight, Seal{merge, 100});
  const Reply page = world.read(kRight, Export{bytes_of("m")});
  merge.source_end = "t";
  world.apply(kLeft, Reserve{merge});
  EXPECT_EQ(world.apply(kLeft, Absorb{merge, bytes_of("m"), page.records}).code, ReplyCode::invalid);
}

TEST(RangeStateMachine, RefusesASnapshotWithAnUnknownKindOfDescriptor) {
  RangeWorld world(1);
  RangeStateMachine& range = world.state_machine(kLeft);
  range.begin_restore(Generation(2));
  EXPECT_EQ(range.restore("\x01-more", "").error().code, ErrorCode::newer_format);
}

TEST(RangeStateMachine, AReplacementGetsThePairsOfItsIntervalButNoSeal) {
  RangeWorld world(1);
  world.apply(kLeft, Put{{{bytes_of("a")}, {bytes_of("x")}, {bytes_of("y")}}});
  world.apply(kRight, Seal{split_in_two(world), 100});
  world.collect(kRight);
  env::RecordBatch batch;
  const RangeStateMachine::Inheritance pairs{world.state_machine(kRight).records().space(),
                                             world.state_machine(kRight).state()};
  RangeStateMachine::bootstrap({.id = RangeId(3), .start = "y", .version = 9}, &pairs, batch);
  world.write(std::move(batch));
  world.open(RangeId(3));
  EXPECT_EQ(stored_pairs(world, RangeId(3)), 1U);
  EXPECT_FALSE(world.state_machine(RangeId(3)).state().is_sealed());
}

TEST(RangeStateMachine, CollectsManyEntriesInSeveralCalls) {
  constexpr std::size_t kBatchBytesOfASmallStore = 256U << 10;
  RangeWorld world(1);
  for (const ByteView key : {"a", "a", "a"}) {
    world.apply(kLeft, put_of(key, std::string(kBatchBytesOfASmallStore / 2, 'v')));
  }
  env::RecordBatch batch;
  EXPECT_EQ(world.state_machine(kLeft).collect(LogIndex(4), batch), LogIndex(3));
  EXPECT_EQ(world.state_machine(kLeft).collect(LogIndex(4), batch), LogIndex(4));
  EXPECT_LT(sizeof(RangeStateMachine), 1024U) << "a node has thousands of idle ones";
}

/// One state machine that the test drives step by step. It is uninitialized until bootstrap().
class LoneRange : public testing::Test, protected RangeObserver, protected RangeWatcher {
 protected:
  using Kind = records::Kind;
  using enum group::WorkStatus;
  static constexpr RangeId kTransactional = ids_of(KeySpaceKind::transactional).first;

  LoneRange() {
    EXPECT_TRUE(store_.open());
    open(kLeft);
  }
  void open(RangeId id) {
    range_.emplace(id, store_, static_cast<RangeObserver&>(*this));
    range_->watch(*this);
    EXPECT_TRUE(range_->recover(group::kFirstGeneration));
  }
  void bootstrap(RangeId id = kLeft, const RangeStateMachine::Inheritance* pairs = nullptr) {
    env::RecordBatch batch;
    RangeStateMachine::bootstrap({.id = id, .version = 1, .voters = members_}, pairs, batch);
    EXPECT_TRUE(store_.write(std::move(batch)));
    open(id);
    events_.clear();
  }
  Buffer command(Operation operation, std::uint8_t kind = kRequestCommand) const {
    return group::encode_command({kind}, encode_request({range_->range(), 1, std::move(operation)}).view());
  }
  group::WorkStatus apply(const Buffer& entry, std::uint64_t units = 100) {
    group::Work work{units};
    range_->look_ahead(entry);
    return range_->apply({range_->applied().next(), Term(1)}, entry, work, Callback<>::to<&LoneRange::on_ready>(this));
  }
  void configure() { range_->configure(range_->applied().next(), {members_, members_, {}, false, {}}); }
  /// Returns the number of changes to the record store.
  std::size_t collect(std::uint64_t durable) {
    env::RecordBatch batch;
    EXPECT_EQ(range_->collect(LogIndex(durable), batch), LogIndex(durable));
    const std::size_t changes = batch.ops.size();
    EXPECT_TRUE(store_.write(std::move(batch)));
    return changes;
  }
  static Buffer descriptor_record(RangeId id) {
    RangeState state;
    state.descriptor = {.id = id, .version = 1};
    return records::encode_descriptor_record(state);
  }
  static std::string key_of(Kind kind, const std::string& rest = "") { return static_cast<char>(kind) + rest; }

  void on_ready(std::uint64_t) {}
  void on_command_applied(const group::RequestOrigin&, Reply reply) override { reply_ = std::move(reply); }
  void on_changed() override { events_ += "changed "; }
  bool on_split_child(const Descriptor&, LogIndex) override { return false; }
  bool may_split(const Split&, Callback<>) override { return may_split_; }
  void on_command_applied(const RangeStateMachine&, WallTime, const Request&, const Reply&) override {
    events_ += "applied ";
  }
  void on_configured(const RangeStateMachine&) override { events_ += "configured "; }
  void on_recovered(const RangeStateMachine&) override { events_ += "recovered "; }

  const std::vector<NodeId> members_{NodeId(1)};
  fakes::TestLoop loop_;
  fakes::TestEntropy entropy_{1};
  env::MemoryRecords memory_;
  env::MemoryRecordStore engine_{memory_, loop_, loop_, entropy_};
  env::RemappingStore store_{engine_};
  std::optional<RangeStateMachine> range_;
  Reply reply_;
  std::string events_;
  bool may_split_ = false;
};

TEST_F(LoneRange, AnUninitializedReplicaWritesNothing) {
  configure();
  EXPECT_EQ(collect(1), 0U);
  range_->on_saved(LogIndex(1));
  EXPECT_FALSE(range_->is_descriptor_saved());
  EXPECT_EQ(events_, "recovered ");
}

TEST_F(LoneRange, OnlyANewDescriptorIsReportedAndAwaitsAFlush) {
  bootstrap();
  range_->on_saved(LogIndex(1));
  apply(command(put_of("k", "v")));
  EXPECT_TRUE(range_->is_descriptor_saved());
  configure();
  EXPECT_FALSE(range_->is_descriptor_saved());
  EXPECT_EQ(events_, "applied configured changed ");
}

TEST_F(LoneRange, OnlyDurableEntriesAreCollected) {
  bootstrap();
  apply(command(put_of("a", "v")));
  apply(command(put_of("b", "v")));
  range_->skip(LogIndex(4));
  EXPECT_EQ(collect(1), 0U);
  EXPECT_EQ(collect(2), 2U) << "a pair, and the index";
  EXPECT_EQ(collect(4), 2U);
}

TEST_F(LoneRange, SkipsMalformedCommands) {
  bootstrap(kTransactional);
  EXPECT_EQ(apply(command(mvcc::EraseRange{}).slice(0, 1)), done);
  EXPECT_EQ(apply(group::encode_command({}, "\xff")), done);
  EXPECT_EQ(apply(command(mvcc::EraseRange{}, kRequestCommand + 1)), done);
  EXPECT_EQ(reply_.code, ReplyCode::invalid);
  EXPECT_EQ(range_->applied(), LogIndex(4));
  EXPECT_EQ(events_, "");
}

TEST_F(LoneRange, ASplitWaitsUntilTheNodeCanCreateItsChildren) {
  bootstrap();
  const Buffer split = command(Split{{bytes_of("m")}, kRight});
  EXPECT_EQ(apply(split), pending);
  may_split_ = true;
  EXPECT_EQ(apply(split), done);
  EXPECT_EQ(range_->state().descriptor.end, "m");
}

TEST_F(LoneRange, ACommandThatReadsPausesOnlyIfItHasMoreToReadAndNoBudget) {
  const std::vector keys{bytes_of("a"), bytes_of("b")};
  Measured expiry;
  expiry.expired = keys;
  const std::pair<RangeId, Operation> rows[] = {{kLeft, expiry}, {kTransactional, mvcc::Commit{keys, 5, 6}}};
  for (const auto& [id, operation] : rows) {
    bootstrap(id);
    EXPECT_EQ(apply(command(operation)), done);
    EXPECT_EQ(apply(command(operation), 1), paused);
    EXPECT_EQ(apply(command(operation), 1), done);
  }
}

TEST_F(LoneRange, ACommandWaitsForTheRecordsThatDecideIt) {
  const Buffer key = bytes_of("k");
  const Buffer value = bytes_of("longer than an expiry time");
  const struct {
    RangeId id;
    Operation first, second;
  } rows[] = {
      {kLeft, Put{{{key, value}}}, CompareAndSwap{{key, key}, value}},
      {kTransactional, mvcc::Prewrite{.mutations = {{.key = key, .value = value}}, .primary = key, .start_ts = 5},
       mvcc::Commit{{key}, 5, 6}},
  };
  for (const auto& row : rows) {
    engine_.behaviour = {};
    bootstrap(row.id);
    apply(command(row.first));
    collect(2);
    open(row.id);
    engine_.behaviour = {.pending_per_million = 1'000'000, .lookup_delay = std::chrono::milliseconds(1)};
    EXPECT_EQ(apply(command(row.second)), pending);
    for (int attempt = 0; attempt < 9 && range_->is_applying(); ++attempt) {
      loop_.pass(std::chrono::milliseconds(2));
      apply(command(row.second));
    }
    EXPECT_EQ(range_->applied(), LogIndex(3));
    EXPECT_EQ(reply_.code, ReplyCode::done);
  }
}

TEST_F(LoneRange, InheritedLocksMayHaveAnyTimestamp) {
  for (const std::uint64_t locks : {0U, 1U}) {
    RangeStateMachine::Inheritance pairs{group::RecordSpace{group_of(kTransactional), Generation(1 + locks)}.first(),
                                         {}};
    pairs.estimates.gc_state.locks = locks;
    bootstrap(RangeId(kTransactional.value() + 1 + locks), &pairs);
    EXPECT_EQ(range_->state().gc_state.newest_lock == mvcc::kLatest, locks != 0);
  }
}

TEST_F(LoneRange, DoesNotStartWithAPartOfItsState) {
  for (const Kind missing : {Kind::descriptor, Kind::applied}) {
    bootstrap();
    env::RecordBatch batch;
    batch.erase(Buffer::adopt(records::key_of(range_->records().space(), missing)));
    EXPECT_TRUE(store_.write(std::move(batch)));
    EXPECT_FALSE(range_->recover(group::kFirstGeneration));
  }
}

TEST_F(LoneRange, AcceptsOnlyACompleteAndReadableSnapshotOfItself) {
  using Record = std::pair<std::string, Buffer>;
  const Record descriptor{key_of(Kind::descriptor), descriptor_record(kLeft)};
  const Record applied{key_of(Kind::applied), records::encode_applied({LogIndex(7)})};
  const struct {
    const char* description;
    std::vector<Record> snapshot;
    bool is_accepted = false;
  } rows[] = {
      {"a pair", {descriptor, applied, {key_of(Kind::pair, "k"), bytes_of("\x01v")}}, true},
      {"an optional record", {descriptor, applied, {key_of(Kind::first_optional), {}}}, true},
      {"a malformed pair", {descriptor, applied, {key_of(Kind::pair, "k"), {}}}},
      {"a lock in a raw range", {descriptor, applied, {key_of(Kind::lock, "k"), bytes_of("\x01v")}}},
      {"another range", {{descriptor.first, descriptor_record(kRight)}, applied}},
      {"no descriptor", {applied}},
      {"no index", {descriptor}},
  };
  for (const auto& row : rows) {
    range_->begin_restore(Generation(2));
    const auto restore = [this](const Record& one) {
      return range_->restore(one.first, one.second.view()).has_value();
    };
    EXPECT_EQ(std::ranges::all_of(row.snapshot, restore) && range_->finish_restore(), row.is_accepted)
        << row.description;
  }
}

TEST_F(LoneRange, ReplicasAreComparedOnlyByTheirKeys) {
  const auto view = std::make_shared<group::StateView>();
  range_->open_view(view);
  ByteView value;
  EXPECT_EQ(view->name_of(key_of(Kind::pair, "k"), value), "key k");
  EXPECT_EQ(view->name_of(key_of(Kind::applied), value), "");
}

TEST(RangeReader, RefusesKeysThatTheRangeHasGivenAway) {
  RangeWorld world(1);
  split_in_two(world);
  EXPECT_EQ(world.read(kLeft, Get{{bytes_of("x")}}).code, ReplyCode::key_not_in_range);
  EXPECT_EQ(world.read(kLeft, Scan{.to = bytes_of("x"), .limit = 1, .is_backward = true}).code,
            ReplyCode::key_not_in_range);
  EXPECT_EQ(world.read(kLeft, Scan{.to = bytes_of("m"), .limit = 1, .is_backward = true}).code, ReplyCode::done);
  EXPECT_EQ(world.state_machine(kLeft).state().refusal_of({kLeft, 1, Scan{}}).value().code,
            ReplyCode::version_mismatch);
}

TEST(RangeReader, ADumpShowsOneMomentAndGivesNoPageTwice) {
  RangeWorld world(1, 1);
  world.apply(kLeft, Put{{{bytes_of("a")}, {bytes_of("x"), bytes_of("old")}, {bytes_of("y")}}});
  const Reply first = world.read(kLeft, Dump{});
  world.apply(kLeft, put_of("x", "new"));
  split_in_two(world);
  const Reply second = world.read(kLeft, Dump{.view = first.view});
  EXPECT_EQ(second.pairs.at(0).value.view(), "old");
  EXPECT_EQ(second.ranges.at(0).version, 1U);
  EXPECT_EQ(world.read(kLeft, Dump{.view = first.view}).code, ReplyCode::mismatch);
  world.loop.pass(std::chrono::seconds(31));
  EXPECT_EQ(world.read(kLeft, Dump{.view = second.view}).code, ReplyCode::mismatch);
}

TEST(RangeReader, ComputesChecksumsAndLimitsReplies) {
  RangeWorld world(1);
  world.apply(kLeft, put_of("1234", "56789"));
  EXPECT_EQ(world.read(kLeft, Checksum{}).checksum.crc, 0x995DC9BBDF1939FAULL);  // the check value of CRC-64/XZ
  world.apply(kLeft, put_of("big", std::string(1U << 20, 'v')));
  EXPECT_EQ(world.read(kLeft, Get{std::vector(15, bytes_of("big"))}).pairs.size(), 15U);
  EXPECT_TRUE(world.read(kLeft, Get{std::vector(17, bytes_of("big"))}).needs_slices);
}

TEST(RangeReader, TheLoopReadsABoundedAmountInOneIteration) {
  RangeWorld world(1);
  world.apply(kLeft, put_of("key", std::string(50'000, 'v')));
  std::deque<std::optional<Reply>> replies;
  const auto count_inline = [&] {
    std::size_t count = 0;
    for (int i = 0; i < 400; ++i) {
      world.reader->read(world.state_machine(kLeft), world.request(kLeft, Get{{bytes_of("key")}}),
                         world.store_in<Reply&&>(replies.emplace_back()));
      count += replies.back().has_value() ? 1U : 0U;
    }
    for (std::optional<Reply>& reply : replies) {
      EXPECT_EQ(world.wait_for(reply).pairs.size(), 1U);
    }
    replies.clear();
    return count;
  };
  for (int iteration = 0; iteration < 2; ++iteration) {
    const std::size_t count = count_inline();
    EXPECT_GT(count, 10U);
    EXPECT_LT(count, 100U);
  }
}

TEST(RangeReader, MeasuresEvenPartsAndABoundedNumberOfExpiredKeys) {
  RangeWorld world(1);
  Put put;
  for (int key = 10'000; key < 50'000; ++key) {
    put.pairs.push_back({bytes_of(std::to_string(key)), bytes_of("12345"), 5});
  }
  world.apply(kLeft, put);
  EXPECT_TRUE(world.measure(kLeft, 400'000).split_keys.empty());
  const std::vector<Buffer> keys = world.measure(kLeft, 120'000).split_keys;
  ASSERT_EQ(keys.size(), 3U);
  EXPECT_NEAR(std::stoi(std::string(keys[1].view())), 30'000, 400);

  world.unix_ms += 5'000;
  world.collect(kLeft);
  Measured measured = world.measure(kLeft, 1).measured;
  EXPECT_EQ(measured.size_bytes, 10 * (put.pairs.size() - measured.expired.size())) << "the backlog";
  EXPECT_LT(measured.expired.size(), put.pairs.size());
  EXPECT_EQ(measured.next_expiry_s, world.unix_ms / 1000);
}

}  // namespace
}  // namespace quorate::ranges
