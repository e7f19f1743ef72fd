#pragma once
// The conformance test for record stores. It runs random operations, flushes and kills, using a map as the model.
//
// It checks the invariants of env/record_store.h. After a kill, the store must contain a prefix of the batches, with
// every batch before the last completed flush.
// For tests only: each store's test derives a ConformanceSubject and calls check_conformance().

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <random>
#include <string>
#include <vector>

#include <gtest/gtest.h>

#include "env/record_store.h"

namespace quorate::fakes {

/// A record store under test, with functions to kill it and to run its callbacks.
class ConformanceSubject {
 public:
  virtual ~ConformanceSubject() = default;
  [[nodiscard]] virtual env::RecordStore& store() = 0;
  /// Ends the incarnation without a shutdown, as kill -9 or a power loss does, and opens the store again.
  virtual void kill_and_reopen() = 0;
  /// Runs callbacks. Called repeatedly until the expected callback has run.
  virtual void let_run() = 0;
};

class ConformanceRun {
 public:
  using Model = std::map<std::string, std::string>;

  ConformanceRun(ConformanceSubject& subject, std::uint64_t seed) : subject_(subject), random_(seed) {
    history_.emplace_back();
  }

  void run(int steps) {
    for (int step = 0; step < steps && !::testing::Test::HasFailure(); ++step) {
      const std::uint64_t choice = random_() % 100;
      if (choice < 55) {
        write_batch();
      } else if (choice < 70) {
        read_one();
      } else if (choice < 75) {
        read_several();
      } else if (choice < 81) {
        scan_while_writing();
      } else if (choice < 88) {
        select_while_writing();
      } else if (choice < 97) {
        flush();
      } else {
        kill();
      }
    }
    kill();
    drain();
  }

 private:
  [[nodiscard]] Model& model() { return history_.back(); }
  [[nodiscard]] std::string random_key() { return "k" + std::to_string(random_() % 60); }

  void write_batch() {
    env::RecordBatch batch;
    Model next = model();
    for (std::uint64_t i = random_() % 5 + 1; i > 0; --i) {
      const std::string key = random_key();
      switch (random_() % 8) {
        case 0:
          batch.erase(Buffer::copy_of(key));
          next.erase(key);
          break;
        case 1: {
          std::string to = random_key();
          if (key < to) {
            batch.erase_range(Buffer::copy_of(key), Buffer::copy_of(to));
            next.erase(next.lower_bound(key), next.lower_bound(to));
          }
          break;
        }
        default: {
          std::string value = std::to_string(random_()) + std::string(random_() % 40, '\0');
          batch.put(Buffer::copy_of(key), Buffer::copy_of(value));
          next[key] = value;
        }
      }
    }
    ASSERT_TRUE(subject_.store().write(std::move(batch)).has_value());
    history_.push_back(std::move(next));
  }

  void on_ready(std::uint64_t) { ready_ = true; }
  void on_flushed(std::uint64_t batches, Status status) {
    ASSERT_TRUE(status.has_value()) << status.error().text;
    flushed_ = std::max(flushed_, batches);
    ++flushes_done_;
  }

  void read_one() {
    const std::string key = random_key();
    ready_ = false;
    env::Lookup found = subject_.store().get(key, Callback<>::to<&ConformanceRun::on_ready>(this));
    for (int iteration = 0; found.state == env::Lookup::State::pending && iteration < 100000; ++iteration) {
      subject_.let_run();
      if (ready_) {
        ready_ = false;
        found = subject_.store().get(key, Callback<>::to<&ConformanceRun::on_ready>(this));
      }
    }
    check_value(key, found.state == env::Lookup::State::value ? std::optional(found.value) : std::nullopt);
    ASSERT_NE(found.state, env::Lookup::State::pending) << "a lookup never became ready";
    const auto blocking = subject_.store().get_blocking(key);
    ASSERT_TRUE(blocking.has_value());
    check_value(key, *blocking);
  }
  void check_value(const std::string& key, const std::optional<Buffer>& got) {
    const auto wanted = model().find(key);
    ASSERT_EQ(got.has_value(), wanted != model().end()) << key;
    if (got.has_value()) {
      ASSERT_EQ(got->view(), wanted->second) << key;
    }
  }

  /// Reads a random subset of the records, both adjacent and non-adjacent ones, and some missing keys.
  void read_several() {
    std::vector<std::string> wanted;
    std::vector<Buffer> keys;
    for (const auto& [key, value] : model()) {
      if (random_() % 3 != 0) {
        wanted.push_back(value);
        keys.push_back(Buffer::copy_of(key));
      }
      if (const std::string missing = key + '\0'; random_() % 16 == 0 && !model().contains(missing)) {
        keys.push_back(Buffer::copy_of(missing));
      }
    }
    values_.reset();
    subject_.store().read_async(std::move(keys),
                                Callback<Result<env::RecordValues>>::to<&ConformanceRun::on_values>(this));
    for (int iteration = 0; !values_.has_value() && iteration < 100000; ++iteration) {
      subject_.let_run();
    }
    ASSERT_TRUE(values_.has_value() && values_->has_value()) << "records that are there are not read";
    std::vector<std::string> got;
    for (const Buffer& value : **values_) {
      got.emplace_back(value.view());
    }
    ASSERT_EQ(got, wanted);
  }
  void on_values(std::uint64_t, Result<env::RecordValues> values) { values_ = std::move(values); }
  void on_page(std::uint64_t, Result<env::RecordPage> page) { page_ = std::move(page); }

