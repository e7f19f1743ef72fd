#include "group/engine_writer.h"

#include <gtest/gtest.h>

#include "group/fakes_for_test.h"
#include "simulator/fakes/traces.h"

namespace quorate::group {
namespace {

using namespace std::chrono_literals;

/// A fake replica that returns the values set by the test.
class FakeClient final : public EngineClient {
 public:
  explicit FakeClient(Events& events) : events_(events) {}
  [[nodiscard]] LogIndex applied() const override { return applied_; }
  [[nodiscard]] std::uint64_t additional_writes() const override { return additional; }
  [[nodiscard]] LogIndex writable() const override { return std::min(applied_, log_durable); }
  [[nodiscard]] LogIndex collect(LogIndex limit, env::RecordBatch& batch) override {
    events_.push_back("collect " + text(limit));
    batch.put(Buffer::copy_of("applied"), Buffer::copy_of(text(limit)));
    return std::min(limit, std::exchange(room, kAll));
  }
  [[nodiscard]] bool discard(LogIndex durable) override {
    const LogIndex target = std::min(durable, min_match);
    if (target > discarded) {
      discarded = target;
      events_.push_back("discard " + text(target));
    }
    return discarded >= applied_;
  }

  void on_written() override { reported_written = write_progress.written; }

  void apply(std::uint64_t index) { applied_ = LogIndex(index); }

  std::uint64_t additional = 0;
  LogIndex log_durable;
  static constexpr LogIndex kAll{1'000'000};
  LogIndex room = kAll;  ///< the last index that the next collect() can write
  LogIndex min_match{1000};
  LogIndex discarded;
  LogIndex reported_written;

 private:
  Events& events_;
  LogIndex applied_;
};

class EngineWriterTest : public testing::Test {
 protected:
  void on_failed(std::uint64_t, const Error& reason) { failed_ = reason.text; }
  [[nodiscard]] Events happened() { return std::exchange(events_, {}); }

