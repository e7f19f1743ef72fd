#pragma once
// One node's replicas of some ranges on one record store, without consensus: each range's log is a list that survives
// crashes.
//
// It checks that a replica has the same state and gives the same reply each time it reaches an index, also after a
// crash or a snapshot.

#include <algorithm>
#include <cstdint>
#include <iterator>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include <gtest/gtest.h>

#include "env/memory/record_store.h"
#include "env/remapping_store.h"
#include "ranges/store/range_reader.h"
#include "simulator/fakes/loop.h"

namespace quorate::ranges {

inline Buffer bytes_of(ByteView text) { return Buffer::copy_of(text); }

class RangeWorld final : public env::Clock, private RangeObserver {
 public:
  struct Replica {
    std::vector<Buffer> log{};  ///< from index 2 on
    std::map<LogIndex, std::uint64_t> hashes{};
    std::map<LogIndex, Buffer> replies{};
    Generation generation = group::kFirstGeneration;
    std::unique_ptr<RangeStateMachine> state_machine{};  ///< null until its parent is collected
  };

  /// Begins with the range `first`, which has all keys.
  explicit RangeWorld(std::uint64_t seed, std::size_t page_bytes = RangeReader::kPageBytes, RangeId first = RangeId(1))
      : random(seed), page_bytes_(page_bytes) {
    crash();
    env::RecordBatch batch;
    RangeStateMachine::bootstrap({.id = first, .version = 1, .voters = {NodeId(1)}, .members_index = LogIndex(1)},
                                 nullptr, batch);
    write(std::move(batch));
    flush();
    open(first);
  }

  [[nodiscard]] Instant now() const override { return loop.now(); }
  [[nodiscard]] WallTime wall() const override { return {unix_ms}; }
  [[nodiscard]] RangeStateMachine& state_machine(RangeId range) { return *replicas.at(range).state_machine; }
  /// A random range that has a state machine.
  [[nodiscard]] RangeId some_range() {
    const auto at = std::next(replicas.begin(), static_cast<std::ptrdiff_t>(random.between(0, replicas.size() - 1)));
    return (at->second.state_machine != nullptr ? at : replicas.begin())->first;
  }
  [[nodiscard]] Request request(RangeId range, Operation operation) {
    return {range, state_machine(range).state().descriptor.version, std::move(operation)};
  }

  Reply apply(RangeId range, Operation operation) { return apply(request(range, std::move(operation))); }
  Reply apply(const Request& request) { return apply_bytes(request.range, encode_request(request).view()); }
  Reply apply_bytes(RangeId range, ByteView request) {
    replicas.at(range).log.push_back(group::encode_command({kRequestCommand, {}, wall(), logged_budget}, request));
    catch_up(replicas.at(range));
    return reply_;
  }
  Reply read(RangeId range, Operation operation) {
    std::optional<Reply> reply;
    reader->read(state_machine(range), request(range, std::move(operation)), store_in<Reply&&>(reply));
    return wait_for(reply);
  }
  Measurement measure(RangeId range, std::uint64_t part_bytes) {
    std::optional<Result<Measurement>> result;
    reader->measure(state_machine(range), part_bytes, store_in<Result<Measurement>>(result));
    return wait_for(result).value();
  }

  void collect(RangeId range, LogIndex durable) {
    env::RecordBatch batch;
    EXPECT_LE(state_machine(range).collect(durable, batch), state_machine(range).applied());
    write(std::move(batch));
    for (const RangeId child : std::exchange(new_children_, {})) {
      open(child);
    }
  }
  void collect(RangeId range) {
    while (!state_machine(range).is_collected()) {
      collect(range, state_machine(range).applied());
    }
  }

  /// The replica gets its own records as a snapshot, and applies the rest of its log again.
  void send_snapshot(RangeId range) {
    Replica& replica = replicas.at(range);
    const group::RecordSpace old{group_of(range), replica.generation};
    replica.generation = old.generation.next();
    replica.state_machine->begin_restore(replica.generation);
    env::RecordBatch batch;
    for (const auto at = store->scan(old.first().view(), old.end_key().view()); at->valid(); at->next()) {
      const ByteView key = at->key().substr(group::kSpaceBytes);
      ASSERT_TRUE(replica.state_machine->restore(key, at->value()).has_value());
      batch.put(bytes_of(std::string(old.end_key().view()).append(key)), bytes_of(at->value()));
    }
    write(std::move(batch));
    ASSERT_TRUE(replica.state_machine->finish_restore().has_value());
    replica.state_machine->adopt_restored();
    erase(old);
    catch_up(replica);
  }
  void remove(RangeId range) {
    reader->forget(state_machine(range));
    erase({group_of(range), replicas.at(range).generation});
    replicas.erase(range);
  }