  void scan_while_writing() {
    std::string from = random_key();
    std::string to = random_key();
    if (to < from) {
      std::swap(from, to);
    }
    const Model then = model();
    const std::unique_ptr<env::RecordCursor> cursor = subject_.store().scan(from, to);
    for (auto wanted = then.lower_bound(from); wanted != then.lower_bound(to); ++wanted) {
      ASSERT_TRUE(cursor->valid()) << "the scan ended before " << wanted->first;
      ASSERT_EQ(cursor->key(), wanted->first);
      ASSERT_EQ(cursor->value(), wanted->second);
      if (random_() % 3 == 0) {
        write_batch();
      }
      cursor->next();
    }
    ASSERT_FALSE(cursor->valid()) << "the scan goes on to " << cursor->key();
    ASSERT_TRUE(cursor->status().has_value());
  }

  /// Selects intervals and single keys in any order. The loop reads cached records, and another thread reads the rest.
  void select_while_writing() {
    env::Selection selection{.is_backward = random_() % 2 == 0};
    std::string wanted;
    for (std::uint64_t i = random_() % 4; i > 0; --i) {
      const std::string from = random_key();
      const std::string to = random_() % 3 == 0 ? "" : random_key();
      selection.intervals.push_back({from, to});
      std::string part;
      for (const auto& [key, value] : model()) {
        if (to.empty() ? key == from : from <= key && key < to) {
          part.insert(selection.is_backward ? 0 : part.size(), key + value);
        }
      }
      wanted += part;
    }
    const std::shared_ptr<env::RecordCursor> cursor = subject_.store().select(std::move(selection));
    write_batch();
    std::string got;
    for (; random_() % 16 != 0 && cursor->is_cached() && cursor->valid(); cursor->next()) {
      got.append(cursor->key()).append(cursor->value());
    }
    do {
      page_.reset();
      subject_.store().read_page_for_client(cursor, 200,
                                            Callback<Result<env::RecordPage>>::to<&ConformanceRun::on_page>(this));
      write_batch();
      for (int iteration = 0; !page_.has_value() && iteration < 100000; ++iteration) {
        subject_.let_run();
      }
      ASSERT_TRUE(page_.has_value() && page_->has_value()) << "a page is not read";
      got += (*page_)->bytes;
    } while (!(*page_)->is_last);
    ASSERT_EQ(got, wanted);
  }

  void flush() {
    const std::uint64_t before = flushes_done_;
    const std::uint64_t batches = history_.size() - 1;
    subject_.store().flush(Callback<Status>::to<&ConformanceRun::on_flushed>(this, batches));
    if (random_() % 2 == 0) {
      return;  // completes later, or never
    }
    for (int iteration = 0; flushes_done_ == before && iteration < 100000; ++iteration) {
      subject_.let_run();
    }
    ASSERT_GT(flushes_done_, before) << "a flush never completed";
  }

  /// Checks that all callbacks of earlier calls have run when drain() completes.
  void drain() {
    const std::uint64_t before = flushes_done_;
    constexpr std::uint64_t kFlushes = 3;
    for (std::uint64_t i = 0; i < kFlushes; ++i) {
      write_batch();
      subject_.store().flush(Callback<Status>::to<&ConformanceRun::on_flushed>(this, history_.size() - 1));
    }
    page_.reset();
    subject_.store().read_page_async(subject_.store().scan("", "\xff"), 100,
                                     Callback<Result<env::RecordPage>>::to<&ConformanceRun::on_page>(this));
    ready_ = false;
    subject_.store().drain(Callback<>::to<&ConformanceRun::on_ready>(this));
    for (int iteration = 0; !ready_ && iteration < 100000; ++iteration) {
      subject_.let_run();
    }
    ASSERT_TRUE(ready_) << "the store is never drained";
    ASSERT_EQ(flushes_done_, before + kFlushes);
    ASSERT_TRUE(page_.has_value());
  }

  void kill() {
    subject_.kill_and_reopen();
    Model found;
    const auto cursor = subject_.store().scan("", "\xff");
    for (; cursor->valid(); cursor->next()) {
      found.emplace(cursor->key(), cursor->value());
    }
    ASSERT_TRUE(cursor->status().has_value());
    std::size_t survivors = history_.size();
    while (survivors > flushed_ && history_[survivors - 1] != found) {
      --survivors;
    }
    ASSERT_GT(survivors, flushed_) << "what is left is no prefix that contains the last flush; batches written: "
                                   << history_.size() - 1 << ", flushed: " << flushed_;
    history_.assign(1, found);
    flushed_ = 0;
  }

  ConformanceSubject& subject_;
  std::mt19937_64 random_;
  std::vector<Model> history_;  ///< the model after each batch since the last kill
  std::uint64_t flushed_ = 0;   ///< how many of these batches a completed flush covers
  std::uint64_t flushes_done_ = 0;
  bool ready_ = false;
  std::optional<Result<env::RecordPage>> page_;
  std::optional<Result<env::RecordValues>> values_;
};

inline void check_conformance(ConformanceSubject& subject, std::uint64_t seed, int steps) {
  ConformanceRun(subject, seed).run(steps);
}

}  // namespace quorate::fakes
