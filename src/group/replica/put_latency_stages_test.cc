// The stages of a put: each is counted when it ends, one batch and one write at a time.

#include "group/replica/put_latency_stages.h"

#include <gtest/gtest.h>

namespace quorate::group {
namespace {

using Stage = PutLatencyStages::Stage;
using std::chrono::microseconds;

class PutStagesTest : public ::testing::Test, public env::Clock {
 public:
  [[nodiscard]] Instant now() const override { return now_; }
  [[nodiscard]] WallTime wall() const override { return {}; }

  void pass(int us) { now_ += microseconds(us); }
  void expect(Stage stage, std::uint64_t count, int us) const {
    const PutLatencyStages::Sum& sum = stages_.sums()[static_cast<std::size_t>(stage)];
    EXPECT_EQ(sum.count, count);
    EXPECT_EQ(sum.total, microseconds(us));
  }

 protected:
  Instant now_{};
  PutLatencyStages stages_{*this};
};

TEST_F(PutStagesTest, EachStageBeginsAtTheEndOfTheOneBefore) {
  stages_.on_proposed();
  pass(3);
  stages_.on_proposed();  // of the same batch
  pass(2);
  stages_.on_appended(LogIndex(7));
  stages_.on_appended(LogIndex(8));
  stages_.on_write(WriteSeq(1));
  stages_.on_iteration_end();
  pass(100);
  stages_.on_durable(WriteSeq(1));
  pass(50);
  stages_.on_commit(LogIndex(6));  // of an earlier batch
  pass(10);
  stages_.on_commit(LogIndex(8));
  pass(4);
  stages_.on_applied(LogIndex(8));
  expect(Stage::receive, 1, 5);
  expect(Stage::sync, 1, 100);
  expect(Stage::replication, 1, 160);
  EXPECT_EQ(stages_.commit_times().count(), 1U);
  expect(Stage::apply, 1, 4);
}

TEST_F(PutStagesTest, RefusedPutsAndThoseOfADeposedLeaderAreNotCounted) {
  stages_.on_proposed();
  pass(1000);
  stages_.on_iteration_end();  // refused
  stages_.on_proposed();
  pass(1);
  stages_.on_appended(LogIndex(3));
  stages_.on_leadership_lost();
  stages_.on_commit(LogIndex(3));
  stages_.on_applied(LogIndex(3));
  expect(Stage::receive, 1, 1);
  expect(Stage::replication, 0, 0);
  expect(Stage::apply, 0, 0);
}

TEST_F(PutStagesTest, OneWriteIsMeasuredAtATime) {
  stages_.on_write(WriteSeq(1));
  pass(5);
  stages_.on_write(WriteSeq(2));
  pass(5);
  stages_.on_durable(WriteSeq(2));  // also confirms the first write
  stages_.on_durable(WriteSeq(3));
  expect(Stage::sync, 1, 10);
}

}  // namespace
}  // namespace quorate::group
