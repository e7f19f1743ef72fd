// Compares RemappingStore with a reference map that copies records, including across crashes.

#include "env/remapping_store.h"

#include <algorithm>
#include <map>
#include <string>
#include <vector>

#include <gtest/gtest.h>

#include "env/memory/record_store.h"
#include "simulator/fakes/loop.h"

namespace quorate::env {
namespace {

using Model = std::map<std::string, std::string>;
using Records = std::vector<std::pair<std::string, std::string>>;

/// Group 0 passes through; the others are 2^32 + group.
std::string space_of(std::uint64_t group, std::uint64_t generation) {
  std::string space(16, '\0');
  space[3] = group == 0 ? '\0' : '\1';
  space[7] = static_cast<char>(group);
  space[15] = static_cast<char>(generation);
  return space;
}

Records all_of(std::unique_ptr<RecordCursor> cursor) {
  Records all;
  for (; cursor->valid(); cursor->next()) {
    all.emplace_back(cursor->key(), cursor->value());
  }
  return all;
}

class RemappingStoreRun {
 public:
  explicit RemappingStoreRun(std::uint64_t seed) : random_(seed) {
    base_.behaviour.pending_per_million = 500'000;  // so that some records to erase are not cached
    crash();
  }

  void step() {
    RecordBatch batch;
    Model next = history_.back();
    for (std::uint64_t i = random_.between(1, 6); i > 0; --i) {
      change(batch, next);
    }
    ASSERT_TRUE(store_->write(std::move(batch)).has_value());
    history_.push_back(std::move(next));
    if (random_.between(0, 19) == 0) {
      crash();
    }
    check();
  }

  void erase_all_groups() {
    for (const GroupId group : store_->groups()) {
      RecordBatch batch;
      batch.erase_range(Buffer::copy_of(space_of(group.value() & 0xFF, 0)),
                        Buffer::copy_of(space_of((group.value() & 0xFF) + 1, 0)));
      ASSERT_TRUE(store_->write(std::move(batch)).has_value());
    }
    EXPECT_TRUE(store_->groups().empty());
    EXPECT_EQ(all_of(base_.scan(space_of(0, 9), "\xff")).size(), 1U) << "only the number of the last place is left";
  }

 private:
  struct Interval {
    std::string from;
    std::string to;
  };

  std::string some_suffix() { return {static_cast<char>('a' + random_.between(0, 11))}; }
  Interval some_interval(std::uint64_t group, std::uint64_t generation) {
    const std::string space = space_of(group, generation);
    Interval interval{random_.between(0, 3) == 0 ? space : space + some_suffix(),
                      random_.between(0, 3) == 0 ? space_of(group, generation + 1) : space + some_suffix()};
    return interval.from <= interval.to ? interval : Interval{interval.to, interval.from};
  }

  void change(RecordBatch& batch, Model& model) {
    const std::uint64_t group = random_.between(0, 3);
    const std::uint64_t generation = random_.between(1, 2);
    const std::string key = space_of(group, generation) + some_suffix();
    const auto [from, to] = some_interval(group, generation);
    const std::string target = space_of(random_.between(1, 3), random_.between(1, 2));
    const std::uint64_t choice = random_.between(0, 19);
    if (choice == 0) {
      batch.erase(Buffer::copy_of(key));
      model.erase(key);
    } else if (choice == 1) {
      batch.erase_range(Buffer::copy_of(from), Buffer::copy_of(to));
      model.erase(model.lower_bound(from), model.lower_bound(to));
    } else if (choice < 5 && group != 0 && !from.starts_with(target)) {
      batch.move(Buffer::copy_of(from), Buffer::copy_of(to), Buffer::copy_of(target));
      const std::string end = to.size() == 16 && to != from ? "\xff" : to.substr(16);
      model.erase(model.lower_bound(target + from.substr(16)), model.lower_bound(target + end));
      for (const auto& [moved, value] : Model(model.lower_bound(from), model.lower_bound(to))) {
        model.erase(moved);
        model[target + moved.substr(16)] = value;
      }
    } else {
      model[key] = std::to_string(random_.next() % 1000);
      batch.put(Buffer::copy_of(key), Buffer::copy_of(model[key]));
    }
  }

  void crash() {
    const std::size_t surviving = random_.between(0, records_.unflushed());
    records_.crash(surviving);
    history_ = {Model(history_[surviving])};
    store_ = std::make_unique<RemappingStore>(base_);
    ASSERT_TRUE(store_->open().has_value());
  }

  void check() {
    const Model& model = history_.back();
    const auto part = [&](const std::string& from, const std::string& to) {
      return Records(model.lower_bound(from), model.lower_bound(to));
    };
    ASSERT_EQ(all_of(store_->scan(space_of(0, 0), space_of(0, 9))), part(space_of(0, 0), space_of(0, 9)));
    ASSERT_EQ(all_of(store_->scan(space_of(1, 0), space_of(9, 0))), part(space_of(1, 0), space_of(9, 0)));

    const std::uint64_t group = random_.between(0, 3);
    const auto [from, to] = some_interval(group, 1);
    const std::string key = space_of(group, 1) + some_suffix();
    Records wanted = part(from, to);
    std::ranges::reverse(wanted);
    const std::optional<Buffer> value = store_->get_blocking(key).value();
    ASSERT_EQ(value.has_value(), model.contains(key));
    if (value) {
      ASSERT_EQ(value->view(), model.at(key));
      wanted.emplace_back(key, model.at(key));
    }
    ASSERT_EQ(all_of(store_->select({.intervals = {{from, to}, {key}}, .is_backward = true})), wanted);
  }

  fakes::TestEntropy random_;
  fakes::TestLoop loop_;
  MemoryRecords records_;
  MemoryRecordStore base_{records_, loop_, loop_, random_};
  std::unique_ptr<RemappingStore> store_;
  std::vector<Model> history_{1};  ///< after each batch since the last crash
};

TEST(RemappingStore, BehavesLikeAStoreThatCopiesAndLeavesNothingBehind) {
  for (std::uint64_t seed = 1; seed <= 10 && !HasFailure(); ++seed) {
    SCOPED_TRACE(seed);
    RemappingStoreRun run(seed);
    for (int step = 0; step < 300 && !HasFailure(); ++step) {
      run.step();
    }
    run.erase_all_groups();
  }
}

}  // namespace
}  // namespace quorate::env