  Events events_;
  fakes::TestLoop loop_;
  fakes::TestTraces traces_;
  FakeLog log_{events_};
  FakeRecords records_{events_};
  std::string failed_;
  EngineWriter writer_{{.write_interval = 5ms, .flush_interval = 1s, .flush_after_log_bytes = 1000},
                       loop_,
                       loop_,
                       records_,
                       log_,
                       traces_,
                       Callback<const Error&>::to<&EngineWriterTest::on_failed>(this)};
  FakeClient a_{events_};
  FakeClient b_{events_};
};

TEST_F(EngineWriterTest, GroupsShareOneBatchAndItComesAfterTheInterval) {
  a_.apply(3);
  a_.log_durable = LogIndex(3);
  b_.apply(7);
  b_.log_durable = LogIndex(5);
  writer_.on_applied(a_);
  writer_.on_applied(b_);
  loop_.pass(4ms);
  EXPECT_TRUE(happened().empty());
  loop_.pass(1ms);
  EXPECT_EQ(happened(), (Events{"collect 3", "collect 5", "write 2"}));
  loop_.pass(20ms);
  EXPECT_TRUE(happened().empty()) << "the log has no more";
  b_.log_durable = LogIndex(9);
  loop_.pass(5ms);
  EXPECT_EQ(happened(), (Events{"collect 7", "write 1"}));
}

// Records that one loop iteration cannot write are written by the next ones, and the log is discarded up to what was
// written.
TEST_F(EngineWriterTest, ManyRecordsAreWrittenInPartsWithoutAPause) {
  a_.apply(9);
  a_.log_durable = LogIndex(9);
  a_.room = LogIndex(4);
  writer_.on_applied(a_);
  loop_.pass(5ms);
  EXPECT_EQ(happened(), (Events{"collect 9", "write 1", "collect 9", "write 1"}));
  EXPECT_EQ(a_.write_progress.written, LogIndex(9));
}

TEST_F(EngineWriterTest, TheIntervalIsLongerWhileManyEntriesChangeFewRecords) {
  a_.log_durable = FakeClient::kAll;
  const auto time_to_write = [this](std::uint64_t index) {
    a_.apply(index);
    writer_.on_applied(a_);
    Duration waited{};
    for (; a_.write_progress.written < LogIndex(index) && waited < 100ms; waited += 1ms) {
      loop_.pass(1ms);
    }
    return waited;
  };
  EXPECT_EQ(time_to_write(500), 5ms);
  EXPECT_EQ(time_to_write(510), 25ms) << "after one record for 500 entries";
  EXPECT_EQ(time_to_write(520), 5ms);
}

TEST_F(EngineWriterTest, AClientIsToldOfEachWriteButNotOfAFailedOne) {
  a_.apply(3);
  a_.log_durable = LogIndex(2);
  writer_.on_applied(a_);
  loop_.pass(5ms);
  EXPECT_EQ(a_.reported_written, LogIndex(2));
  a_.log_durable = LogIndex(3);
  records_.fails = true;
  loop_.pass(5ms);
  EXPECT_EQ(a_.reported_written, LogIndex(2));
  EXPECT_EQ(failed_, "the engine broke");
}

TEST_F(EngineWriterTest, TheLogIsDiscardedOnlyAfterTheFlushIsDone) {
  a_.apply(3);
  a_.log_durable = LogIndex(3);
  writer_.on_applied(a_);
  loop_.pass(1005ms);
  EXPECT_EQ(happened(), (Events{"collect 3", "write 1", "flush"}));
  a_.apply(5);  // while the flush runs
  a_.log_durable = LogIndex(5);
  writer_.on_applied(a_);
  loop_.pass(5ms);
  EXPECT_EQ(happened(), (Events{"collect 5", "write 1"}));
  records_.finish_flush();
  EXPECT_EQ(happened(), (Events{"discard 3"})) << "the flush began before index 5 was written";
  loop_.pass(1s);
  EXPECT_EQ(happened(), (Events{"flush"}));
  records_.finish_flush();
  EXPECT_EQ(happened(), (Events{"discard 5"}));
}

TEST_F(EngineWriterTest, AnIdleGroupIsFlushedDiscardedAndThenLeftAlone) {
  a_.apply(3);
  a_.log_durable = LogIndex(3);
  writer_.on_applied(a_);
  loop_.pass(2s);
  records_.finish_flush();
  EXPECT_EQ(happened(), (Events{"collect 3", "write 1", "flush", "discard 3"}));
  EXPECT_FALSE(loop_.fire_next(loop_.now() + 1h)) << "no timer is armed for an idle group";
}

TEST_F(EngineWriterTest, AMemberThatIsBehindKeepsTheLogButCostsNoFlush) {
  a_.apply(3);
  a_.log_durable = LogIndex(3);
  a_.min_match = LogIndex(1);
  writer_.on_applied(a_);
  loop_.pass(1005ms);
  records_.finish_flush();
  EXPECT_EQ(happened(), (Events{"collect 3", "write 1", "flush", "discard 1"}));
  loop_.pass(10s);
  EXPECT_TRUE(happened().empty());
  a_.min_match = LogIndex(3);
  loop_.pass(1s);
  EXPECT_EQ(happened(), (Events{"discard 3"}));
  EXPECT_FALSE(loop_.fire_next(loop_.now() + 1h));
}

TEST_F(EngineWriterTest, TheWritesOfBatchesCountOnceTowardsAFlush) {
  a_.log_durable = FakeClient::kAll;
  const auto flushes_after = [this](std::uint64_t index, std::uint64_t additional) {
    a_.apply(index);
    a_.additional = additional;
    writer_.on_applied(a_);
    loop_.pass(25ms);
    return std::ranges::count(happened(), "flush") > 0;
  };
  const std::uint64_t many = EngineWriterConfig().flush_after_entries;
  EXPECT_FALSE(flushes_after(1, many - 3));
  EXPECT_FALSE(flushes_after(2, many - 3));
  EXPECT_TRUE(flushes_after(3, many - 3));
}

TEST_F(EngineWriterTest, AGrowingLogIsFlushedEarly) {
  a_.apply(3);
  a_.log_durable = LogIndex(3);
  log_.statistics.bytes_written = 1000;
  writer_.on_applied(a_);
  loop_.pass(5ms);
  EXPECT_EQ(happened(), (Events{"collect 3", "write 1", "flush"}));
}

TEST_F(EngineWriterTest, ManySmallEntriesAreFlushedEarly) {
  a_.log_durable = FakeClient::kAll;
  const auto last_event_after = [this](std::uint64_t index) {
    a_.apply(index);
    writer_.on_applied(a_);
    loop_.pass(25ms);
    return happened().back();
  };
  const std::uint64_t many = EngineWriterConfig().flush_after_entries;
  EXPECT_EQ(last_event_after(many - 1), "write 1");
  ASSERT_EQ(last_event_after(many), "flush");
  records_.finish_flush();
  EXPECT_EQ(last_event_after(many + 1), "write 1") << "the count begins again";
}

TEST_F(EngineWriterTest, RecoveredRecordsAreFlushedBeforeTheLogIsDiscarded) {
  a_.apply(4);
  writer_.add(a_, LogIndex(4));
  EXPECT_EQ(a_.write_progress.written, LogIndex(4));
  loop_.pass(1s);
  EXPECT_EQ(happened(), (Events{"flush"}));
  records_.finish_flush();
  EXPECT_EQ(happened(), (Events{"discard 4"}));
}

TEST_F(EngineWriterTest, NoFlushFollowsAFailedWrite) {
  a_.apply(3);
  a_.log_durable = LogIndex(3);
  log_.statistics.bytes_written = 1000;  // enough for an early flush
  records_.fails = true;
  writer_.on_applied(a_);
  loop_.pass(2s);
  EXPECT_EQ(happened(), (Events{"collect 3", "write 1"}));
}

TEST_F(EngineWriterTest, AFailedWriteOrFlushEndsTheWork) {
  a_.apply(3);
  a_.log_durable = LogIndex(3);
  writer_.on_applied(a_);
  loop_.pass(1005ms);
  records_.finish_flush(fail(ErrorCode::io, "EIO"));
  EXPECT_EQ(failed_, "EIO");
  (void)happened();
  a_.apply(4);
  a_.log_durable = LogIndex(4);
  writer_.on_applied(a_);
  EXPECT_FALSE(loop_.fire_next(loop_.now() + 1h));
  EXPECT_TRUE(happened().empty());
}

}  // namespace
}  // namespace quorate::group