  /// One step of the merge of the right neighbour into `range`. True if it was the last one.
  /// A seal allows between `min_bytes` and `max_bytes`.
  bool merge_step(RangeId range, std::uint64_t min_bytes, std::uint64_t max_bytes) {
    const auto state_of = [this](RangeId one) -> const RangeState& { return state_machine(one).state(); };
    const RangeState target = state_of(range);
    const auto right = std::ranges::find_if(replicas, [&](const auto& entry) {
      return entry.second.state_machine && !target.descriptor.end.empty() &&
             state_of(entry.first).descriptor.start == target.descriptor.end;
    });
    if (right == replicas.end() || target.is_sealed()) {
      return false;
    }
    const Descriptor source = state_of(right->first).descriptor;
    if (!target.merge) {
      const Merge merge{range, target.descriptor.version, source.id, source.version, source.start, source.end};
      EXPECT_EQ(apply(range, Reserve{merge}).code, ReplyCode::done);
    } else if (apply(source.id, Seal{*target.merge, random.between(min_bytes, max_bytes)}).code ==
               ReplyCode::mismatch) {
      EXPECT_EQ(apply(source.id, Seal{*target.merge, UINT64_MAX}).code, ReplyCode::mismatch);
      EXPECT_EQ(apply(range, Release{*target.merge}).code, ReplyCode::done);
    } else {
      const Reply page = read(source.id, Export{bytes_of(target.absorbed_to)});
      const Request absorb =
          request(range, Absorb{*target.merge, bytes_of(target.absorbed_to), page.records, page.next});
      EXPECT_EQ(apply(absorb).code, ReplyCode::done);
      EXPECT_NE(apply(absorb).code, ReplyCode::done);
      if (page.next.empty()) {
        EXPECT_GT(state_of(range).descriptor.version, std::max(source.version, target.descriptor.version));
        collect(source.id);  // it may have children that are not created yet
        remove(source.id);
        return true;
      }
    }
    return false;
  }

  void crash() {
    for (auto& [range, replica] : replicas) {
      replica.state_machine.reset();
    }
    reader.reset();
    base_.reset();
    loop.crash();
    records.crash(random.between(0, records.unflushed()));
    base_ = std::make_unique<env::MemoryRecordStore>(records, loop, loop, random);
    base_->behaviour = {.pending_per_million = 300'000, .lookup_delay = std::chrono::milliseconds(3)};
    store = std::make_unique<env::RemappingStore>(*base_);
    ASSERT_TRUE(store->open().has_value());
    reader = std::make_unique<RangeReader>(*store, *this, loop, page_bytes_);
    for (const GroupId group : store->groups()) {
      open(range_of(group));
    }
  }

  void open(RangeId range) {
    Replica& replica = replicas[range];
    replica.state_machine = std::make_unique<RangeStateMachine>(range, *store, static_cast<RangeObserver&>(*this));
    ASSERT_TRUE(replica.state_machine->recover(replica.generation).has_value());
    catch_up(replica);
  }
  template <class Given, class Value>
  Callback<Given> store_in(std::optional<Value>& place) {
    return Callback<Given>::template to<&RangeWorld::keep<Given, Value>>(this, reinterpret_cast<std::uint64_t>(&place));
  }
  template <class Value>
  Value wait_for(std::optional<Value>& place) {
    while (!place && loop.fire_next(Instant::max())) {
    }
    return std::move(place.value());
  }

  void write(env::RecordBatch batch) { ASSERT_TRUE(store->write(std::move(batch)).has_value()); }

  fakes::TestEntropy random;
  fakes::TestLoop loop;
  env::MemoryRecords records;
  std::int64_t unix_ms = 1'000'000;
  std::uint64_t hash_every = 1;  ///< states are compared at these indexes; that takes most of the time
  std::uint64_t logged_budget = 0;
  std::uint64_t spent_work = 0;
  bool has_children_already = false;
  std::unique_ptr<env::RemappingStore> store;
  std::map<RangeId, Replica> replicas;
  std::unique_ptr<RangeReader> reader;

 private:
  void on_command_applied(const group::RequestOrigin&, Reply reply) override { reply_ = std::move(reply); }
  void on_changed() override {}
  bool on_split_child(const Descriptor& child, LogIndex) override {
    if (!has_children_already) {
      new_children_.push_back(child.id);
    }
    return !has_children_already;
  }
  void on_ready(std::uint64_t) {}

  template <class Given, class Value>
  void keep(std::uint64_t place, Given given) {
    *reinterpret_cast<std::optional<Value>*>(place) = std::move(given);
  }

  void flush() { records.set_flushed(records.applied()); }
  void erase(const group::RecordSpace& space) {
    env::RecordBatch batch;
    batch.erase_range(space.first(), space.end_key());
    write(std::move(batch));
    flush();
  }

  void check_state(Replica& replica) const {
    if (replica.state_machine->applied().value() % hash_every != 0) {
      return;
    }
    Hasher hasher;
    replica.state_machine->hash_into(hasher);
    const LogIndex index = replica.state_machine->applied();
    EXPECT_EQ(replica.hashes.emplace(index, hasher.value()).first->second, hasher.value()) << "at " << index.value();
  }
  void catch_up(Replica& replica) {
    RangeStateMachine& state_machine = *replica.state_machine;
    while (state_machine.applied().value() <= replica.log.size()) {
      check_state(replica);
      const LogIndex index = state_machine.applied().next();
      group::Work work{random.between(1, 3)};
      spent_work += work.left;
      const group::WorkStatus status = state_machine.apply({index, Term(1)}, replica.log[index.value() - 2], work,
                                                           Callback<>::to<&RangeWorld::on_ready>(this));
      spent_work -= work.left;
      if (status != group::WorkStatus::done) {
        loop.pass(std::chrono::milliseconds(3));
        continue;
      }
      const Buffer reply = encode_reply(reply_);
      EXPECT_EQ(replica.replies.emplace(index, reply).first->second, reply) << "at " << index.value();
      reply_ = decode_reply(reply).value();
    }
    check_state(replica);
  }

  const std::size_t page_bytes_;
  std::unique_ptr<env::MemoryRecordStore> base_;
  std::vector<RangeId> new_children_;
  Reply reply_;
};

}  // namespace quorate::ranges
